package accept_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/accept"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is the real state with one node and one framework, which is offered all that is free.
type world struct {
	testing.TB
	*apitest.Cluster
	accepts int
}

func newWorld(t testing.TB, can dcos.Capabilities) *world {
	w := &world{TB: t, Cluster: apitest.New()}
	w.Do(state.PutNode{Node: apitest.Node("n1")}, state.SubscribeFramework{Framework: dcos.Framework{
		ID: "f", Name: "Test", User: "ann", Principal: "p", Roles: []dcos.RoleID{"eng"}, Capabilities: can, Session: 1,
	}})
	return w
}

// flip stands for sealing, and for opening.
func flip(value []byte) ([]byte, error) {
	out := slices.Clone(value)
	for i := range out {
		out[i] ^= 0x55
	}
	return out, nil
}

func (w *world) request() accept.Request {
	v := w.View()
	f, _ := v.Framework("f")
	n, _ := v.Node("n1")
	free, _ := v.Free("n1")
	w.accepts++
	return accept.Request{
		View: v, Framework: f, ID: fmt.Sprint("o", w.accepts), Node: n, Role: "eng", Now: v.Time(), Seal: flip,
		Offered: append([]dcos.Portion{{Resources: free}}, v.UnusedPortions("n1")...),
		May: func(a *dcos.App) error {
			if a.Overlay == "closed" {
				return fmt.Errorf("%w: the network closed", dcos.ErrDenied)
			}
			return app.HostPaths(a, []string{"/srv"})
		},
	}
}

func callOf(ops ...string) []byte {
	return []byte(`{"accept":{"operations":[` + strings.Join(ops, ",") + `]}}`)
}

func (w *world) operations(ops ...string) []*mesospb.Offer_Operation {
	w.Helper()
	var call schedulerpb.Call
	if err := mesos.JSON.Unmarshal(callOf(ops...), &call); err != nil {
		w.Fatalf("%s: %v", callOf(ops...), err)
	}
	return call.Accept.Operations
}

// accept checks operations and applies the command, of which the state must refuse nothing.
func (w *world) accept(ops ...string) *accept.Plan {
	w.Helper()
	given := w.operations(ops...)
	p := accept.Check(w.request(), given)
	if !slices.EqualFunc(given, w.operations(ops...), func(a, b *mesospb.Offer_Operation) bool { return proto.Equal(a, b) }) {
		w.Error("Check has changed its operations")
	}
	if late := w.apply(p, ""); len(late.Tasks)+len(late.Notes) > 0 {
		w.Fatalf("the state refuses what has passed: %s", said(late))
	}
	return p
}

func (w *world) apply(p *accept.Plan, winner string) accept.Refusals {
	w.Helper()
	res, err := w.Propose(w.Context(), state.Origin{}, p.Command)
	if err != nil {
		w.Fatal(err)
	}
	return p.Failed(0, res.Items[0].Errs, res.Items[0].Err, winner)
}

// pass is accept for operations of which none is refused.
func (w *world) pass(ops ...string) *accept.Plan {
	w.Helper()
	p := w.accept(ops...)
	if text := said(p.Refused); text != "" {
		w.Fatalf("refused: %s", text)
	}
	return p
}

// launched returns what the agent gets for the container of a task.
func (w *world) launched(id string) dcos.Launch {
	w.Helper()
	v := w.View()
	m, ok := v.FrameworkTask("f", id)
	if !ok {
		w.Fatalf("there is no task %s", id)
	}
	k, _ := v.Task(m.Container.Row())
	a, _ := v.AppVersion(k.App, k.Version)
	n, _ := v.Node(k.Node)
	l := launch.New(a, k, n)
	if err := launch.Secrets(&l, a, openSecret); err != nil {
		w.Fatal(err)
	}
	return l
}

func said(r accept.Refusals) string {
	var lines []string
	for _, s := range r.Tasks {
		lines = append(lines, fmt.Sprintf("%s %s %s: %s", s.GetTaskId().GetValue(), s.GetState(), s.GetReason(), s.GetMessage()))
	}
	for _, s := range r.Operations {
		lines = append(lines, fmt.Sprintf("%s %s", s.GetOperationId().GetValue(), s.GetState()))
	}
	return strings.Join(append(lines, r.Notes...), "\n")
}

func wantText(t testing.TB, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in:\n%s", part, got)
		}
	}
}

// amount returns a scalar resource with more fields.
func amount(name string, value float64, more ...string) string {
	return fmt.Sprintf(`{"name":%q,"type":"SCALAR","scalar":{"value":%v}%s}`, name, value, fields(more))
}

func fields(more []string) string { return strings.Join(append([]string{""}, more...), ",") }

const (
	ports = `{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":31000,"end":31009}]}}`
	sleep = `"command":{"value":"sleep 1"}`
)

func resources(all ...string) string { return `"resources":[` + strings.Join(all, ",") + `]` }

// task returns a TaskInfo. Unless its fields say otherwise, it has a cpu and 64 MiB.
func task(id string, more ...string) string {
	if !slices.ContainsFunc(more, func(s string) bool { return strings.HasPrefix(s, `"resources"`) }) {
		more = append(more, resources(amount("cpus", 1), amount("mem", 64)))
	}
	return fmt.Sprintf(`{"name":%q,"task_id":{"value":%[1]q},"agent_id":{"value":"n1"}%s}`, id, fields(more))
}

func launchOf(tasks ...string) string {
	return `{"type":"LAUNCH","launch":{"task_infos":[` + strings.Join(tasks, ",") + `]}}`
}

func groupOf(executor string, tasks ...string) string {
	return `{"type":"LAUNCH_GROUP","launch_group":{"executor":` + executor + `,"task_group":{"tasks":[` + strings.Join(tasks, ",") + `]}}}`
}

// Scenario 53.
func TestAWrongTaskIsAnErrorAndTheRestOfTheAcceptGoesOn(t *testing.T) {
	t.Parallel()
	for wrong, want := range map[string]string{
		task("first", sleep):                                      "a task with the id first already",
		task("earlier", sleep):                                    "a task with the id earlier already",
		task("a/b", sleep):                                        "no slashes",
		strings.Replace(task("x", sleep), "n1", "n2", 1):          `agent_id is "n2"`,
		task("x", sleep, custom):                                  "either command or executor",
		strings.ReplaceAll(task("x", custom), `"x"`, "\"x\xff\""): "expected text in UTF-8",
		task("x", `"command":{"value":"a","uris":[{"value":"http://a/`+"\xff"+`"}]}`):                    "command.uris.value: expected text in UTF-8",
		task("x", `"command":{"shell":false,"value":"a","arguments":["`+strings.Repeat("a", 2049)+`"]}`): "arguments[0]: got 2049 bytes",
		task("x"): "either command or executor",
		task("x", sleep, resources(amount("cpus", 0), amount("fpga", 0))):                                       "uses no resources",
		task("x", sleep, resources(amount("cpus", 2.001))):                                                      "more resources than were offered: cpus:2.001 (unreserved), of which the offer has cpus:2;",
		task("x", sleep, resources(amount("fpga", 1))):                                                          `resource "fpga"`,
		task("x", sleep, resources(amount("cpus", 1, `"allocation_info":{"role":"ops"}`))):                      `role "ops"`,
		task("x", sleep, resources(amount("cpus", 1, reserved))):                                                "reserved for role eng",
		task("x", sleep, `"kill_policy":{"grace_period":{"nanoseconds":-1}}`):                                   "grace_period must not be negative",
		task("x", sleep, `"max_completion_time":{"nanoseconds":-1}`):                                            "max_completion_time must not be negative",
		task("x", `"executor":{"type":"DEFAULT","executor_id":{"value":"e"}}`):                                  "needs LAUNCH_GROUP",
		task("x", `"executor":{"executor_id":{"value":"e"}}`):                                                   "executor.command must be given",
		task("x", `"executor":{"executor_id":{"value":"e"},"framework_id":{"value":"g"},`+sleep+`}`):            "executor.framework_id",
		task("x", `"executor":{"executor_id":{"value":"e"},`+sleep+`,`+resources(amount("cpus", 1.5))+`}`):      "more resources than were offered",
		task("x", `"executor":{"executor_id":{"value":"e"},"command":{"value":"x","uris":[{"value":"s3:x"}]}}`): "executor.command.uris",
	} {
		w := newWorld(t, 0)
		w.pass(launchOf(task("earlier", sleep)))
		p := w.accept(launchOf(task("first", sleep), wrong, task("last", sleep)))
		wantText(t, said(p.Refused), " TASK_ERROR REASON_TASK_INVALID: ", want)
		if s := p.Refused.Tasks; len(s) != 1 || s[0].Uuid != nil || s[0].GetSource() != mesospb.TaskStatus_SOURCE_MASTER {
			t.Errorf("%s: refusals %v", want, s)
		}
		if used := dcos.SumPortions(p.Used).String(); p.Tasks != 2 || used != "cpus:2; mem:128" || w.View().FrameworkUse("f").Tasks != 3 {
			t.Errorf("%s: %d tasks use %s", want, p.Tasks, used)
		}
	}
}

func TestALaunchWithAnIDOrWithoutPermissionIsAnError(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	closed := `"container":{"type":"MESOS","network_infos":[{"name":"closed"}]}`
	p := w.accept(`{"id":{"value":"op"},`+launchOf(task("a", sleep))[1:], launchOf(task("b", sleep, closed)), groupOf(defaultExecutor(closed), task("c", sleep)), launchOf())
	wantText(t, said(p.Refused), "a TASK_ERROR REASON_TASK_INVALID: LAUNCH must not have an id", "b TASK_ERROR REASON_TASK_UNAUTHORIZED", "c TASK_ERROR REASON_TASK_GROUP_UNAUTHORIZED")
	if len(p.Command.Operations)+len(p.Used) > 0 {
		t.Errorf("the plan has %+v and uses %v", p.Command, p.Used)
	}
}

func TestALostRaceIsAnsweredLikeARescindedOffer(t *testing.T) {
	t.Parallel()
	for can, want := range map[dcos.Capabilities]string{0: "TASK_LOST", dcos.CapPartitionAware: "TASK_DROPPED"} {
		w := newWorld(t, can)
		ops := w.operations(launchOf(task("a", sleep)), change("RESERVE", "op", amount("cpus", 1, reserved)))
		late := accept.Check(w.request(), ops)
		w.pass(launchOf(task("all", sleep, resources(amount("cpus", 4)))))
		wantText(t, said(w.apply(late, "framework other")), "a "+want+" REASON_INVALID_OFFERS: ", "framework other was first", "op OPERATION_DROPPED")
		wantText(t, said(accept.Drop(w.request().Framework, ops, 0, convert.ReasonInvalidOffers, "gone")), "a "+want+" REASON_INVALID_OFFERS: gone", "op OPERATION_DROPPED")
	}
}

const custom = `"executor":{"executor_id":{"value":"e"},"command":{"value":"run-executor"},"resources":[{"name":"mem","type":"SCALAR","scalar":{"value":100}}]}`

func TestAnExecutorIsChargedOnceAndItsTasksKeepTheirData(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	secret := `"container":{"type":"MESOS","volumes":[{"mode":"RO","container_path":"s","source":{"type":"SECRET","secret":` + inline + `}}]}`
	for i, want := range []string{"cpus:2; mem:228", "cpus:2; mem:128"} {
		p := w.pass(launchOf(task(fmt.Sprint("a", i), custom, `"data":"aGk="`), task(fmt.Sprint("b", i), custom, secret)))
		if got := dcos.SumPortions(p.Used).String(); got != want {
			t.Errorf("accept %d uses %s, want %s", i, got, want)
		}
	}
	if l := w.launched("b1"); l.Task != w.launched("a0").Task || l.Cmd != "run-executor" || l.User != "ann" || l.KillGraceMillis != 5000 {
		t.Errorf("the executor is %+v", l)
	}
	for id, want := range map[string]string{"a1": "hi", "b1": "hunter2"} {
		m, _ := w.View().FrameworkTask("f", id)
		b, err := convert.WholeTask(m, flip)
		var info mesospb.TaskInfo
		if err != nil || proto.Unmarshal(b, &info) != nil || !strings.Contains(info.String(), `"`+want+`"`) || bytes.Contains(m.Info, []byte("hunter2")) {
			t.Errorf("the executor gets %v for %s: %v", &info, id, err)
		}
	}
	other := w.accept(launchOf(task("c", strings.Replace(custom, "run-executor", "other", 1), resources(amount("mem", 1)))))
	wantText(t, said(other.Refused), "executor e runs on the node with another ExecutorInfo")
}

func TestAnExecutorIsTheSameHoweverItIsWritten(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	const a, b = `{"name":"A","value":"1"}`, `{"name":"B","value":"2"}`
	first := `"executor":{"executor_id":{"value":"e"},"command":{"value":"run","environment":{"variables":[` + a + `,` + b + `]}},` +
		resources(amount("cpus", 0.1), amount("mem", 32)) + `}`
	second := `"executor":{"type":"CUSTOM","executor_id":{"value":"e"},"labels":{"labels":[{"key":"k"}]},` +
		`"command":{"shell":true,"value":"run","environment":{"variables":[` + b + `,` + a + `]}},` +
		resources(amount("mem", 32, `"role":"*"`), amount("cpus", 0.1, `"allocation_info":{"role":"eng"}`)) + `}`
	w.pass(launchOf(task("a", first)))
	if w.pass(launchOf(task("b", second))); w.launched("a").Task != w.launched("b").Task {
		t.Error("the tasks have two executors")
	}

	v, other := volume("v", 10), strings.Replace(volume("w", 20), `"data"`, `"logs"`, 1)
	group := func(id string, volumes ...string) string {
		return groupOf(strings.Replace(defaultExecutor(resources(volumes...)), `"e"`, `"d"`, 1), task(id, sleep, inParent("data", "d"), resources(amount("mem", 64))))
	}
	w.pass(change("RESERVE", "", amount("disk", 30, reserved)), change("CREATE", "", v, other), group("c", v, other))
	w.pass(group("d", other, v))
	if c, d := w.launched("c").Containers[0].Launch.Mounts[0], w.launched("d").Containers[0].Launch.Mounts[0]; c.Volume == "" || c.Volume != d.Volume {
		t.Errorf("the groups mount %+v and %+v", c, d)
	}
}

func FuzzWhatPassesIsValidForTheState(f *testing.F) {
	f.Add(callOf(launchOf(task("a", sleep, bridged, resources(ports)), task("b", custom))))
	f.Add(callOf(change("RESERVE", "r", amount("disk", 100, reserved)), change("CREATE", "", volume("v", 10)),
		groupOf(defaultExecutor(resources(volume("v", 10))), task("a", sleep, inParent("data", "d")), task("b", sleep, inParent("tmp", "t")))))
	f.Fuzz(func(t *testing.T, text []byte) {
		var call schedulerpb.Call
		if mesos.JSON.Unmarshal(text, &call) != nil {
			return
		}
		w := newWorld(t, 0)
		p := accept.Check(w.request(), call.GetAccept().GetOperations())
		for _, s := range w.apply(p, "").Tasks {
			if s.GetState() == mesospb.TaskState_TASK_ERROR {
				t.Errorf("only the state refuses %v", s)
			}
		}
	})
}

func BenchmarkCheckOfACommandTask(b *testing.B) {
	w := newWorld(b, 0)
	r, ops := w.request(), w.operations(launchOf(task("a", sleep)))
	b.ReportAllocs()
	for b.Loop() {
		if accept.Check(r, ops).Tasks != 1 {
			b.Fatal("the task was refused")
		}
	}
}
