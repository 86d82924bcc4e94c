package present

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The list of tasks has a row for each container of a framework, since logs, files and usage
// belong to containers. The row names the framework's tasks in it.

// addFramework adds to the row of a container what its framework calls it. ended are tasks
// that have run in it, of which the view may know no more.
func addFramework(v state.View, out *client.Task, k *dcos.Task, ended []*dcos.FrameworkTask) {
	if of := v.FrameworkOf(k); of != nil {
		out.Framework, out.Name = string(of.ID), string(of.Executor)
		for m := range v.TasksIn(k) {
			if m.Kind != dcos.ExecutorCustom || !m.Ended() {
				addHosted(out, m)
			}
		}
	}
	for _, m := range ended {
		out.Framework, out.Name = string(m.Framework), string(m.Executor)
		addHosted(out, m)
	}
}

func addHosted(out *client.Task, m *dcos.FrameworkTask) {
	switch m.Kind {
	case dcos.ExecutorCommand:
		out.Title = m.Name
	case dcos.ExecutorCustom:
		out.Runs = append(out.Runs, m.ID)
	case dcos.ExecutorDefault:
		i := slices.IndexFunc(out.Containers, func(c client.TaskContainer) bool { return c.ID == string(m.Container) })
		if i < 0 { // the pod's definition is gone
			k := m.AsTask()
			_, name, _, _ := m.Container.Parts()
			c := client.TaskContainer{ID: string(m.Container), Name: name, State: TaskWord(k), Status: TaskStatus(k), Need: Resources(k.Need)}
			if k.Exit != nil {
				c.Exit = ExitOf(*k.Exit)
			}
			i, out.Containers = len(out.Containers), append(out.Containers, c)
		}
		out.Containers[i].Task, out.Containers[i].Title = m.ID, m.Name
	}
}

// RecordedRow is TaskRow with the ended tasks of a framework's container.
func RecordedRow(v state.View, k *dcos.Task, ended []*dcos.FrameworkTask) client.Task {
	out := plainTaskRow(v, k)
	addFramework(v, &out, k, ended)
	return out
}

// HistoryParam describes the parameter that adds ended tasks to their list.
func HistoryParam() api.Param {
	return api.Param{Name: "history", Type: false, Text: "Include the ended tasks that only the histories of frameworks remember."}
}
