package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Resizable returns a function that checks tasks of an app. It returns nil if a
// task can adopt the current definition in place, because only its size changes
// and its node has room for that.
func (v View) Resizable(row *AppRow) func(*dcos.Task) error {
	m := resizeCache{}
	return func(k *dcos.Task) error {
		_, err := v.t.resized(row, k, m)
		return err
	}
}

// resized returns a copy of a task with the size that its app wants.
func (t *tables) resized(row *AppRow, k *dcos.Task, m resizeCache) (*dcos.Task, error) {
	def, known := t.definition(row, k.Version)
	n, ok := t.nodes.Get(string(k.Node))
	switch {
	case row.App.Resize != dcos.ResizeInPlace || !known || !m.onlySizeDiffers(def, row.App):
		return nil, fmt.Errorf("%w: task %s: more than its size changes", dcos.ErrConflict, k.ID)
	case !k.Live() || k.Goal != dcos.GoalRun || k.Unreachable != 0 || !ok || n.State != dcos.NodeActive:
		return nil, fmt.Errorf("%w: task %s does not go on on node %q", dcos.ErrConflict, k.ID, k.Node)
	case k.Hold != nil && k.Hold.Reservation != "":
		return nil, fmt.Errorf("%w: task %s has a reservation of its size", dcos.ErrConflict, k.ID)
	}
	next := *k
	next.Version = row.App.Version
	next.Allocate(row.Allocation(row.App))
	if err := t.checkLendable(n, next.Allocation().Borrowed().Excess(k.Allocation().Borrowed())); err != nil {
		return nil, err
	}
	more := next.Need.Excess(k.Need)
	room := more
	if room.Mem = max(next.Need.Mem-k.Need.Mem+t.burstChange(k, &next), 0); !room.IsZero() { // less is possible even on an overcommitted node
		if err := t.checkRoom(n, room); err != nil {
			return nil, err
		}
	}
	if more.IsZero() {
		return &next, nil
	}
	return &next, t.checkQuota(t.roleOf(k.App), more)
}

// burstChange returns by how much the room for a burst grows on a node if a live task is
// allocated anew.
func (t *tables) burstChange(k, next *dcos.Task) resource.Scalar {
	burst := next.Allocation().Gap()
	if burst == k.Allocation().Gap() {
		return 0
	}
	for other := range t.tasksOn(k.Node) {
		if other.ID != k.ID {
			burst = max(burst, other.Allocation().Gap())
		}
	}
	return burst - t.slack(k.Node).Burst
}

func (x *txn) resizeTask(id dcos.TaskID, to dcos.Version, m resizeCache) error {
	old, ok := x.task(id)
	if !ok {
		return fmt.Errorf("%w: task %s", dcos.ErrNotFound, id)
	}
	row, _, err := x.activeApp(old.App, to)
	if err != nil {
		return err
	}
	if row.App.Version != to {
		return fmt.Errorf("%w: app %s is not at version %s any more", dcos.ErrConflict, old.App, to)
	}
	next, err := x.t.resized(row, old, m)
	if err == nil && old.Version != to {
		x.putTask(old, next)
	}
	return err
}

func (x *txn) resizeTasks(c ResizeTasks) Item {
	m := resizeCache{}
	return Item{Errs: each(c.Tasks, func(id dcos.TaskID) error { return x.resizeTask(id, c.Version, m) })}
}
