package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Progress counts the instances of an app, so that nobody has to look at each
// one. It includes those that are wanted or being stopped for good, have not
// ended, and are not on a lost node. View.Irregular yields all others.
type Progress struct {
	// Versions counts the wanted instances by version, in ascending order.
	Versions []VersionProgress
	// Stopping counts the instances that are being stopped for good.
	Stopping int
}

// VersionProgress counts the wanted instances that run one version.
type VersionProgress struct {
	Version  dcos.Version
	Waiting  int // for placement
	Starting int // placed, but not running yet, or not as healthy and ready as the app requires
	Running  int
}

// counter returns the field that counts the instances in a stage.
func (s *VersionProgress) counter(in stage) *int {
	switch in {
	case stageWaiting:
		return &s.Waiting
	case stageStarting:
		return &s.Starting
	}
	return &s.Running
}

// appProgress is a Progress in the tables. It must not change once the tables
// have been copied.
type appProgress struct {
	Progress
	age uint64 // of the tables that created it
}

// stage is how an instance is counted.
type stage uint8

const (
	stageNone stage = iota // not counted
	stageIrregular
	stageStopping
	stageWaiting
	stageStarting
	stageRunning
)

func stageOf(k *dcos.Task) stage {
	switch {
	case k == nil || history(k):
		return stageNone
	case k.Unreachable != 0 || k.State.Terminal():
		return stageIrregular
	case k.Final && k.Live():
		return stageStopping
	case k.Final || k.Goal != dcos.GoalRun:
		return stageIrregular
	case k.State == dcos.TaskWaiting:
		return stageWaiting
	case k.State == dcos.TaskRunning && !k.Health.NotReady():
		return stageRunning
	}
	return stageStarting
}

// countTask updates the progress of an app when a task changes. before is nil
// for a new task, after for a removed one.
func (t *tables) countTask(before, after *dcos.Task) {
	from, to := stageOf(before), stageOf(after)
	if to == stageIrregular {
		t.irregular.Set(after)
	} else if from == stageIrregular {
		t.irregular.Delete(before)
	}
	if from == to && (before == nil || after == nil || before.Version == after.Version) { // the app of a task never changes
		return
	}
	if from > stageIrregular {
		t.addProgress(before, from, -1)
	}
	if to > stageIrregular {
		t.addProgress(after, to, 1)
	}
}

func (t *tables) addProgress(k *dcos.Task, in stage, by int) {
	s, ok := t.progress.Get(k.App)
	if !ok || s.age != t.age {
		next := &appProgress{age: t.age}
		if ok {
			next.Stopping, next.Versions = s.Stopping, slices.Clone(s.Versions)
		}
		t.progress.Set(k.App, next)
		s = next
	}
	if in == stageStopping {
		s.Stopping += by
	} else {
		i, ok := slices.BinarySearchFunc(s.Versions, k.Version, func(v VersionProgress, at dcos.Version) int { return cmp.Compare(v.Version, at) })
		if !ok {
			s.Versions = slices.Insert(s.Versions, i, VersionProgress{Version: k.Version})
		}
		*s.Versions[i].counter(in) += by
		if s.Versions[i] == (VersionProgress{Version: k.Version}) {
			s.Versions = slices.Delete(s.Versions, i, i+1)
		}
	}
	if s.Stopping == 0 && len(s.Versions) == 0 {
		t.progress.Delete(k.App)
	}
}

// Progress returns how many instances of an app are in which stage. The result
// is shared and must not be modified.
func (v View) Progress(id dcos.AppID) Progress {
	if s, ok := v.t.progress.Get(id); ok {
		return s.Progress
	}
	return Progress{}
}

// Irregular yields, by ordinal, the tasks from TasksOf that Progress does not
// count: those that have ended, that were told to stop although their instance
// continues, or that are unreachable.
func (v View) Irregular(id dcos.AppID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		if v.t.irregular.Len() == 0 {
			return
		}
		v.t.irregular.Ascend(&dcos.Task{App: id}, func(k *dcos.Task) bool {
			return k.App == id && yield(k)
		})
	}
}
