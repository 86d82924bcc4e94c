package mesos

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// busyMaster returns the API of a cluster with a running and a failed task, and
// a pod.
func busyMaster(t *testing.T) http.Handler {
	t.Helper()
	c := apitest.New()
	c.Do(state.PutNode{Node: apitest.Node("n1")})
	backoff := dcos.Backoff{InitialMillis: 1, FactorMilli: 1150, MaxMillis: 1000}
	need := resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(64)}
	c.Do(state.PutApp{App: dcos.App{
		ID: "/shop/web", Cmd: "sleep 1", User: "web", Instances: 2, Need: need, Labels: map[string]string{"b": `"tasks":[]`, "a": "1"},
		Container: &dcos.Container{Type: "DOCKER", Image: "nginx:1"}, Ports: []dcos.PortDef{{Protocol: "tcp", Name: "http"}}, Backoff: backoff,
	}})
	ids := c.Run("/shop/web", "n1")
	c.Status(ids[1], dcos.TaskFailed)
	c.Do(state.PutApp{App: dcos.App{
		ID: "/pod", Instances: 1, Need: need, Backoff: backoff,
		Pod: &dcos.Pod{Containers: []dcos.PodContainer{{Name: "one", Cmd: "sleep 1", Need: need}, {Name: "two", Cmd: "sleep 1"}}},
	}})
	c.Run("/pod", "n1")
	return apitest.Handler(apitest.Admin(), Routes(Config{State: c.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}))
}

func TestStateHasMesosShape(t *testing.T) {
	t.Parallel()
	h := busyMaster(t)
	for name, path := range map[string]string{
		"state": "/mesos/master/state", "slaves": "/mesos/master/slaves?slave_id=n1", "frameworks": "/mesos/master/frameworks",
		"tasks": "/mesos/master/tasks?limit=2&order=asc",
	} {
		w := apitest.Do(h, http.MethodGet, path, "")
		if w.Code != http.StatusOK || w.Header().Get("Content-Type") != "application/json" {
			t.Fatalf("%s: %d %s", path, w.Code, w.Body)
		}
		golden(t, name, w.Body.Bytes())
		if other := apitest.Do(h, http.MethodGet, strings.Replace(path, "/master", "", 1), ""); other.Body.String() != w.Body.String() {
			t.Errorf("%s has another answer than /master/%s", name, name)
		}
	}
}

func TestListsAreFilteredAndPaged(t *testing.T) {
	t.Parallel()
	h := busyMaster(t)
	for path, want := range map[string]int{
		"tasks": 4, "tasks?limit=3": 3, "tasks?offset=3": 1, "tasks?offset=9": 0, "tasks?limit=0": 0, "tasks?framework_id=other": 0, "tasks?task_id=none": 0,
		"slaves?slave_id=n2": 0, "frameworks?framework_id=other": 0,
	} {
		w := apitest.Do(h, http.MethodGet, "/mesos/"+path, "")
		var lists map[string][]any
		if err := json.Unmarshal(w.Body.Bytes(), &lists); err != nil {
			t.Fatalf("%s: %v: %s", path, err, w.Body)
		}
		name, _, _ := strings.Cut(path, "?")
		if rows, ok := lists[name]; !ok || len(rows) != want {
			t.Errorf("%s: %d rows, want %d", path, len(rows), want)
		}
	}
	for _, path := range []string{"tasks?limit=x", "tasks?offset=-1", "tasks?order=up"} {
		if w := apitest.Do(h, http.MethodGet, "/mesos/"+path, ""); w.Code != http.StatusUnprocessableEntity {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// The state contains agents and tasks, so permission for only one of them is
// not enough.
func TestStateRequiresPermissionToReadEverything(t *testing.T) {
	t.Parallel()
	c := apitest.New()
	for path, want := range map[string]int{"/apps": http.StatusForbidden, "/nodes": http.StatusForbidden, "/": http.StatusOK} {
		who := auth.Principal{ID: "u", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: path, Actions: []string{auth.ActionRead}}}}
		h := apitest.Handler(api.Trusted(who), Routes(Config{State: c.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}))
		if w := apitest.Do(h, http.MethodGet, "/mesos/master/state", ""); w.Code != want {
			t.Errorf("with a grant on %s: %d, want %d", path, w.Code, want)
		}
	}
}

func TestListsAnswerPOSTLikeGET(t *testing.T) {
	t.Parallel()
	h := busyMaster(t)
	for post, get := range map[string]string{"tasks/?limit=1": "tasks?limit=1", "slaves/n1": "slaves", "slaves/n2": "slaves?slave_id=n2", "master/state": "state"} {
		got, want := apitest.Do(h, http.MethodPost, "/mesos/"+post, ""), apitest.Do(h, http.MethodGet, "/mesos/"+get, "")
		if got.Code != http.StatusOK || got.Body.String() != want.Body.String() {
			t.Errorf("POST %s: %d %s", post, got.Code, got.Body)
		}
	}
}
