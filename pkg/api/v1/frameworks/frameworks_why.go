package frameworks

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) whyFramework(w http.ResponseWriter, r *http.Request) error {
	v, f, err := s.namedFramework(w, r)
	if err != nil {
		return err
	}
	row := frameworkRow(v, f)
	why := client.Why{
		App: fmt.Sprintf("%s (%s)", f.Name, f.ID), Kind: present.OfFramework, Wanted: row.Tasks,
		Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{},
	}
	failed := explainFrameworkTasks(v, f, &why)
	switch row.State {
	case present.StatusRemoved:
		why.Summary = "it was removed: " + row.Why
		why.Suggest = append(why.Suggest, "subscribe without a framework id, to get a new one")
	case present.StatusDisconnected:
		why.Summary = row.Why
		why.Suggest = append(why.Suggest, "start its scheduler with this framework id", "end it and its tasks: dcos framework teardown "+string(f.ID))
	default:
		why.Summary = cmp.Or(row.Why, fmt.Sprintf("it is connected and has %s, %d of them running", english.Count(row.Tasks, "task"), why.Running))
		if s.WhyOffers != nil && !api.AsksForPast(r) {
			offers, err := s.WhyOffers(r.Context(), f.ID)
			if err != nil {
				return err
			}
			why.Details = append(offers, why.Details...)
		}
	}
	if !api.AsksForPast(r) {
		ExplainRefusal(s.Server, f.ID, &why)
	}
	if failed != nil {
		k := FrameworkTaskRow(v, failed)
		why.LastError = &client.TaskFailure{
			AppID: row.Path, TaskID: k.ID, State: k.State, Message: fmt.Sprintf("task %s: %s", k.ID, cmp.Or(k.Message, k.State)),
			Host: k.Hostname, SlaveID: k.Node, Timestamp: k.EndedAt,
		}
		if container, ok := v.RecordedTask(failed.Container.Row()); ok && failed.Kind == dcos.ExecutorCommand {
			why.Log = agents.LastWords(s.Server, r, v, container)
		}
	}
	api.WriteJSON(w, http.StatusOK, why)
	return nil
}

// explainFrameworkTasks says how a framework's tasks fare, and returns the last that has failed.
func explainFrameworkTasks(v state.View, f *dcos.Framework, why *client.Why) (failed *dcos.FrameworkTask) {
	tasks, ended := map[string]int{}, 0
	for k := range TasksOfFramework(v, f.ID) {
		status := FrameworkTaskStatus(k)
		if tasks[status]++; k.Ended() {
			ended++
		}
		if (status == present.StatusFailed || status == present.StatusLost) && (failed == nil || k.Latest.At >= failed.Latest.At) {
			failed = k
		}
	}
	why.Running = tasks[present.StatusRunning] + tasks[present.StatusUnhealthy]
	if n := tasks[present.StatusUnhealthy]; n > 0 {
		why.Details = append(why.Details, "unhealthy: "+english.Count(n, "task"))
	}
	if n := tasks[present.StatusNotAnswering]; n > 0 {
		why.Details = append(why.Details, "on lost nodes: "+english.Count(n, "task"))
	}
	if failed != nil {
		why.Details = append(why.Details, fmt.Sprintf("its history has %s: %d failed, %d lost", english.Count(ended, "ended task"), tasks[present.StatusFailed], tasks[present.StatusLost]))
	}
	return failed
}

// ExplainNamesake points from an app to a framework of its name, whose scheduler it may be.
func ExplainNamesake(v state.View, id dcos.AppID, why *client.Why) {
	if f, err := findFramework(v, string(id[1:])); err == nil && !f.Removed() {
		why.Details = append(why.Details, "a framework has this name too: dcos why "+string(f.ID))
	}
}

// Sessions returns what this master knows of frameworks, which is nothing unless it leads.
func Sessions(s *endpoint.Server) framework.Snapshot {
	if s.Sessions == nil {
		return framework.Snapshot{}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()                  // so that a follower does not wait to become the leader
	all, _ := s.Sessions(ctx) // fails only on a follower
	return all
}

// ExplainRefusal adds the last thing that the leader has refused a framework.
func ExplainRefusal(s *endpoint.Server, id dcos.FrameworkID, why *client.Why) {
	one, _ := Sessions(s).Session(id)
	if one.RefusedInARow > 0 {
		why.Summary += "; its last launch was refused"
	}
	if one.Refusal != "" {
		why.Details = append(why.Details, "refused at "+one.RefusedAt.String()+": "+one.Refusal)
	}
}
