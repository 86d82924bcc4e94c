package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Displace stops tasks of lower priority on a node, and gives a waiting task a dcos.Claim on
// their room. It does nothing unless the task fits once they have ended. There are no victims
// if it is enough to wait for tasks that are stopping already.
type Displace struct {
	Task    dcos.TaskID   `cbor:"1,keyasint"`
	Node    dcos.NodeID   `cbor:"2,keyasint"`
	Victims []dcos.TaskID `cbor:"3,keyasint,omitempty"`
	// Ports are as in Placement. They are kept for the task, but it may get others.
	Ports []uint16 `cbor:"4,keyasint,omitempty"`
}

// DropClaim frees the room that is kept for a waiting task. A placement that follows it in the
// same proposal gets that room before anybody else.
type DropClaim struct {
	Task dcos.TaskID `cbor:"1,keyasint"`
}

func (Displace) isCommand()  {}
func (DropClaim) isCommand() {}

func lessClaim(a, b *dcos.Task) bool {
	return cmp.Or(cmp.Compare(a.Hold.Claim.Node, b.Hold.Claim.Node), cmp.Compare(a.ID, b.ID)) < 0
}

// reindexClaim updates the index of claims when a task changes. Either row may be nil.
func (t *tables) reindexClaim(before, after *dcos.Task) {
	if before.Claim() != nil {
		t.awaiting.Delete(before)
	}
	if after.Claim() != nil {
		t.awaiting.Set(after)
	}
}

// Awaiting yields the waiting tasks for which room is kept on a node, in the order of their ids.
func (v View) Awaiting(id dcos.NodeID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		if v.t.awaiting.Len() > 0 {
			first := &dcos.Task{Hold: &dcos.TaskHold{Claim: &dcos.Claim{Node: id}}}
			v.t.awaiting.Ascend(first, func(k *dcos.Task) bool { return k.Hold.Claim.Node == id && yield(k) })
		}
	}
}

// AllAwaiting is Awaiting for all nodes, including those that no longer exist.
func (v View) AllAwaiting() iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) { v.t.awaiting.Scan(yield) }
}

// KeepsRoom reports whether room is kept for any task on a node.
func (v View) KeepsRoom(id dcos.NodeID) bool {
	if v.t.awaiting.Len() == 0 {
		return false
	}
	for range v.Awaiting(id) {
		return true
	}
	return false
}

// ClaimChangedBy returns the node on which a change has made or ended a claim, or "".
func ClaimChangedBy(ch *Change) dcos.NodeID {
	before, _ := ch.Old.(*dcos.Task)
	after, _ := ch.New.(*dcos.Task)
	if c := cmp.Or(before.Claim(), after.Claim()); before.Claim() != after.Claim() {
		return c.Node
	}
	return ""
}

// Vacating reports whether a live task was told to stop, and frees its room when it ends.
func Vacating(k *dcos.Task) bool {
	return k.Goal == dcos.GoalStop && (k.Hold == nil || k.Hold.Reservation == "" && len(k.Hold.Draws) == 0)
}

// Prospect returns what will be Placeable on a node, and its Slack, when the tasks that are
// Vacating and the victims have ended, and those Awaiting it are placed. Amounts may be negative.
func (v View) Prospect(id dcos.NodeID, victims []*dcos.Task) (resource.Set, dcos.Slack) {
	free, _ := v.Free(id)
	slack := v.Slack(id)
	left, ports, gpus := amountsOf(free), free.Ports, gpusOf(free)
	left.mem += slack.Burst
	slack.Burst = 0
	for k := range v.TasksOn(id) {
		if !Vacating(k) && !slices.Contains(victims, k) {
			slack.Burst = max(slack.Burst, k.Allocation().Gap())
			continue
		}
		if left, gpus = left.plus(amountsOf(k.Need)), gpus.Plus(gpusOf(k.Need)); len(k.Need.Ports) > 0 {
			ports = ports.Union(k.Need.Ports)
		}
	}
	for k := range v.Awaiting(id) {
		c := k.Claim()
		left, ports, slack.Burst = left.minus(amountsOf(c.Need)), ports.Minus(c.Need.Ports), max(slack.Burst, c.Gap)
		gpus = gpus.Minus(gpusOf(c.Need))
	}
	left.mem -= slack.Burst
	free = withGPUsOf(left.set(), gpus)
	free.Ports = v.withoutEdgePorts(id, ports)
	return free, slack
}

// kept returns the part of what is Free on a node that its claims need: what the tasks that are
// Vacating will not provide.
func (t *tables) kept(id dcos.NodeID) resource.Set {
	v := View{t}
	free, _ := t.free(id)
	later, _ := v.Prospect(id, nil)
	kept := free.Excess(later)
	for k := range v.Awaiting(id) {
		kept.Ports = kept.Ports.Union(k.Claim().Need.Ports)
	}
	return kept
}

// Displaceable reports whether a live task gives way to work of a higher priority. Those with
// persistent volumes do not, nor those of services and frameworks unless they are best-effort.
// A run that must not be repeated gives way only if its priority is below normal.
func (v View) Displaceable(k *dcos.Task) bool {
	row, ok := v.App(k.App)
	switch {
	case !ok || !k.Live() || k.Goal != dcos.GoalRun || k.Hold != nil && (k.Hold.Reservation != "" || len(k.Hold.Draws)+len(k.Hold.Volumes) > 0):
		return false
	case k.BestEffort():
		return true
	case row.App.Run != nil:
		r, ok := v.Run(row.App.Run.Run)
		return ok && (r.Retry || row.App.Priority < dcos.PriorityNormal)
	}
	return !row.App.Managed()
}

// Demand returns what a new task of one of an app's definitions takes of a node that has no
// reservation for it.
func (r *AppRow) Demand(def *dcos.App) dcos.Allocation {
	if def.Resident() {
		return dcos.Allocation{Need: def.ReservedResources()}
	}
	return r.Allocation(def)
}

func (x *txn) displace(c Displace) error {
	old, ok := x.task(c.Task)
	if !ok || old.State != dcos.TaskWaiting || old.Claim() != nil {
		return fmt.Errorf("%w: task %s does not wait for room", dcos.ErrConflict, c.Task)
	}
	row, def, err := x.activeApp(old.App, old.Version)
	if err != nil {
		return err
	}
	n, ok := x.t.nodes.Get(string(c.Node))
	if !ok || !n.Schedulable() {
		return fmt.Errorf("%w: node %s takes no tasks", dcos.ErrConflict, c.Node)
	}
	b := row.Demand(def)
	if b.Need.Ports, err = def.PortSet(c.Ports); err != nil {
		return fmt.Errorf("make room for %s: %w", c.Task, err)
	}
	rank := View{x.t}.PriorityOf(old)
	victims, err := x.victims(&c, rank)
	if err != nil {
		return err
	}
	free, slack := View{x.t}.Prospect(n.ID, victims)
	need := b.Need
	need.Mem += slack.Widening(b.Gap())
	if kind, lacks := need.Lacking(free); lacks {
		return fmt.Errorf("%w: node %s would still have too little %s for task %s", dcos.ErrExhausted, n.ID, kind, c.Task)
	}
	for _, was := range victims {
		why := shorten(fmt.Sprintf("displaced by %s, whose priority is %s", View{x.t}.NameTo(was.App, row.App.ID), rank), dcos.MaxMessage)
		k := *was
		k.Goal, k.Reason, k.Message = dcos.GoalStop, dcos.ReasonDisplaced, why
		x.putTask(was, &k)
		x.noteHalt(was, &k)
	}
	k := *old
	k.Hold = &dcos.TaskHold{Claim: &dcos.Claim{Node: n.ID, Need: b.Need, Gap: b.Gap()}}
	x.putTask(old, &k)
	return nil
}

// victims returns the tasks that a command names, or an error if one need not give way to a priority.
func (x *txn) victims(c *Displace, to dcos.Priority) ([]*dcos.Task, error) {
	v := View{x.t}
	var out []*dcos.Task
	for _, id := range c.Victims {
		k, ok := v.Task(id)
		if !ok || k.Node != c.Node || !v.Displaceable(k) || v.PriorityOf(k) >= to || slices.Contains(out, k) {
			return nil, fmt.Errorf("%w: task %s does not give way to %s on node %s", dcos.ErrConflict, id, c.Task, c.Node)
		}
		out = append(out, k)
	}
	return out, nil
}

func (x *txn) dropClaim(c DropClaim) error {
	old, _ := x.task(c.Task)
	if old.Claim() == nil {
		return fmt.Errorf("%w: no room is kept for task %s", dcos.ErrConflict, c.Task)
	}
	k := *old
	k.Hold = nil
	x.putTask(old, &k)
	return nil
}

// keepDisplacement lets a displaced or suspended task go on saying so, whatever its agent reports about how
// it stops. Only an end of its own replaces that.
func keepDisplacement(before, after *dcos.Task) {
	if (before.Reason == dcos.ReasonDisplaced || before.Reason == dcos.ReasonSuspended) && before.Goal == dcos.GoalStop && after.State != dcos.TaskFinished && after.State != dcos.TaskFailed {
		after.Reason, after.Message = before.Reason, before.Message
	}
}

// priorityCounts holds the number of apps for each priority, from the lowest.
type priorityCounts [dcos.PriorityCritical - dcos.PriorityBestEffort + 1]int

// add counts an app, which may be nil.
func (c *priorityCounts) add(row *AppRow, n int) {
	if row != nil {
		c[min(max(row.App.Priority, dcos.PriorityBestEffort), dcos.PriorityCritical)-dcos.PriorityBestEffort] += n
	}
}

// PriorityRange returns the lowest and the highest priority of all apps, those of runs and
// frameworks included. The range always includes normal.
func (v View) PriorityRange() (lowest, highest dcos.Priority) {
	for i, n := range v.t.priorities {
		if p := dcos.PriorityBestEffort + dcos.Priority(i); n > 0 {
			lowest, highest = min(lowest, p), max(highest, p)
		}
	}
	return lowest, highest
}
