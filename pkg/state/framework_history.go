package state

import (
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// EndedFrameworkTasks yields the tasks of all frameworks that have ended and are still known:
// first the histories, then those whose end is not acknowledged yet.
func (v View) EndedFrameworkTasks() iter.Seq[*dcos.FrameworkTask] {
	return func(yield func(*dcos.FrameworkTask) bool) {
		for m := range visible(v, completedRows.in(v.t).All()) {
			if !yield(m) {
				return
			}
		}
		for f := range v.Frameworks() {
			if v.FrameworkUse(f.ID).Unacknowledged == 0 {
				continue
			}
			for m := range v.FrameworkTasks(f.ID) {
				if m.Ended() && !yield(m) {
					return
				}
			}
		}
	}
}

// EndedTasksIn returns the ended tasks that have run in a container, or in the containers of a
// pod. It reads those of all frameworks.
func (v View) EndedTasksIn(container dcos.TaskID) []*dcos.FrameworkTask {
	var out []*dcos.FrameworkTask
	instance := dcos.InstanceOf(container)
	for m := range v.EndedFrameworkTasks() {
		if len(m.Container) > len(instance) && string(m.Container[:len(instance)]) == instance && m.Container.Row() == container {
			out = append(out, m)
		}
	}
	return out
}

// recordedContainer returns the container of a framework that has been removed, as its tasks
// remember it.
func (v View) recordedContainer(id dcos.TaskID) (*dcos.Task, bool) {
	if tasks := v.EndedTasksIn(id); len(tasks) > 0 && !v.t.cut {
		return dcos.EndedContainer(tasks), true
	}
	return nil, false
}
