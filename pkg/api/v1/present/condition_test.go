package present

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAServiceThatFailsAgainAndAgainIsCrashLoopingWhileItsTaskRunsToo(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.Crash(t, "/loop")
	check := func(when, state string) {
		t.Helper()
		s, err := w.Admin.Service(t.Context(), "/loop")
		why, failed := w.Admin.Why(t.Context(), "/loop")
		if err != nil || s.State != state || s.Condition != "crash-looping" || !strings.HasPrefix(s.Why, "fails repeatedly") {
			t.Errorf("%s: %s, %q because %q, %v", when, s.State, s.Condition, s.Why, err)
		}
		if failed != nil || !strings.Contains(why.Summary, "crashing") {
			t.Errorf("%s: the explanation is %q, %v", when, why.Summary, failed)
		}
	}
	check("during the backoff", "waiting")
	for row, _ := w.View().App("/loop"); row.Backoff.Until > dcos.TimeOf(w.Now()); {
		w.Do(state.PutNode{Node: apitest.Node("n1")}) // each command takes a second
	}
	w.Run("/loop", "n1")
	check("while it runs", "deploying") // nothing ends deployments in this test
}

func TestWhatIsHeldBackAfterFailuresIsNotCountedAsWaitingForAPlace(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	for _, id := range []dcos.AppID{"/a", "/b", "/c"} {
		w.Crash(t, id)
	}
	for _, id := range []dcos.AppID{"/large", "/larger"} {
		w.App(t, `{"id":"`+string(id)+`","cmd":"sleep 1","cpus":1000}`)
		row, _ := w.View().App(id)
		w.Do(state.AddTasks{App: id, Version: row.App.Version, Count: 1})
	}
	status, err := w.Admin.Cluster(t.Context())
	want := []string{"waiting for a node: 2 instances;", "crashing: 3 apps;"}
	if err != nil || !slices.EqualFunc(status.Problems, want, strings.HasPrefix) {
		t.Errorf("problems are %q, %v; want %q", status.Problems, err, want)
	}
}

func TestUnhealthyAndCrashLoopingServicesAreProblems(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/sick","cmd":"sleep 1","healthChecks":[{"protocol":"COMMAND","command":{"value":"false"}}]}`)
	w.App(t, `{"id":"/fine","cmd":"sleep 1"}`)
	w.Run("/fine", "n1")
	id := w.Run("/sick", "n1")[0]
	k, _ := w.View().Task(id)
	w.Do(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{
		Task: k.ID, Epoch: k.Epoch, State: dcos.TaskRunning, Seq: k.StatusSeq + 1, At: w.State().Time(), Health: dcos.NewHealth(dcos.HealthResults{Seen: 1, Failing: 1}),
	}}})
	next, _ := v1test.Listen(t, w.Admin, client.Topics{Names: []string{"cluster", "services"}})
	v1test.Until(t, next, "end of the snapshot", func(e client.Event) bool { return e.Op == "ping" })
	w.Crash(t, "/loop")
	v1test.Until(t, next, "the loop on the stream", func(e client.Event) bool {
		s, _ := client.Row[client.Service](e)
		return e.Key == "/loop" && s.Condition == "crash-looping"
	})
	for id, want := range map[string]string{"/sick": "unhealthy", "/loop": "crash-looping", "/fine": ""} {
		s, err := w.Admin.Service(t.Context(), id)
		if err != nil || s.Condition != want || want != "" && s.Why == "" {
			t.Errorf("%s: %q because %q, %v; want %q", id, s.Condition, s.Why, err, want)
		}
	}
	status, err := w.Admin.Cluster(t.Context())
	for _, want := range []string{"unhealthy: 1 app;", "crashing: 1 app;"} {
		if !slices.ContainsFunc(status.Problems, func(p string) bool { return strings.HasPrefix(p, want) }) {
			t.Errorf("problems are %q, %v; want one of %q", status.Problems, err, want)
		}
	}
}
