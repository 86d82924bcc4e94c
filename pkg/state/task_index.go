package state

import (
	"cmp"
	"iter"
	"math"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

func lessInstance(a, b *dcos.Task) bool {
	if a.App != b.App { // usually the same string, which compares fast
		return a.App < b.App
	}
	return a.Ordinal < b.Ordinal
}

func lessEndedByApp(a, b *dcos.Task) bool {
	if c := cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(b.EndedAt, a.EndedAt)); c != 0 {
		return c < 0
	}
	return a.ID < b.ID
}

func lessEndedByTime(a, b *dcos.Task) bool {
	if a.EndedAt != b.EndedAt {
		return a.EndedAt < b.EndedAt
	}
	return a.ID < b.ID
}

// TasksOf yields the newest task of each instance of an app, by ordinal.
// Instances that were stopped for good are not included once they have ended.
func (v View) TasksOf(id dcos.AppID) iter.Seq[*dcos.Task] { return v.t.tasksOf(id) }

// EndedTasksOf yields the tasks of an app that are kept as history, newest first. An
// ended task is not among them while its instance is still wanted and has no
// later attempt.
func (v View) EndedTasksOf(id dcos.AppID) iter.Seq[*dcos.Task] { return v.t.endedOf(id) }

// Waiting returns how many tasks of an app wait for placement.
func (v View) Waiting(id dcos.AppID) int {
	n, _ := v.t.waiting.Get(id)
	return n
}

// WaitingApps yields the apps with tasks that wait for placement, and how many.
func (v View) WaitingApps() iter.Seq2[dcos.AppID, int] { return v.t.waitingApps() }

func (t *tables) tasksOf(id dcos.AppID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		if n, ok := t.appNumbers.Get(id); ok {
			t.instances.Slots(n, func(s slots.Slot) bool { return yield(t.tasks.At(s)) })
		}
	}
}

func (t *tables) endedOf(id dcos.AppID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		t.endedByApp.Ascend(&dcos.Task{App: id, EndedAt: math.MaxInt64}, func(k *dcos.Task) bool {
			return k.App == id && yield(k)
		})
	}
}

func (t *tables) waitingApps() iter.Seq2[dcos.AppID, int] {
	return func(yield func(dcos.AppID, int) bool) { t.waiting.Scan(yield) }
}

// history reports whether a task is kept only for users to look at.
func history(k *dcos.Task) bool { return k.Final && k.State.Terminal() }

// reindex updates the indexes when the task in a slot changes. before is nil
// for a new task, after for a removed one.
func (t *tables) reindex(before, after *dcos.Task, s slots.Slot) {
	t.countTask(before, after)
	t.reindexClaim(before, after)
	if of := t.frameworkOf(cmp.Or(after, before)); of != nil {
		t.frameworks.reindexContainer(of, before, after)
	}
	if before != nil && after != nil && before.Live() && after.Live() && resized(before, after) {
		t.releaseTask(before, s)
		t.allocateTask(after, s)
		t.updateOvercommitted(after.Node)
	}
	if before != nil {
		t.unindex(before, after, s)
	}
	if after == nil {
		return
	}
	if history(after) {
		t.endedByApp.Set(after)
		t.endedByTime.Set(after)
	} else if before == nil || history(before) {
		n, _ := t.appNumbers.Get(after.App)
		t.instances.Set(t.age, n, after.Ordinal, s)
	}
	if after.Live() && (before == nil || !before.Live()) {
		t.allocateTask(after, s)
	}
	if after.State == dcos.TaskWaiting && (before == nil || before.State != dcos.TaskWaiting) {
		n, _ := t.waiting.Get(after.App)
		t.waiting.Set(after.App, n+1)
	}
}

// resized reports whether a task may hold other resources than before.
func resized(before, after *dcos.Task) bool {
	return before.Version != after.Version || !before.Need.Equal(after.Need) ||
		before.Hold != after.Hold && before.Allocation().Asked != after.Allocation().Asked
}

// unindex removes the index entries that apply to before but not to after.
func (t *tables) unindex(before, after *dcos.Task, s slots.Slot) {
	switch {
	case history(before):
		t.endedByApp.Delete(before)
		t.endedByTime.Delete(before)
	case after == nil || history(after):
		n, _ := t.appNumbers.Get(before.App)
		t.instances.Remove(t.age, n, before.Ordinal)
	}
	if before.Live() && (after == nil || !after.Live()) {
		t.releaseTask(before, s)
	}
	if before.State == dcos.TaskWaiting && (after == nil || after.State != dcos.TaskWaiting) {
		if n, _ := t.waiting.Get(before.App); n > 1 {
			t.waiting.Set(before.App, n-1)
		} else {
			t.waiting.Delete(before.App)
		}
	}
}

// trimEnded removes old ended tasks of an app. It keeps the newest ones and the
// newest ones that failed.
func (x *txn) trimEnded(id dcos.AppID) {
	n, failures, failed := 0, 0, false
	var drop, spare []*dcos.Task
	for k := range x.t.endedOf(id) {
		n++
		newestFailed := !failed && (k.State == dcos.TaskFailed || k.State == dcos.TaskError)
		failed = failed || newestFailed
		if k.Goal == dcos.GoalRun && Failed(k) && x.t.level() >= recordLevel {
			failures++
			newestFailed = newestFailed || failures <= KeptFailures
		}
		if n > maxEnded && !newestFailed {
			drop = append(drop, k)
		} else if !newestFailed && x.t.level() >= recordLevel {
			spare = append(spare, k)
		}
	}
	over := max(0, n-len(drop)-maxEnded-1)
	for _, k := range append(drop, spare[len(spare)-over:]...) {
		x.removeTask(k)
	}
}

// expireEnded removes ended tasks that are too old, oldest first and only a few
// per entry, so that no entry takes long. Release 0.1.0 keeps them forever,
// hence so do all masters below level 2.
func (x *txn) expireEnded() {
	if x.t.level() < 2 || x.t.endedByTime.Len() == 0 {
		return
	}
	for range maxExpired {
		oldest, ok := x.t.endedByTime.Min()
		if !ok || oldest.EndedAt.Add(MaxEndedAge) >= x.t.time {
			return
		}
		x.removeTask(oldest)
	}
}
