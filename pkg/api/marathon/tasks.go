package marathon

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// listTasks handles GET /v2/tasks.
func (s *server) listTasks(w http.ResponseWriter, r *http.Request) error {
	if a := r.Header.Get("Accept"); a == "text/plain" {
		return &apiError{http.StatusNotAcceptable, "tasks are available as application/json only", dcos.ErrInvalid}
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	matches := parseStatus(append(q["status"], q["status[]"]...))
	tasks := []client.AppTask{}
	for row := range kindApp.all(v) {
		for k := range v.TasksOf(row.App.ID) {
			if k.Live() && matches(k) {
				tasks = append(tasks, renderTask(v, k, true))
			}
		}
	}
	api.WriteJSON(w, http.StatusOK, map[string]any{"tasks": tasks})
	return nil
}

// parseStatus parses the status filter. It ignores unknown values.
func parseStatus(values []string) func(*dcos.Task) bool {
	running, staging := slices.Contains(values, "running"), slices.Contains(values, "staging")
	return func(k *dcos.Task) bool {
		if !running && !staging {
			return true
		}
		return running && k.State == dcos.TaskRunning || staging && k.State < dcos.TaskRunning
	}
}

// killAppTasks handles DELETE /v2/apps/{id}/tasks and
// /v2/apps/{id}/tasks/{task}.
func (s *server) killAppTasks(w http.ResponseWriter, r *http.Request, path, task string) error {
	id, err := kindApp.parseID(path)
	if err != nil && task == "" {
		return err
	}
	if task != "" {
		return s.kill(w, r, func(v state.View) ([]*dcos.Task, error) {
			// The app's id is ignored if the task exists: some clients derive
			// it from the task's id and get it wrong.
			k, ok := v.Task(dcos.TaskID(task).Row())
			if ok && k.Live() {
				return []*dcos.Task{k}, nil
			}
			if _, err := kindApp.find(v, id); err != nil {
				return nil, kindApp.errNotFound("/" + strings.Trim(path, "/"))
			}
			return nil, &apiError{http.StatusNotFound, fmt.Sprintf("Task '%s' does not exist", task), dcos.ErrNotFound}
		}, func(v state.View, tasks []*dcos.Task) any {
			return map[string]any{"task": renderTask(v, tasks[0], false)}
		})
	}
	host := r.URL.Query().Get("host")
	return s.kill(w, r, func(v state.View) ([]*dcos.Task, error) {
		if _, err := kindApp.find(v, id); err != nil {
			return nil, err
		}
		var out []*dcos.Task
		for k := range v.TasksOf(id) {
			n, _ := v.Node(k.Node)
			if k.Live() && (host == "" || host == "*" || n != nil && n.Hostname == host) {
				out = append(out, k)
			}
		}
		return out, nil
	}, killedTasks)
}

// killTasks handles POST /v2/tasks/delete.
func (s *server) killTasks(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		IDs []string `json:"ids"`
	}
	if err := api.ReadJSON(r, &body); err != nil {
		return err
	}
	for _, id := range body.IDs {
		if instance, _, _, ok := dcos.TaskID(id).Parts(); !ok || !instanceID.MatchString(instance) {
			return badRequest("%.200q is not the id of a task, see /v2/tasks for their ids", id)
		}
	}
	return s.kill(w, r, func(v state.View) ([]*dcos.Task, error) {
		var out []*dcos.Task
		for _, id := range body.IDs {
			if k, ok := v.Task(dcos.TaskID(id).Row()); ok && k.Live() && !slices.Contains(out, k) {
				out = append(out, k)
			}
		}
		return out, nil
	}, killedTasks)
}

func killedTasks(v state.View, tasks []*dcos.Task) any {
	out := make([]client.AppTask, len(tasks))
	for i, k := range tasks {
		out[i] = renderTask(v, k, false)
	}
	return map[string]any{"tasks": out}
}

// kill stops the tasks that pick returns. A new attempt follows each of them,
// unless the query has scale, which reduces the number of instances, or wipe,
// which starts new instances instead. The response describes the tasks as they
// were before.
func (s *server) kill(w http.ResponseWriter, r *http.Request, pick func(state.View) ([]*dcos.Task, error), render func(state.View, []*dcos.Task) any) error {
	o, err := s.options(r, false)
	if err != nil {
		return err
	}
	scale, err1 := api.Flag(r.URL.Query(), "scale", false)
	wipe, err2 := api.Flag(r.URL.Query(), "wipe", false)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if scale && wipe {
		return badRequest("You cannot use scale and wipe at the same time.")
	}
	for try := 1; ; try++ {
		v := s.State.Local(r)
		tasks, err := pick(v)
		if err != nil {
			return err
		}
		ids := make([]dcos.TaskID, len(tasks))
		for i, k := range tasks {
			ids[i] = k.ID
		}
		stop := state.StopTasks{Tasks: ids, Final: scale || wipe, Message: "killed by " + api.PrincipalOf(r.Context()).ID}
		if err := s.State.Admit(r, v, stop); err != nil {
			return err
		}
		if o.dryRun {
			would := "end " + english.Count(len(tasks), "task")
			if scale && len(tasks) > 0 {
				if err := s.State.Try(r, state.All{Commands: append(scaleDown(v, tasks, o.force), stop)}); err != nil {
					return err
				}
				would += " and lower the number of instances by as many"
			}
			api.WriteJSON(w, http.StatusOK, client.DryRun{DryRun: true, Would: []string{would}})
			return nil
		}
		if scale && len(tasks) > 0 {
			res, err := s.State.Propose(r, state.All{Commands: append(scaleDown(v, tasks, o.force), stop)})
			if err != nil && isOutdated(err) && try < maxAttempts {
				continue
			}
			if err != nil {
				return err
			}
			writeDeployment(w, http.StatusOK, res, nil)
			return nil
		}
		if len(tasks) > 0 {
			// It is not an error if a task has ended by itself in the meantime.
			if _, err := s.State.Propose(r, stop); err != nil {
				return err
			}
		}
		api.WriteJSON(w, http.StatusOK, render(v, tasks))
		return nil
	}
}

// scaleDown reduces the instances of each app by the number of the given tasks,
// except those that are being killed already.
func scaleDown(v state.View, tasks []*dcos.Task, force bool) []state.Command {
	killed := map[dcos.AppID]uint32{}
	for _, k := range tasks {
		if k.Goal != dcos.GoalStop {
			killed[k.App]++
		}
	}
	var out []state.Command
	for _, id := range slices.Sorted(maps.Keys(killed)) {
		row, err := kindApp.find(v, id)
		if err != nil {
			continue
		}
		a := *row.App
		a.SetInstances(a.Instances - min(a.Instances, killed[id]))
		a.KeepScale(row.App)
		out = append(out, state.PutApp{App: a, Mode: state.PutUpdate, IfVersion: row.App.Version, Force: force})
	}
	return out
}
