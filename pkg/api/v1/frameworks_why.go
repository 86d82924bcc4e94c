package v1

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) whyFramework(w http.ResponseWriter, r *http.Request) error {
	v, f, err := s.namedFramework(w, r)
	if err != nil {
		return err
	}
	row := frameworkRow(v, f)
	why := client.Why{
		App: fmt.Sprintf("%s (%s)", f.Name, f.ID), Kind: ofFramework, Wanted: row.Tasks,
		Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{},
	}
	failed := explainFrameworkTasks(v, f, &why)
	switch row.State {
	case statusRemoved:
		why.Summary = "it was removed: " + row.Why
		why.Suggest = append(why.Suggest, "subscribe without a framework id, to get a new one")
	case statusDisconnected:
		why.Summary = row.Why
		why.Suggest = append(why.Suggest, "start its scheduler with this framework id", "end it and its tasks: dcos framework teardown "+string(f.ID))
	default:
		why.Summary = cmp.Or(row.Why, fmt.Sprintf("it is connected and has %s, %d of them running", count(row.Tasks, "task"), why.Running))
		if s.WhyOffers != nil && !api.AsksForPast(r) {
			offers, err := s.WhyOffers(r.Context(), f.ID)
			if err != nil {
				return err
			}
			why.Details = append(offers, why.Details...)
		}
	}
	if !api.AsksForPast(r) {
		s.explainRefusal(f.ID, &why)
	}
	if failed != nil {
		k := frameworkTaskRow(v, failed)
		why.LastError = &client.TaskFailure{
			AppID: row.Path, TaskID: k.ID, State: k.State, Message: fmt.Sprintf("task %s: %s", k.ID, cmp.Or(k.Message, k.State)),
			Host: k.Hostname, SlaveID: k.Node, Timestamp: k.EndedAt,
		}
		if container, ok := v.RecordedTask(failed.Container.Row()); ok && failed.Kind == dcos.ExecutorCommand {
			why.Log = s.lastWords(r, v, container)
		}
	}
	api.WriteJSON(w, http.StatusOK, why)
	return nil
}

// explainFrameworkTasks says how a framework's tasks fare, and returns the last that has failed.
func explainFrameworkTasks(v state.View, f *dcos.Framework, why *client.Why) (failed *dcos.FrameworkTask) {
	tasks, ended := map[string]int{}, 0
	for k := range tasksOfFramework(v, f.ID) {
		status := frameworkTaskStatus(k)
		if tasks[status]++; k.Ended() {
			ended++
		}
		if (status == statusFailed || status == statusLost) && (failed == nil || k.Latest.At >= failed.Latest.At) {
			failed = k
		}
	}
	why.Running = tasks[statusRunning] + tasks[statusUnhealthy]
	if n := tasks[statusUnhealthy]; n > 0 {
		why.Details = append(why.Details, "unhealthy: "+count(n, "task"))
	}
	if n := tasks[statusNotAnswering]; n > 0 {
		why.Details = append(why.Details, "on lost nodes: "+count(n, "task"))
	}
	if failed != nil {
		why.Details = append(why.Details, fmt.Sprintf("its history has %s: %d failed, %d lost", count(ended, "ended task"), tasks[statusFailed], tasks[statusLost]))
	}
	return failed
}

// explainNamesake points from an app to a framework of its name, whose scheduler it may be.
func explainNamesake(v state.View, id dcos.AppID, why *client.Why) {
	if f, err := findFramework(v, string(id[1:])); err == nil && !f.Removed() {
		why.Details = append(why.Details, "a framework has this name too: dcos why "+string(f.ID))
	}
}
