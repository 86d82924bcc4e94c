package v1

import (
	"cmp"
	"iter"
	"net/http"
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
			c := client.TaskContainer{ID: string(m.Container), Name: name, State: taskWord(k), Status: taskStatus(k), Need: resources(k.Need)}
			if k.Exit != nil {
				c.Exit = exitOf(*k.Exit)
			}
			i, out.Containers = len(out.Containers), append(out.Containers, c)
		}
		out.Containers[i].Task, out.Containers[i].Title = m.ID, m.Name
	}
}

// recordedRow is taskRow with the ended tasks of a framework's container.
func recordedRow(v state.View, k *dcos.Task, ended []*dcos.FrameworkTask) client.Task {
	out := plainTaskRow(v, k)
	addFramework(v, &out, k, ended)
	return out
}

// tasksWithHistory answers with the list of tasks, and in it the containers that only the
// histories of frameworks remember.
func (s *server) tasksWithHistory(w http.ResponseWriter, r *http.Request) error {
	ended := map[dcos.TaskID][]*dcos.FrameworkTask{}
	all := func(v state.View) iter.Seq[*dcos.Task] {
		for m := range v.EndedFrameworkTasks() {
			id := m.Container.Row()
			ended[id] = append(ended[id], m)
		}
		tasks := slices.Collect(v.Tasks())
		for id, in := range ended {
			if _, ok := v.Task(id); !ok {
				tasks = append(tasks, dcos.EndedContainer(in))
			}
		}
		slices.SortFunc(tasks, func(a, b *dcos.Task) int { return cmp.Compare(a.ID, b.ID) })
		return slices.Values(tasks)
	}
	return page(s, w, r, all, taskKey, func(v state.View, k *dcos.Task) client.Task { return recordedRow(v, k, ended[k.ID]) }, taskColumns)
}

func historyParam() api.Param {
	return api.Param{Name: "history", Type: false, Text: "Include the ended tasks that only the histories of frameworks remember."}
}
