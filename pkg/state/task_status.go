package state

import (
	"fmt"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/plaincbor"
)

// TaskStatuses records what a node reports about its tasks. Repeated, stale and
// backward statuses change nothing, but are acknowledged like all others: the
// dcos.ErrConflict in Item.Errs is only for information.
type TaskStatuses struct {
	Node     dcos.NodeID   `cbor:"1,keyasint"`
	Statuses []dcos.Status `cbor:"2,keyasint"`
}

func (TaskStatuses) isCommand() {}

// ChangesState reports whether a status from a node would be accepted and change
// the state of its task. That happens a few times in the life of a task,
// whereas its health can change without end.
func (v View) ChangesState(from dcos.NodeID, s *dcos.Status) bool {
	k, ok := v.Task(s.Task)
	return ok && k.State != s.State && v.t.checkStatus(k, from, s) == nil
}

// applyStatus records what a node reports about one task.
func (x *txn) applyStatus(from dcos.NodeID, s dcos.Status) error {
	old, ok := x.task(s.Task)
	if !ok {
		return fmt.Errorf("%w: task %s", dcos.ErrNotFound, s.Task)
	}
	if err := x.t.checkStatus(old, from, &s); err != nil {
		return err
	}
	k := *old
	k.State, k.StatusSeq, k.Reason, k.Message, k.Health, k.Hold = s.State, s.Seq, s.Reason.Interned(), s.Message, s.Health, old.Hold.Updated(s.IP, s.Containers)
	if s.State == dcos.TaskRunning && old.State != dcos.TaskRunning {
		k.StartedAt = x.t.time
	}
	if !s.State.Terminal() {
		keepDisplacement(old, &k)
		x.putTask(old, &k)
		x.refreshBackoff(&k)
		return x.pin(&k, s.Digests)
	}
	k.EndedAt, k.Exit = x.t.time, s.Exit
	x.keepRemains(&s)
	x.endTask(old, &k)
	x.learnFrom(&k, s.Remains)
	return nil
}

// pin stores the image digests that the first task of a configuration has found
// for its tags. If a tag has moved and another task finds a different digest,
// that task is stopped, and its replacement runs the same image as the others.
func (x *txn) pin(k *dcos.Task, digests []string) error {
	row, ok := x.t.apps.Get(string(k.App))
	def, known := x.t.appAt(k.App, k.Version)
	if len(digests) == 0 || !ok || !known || k.Goal != dcos.GoalRun || x.t.level() < 2 {
		return nil
	}
	pins, same := dcos.AddPins(row.Pins, def, digests)
	if !same {
		return x.stopTask(k.ID, false, "its image is not what the other instances run: the tag moved meanwhile")
	}
	if pins = x.keepGoodPins(row, pins); !slices.Equal(pins, row.Pins) {
		next := *row
		next.Pins = pins
		x.setAppRow(row, &next)
	}
	return nil
}

// checkStatus returns an error if a status must not be applied to a task.
func (t *tables) checkStatus(old *dcos.Task, from dcos.NodeID, s *dcos.Status) error {
	if err := s.Check(); err != nil {
		return err
	}
	switch n := len(s.Containers); {
	case n > 0 && n != t.containers(old):
		return fmt.Errorf("%w: task %s: %d containers, its definition has %d", dcos.ErrInvalid, s.Task, n, t.containers(old))
	case old.Node != from || old.Epoch != s.Epoch || old.Epoch == 0:
		return fmt.Errorf("%w: task %s is not placed on node %s with epoch %d", dcos.ErrConflict, s.Task, from, s.Epoch)
	case s.Seq <= old.StatusSeq || !old.State.CanBecome(s.State) && !t.hasNews(old, s):
		return fmt.Errorf("%w: task %s is %s already", dcos.ErrConflict, s.Task, old.State)
	}
	return nil
}

// containers returns the number of containers of a task in a pod, otherwise 0.
func (t *tables) containers(k *dcos.Task) int {
	if def, ok := t.appAt(k.App, k.Version); ok && def.Pod != nil {
		return len(def.Pod.Containers)
	}
	return 0
}

// hasNews reports whether a status that repeats the state of a task adds
// something: the health or the message of a running task, or the containers of
// a pod.
func (t *tables) hasNews(old *dcos.Task, s *dcos.Status) bool {
	return t.level() >= 2 && old.State == s.State && !s.State.Terminal() &&
		(s.State == dcos.TaskRunning && (s.Health != old.Health || s.Message != old.Message) || len(s.Containers) > 0)
}

// endTask writes a placed task that has just ended and updates its app. An end
// that was requested is not a failure.
func (x *txn) endTask(before, after *dcos.Task) {
	after.Unreachable = 0
	ofRun := x.t.ofRun(after)
	if keepDisplacement(before, after); ofRun {
		x.keepYield(before, after)
	}
	if ofRun && after.State == dcos.TaskKilled && before.Goal == dcos.GoalStop && before.Message != "" {
		after.Message = before.Message // the run's history tells why; its agent knows only how
	}
	if ofRun {
		x.noteReclaimed(before, after)
	}
	x.putTask(before, after)
	x.noteHalt(before, after)
	if after.Goal == dcos.GoalRun && !ofRun && x.t.frameworkApp(after) == nil { // their owners have pauses and records of their own
		x.recordFailure(after)
	}
	if history(after) {
		x.trimEnded(after.App)
	}
}

// LoseTasks marks live tasks of a node as lost, for example because its agent
// does not know them. It needs no epochs, because each attempt has its own task
// id.
type LoseTasks struct {
	Node    dcos.NodeID   `cbor:"1,keyasint"`
	Tasks   []dcos.TaskID `cbor:"2,keyasint"`
	Reason  dcos.Reason   `cbor:"3,keyasint,omitempty"`
	Message string        `cbor:"4,keyasint,omitempty"`
	// Unreachable spares tasks whose node is back.
	Unreachable bool `cbor:"5,keyasint,omitempty" since:"2"`
}

func (LoseTasks) isCommand() {}

func (x *txn) loseTasks(c LoseTasks) Item {
	if len(c.Message) > dcos.MaxMessage || len(c.Reason) > dcos.MaxName {
		return Item{Err: fmt.Errorf("%w: message of %d bytes, expected at most %d", dcos.ErrInvalid, len(c.Message), dcos.MaxMessage)}
	}
	return Item{Errs: each(c.Tasks, func(id dcos.TaskID) error {
		k, ok := x.task(id)
		switch {
		case !ok:
			return fmt.Errorf("%w: task %s", dcos.ErrNotFound, id)
		case !k.Live() || k.Node != c.Node:
			return fmt.Errorf("%w: task %s is not live on node %s", dcos.ErrConflict, id, c.Node)
		case c.Unreachable && k.Unreachable == 0:
			return fmt.Errorf("%w: the node %s of task %s is back", dcos.ErrConflict, c.Node, id)
		}
		x.lose(k, c.Reason, c.Message)
		return nil
	})}
}

// lose ends a live task whose fate cannot be known.
func (x *txn) lose(old *dcos.Task, reason dcos.Reason, message string) {
	k := *old
	k.State, k.Reason, k.Message, k.EndedAt = dcos.TaskLost, reason.Interned(), message, x.t.time
	x.noteStray(old)
	x.endTask(old, &k)
}

// outlivesNode reports whether a live task stays live when its node is lost. A
// fenced task does until it is known to have ended, any other until the
// unreachable strategy of its app gives it up. A task that was told to stop
// waits only if it is fenced.
func (x *txn) outlivesNode(k *dcos.Task) bool {
	if x.t.level() < 2 {
		return false
	}
	row, ok := x.t.apps.Get(string(k.App))
	if !ok {
		return false
	}
	def, ok := x.t.definition(row, k.Version)
	if !ok {
		return false
	}
	u := def.Unreachable
	return def.Fence != dcos.FenceNone || k.Goal == dcos.GoalRun && (u.Disabled || u.ExpungeSeconds > 0)
}

// setUnreachable marks a task as unreachable since its node was lost, or
// removes the mark if since is 0.
func (x *txn) setUnreachable(old *dcos.Task, since dcos.Time) {
	if (old.Unreachable != 0) == (since != 0) {
		return
	}
	k := *old
	k.Unreachable = since
	x.putTask(old, &k)
}

func (x *txn) taskStatuses(c TaskStatuses) Item {
	x.changes = slices.Grow(x.changes, len(c.Statuses))
	return Item{Errs: each(c.Statuses, func(s dcos.Status) error { return x.applyStatus(c.Node, s) })}
}

func readTaskStatuses(r *plaincbor.Reader) (c TaskStatuses) {
	r.Fields(func(key byte) {
		switch key {
		case 1:
			c.Node = dcos.NodeID(r.Text())
		case 2:
			c.Statuses = make([]dcos.Status, r.Array())
			for i := range c.Statuses {
				readStatus(r, &c.Statuses[i])
			}
		default:
			r.Fail()
		}
	})
	return c
}

func readStatus(r *plaincbor.Reader, s *dcos.Status) {
	r.Fields(func(key byte) {
		switch key {
		case 1:
			s.Task = dcos.TaskID(r.Text())
		case 2:
			s.Epoch = dcos.Epoch(r.Head(plaincbor.Uint))
		case 3:
			s.Seq = r.Head(plaincbor.Uint)
		case 4:
			s.State = dcos.TaskState(r.UpTo(math.MaxUint8))
		case 5:
			s.Reason = dcos.Reason(r.Text())
		case 6:
			s.Message = string(r.Text())
		case 8:
			s.At = dcos.Time(r.Number())
		case 9:
			s.Health = dcos.Health(r.UpTo(math.MaxUint32))
		default: // the rest comes at most twice in the life of a task
			r.Fail()
		}
	})
}
