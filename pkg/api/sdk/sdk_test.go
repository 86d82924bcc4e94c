package sdk

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

const ring = `
client-files: {ring.conf: "ring = {{ host \"node\" 0 }}:{{ .ports.node.cql }}\n"}
pods:
  node:
    count: "{{ .options.count }}"
    cpus: 1
    mem: 512
    image: ring:1
    command: [ring]
    ports: {peer: {port: 7000, internal: true}, cql: 9042}
    commands: {repair: {run: [ring, repair]}}
plans:
  repair: {params: {depth: {description: how deep, default: "1"}}, phases: [{command: repair, pod: node}]}
`

// installed returns a cluster with three nodes and a service of three instances, which
// runs if settled is set.
func installed(t *testing.T, id dcos.AppID, settled bool) (*apitest.Cluster, http.Handler) {
	t.Helper()
	c := apitest.New()
	for i, name := range []string{"n1", "n2", "n3", "n4"} {
		n := apitest.Node(name)
		n.IP = "10.0.1." + string(rune('1'+i))
		n.Total.Ports[0].First = 1025
		c.Do(state.PutNode{Node: n})
	}
	cmd, err := service.Install(c.View(), dcos.ServiceConfig{
		Service: id, Package: "ring", Version: "1.0", Spec: ring, Options: []byte(`{"count":3}`), Secrets: map[string][]byte{"ring.password": []byte("sealed")},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.Do(cmd)
	if settled {
		c.Settle()
	}
	return c, apitest.Handler(apitest.Admin(), Routes(Config{State: c.State(), Log: apitest.Quiet()}))
}

func ask(t *testing.T, h http.Handler, status int, method, path, body string, into any) {
	t.Helper()
	w := apitest.Do(h, method, "/service"+path, body)
	if w.Code != status {
		t.Fatalf("%s %s: %d %s, want %d", method, path, w.Code, w.Body, status)
	}
	if into != nil {
		if err := json.Unmarshal(w.Body.Bytes(), into); err != nil {
			t.Fatalf("%s: %v in %s", path, err, w.Body)
		}
	}
}

func TestAServiceIsSeenThroughTheSDKsAPI(t *testing.T) {
	t.Parallel()
	_, h := installed(t, "/prod/ring", true)
	const base = "/prod/ring/v1/"
	var plans []string
	ask(t, h, 200, "GET", base+"plans", "", &plans)
	var details []client.ServicePlan
	ask(t, h, 200, "GET", base+"plans?details=1", "", &details)
	depth := "1"
	if len(details) != 2 || details[0].Own || !details[1].Own {
		t.Errorf("plans %+v", details)
	} else if d := cmp.Diff([]client.ServicePlanParam{{Name: "depth", Description: "how deep", Default: &depth}}, details[1].Params); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff([]string{"deploy", "repair"}, plans); d != "" {
		t.Error(d)
	}
	var plan client.ServicePlan
	ask(t, h, 200, "GET", base+"plans/deploy", "", &plan)
	if plan.Status != "COMPLETE" || len(plan.Phases) != 1 || len(plan.Phases[0].Steps) != 3 || plan.Phases[0].Steps[1].Status != "COMPLETE" {
		t.Errorf("plan %+v", plan)
	}
	var pods client.ServicePods
	ask(t, h, 200, "GET", base+"pod/status", "", &pods)
	if pods.Service != "prod/ring" || len(pods.Pods) != 1 || len(pods.Pods[0].Instances) != 3 {
		t.Fatalf("pods %+v", pods)
	}
	one := pods.Pods[0].Instances[1]
	if one.Name != "node-1" || !one.Ready || len(one.Tasks) != 1 || one.Tasks[0].Status != "RUNNING" || !strings.HasPrefix(one.Tasks[0].Name, "node-1-") {
		t.Errorf("instance %+v", one)
	}
	var info []map[string]any
	ask(t, h, 200, "GET", base+"pod/node-1/info", "", &info)
	if len(info) != 1 || info[0]["status"].(map[string]any)["state"] != "TASK_RUNNING" {
		t.Errorf("info %v", info)
	}
	var names []string
	ask(t, h, 200, "GET", base+"endpoints", "", &names)
	if d := cmp.Diff([]string{"cql", "ring.conf"}, names); d != "" {
		t.Errorf("endpoints for clients: %s", d)
	}
	var end client.ServiceEndpoint
	ask(t, h, 200, "GET", base+"endpoints/cql", "", &end)
	if len(end.Address) != 3 || !strings.HasSuffix(end.Address[0], ":9042") || end.DNS[2] != "node-2.ring.prod.dcos:9042" {
		t.Errorf("endpoint %+v", end)
	}
	var cfg client.ServiceConfiguration
	ask(t, h, 200, "GET", base+"configurations/target", "", &cfg)
	if string(cfg.Options) != `{"count":3}` || cfg.ID != "1" || cfg.Secrets[0] != "ring.password" {
		t.Errorf("configuration %+v", cfg)
	}
	w := apitest.Do(h, "GET", "/service"+base+"configurations/1", "")
	if strings.Contains(w.Body.String(), "sealed") {
		t.Errorf("a secret is shown: %s", w.Body)
	}
	var id []string
	ask(t, h, 200, "GET", base+"state/frameworkId", "", &id)
	if len(id) != 1 || !strings.Contains(id[0], "prod-ring") {
		t.Errorf("framework id %q", id)
	}
	ask(t, h, 200, "GET", base+"health", "", nil)
}

func TestFilesForClientsAreEndpoints(t *testing.T) {
	t.Parallel()
	_, h := installed(t, "/ring", true)
	const want = "ring = node-0.ring.dcos:9042\n"
	w := apitest.Do(h, "GET", "/service/ring/v1/endpoints/ring.conf", "")
	if got := w.Body.String(); got != want || !strings.HasPrefix(w.Header().Get("Content-Type"), "text/plain") {
		t.Errorf("got %q as %s, want %q as text", got, w.Header().Get("Content-Type"), want)
	}
	w = apitest.Do(h, "GET", "/service/ring/v1/endpoints/ring.conf", "", "Accept: application/json")
	var end client.ServiceEndpoint
	if err := json.Unmarshal(w.Body.Bytes(), &end); err != nil || end.File != want {
		t.Errorf("got %s, %v, want a document with the file", w.Body, err)
	}
}

func TestTheStatusOfAPlanIsInTheStatusCode(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", false)
	ask(t, h, 202, "GET", "/ring/v1/plans/deploy", "", nil)
	ask(t, h, 202, "GET", "/ring/v1/health", "", nil)
	var end client.ServiceEndpoint
	ask(t, h, 200, "GET", "/ring/v1/endpoints/cql", "", &end)
	if len(end.Address) != 0 {
		t.Errorf("nothing is ready, and the endpoint has %v", end.Address)
	}
	c.Settle()
	ask(t, h, 200, "GET", "/ring/v1/plans/deploy", "", nil)
}

func TestOperatorsStartPauseAndStopPlans(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", true)
	var plan client.ServicePlan
	post := func(path, body string) {
		t.Helper()
		var out client.ServiceAnswer
		ask(t, h, 200, "POST", "/ring/v1/plans/repair/"+path, body, &out)
		if out.Message == "" {
			t.Errorf("%s: no message", path)
		}
	}
	post("start", `{"depth":"3"}`)
	post("interrupt", "")
	c.Settle()
	ask(t, h, 202, "GET", "/ring/v1/plans/repair", "", &plan)
	if plan.Status != "WAITING" {
		t.Errorf("paused plan %+v", plan)
	}
	post("continue", "")
	c.Settle()
	ask(t, h, 200, "GET", "/ring/v1/plans/repair", "", &plan)
	post("restart", "")
	post("forceComplete?phase=repair&step="+plan.Phases[0].Steps[0].Name, "")
	post("stop", "")
	ask(t, h, 202, "GET", "/ring/v1/plans/repair", "", &plan)
	if plan.Status != "STOPPED" {
		t.Errorf("stopped plan %+v", plan)
	}
}

func TestAWholePhaseOrPlanIsForcedToComplete(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", true)
	for _, part := range []string{"?phase=repair", ""} {
		for _, do := range []string{"start", "interrupt", "forceComplete" + part} {
			ask(t, h, 200, "POST", "/ring/v1/plans/repair/"+do, "{}", nil)
		}
		c.Settle()
		ask(t, h, 200, "GET", "/ring/v1/plans/repair", "", nil)
	}
}

func TestAPodIsRestartedAndReplaced(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", true)
	where := func() (dcos.TaskID, dcos.NodeID) {
		st, err := service.StatusOf(c.View(), "/ring", dcos.TimeOf(c.Now()))
		if err != nil {
			t.Fatal(err)
		}
		return st.Instances[1].Task, st.Instances[1].Node
	}
	task, node := where()
	var out client.ServicePodChange
	ask(t, h, 200, "POST", "/ring/v1/pod/node-1/restart", "", &out)
	if out.Pod != "node-1" || len(out.Tasks) != 1 {
		t.Errorf("answer %+v", out)
	}
	c.Settle()
	again, same := where()
	if again == task || same != node {
		t.Errorf("restarted from %s on %s to %s on %s", task, node, again, same)
	}
	ask(t, h, 200, "POST", "/ring/v1/pod/node-1/replace", "", &out)
	c.Settle()
	if after, _ := where(); after == again {
		t.Errorf("%s was not replaced", after)
	}
}

func TestMistakesAreAnsweredAndChangeNothing(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", true)
	before := c.View().Index()
	for _, tt := range []struct {
		status             int
		method, path, body string
		want               string
	}{
		{404, "GET", "/ring", "", "/service/NAME/v1/"},
		{404, "GET", "/nope/v1/plans", "", "dcos service list"},
		{404, "GET", "/ring/v1/nonsense", "", "no /v1/nonsense"},
		{404, "GET", "/ring/v1/plans/nope", "", "deploy, repair"},
		{404, "GET", "/ring/v1/pod/node-9/status", "", "no pod"},
		{404, "GET", "/ring/v1/endpoints/nope", "", "cql"},
		{404, "GET", "/ring/v1/configurations/7", "", "no configuration"},
		{405, "POST", "/ring/v1/plans", "", ""},
		{405, "GET", "/ring/v1/plans/repair/start", "", ""},
		{404, "POST", "/ring/v1/plans/repair/explode", "", "explode"},
		{422, "POST", "/ring/v1/plans/repair/start", `{"width":"3"}`, "width"},
		{422, "POST", "/ring/v1/plans/repair/start", `{"depth":3}`, "got a number, expected text"},
		{422, "POST", "/ring/v1/plans/deploy/forceComplete?step=node-0", "", "phase"},
		{409, "POST", "/ring/v1/plans/deploy/stop", "", "has ended"},
		{404, "POST", "/ring/v1/pod/node-9/restart", "", "node-9"},
		{422, "POST", "/ring/v1/pod/node-1/pause", "", "dcos task exec"},
		{422, "GET", "/RING_/v1/plans", "", ""},
	} {
		w := apitest.Do(h, tt.method, "/service"+tt.path, tt.body)
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s %s %s: %d %s, want %d with %q", tt.method, tt.path, tt.body, w.Code, w.Body, tt.status, tt.want)
		}
	}
	if c.View().Index() != before {
		t.Error("refused requests have changed the state")
	}
}

func FuzzPaths(f *testing.F) {
	f.Add("ring/v1/plans/deploy")
	f.Add("v1/v1/v1/v1")
	c := apitest.New()
	s := &server{Config{State: c.State(), Log: apitest.Quiet()}}
	f.Fuzz(func(t *testing.T, path string) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.SetPathValue("path", path)
		if err := s.serve(unread{}, r); err == nil {
			t.Errorf("%q was answered although there is no service", path)
		}
	})
}

// unread is a response that nobody reads.
type unread struct{}

func (unread) Header() http.Header         { return http.Header{} }
func (unread) Write(b []byte) (int, error) { return len(b), nil }
func (unread) WriteHeader(int)             {}

func TestADryRunIsRefusedAndChangesNothing(t *testing.T) {
	t.Parallel()
	c, h := installed(t, "/ring", true)
	before := c.View().Index()
	ask(t, h, 422, "POST", "/ring/v1/pod/node-1/replace?dryRun", "", nil)
	ask(t, h, 422, "POST", "/ring/v1/plans/repair/start?dryRun=true", "", nil)
	if c.View().Index() != before {
		t.Error("the state has changed")
	}
}
