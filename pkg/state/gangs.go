package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// PlaceGang gives every member of a gang its node, or changes nothing. It ends their claims.
type PlaceGang struct {
	Run     dcos.RunID `cbor:"1,keyasint"`
	Attempt uint32     `cbor:"2,keyasint"`
	// Seats are in the order of the members.
	Seats []Seat `cbor:"3,keyasint"`
}

// Seat is the node and the host ports of one member.
type Seat struct {
	Node  dcos.NodeID `cbor:"1,keyasint"`
	Ports []uint16    `cbor:"2,keyasint,omitempty"`
}

func (PlaceGang) isCommand() {}

// GangOf returns the tasks of a gang's app by rank. All are of one attempt, and stay until the
// last of them has ended.
func (v View) GangOf(id dcos.AppID) []*dcos.Task {
	return slices.SortedFunc(v.t.tasksOf(id), func(a, b *dcos.Task) int { return cmp.Compare(a.Ordinal, b.Ordinal) })
}

func (x *txn) placeGang(c PlaceGang) error {
	r, err := x.activeRun(c.Run)
	if err != nil {
		return err
	}
	members := View{x.t}.GangOf(r.App)
	if r.Gang == nil || len(members) != len(c.Seats) || members[0].Attempt != c.Attempt {
		return fmt.Errorf("%w: run %s is not at attempt %d with %d members", dcos.ErrConflict, r.ID, c.Attempt, len(c.Seats))
	}
	undo := x.savepoint()
	for _, k := range members {
		_ = x.dropClaim(DropClaim{Task: k.ID}) // most have none
	}
	for i, seat := range c.Seats {
		if err := x.seat(Placement{Task: members[i].ID, Node: seat.Node, Ports: seat.Ports}, true); err != nil {
			undo()
			return fmt.Errorf("member %d of run %s: %w", i, r.ID, err)
		}
	}
	return nil
}

// noteHalt remembers a task that has ended or was told to stop, if its gang must follow.
func (x *txn) noteHalt(before, k *dcos.Task) {
	if before.Goal != dcos.GoalRun || x.t.jobs.active.Len() == 0 {
		return
	}
	if row, ok := x.t.apps.Get(string(k.App)); ok && row.App.Gang() != nil {
		x.halted = append(x.halted, k)
	}
}

// followGangs is called after each command, since the command may still hold the rows of other members.
func (x *txn) followGangs() {
	for _, k := range x.halted {
		x.followGang(k)
	}
	x.halted = x.halted[:0]
}

// followGang stops the other members of a gang after one has failed or was told to stop, and
// after the one that leads has finished. They hold room in vain from then on.
func (x *txn) followGang(k *dcos.Task) {
	r, err := x.activeRun(k.ID.Run())
	if err != nil {
		return
	}
	rank := k.Ordinal - r.Array.Start()
	why, reason := fmt.Sprintf("stopped with member %d: %s", rank, cmp.Or(k.Message, k.State.String())), dcos.Reason("")
	switch {
	case k.State == dcos.TaskFinished && (!r.Gang.Led || rank > 0):
		return
	case k.State == dcos.TaskFinished:
		why = "stopped because the first member has finished"
	case k.Reason.Preempts():
		reason = dcos.ReasonDisplaced
	}
	x.stopAll(r, reason, why)
}

// keepYield lets a task that was told to give way go on saying so even though it has failed, if it
// was suspended or is a member of a gang. Members fail when they see the others go.
func (x *txn) keepYield(before, after *dcos.Task) {
	if after.State != dcos.TaskFailed || before.Goal != dcos.GoalStop || !before.Reason.Preempts() {
		return
	}
	if r, err := x.activeRun(after.ID.Run()); err == nil && (r.Gang != nil || before.Reason == dcos.ReasonSuspended) {
		after.Reason, after.Message = before.Reason, before.Message
	}
}

// stopAll stops the tasks of a run that have not ended and were not told to stop yet. A reason
// makes that no failure.
func (x *txn) stopAll(r *dcos.Run, reason dcos.Reason, why string) {
	why = shorten(why, maxRunText)
	for _, old := range slices.Collect(x.t.tasksOf(r.App)) {
		if old.State.Terminal() || old.Goal == dcos.GoalStop {
			continue
		}
		k := *old
		k.Goal, k.Reason, k.Message = dcos.GoalStop, reason, why
		if old.State == dcos.TaskWaiting {
			k.State, k.EndedAt, k.Hold = dcos.TaskKilled, x.t.time, nil
		}
		x.putTask(old, &k)
	}
}

// Attempt is what has become of the members of a gang.
type Attempt struct {
	// Ended means that all have. The other fields are set only then.
	Ended     bool
	Succeeded bool
	// Cause is the member that tells best why the attempt has not succeeded: one that had to give
	// way, or else the first that failed by itself. It has the time at which the last one ended.
	Cause *dcos.Task
}

// AttemptOf returns what has become of the members of a gang.
func (v View) AttemptOf(r *dcos.Run) Attempt {
	if v.Waiting(r.App) > 0 {
		return Attempt{}
	}
	var cause *dcos.Task
	var last dcos.Time
	led := false
	for k := range v.t.tasksOf(r.App) {
		switch last = max(last, k.EndedAt); {
		case !k.State.Terminal():
			return Attempt{}
		case k.State == dcos.TaskFinished:
			led = led || r.Gang.Led && k.Ordinal == r.Array.Start()
		case cause == nil || blame(k) > blame(cause):
			cause = k
		}
	}
	if cause == nil || led {
		return Attempt{Ended: true, Succeeded: true}
	}
	whole := *cause
	whole.EndedAt = last
	return Attempt{Ended: true, Cause: &whole}
}

// blame ranks the members of an attempt as its cause. The others may fail for the loss of one that
// gives way, and be heard of first.
func blame(k *dcos.Task) int {
	switch {
	case k.Preempted():
		return 3
	case k.Goal == dcos.GoalRun:
		return 2
	case k.State != dcos.TaskKilled:
		return 1
	}
	return 0
}

// advanceGang records the members of a gang, its cause last, and begins their next attempt if asked.
func (x *txn) advanceGang(r *dcos.Run, again bool) {
	a, members := View{x.t}.AttemptOf(r), View{x.t}.GangOf(r.App)
	if a.Cause != nil {
		i := slices.IndexFunc(members, func(k *dcos.Task) bool { return k.ID == a.Cause.ID })
		members[i], members[len(members)-1] = members[len(members)-1], members[i]
	}
	for _, k := range members {
		x.closeTask(r, k, again, a.Cause != nil && a.Cause.Preempted())
	}
	if a.Succeeded {
		r.Succeeded, r.Failed = r.Elements(), 0 // also those that their leader's end has stopped
	}
	if again {
		r.Pause(x.t.time)
	}
}

// checkGangAdvance is the part of checkAdvance for gangs, whose members take no step alone.
func (x *txn) checkGangAdvance(r *dcos.Run, c *AdvanceRun) error {
	switch whole := c.CloseGang || c.RetryGang; {
	case r.Gang == nil && whole, r.Gang != nil && len(c.Close)+len(c.Retry) > 0, c.CloseGang && c.RetryGang:
		return fmt.Errorf("%w: run %s cannot take these steps", dcos.ErrInvalid, r.ID)
	case !whole:
		return nil
	}
	switch a := (View{x.t}).AttemptOf(r); {
	case !a.Ended:
		return fmt.Errorf("%w: members of run %s have not ended", dcos.ErrConflict, r.ID)
	case c.RetryGang && a.Succeeded:
		return fmt.Errorf("%w: run %s has succeeded", dcos.ErrConflict, r.ID)
	case c.RetryGang:
		return x.checkRetry(r, a.Cause)
	}
	return nil
}
