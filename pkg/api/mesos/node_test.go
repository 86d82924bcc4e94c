package mesos

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// oneAgent has a sandbox and a measurement for each container. It answers what is passed on
// to it with the request's address.
type oneAgent struct{ containers []dcos.TaskID }

func (oneAgent) Pass(w http.ResponseWriter, r *http.Request) error {
	fmt.Fprintf(w, "passed %s %s", r.URL.Path, r.URL.Query().Get("path"))
	return nil
}

func (a oneAgent) Ask(_ dcos.NodeID, r *http.Request) (*http.Response, error) {
	w, dirs := httptest.NewRecorder(), map[string]string{}
	var use []client.TaskUsage
	for _, id := range a.containers {
		dirs["/own/runs/"+string(id)] = "/real/" + string(id)
		use = append(use, client.TaskUsage{Task: string(id), CPUSeconds: 2.5})
	}
	switch r.URL.Path {
	case statisticsRoute:
		(&agentServer{AgentConfig: AgentConfig{Usage: func() []client.TaskUsage { return use }}}).statistics(w, r)
	case "/agent/n1/files/debug":
		api.WriteJSON(w, http.StatusOK, dirs)
	case "/agent/n1/files/browse":
		api.WriteJSON(w, http.StatusOK, []client.File{{Path: r.URL.Query().Get("path") + "/a", Mode: "drwxr-x---", Modified: 1.5}})
	default:
		http.NotFound(w, r)
	}
	return w.Result(), nil
}

// busyNode returns the routes of a node with a task of an app, a framework's command "step"
// and its group with the task "member", and the containers of these three.
func busyNode(t *testing.T, who api.Authenticator) (h http.Handler, app, step, member dcos.TaskID) {
	t.Helper()
	c, need := apitest.New(), resource.Set{CPUs: resource.Whole(1), Mem: resource.Whole(32)}
	c.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutApp{App: dcos.App{ID: "/web", Cmd: "true", Instances: 1, Need: need}})
	app = c.Run("/web", "n1")[0]
	c.Do(state.SubscribeFramework{Framework: dcos.Framework{ID: "f", Name: "batch", User: "root", Roles: []dcos.RoleID{"*"}, Session: 1}})
	launch := func(id string, def dcos.App) dcos.TaskID {
		one := &state.Launch{App: def, Tasks: []dcos.FrameworkTask{{ID: id, Name: id, Resources: []dcos.Portion{{Resources: need}}}}}
		res := c.Do(state.Accept{Framework: "f", ID: id, Node: "n1", Role: "*", Operations: []state.Operation{{Launch: one}}})
		k, ok := c.View().FrameworkTask("f", id)
		if !ok {
			t.Fatalf("launch %s: %+v", id, res)
		}
		return k.Container
	}
	step = launch("step", dcos.App{Cmd: "true", Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorCommand, Executor: "step"}})
	member = launch("member", dcos.App{
		Need: need, Pod: &dcos.Pod{Containers: []dcos.PodContainer{{Name: "c", Cmd: "true", Need: need}}}, Framework: &dcos.FrameworkOf{Kind: dcos.ExecutorDefault, Executor: "group"},
	})
	agent := oneAgent{[]dcos.TaskID{app, step, member, member.Row()}}
	return apitest.Handler(who, NodeRoutes(Config{State: c.State(), Leader: func() dcos.MasterID { return 1 }, Log: apitest.Quiet()}, agent)), app, step, member
}

// toNode makes a call to node n1 if what begins with a brace, and gets that path otherwise.
func toNode(h http.Handler, what string) *httptest.ResponseRecorder {
	if strings.HasPrefix(what, "{") {
		return apitest.Do(h, "POST", "/slave/n1/slave(1)/api/v1", what, "Content-Type: application/json")
	}
	return apitest.Do(h, "GET", "/agent/n1/"+what, "")
}

func TestAMasterAnswersForAnAgentInTheNamesOfFrameworks(t *testing.T) {
	t.Parallel()
	h, app, step, member := busyNode(t, apitest.Admin())
	const executors = "/slaves/n1/frameworks/f/executors/"
	pod := string(member.Row())
	for _, tt := range [][2]string{
		{"slave(1)/state", `"container":"` + string(step) + `","directory":"` + executors + `step/runs/` + string(step)},
		{"state.json", `"id":"` + string(app) + `","name":"web"`},
		{"state", `"id":"member","name":"member","framework_id":"f","executor_id":"group"`},
		{"files/debug", `"` + executors + `step/runs/` + string(step) + `":"/real/` + string(step)},
		{"files/debug", `"` + executors + `group/runs/` + pod + `/tasks/member":"/real/` + string(member)},
		{"files/debug", `"/own/runs/` + string(app)},
		{"files/read.json?path=" + executors + "step/runs/latest/a/b", "passed /agent/n1/files/read /tasks/" + string(step) + "/a/b"},
		{"files/download?path=" + executors + "group/runs/" + pod + "/tasks/member/stdout", " /tasks/" + string(member) + "/stdout"},
		{"files/browse?path=/tasks/x", "browse /tasks/x"},
		{"monitor/statistics", `"executor_id":"step"`},
		{"containers?container_id=" + string(app), `"cpus_user_time_secs":2.5`},
		{"containers?container_id=other", `[]`},
		{"metrics/snapshot", `"slave/cpus_used":3`},
		{"version", `"version":"` + Version},
		{"flags", `"hostname":"n1.example"`},
		{`{"type":"GET_HEALTH"}`, `{"type":"GET_HEALTH","get_health":{"healthy":true}}`},
		{`{"type":"GET_AGENT"}`, `"hostname":"n1.example"`},
		{`{"type":"GET_TASKS"}`, `"task_id":{"value":"step"}`},
		{`{"type":"GET_EXECUTORS"}`, `"executor_id":{"value":"group"}`},
		{`{"type":"GET_FRAMEWORKS"}`, `"name":"marathon"`},
		{`{"type":"GET_STATE"}`, `"get_frameworks":{"frameworks":[`},
		{`{"type":"GET_OPERATIONS"}`, `"get_operations":{}`},
		{`{"type":"GET_METRICS"}`, `{"name":"slave/frameworks_active","value":2`},
		{`{"type":"GET_CONTAINERS","get_containers":{"show_nested":true}}`, `{"value":"` + string(member) + `","parent":{"value":"` + pod},
		{`{"type":"LIST_FILES","list_files":{"path":"` + executors + `step/runs/latest"}}`, `runs/latest/a","nlink":0,"size":0,"mtime":{"nanoseconds":1500000000},"mode":16872`},
		{`{"type":"WAIT_CONTAINER"}`, "passed /agent/n1/api/v1"},
	} {
		if w := toNode(h, tt[0]); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), tt[1]) {
			t.Errorf("%s: %d %s, want %s", tt[0], w.Code, w.Body, tt[1])
		}
	}
	if w := toNode(h, `{"type":"READ_FILE","read_file":{"path":"/x","offset":0}}`); w.Code != http.StatusNotFound {
		t.Errorf("a file that the agent does not have: %d %s", w.Code, w.Body)
	}
}

func TestEachCallToAnAgentNeedsItsOwnPermission(t *testing.T) {
	t.Parallel()
	calls := map[string]auth.Permission{
		`{"type":"GET_AGENT"}`: readNodes, `{"type":"GET_TASKS"}`: readApps, `{"type":"GET_METRICS"}`: readMetrics,
		`{"type":"LIST_FILES"}`: readFiles, `{"type":"LAUNCH_NESTED_CONTAINER_SESSION"}`: execApps,
	}
	for _, has := range calls {
		h, _, _, _ := busyNode(t, api.Trusted{ID: "u", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: has.Path, Actions: []string{has.Action}}}})
		for call, needs := range calls {
			if w := toNode(h, call); (w.Code == http.StatusOK) != (needs == has) {
				t.Errorf("%s with %s: %d %s", call, has, w.Code, w.Body)
			}
		}
		w := apitest.Do(h, "POST", "/agent/n1/api/v1", "", "Content-Type: "+typeStream, "Message-Content-Type: application/json")
		if (w.Code == http.StatusOK) != (has == execApps) {
			t.Errorf("input with %s: %d %s", has, w.Code, w.Body)
		}
	}
}

func TestAMastersOwnRefusalsForAnAgentAreProblemDocuments(t *testing.T) {
	t.Parallel()
	admin, _, _, _ := busyNode(t, apitest.Admin())
	nobody, _, _, _ := busyNode(t, api.Trusted{ID: "u", Kind: auth.KindUser})
	for what, w := range map[string]*httptest.ResponseRecorder{
		"files without the grant":   toNode(nobody, "files/browse?path=/tasks/x"),
		"a session without a grant": toNode(nobody, `{"type":"WAIT_CONTAINER"}`),
		"an unknown node":           apitest.Do(admin, "GET", "/agent/n9/files/debug", ""),
	} {
		if w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s", what, w.Code, w.Body)
		}
	}
	if w := toNode(admin, "{"); w.Code != http.StatusBadRequest {
		t.Errorf("a malformed call: %d %s", w.Code, w.Body)
	}
}
