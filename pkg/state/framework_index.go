package state

import (
	"cmp"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// frameworkIndex is derived from the apps, containers, tasks and operations of frameworks.
type frameworkIndex struct {
	apps       int // of all frameworks; while it is 0, no task needs a closer look
	completed  int // tasks in the histories of all frameworks
	use        cow.Map[dcos.FrameworkID, FrameworkUse]
	holds      cow.Map[string, amounts]      // by frameworkKey of the role
	executors  cow.Set[executorKey]          // live containers that are not commands
	inExecutor cow.Set[*dcos.FrameworkTask]  // tasks of custom executors, by container and serial
	ended      cow.Map[dcos.AppID, struct{}] // apps whose container has ended
}

// executorKey orders containers by their executor, and those of one executor by their age.
type executorKey struct {
	framework dcos.FrameworkID
	node      dcos.NodeID
	executor  dcos.ExecutorID
	epoch     dcos.Epoch
	task      dcos.TaskID
}

func lessExecutor(a, b executorKey) bool {
	return cmp.Or(cmp.Compare(a.framework, b.framework), cmp.Compare(a.node, b.node), cmp.Compare(a.executor, b.executor),
		cmp.Compare(a.epoch, b.epoch), cmp.Compare(a.task, b.task)) < 0
}

func newFrameworkIndex() frameworkIndex {
	return frameworkIndex{
		executors: cow.NewSet(lessExecutor),
		inExecutor: cow.NewSet(func(a, b *dcos.FrameworkTask) bool {
			return cmp.Or(cmp.Compare(a.Container, b.Container), cmp.Compare(a.Serial, b.Serial)) < 0
		}),
	}
}

func (i *frameworkIndex) copy() frameworkIndex {
	return frameworkIndex{i.apps, i.completed, i.use.Copy(), i.holds.Copy(), i.executors.Copy(), i.inExecutor.Copy(), i.ended.Copy()}
}

// frameworkApp returns the app of a task if it belongs to a framework, and otherwise nil.
func (t *tables) frameworkApp(k *dcos.Task) *dcos.App {
	if t.frameworks.apps == 0 {
		return nil
	}
	if row, ok := t.apps.Get(string(k.App)); ok && row.App.Framework != nil {
		return row.App
	}
	return nil
}

func (t *tables) frameworkOf(k *dcos.Task) *dcos.FrameworkOf {
	if a := t.frameworkApp(k); a != nil {
		return a.Framework
	}
	return nil
}

// containersOf yields the live containers of an executor that is not a command, oldest first.
func (t *tables) containersOf(f dcos.FrameworkID, n dcos.NodeID, id dcos.ExecutorID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		t.frameworks.executors.Ascend(executorKey{framework: f, node: n, executor: id}, func(e executorKey) bool {
			if e.framework != f || e.node != n || e.executor != id {
				return false
			}
			k, ok := t.tasks.Get(string(e.task))
			return !ok || yield(k)
		})
	}
}

// changeUse changes what a framework has.
func (i *frameworkIndex) changeUse(f dcos.FrameworkID, change func(FrameworkUse) FrameworkUse) {
	u, _ := i.use.Get(f)
	if u = change(u); u.Containers == 0 && u.Tasks == 0 && u.Unacknowledged == 0 && u.Completed == 0 {
		i.use.Delete(f)
	} else {
		i.use.Set(f, u)
	}
}

// reindexApp counts the apps of frameworks. before is nil for a new app, after for a removed one.
func (i *frameworkIndex) reindexApp(before, after *AppRow) {
	switch {
	case before == nil:
		i.apps++
	case after == nil:
		i.apps--
		i.ended.Delete(before.App.ID)
	}
}

// reindexContainer is reindexApp for the task of such an app.
func (i *frameworkIndex) reindexContainer(of *dcos.FrameworkOf, before, after *dcos.Task) {
	if after != nil && after.State.Terminal() {
		i.ended.Set(after.App, struct{}{})
	}
	was, is := before != nil && before.Live(), after != nil && after.Live()
	switch {
	case was == is || of.Kind == dcos.ExecutorCommand:
	case is:
		i.executors.Set(executorKey{of.ID, after.Node, of.Executor, after.Epoch, after.ID})
	default:
		i.executors.Delete(executorKey{of.ID, before.Node, of.Executor, before.Epoch, before.ID})
	}
}

// reindexTask is reindexApp for a task of a framework.
func (i *frameworkIndex) reindexTask(before, after *dcos.FrameworkTask) {
	m := cmp.Or(after, before)
	switch {
	case m.Kind != dcos.ExecutorCustom:
	case after == nil:
		i.inExecutor.Delete(before)
	default:
		i.inExecutor.Set(after)
	}
	was, is := useOf(before), useOf(after)
	if was != is {
		i.changeUse(m.Framework, func(u FrameworkUse) FrameworkUse {
			u.Tasks, u.Unacknowledged, u.Bytes = u.Tasks+is.live-was.live, u.Unacknowledged+is.ended-was.ended, u.Bytes+is.bytes-was.bytes
			return u
		})
	}
}

// taskUse is what one task adds to a FrameworkUse.
type taskUse struct{ live, ended, bytes int }

func useOf(m *dcos.FrameworkTask) (u taskUse) {
	if m == nil {
		return u
	}
	u.bytes = len(m.Info) + len(m.Sealed) + len(m.Data)
	for i := range m.Updates {
		u.bytes += len(m.Updates[i].Status)
	}
	if m.Ended() {
		u.ended = 1
	} else {
		u.live = 1
	}
	return u
}

// bookContainer is bookUse for the container of a framework. need has the sign already.
func (t *tables) bookContainer(a *dcos.App, k *dcos.Task, need amounts, sign int) {
	role, i := a.EffectiveRole(), &t.frameworks
	i.changeUse(a.Framework.ID, func(u FrameworkUse) FrameworkUse {
		u.Holds, u.Containers = amountsOf(u.Holds).plus(need).set(), u.Containers+sign
		return u
	})
	key := frameworkKey(a.Framework.ID, string(role))
	if held, _ := i.holds.Get(key); held.plus(need) == (amounts{}) {
		i.holds.Delete(key)
	} else {
		i.holds.Set(key, held.plus(need))
	}
	if k.Hold != nil {
		for _, d := range k.Hold.Draws {
			drawn := signed(d.Resources, sign)
			t.bookReserved(k.Node, d.Reservation, drawn, sign)
			need = need.minus(drawn)
		}
	}
	t.useRole(role, roleUse{unreserved: need})
}

// signed returns the amounts of a set, negated if sign is negative.
func signed(s resource.Set, sign int) amounts {
	if sign < 0 {
		return amounts{}.minus(amountsOf(s))
	}
	return amountsOf(s)
}
