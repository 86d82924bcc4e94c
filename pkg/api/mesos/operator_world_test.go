package mesos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/accept"
	"github.com/dcos-go/dcos/pkg/master/frameworks/framework"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// operatorWorld is a leader with the nodes n1 and n2, and the real allocator.
type operatorWorld struct {
	*apitest.Cluster
	t       testing.TB
	dialect api.Dialect
	admin   http.Handler
	offers  *offer.Core
	counted framework.Counters
	standby bool
}

func newOperatorWorld(t testing.TB) *operatorWorld {
	w := &operatorWorld{Cluster: apitest.New(), t: t, offers: offer.New(offer.Options{Prefix: "o"})}
	w.Do(state.PutNode{Node: apitest.Node("n1")}, state.PutNode{Node: apitest.Node("n2")})
	settings := config.Defaults()
	settings.Token = "hush"
	w.dialect = Routes(Config{
		State: w.State(), Leader: func() dcos.MasterID { return 1 }, Leads: func() bool { return !w.standby }, Frameworks: w, Settings: settings, Log: apitest.Quiet(),
	})
	w.admin = apitest.Unchecked(apitest.Admin(), w.dialect)
	return w
}

func (w *operatorWorld) Snapshot(context.Context) (framework.Snapshot, error) {
	return framework.Snapshot{Totals: w.counted}, nil
}

func (w *operatorWorld) Inspect(_ context.Context, f func(*offer.Core)) error {
	f(w.offers)
	return nil
}

// as returns the API for a user with grants like /apps=read.
func (w *operatorWorld) as(user string, grants ...string) http.Handler {
	who := auth.Principal{ID: user, Kind: auth.KindUser}
	for _, g := range grants {
		path, action, _ := strings.Cut(g, "=")
		who.Grants = append(who.Grants, dcos.Grant{Path: path, Actions: []string{action}})
	}
	return apitest.Unchecked(api.Trusted(who), w.dialect)
}

func (w *operatorWorld) time() dcos.Time { return dcos.TimeOf(w.Now()) }

// subscribe adds a framework of the user ann.
func (w *operatorWorld) subscribe(id dcos.FrameworkID) {
	w.t.Helper()
	info := &mesospb.FrameworkInfo{}
	if err := mesos.JSON.Unmarshal(fmt.Appendf(nil, `{"user":"nobody","name":"name of %s","capabilities":[{"type":"PARTITION_AWARE"}]}`, id), info); err != nil {
		w.t.Fatal(err)
	}
	f, err := convert.Framework(info)
	if err != nil {
		w.t.Fatal(err)
	}
	f.ID, f.Owner, f.Session = id, "ann", 1
	w.Do(state.SubscribeFramework{Framework: f})
}

// makeOffers connects a framework to the allocator, and returns what it is told.
func (w *operatorWorld) makeOffers(id dcos.FrameworkID) offer.News {
	w.t.Helper()
	w.offers.Reset(w.View())
	w.offers.Connect(w.time(), offer.Framework{ID: id, Roles: []dcos.RoleID{dcos.DefaultRole}})
	news := w.offers.Turn(w.time()).News
	if len(news) != 1 {
		w.t.Fatalf("news: %+v", news)
	}
	return news[0]
}

const aCommand = `"command":{"value":"serve"}`

// launch runs a task with one CPU. more holds further fields of its TaskInfo.
func (w *operatorWorld) launch(id dcos.FrameworkID, node dcos.NodeID, task, more string) dcos.TaskID {
	w.t.Helper()
	op := &mesospb.Offer_Operation{}
	if err := mesos.JSON.Unmarshal(fmt.Appendf(nil, `{"type":"LAUNCH","launch":{"task_infos":[{"name":"name of %s","task_id":{"value":%[1]q},"agent_id":{"value":%q},
		"resources":[{"name":"cpus","type":"SCALAR","scalar":{"value":1}},{"name":"mem","type":"SCALAR","scalar":{"value":64}}],%s}]}}`, task, node, more), op); err != nil {
		w.t.Fatal(err)
	}
	v := w.View()
	f, _ := v.Framework(id)
	n, _ := v.Node(node)
	free, _ := v.Free(node)
	plan := accept.Check(accept.Request{
		View: v, Framework: f, ID: task, Node: n, Role: dcos.DefaultRole, Offered: []dcos.Portion{{Resources: free}}, Now: w.time(),
		May: func(*dcos.App) error { return nil }, Seal: func([]byte) ([]byte, error) { return []byte("sealed"), nil },
	}, []*mesospb.Offer_Operation{op})
	if plan.Tasks != 1 {
		w.t.Fatalf("refused: %v", plan.Refused)
	}
	w.Do(plan.Command)
	container := w.task(id, task).Container
	w.Status(container, dcos.TaskRunning)
	return container
}

func (w *operatorWorld) task(f dcos.FrameworkID, id string) *dcos.FrameworkTask {
	t, _ := w.View().FrameworkTask(f, id)
	return t
}

// acknowledge acknowledges all updates of a task.
func (w *operatorWorld) acknowledge(f dcos.FrameworkID, id string) {
	for _, u := range w.task(f, id).Updates {
		w.Do(state.Acknowledge{Framework: f, Tasks: []state.Ack{{ID: id, Update: u.ID}}})
	}
}

func (w *operatorWorld) runApp(id dcos.AppID, instances uint32, node dcos.NodeID) []dcos.TaskID {
	w.Do(state.PutApp{App: dcos.App{
		ID: id, Cmd: "serve", Instances: instances, Need: resource.Set{CPUs: 500, Mem: resource.Whole(32)}, Backoff: dcos.Backoff{InitialMillis: 1, FactorMilli: 1150, MaxMillis: 1000},
	}})
	return w.Run(id, node)
}

// callText returns a call in JSON. Its arguments may be "".
func callText(kind, arguments string) string {
	if arguments == "" {
		return `{"type":"` + kind + `"}`
	}
	return fmt.Sprintf(`{"type":%q,%q:%s}`, kind, strings.ToLower(kind), arguments)
}

func postCall(h http.Handler, query, kind, arguments string) *httptest.ResponseRecorder {
	return apitest.Do(h, http.MethodPost, "/mesos/api/v1"+query, callText(kind, arguments), "Content-Type: application/json")
}

// write makes a call that must get a status, and returns the text of the answer.
func (w *operatorWorld) write(status int, kind, arguments string) string {
	w.t.Helper()
	got := postCall(w.admin, "", kind, arguments)
	if got.Code != status || status < 300 && (got.Body.Len() > 0 || got.Header().Get("Content-Type") != "") {
		w.t.Fatalf("%s %s: %d %v %s, want %d", kind, arguments, got.Code, got.Header(), got.Body, status)
	}
	return got.Body.String()
}

// read makes a call in each encoding, and returns the answer, which must be the same.
func (w *operatorWorld) read(kind string) *masterpb.Response {
	w.t.Helper()
	var answers [2]*masterpb.Response
	for i, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
		call := e.Marshal(&masterpb.Call{Type: new(masterpb.Call_Type(masterpb.Call_Type_value[kind]))})
		got := apitest.Do(w.admin, http.MethodPost, "/mesos/api/v1", string(call), "Content-Type: "+e.MediaType(), "Accept: "+e.MediaType())
		answers[i] = &masterpb.Response{}
		err := e.Unmarshal(got.Body.Bytes(), answers[i])
		if h := got.Header(); err != nil || got.Code != http.StatusOK || answers[i].GetType().String() != kind || e == mesos.JSON && !json.Valid(got.Body.Bytes()) ||
			h.Get("Content-Type") != e.MediaType() || h.Get("Content-Length") != strconv.Itoa(got.Body.Len()) {
			w.t.Fatalf("%s: %v: %d %v %.300q", kind, err, got.Code, h, got.Body)
		}
	}
	// JSON spells out defaults, so both are compared in it.
	if d := cmp.Diff(string(rawJSON(answers[0])), string(rawJSON(answers[1]))); d != "" && kind != "GET_METRICS" { // those of the machine change
		w.t.Errorf("%s (-JSON +protobuf):\n%s", kind, d)
	}
	return answers[0]
}

// get decodes the answer of an endpoint.
func (w *operatorWorld) get(path string, into any) {
	w.t.Helper()
	got := apitest.Do(w.admin, http.MethodGet, "/mesos/"+path, "")
	if err := json.Unmarshal(got.Body.Bytes(), into); err != nil || got.Code != http.StatusOK {
		w.t.Fatalf("%s: %v: %d %s", path, err, got.Code, got.Body)
	}
}

func (w *operatorWorld) post(status int, path, body string) {
	w.t.Helper()
	if got := apitest.Do(w.admin, http.MethodPost, "/mesos/master/"+path, body); got.Code != status {
		w.t.Fatalf("%s %s: %d %s, want %d", path, body, got.Code, got.Body, status)
	}
}

func (w *operatorWorld) agent(id string) *masterpb.Response_GetAgents_Agent {
	w.t.Helper()
	for _, a := range w.read("GET_AGENTS").GetAgents.Agents {
		if a.AgentInfo.Id.GetValue() == id {
			return a
		}
	}
	return nil
}

func agentArgument(id string) string { return `{"agent_id":{"value":"` + id + `"}}` }
