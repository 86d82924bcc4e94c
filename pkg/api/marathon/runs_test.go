package marathon

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestRunsAreNoAppsButTheirTasksCanBeKilled(t *testing.T) {
	c, h := setup(t)
	from := c.View().Index()
	start := func(id dcos.RunID, cpus int64) dcos.AppID {
		c.Do(state.StartRun{ID: id, Work: &dcos.Work{Task: dcos.App{ID: "/shop/run", Cmd: "true", Need: resource.Set{CPUs: resource.Whole(cpus)}}}})
		c.Settle()
		return "/shop/run/" + dcos.AppID(id)
	}
	running, queued := start("20270101000000aaaaa", 1), start("20270101000000bbbbb", 1000)
	for _, path := range []string{"/v2/apps", "/v2/groups", "/v2/deployments", "/v2/queue", "/v2/tasks"} {
		if body := string(must(t, h, http.StatusOK, "GET", path, "").body); strings.Contains(body, "shop") {
			t.Errorf("%s shows a run: %s", path, body)
		}
	}
	must(t, h, http.StatusNotFound, "GET", "/v2/apps"+string(running), "")
	must(t, h, http.StatusNotFound, "DELETE", "/v2/queue"+string(queued)+"/delay", "")
	must(t, h, http.StatusConflict, "PUT", "/v2/apps"+string(running), `{"instances": 3}`)
	for k := range c.View().TasksOf(running) {
		must(t, h, http.StatusOK, "POST", "/v2/tasks/delete", `{"ids": ["`+string(k.ID)+`"]}`)
	}
	c.Settle()
	if r, _ := c.View().Run("20270101000000aaaaa"); r.State() != dcos.RunFailed {
		t.Errorf("the run whose task was killed is %s", r.State())
	}
	last := c.Do(state.PutNode{Node: dcos.Node{ID: "last", Boot: "boot"}}).Index
	commits, err := c.Watch(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	for commit, err := range commits {
		if err != nil {
			t.Fatal(err)
		}
		if events := eventsOf(&commit); len(events) > 0 {
			t.Errorf("a run makes the events %v", events)
		}
		if commit.Index == last {
			break
		}
	}
}
