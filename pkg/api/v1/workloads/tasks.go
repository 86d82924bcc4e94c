package workloads

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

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
	return endpoint.Page(s.Server, w, r, all, taskKey, func(v state.View, k *dcos.Task) client.Task { return present.RecordedRow(v, k, ended[k.ID]) }, taskColumns)
}

var taskColumns = map[string]api.Column[client.Task]{
	"id":        endpoint.Text(func(k client.Task) string { return k.ID }),
	"app":       endpoint.Text(func(k client.Task) string { return k.App }),
	"framework": endpoint.Text(func(k client.Task) string { return k.Framework }),
	"name":      endpoint.Text(func(k client.Task) string { return k.Name }),
	"state":     endpoint.Text(func(k client.Task) string { return k.State }),
	"status":    endpoint.Text(func(k client.Task) string { return k.Status }),
	"node":      endpoint.Text(func(k client.Task) string { return k.Node }),
	"hostname":  endpoint.Text(func(k client.Task) string { return k.Hostname }),
	"created":   endpoint.Text(func(k client.Task) string { return k.CreatedAt }),
	"started":   endpoint.Text(func(k client.Task) string { return k.StartedAt }),
	"ended":     endpoint.Text(func(k client.Task) string { return k.EndedAt }),
	"attempt":   endpoint.Number(func(k client.Task) float64 { return float64(k.Attempt) }),
	"cpus":      endpoint.Number(func(k client.Task) float64 { return k.Need.CPUs }),
	"mem":       endpoint.Number(func(k client.Task) float64 { return k.Need.Mem }),
}

func (s *server) tasks(w http.ResponseWriter, r *http.Request) error {
	switch history, err := api.Flag(r.URL.Query(), "history", false); {
	case err != nil:
		return err
	case history:
		return s.tasksWithHistory(w, r)
	}
	return endpoint.Page(s.Server, w, r, state.View.Tasks, taskKey, present.TaskRow, taskColumns)
}

func taskKey(k *dcos.Task) string { return string(k.ID) }

func findTask(v state.View, r *http.Request) (*dcos.Task, error) {
	k, ok := v.RecordedTask(dcos.TaskID(r.PathValue("id")).Row())
	if !ok {
		return nil, fmt.Errorf("task %.120q: %w", r.PathValue("id"), dcos.ErrNotFound)
	}
	return k, nil
}

func (s *server) task(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	k, err := findTask(v, r)
	if err != nil {
		return err
	}
	var ended []*dcos.FrameworkTask
	if k.App.OfFramework() {
		ended = v.EndedTasksIn(k.ID)
	}
	api.WriteJSON(w, http.StatusOK, present.RecordedRow(v, k, ended))
	return nil
}

// killTask ends a task. A new one takes its place, unless its owner decides otherwise.
func (s *server) killTask(w http.ResponseWriter, r *http.Request) error {
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	v := s.State.Local(r)
	k, err := findTask(v, r)
	if err == nil {
		err = api.MayReach(r, k.App)
	}
	switch {
	case err != nil:
		return err
	case k.State.Terminal():
		return fmt.Errorf("task %s has ended already: %w", k.ID, dcos.ErrConflict)
	case dry && v.FrameworkOf(k) != nil:
		return endpoint.DryRun(w, fmt.Sprintf("end container %s with all tasks in it; framework %s is told", k.ID, v.FrameworkOf(k).ID))
	case dry:
		return endpoint.DryRun(w, fmt.Sprintf("end task %s; app %s replaces it", k.ID, k.App))
	}
	res, err := s.State.Propose(r, state.StopTasks{Tasks: []dcos.TaskID{k.ID}, Message: "killed by " + api.PrincipalOf(r.Context()).ID})
	if err != nil {
		return err
	}
	if each := res.Items[0].Errs; len(each) > 0 && each[0] != nil {
		return each[0]
	}
	v = s.State.Local(r)
	if now, ok := v.Task(k.ID); ok {
		k = now
	}
	api.WriteJSON(w, http.StatusOK, present.TaskRow(v, k))
	return nil
}
