package mesos

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// busyWorld has an app, a framework with tasks of all kinds and offers, and one that was torn down.
func busyWorld(t *testing.T) *operatorWorld {
	w := newOperatorWorld(t)
	w.Status(w.runApp("/web", 2, "n1")[1], dcos.TaskFailed)
	w.subscribe("f")
	w.subscribe("old")
	w.launch("f", "n2", "runs", `"labels":{"labels":[{"key":"k","value":"\"tasks\":[]"}]},"limits":{"cpus":{"value":"Infinity"}},
		"command":{"value":"serve","environment":{"variables":[{"name":"KEY","type":"SECRET","secret":{"type":"VALUE","value":{"data":"aHVzaA=="}}}]}}`)
	w.Status(w.launch("f", "n2", "done", aCommand), dcos.TaskFinished)
	w.acknowledge("f", "done")
	w.launch("f", "n1", "custom", `"executor":{"executor_id":{"value":"e"},"command":{"value":"execute"}}`)
	w.launch("old", "n1", "cut", aCommand)
	w.Do(state.TeardownFramework{ID: "old"})
	w.makeOffers("f")
	return w
}

func TestEveryReadWorksInBothEncodingsAndAgreesWithState(t *testing.T) { // scenario 75
	t.Parallel()
	w := busyWorld(t)
	for _, kind := range masterpb.Call_Type_name {
		if strings.HasPrefix(kind, "GET_") {
			if text := string(mesos.JSON.Marshal(w.read(kind))); !strings.Contains(text, strings.ToLower(kind)) || strings.Contains(text, "hush") || strings.Contains(text, "aHVzaA") {
				t.Errorf("%s lacks its answer, or shows a secret: %s", kind, text)
			}
		}
	}
	var fromCall []string
	all := w.read("GET_STATE").GetState
	for list, tasks := range map[string][]*mesospb.Task{listLive: all.GetTasks.Tasks, listEnded: all.GetTasks.CompletedTasks} {
		for _, k := range tasks {
			fromCall = append(fromCall, fmt.Sprintln(list, k.FrameworkId.GetValue(), k.TaskId.GetValue(), k.GetName(), k.AgentId.GetValue(), k.GetState()))
		}
	}
	for _, f := range slices.Concat(all.GetFrameworks.Frameworks, all.GetFrameworks.CompletedFrameworks) {
		fromCall = append(fromCall, fmt.Sprintln(f.FrameworkInfo.Id.GetValue(), f.FrameworkInfo.GetName(), f.GetActive(), cpusIn(f.AllocatedResources), cpusIn(f.OfferedResources), len(f.Offers)))
	}
	for _, a := range all.GetAgents.Agents {
		fromCall = append(fromCall, fmt.Sprintln(a.AgentInfo.Id.GetValue(), a.GetPid(), a.AgentInfo.GetPort(), cpusIn(a.AllocatedResources), cpusIn(a.OfferedResources)))
	}
	for _, e := range all.GetExecutors.Executors {
		fromCall = append(fromCall, fmt.Sprintln("executor", e.ExecutorInfo.ExecutorId.GetValue(), e.AgentId.GetValue()))
	}
	slices.Sort(fromCall)
	if d := cmp.Diff(linesOfState(w), fromCall); d != "" {
		t.Errorf("(-/state +GET_STATE):\n%s", d)
	}
	for _, want := range []string{
		"tasks f runs name of runs n2 TASK_RUNNING\n", "completed_tasks f done name of done n2 TASK_FINISHED\n", "completed_tasks old cut name of cut n1 TASK_KILLED\n",
		"c0ffee00-0000-4000-8000-000000000001 marathon true 0.5 0 0\n", "f name of f true 2 4.5 2\n", "executor e n1\n",
	} {
		if !slices.Contains(fromCall, want) {
			t.Errorf("no %q in %q", want, fromCall)
		}
	}
	if n := len(all.GetTasks.Tasks) + len(all.GetTasks.CompletedTasks); n != 6 {
		t.Errorf("%d tasks, want 6: a framework's containers are not tasks of marathon", n)
	}
	golden(t, "framework", apitest.Do(w.admin, http.MethodGet, "/mesos/frameworks?framework_id=f", "").Body.Bytes())
}

func cpusIn(all []*mesospb.Resource) (sum float64) {
	for _, r := range all {
		if r.GetName() == "cpus" {
			sum += r.Scalar.GetValue()
		}
	}
	return sum
}

func linesOfState(w *operatorWorld) (out []string) {
	type shown struct {
		frameworkSummary
		Tasks     []task `json:"tasks"`
		Completed []task `json:"completed_tasks"`
		Offers    []offerState
		Executors []executorState
	}
	var doc struct {
		Frameworks []shown
		Completed  []shown `json:"completed_frameworks"`
		Slaves     []slave
	}
	w.get("state", &doc)
	for _, f := range slices.Concat(doc.Frameworks, doc.Completed) {
		out = append(out, fmt.Sprintln(f.ID, f.Name, f.Active, f.Used.CPUs, f.Offered.CPUs, len(f.Offers)))
		for list, tasks := range map[string][]task{listLive: f.Tasks, listEnded: f.Completed} {
			for _, k := range tasks {
				out = append(out, fmt.Sprintln(list, k.FrameworkID, k.ID, k.Name, k.SlaveID, k.State))
			}
		}
		for _, e := range f.Executors {
			out = append(out, fmt.Sprintln("executor", e.ID, e.SlaveID))
		}
	}
	for _, a := range doc.Slaves {
		out = append(out, fmt.Sprintln(a.ID, a.PID, a.Port, a.Used.CPUs, a.Offered.CPUs))
	}
	slices.Sort(out)
	return out
}

func TestTheTasksOfFrameworksAreListedAndCounted(t *testing.T) {
	t.Parallel()
	w := busyWorld(t)
	for query, want := range map[string]int{"": 6, "?framework_id=f": 3, "?framework_id=old": 1, "?task_id=done": 1, "?framework_id=old&task_id=done": 0} {
		var doc struct{ Tasks []task }
		if w.get("tasks"+query, &doc); len(doc.Tasks) != want {
			t.Errorf("%q: %d tasks, want %d", query, len(doc.Tasks), want)
		}
	}
	var sum summary
	w.get("state-summary", &sum)
	if n2 := sum.Slaves[1]; n2.counts != (counts{Running: 1, Finished: 1}) || !slices.Equal(n2.FrameworkIDs, []string{"f"}) || !slices.Equal(sum.Frameworks[1].SlaveIDs, []string{"n1", "n2"}) {
		t.Errorf("%+v", sum)
	}
	for user, sees := range map[string]bool{"ann": true, "bob": false} {
		if got := apitest.Do(w.as(user, "/nodes=read"), http.MethodGet, "/mesos/state-summary", "").Body.String(); strings.Contains(got, "name of f") != sees {
			t.Errorf("%s, who may read only nodes: %s", user, got)
		}
	}
}

func TestEveryCallNeedsThePermissionOfItsKind(t *testing.T) {
	t.Parallel()
	w := busyWorld(t)
	n1, volume := agentArgument("n1"), `{"name":"disk","type":"SCALAR"}`
	grants := strings.Fields("/apps=read /apps=write /nodes=read /nodes=write /roles=write /metrics=read")
	for _, c := range []struct{ needs, kinds, arguments string }{
		{"", "GET_HEALTH GET_VERSION GET_MASTER GET_LOGGING_LEVEL", ""},
		{"/=read", "GET_FLAGS", ""},
		{"/metrics=read", "GET_METRICS", ""},
		{"/apps=read", "GET_TASKS GET_FRAMEWORKS GET_EXECUTORS GET_OPERATIONS", ""},
		{"/nodes=read", "GET_AGENTS GET_MAINTENANCE_STATUS GET_MAINTENANCE_SCHEDULE", ""},
		{"/apps=read /nodes=read", "GET_STATE SUBSCRIBE", ""},
		{"/nodes=write", "DRAIN_AGENT DEACTIVATE_AGENT REACTIVATE_AGENT MARK_AGENT_GONE START_MAINTENANCE STOP_MAINTENANCE", n1},
		{"/nodes=write", "UPDATE_MAINTENANCE_SCHEDULE", `{"schedule":{}}`},
		{"/roles=write", "RESERVE_RESOURCES UNRESERVE_RESOURCES", n1},
		{"/apps=write", "CREATE_VOLUMES DESTROY_VOLUMES", n1},
		{"/apps=write", "GROW_VOLUME SHRINK_VOLUME", `{"volume":` + volume + `,"addition":` + volume + `,"subtract":{"value":1}}`},
		{"/apps=write", "TEARDOWN", `{"framework_id":{"value":"f"}}`},
	} {
		for kind := range strings.FieldsSeq(c.kinds) {
			before := w.View().Index()
			for missing := range strings.FieldsSeq(c.needs) {
				others := slices.DeleteFunc(slices.Clone(grants), func(g string) bool { return g == missing })
				if got := postCall(w.as("bob", others...), "", kind, c.arguments); got.Code != http.StatusForbidden {
					t.Errorf("%s without %s: %d %s", kind, missing, got.Code, got.Body)
				}
			}
			query := "?dryRun"
			if kind == "SUBSCRIBE" {
				query = "?t=-1m" // which is refused; the stream would not end
			}
			if got := postCall(w.as("bob", strings.Fields(c.needs)...), query, kind, c.arguments); got.Code != http.StatusOK && got.Code != http.StatusBadRequest || w.View().Index() != before {
				t.Errorf("%s with %q: %d %s", kind, c.needs, got.Code, got.Body)
			}
		}
	}
}

// standbyMaster answers what it would pass on to the leader with a status of its own.
type standbyMaster struct{}

func (standbyMaster) Leads() bool { return false }

func (standbyMaster) Forward(w http.ResponseWriter, _ *http.Request) error {
	w.WriteHeader(http.StatusTeapot)
	return nil
}

func TestAStandbyPassesOnOnlyWritesAndReadsOfOffers(t *testing.T) {
	t.Parallel()
	w := newOperatorWorld(t)
	table, err := api.NewTable(w.dialect)
	if err != nil {
		t.Fatal(err)
	}
	w.standby = true
	h := api.New(api.Config{Table: table, Auth: apitest.Admin(), Leader: standbyMaster{}, Log: apitest.Quiet()})
	expect := func(offers int) {
		t.Helper()
		got := []int{
			postCall(h, "", "DEACTIVATE_AGENT", agentArgument("n1")).Code, postCall(h, "", "GET_TASKS", "").Code, postCall(h, "?stale", "GET_AGENTS", "").Code,
			postCall(h, "", "GET_AGENTS", "").Code, apitest.Do(h, http.MethodGet, "/mesos/state", "").Code,
		}
		if want := []int{http.StatusTeapot, http.StatusOK, http.StatusOK, offers, offers}; !slices.Equal(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
	expect(http.StatusOK)
	w.subscribe("f")
	expect(http.StatusTeapot)
}

func TestBadCallsGetMesosStatuses(t *testing.T) {
	t.Parallel()
	w := newOperatorWorld(t)
	const asJSON = "Content-Type: application/json"
	before := w.View().Index()
	for _, c := range []struct {
		status     int
		body, says string
		headers    []string
	}{
		{400, callText("GET_HEALTH", ""), "Content-Type", nil},
		{415, callText("GET_HEALTH", ""), "text/plain", []string{"Content-Type: text/plain"}},
		{406, callText("GET_HEALTH", ""), "text/html", []string{asJSON, "Accept: text/html"}},
		{400, `{"type":`, "", []string{asJSON}},
		{400, "\xff\xff", "protobuf", []string{"Content-Type: application/x-protobuf"}},
		{400, callText("DRAIN_AGENT", ""), "drain_agent", []string{asJSON}},
		{400, callText("DRAIN_AGENT", "{}"), "agent_id", []string{asJSON}},
		{400, callText("DRAIN_AGENT", agentArgument("n9")), "n9", []string{asJSON}},
		{400, callText("DRAIN_AGENT", `{"agent_id":{"value":"n1"},"max_grace_period":{"seconds":9000000000000}}`), "max_grace_period", []string{asJSON}},
		{413, strings.Repeat(" ", 2<<20), "", []string{asJSON}},
		{501, callText("UNKNOWN", ""), "type", []string{asJSON}},
		{501, callText("LIST_FILES", `{"path":"/"}`), "LIST_FILES", []string{asJSON}},
		{501, callText("SET_LOGGING_LEVEL", `{"level":1,"duration":{"nanoseconds":1}}`), "log_level", []string{asJSON}},
	} {
		if got := apitest.Do(w.admin, http.MethodPost, "/mesos/api/v1", c.body, c.headers...); got.Code != c.status || !strings.Contains(got.Body.String(), c.says) {
			t.Errorf("%.80q: %d %s, want %d and %q", c.body, got.Code, got.Body, c.status, c.says)
		}
	}
	for path, body := range map[string]string{"teardown": "", "reserve": "slaveId=n1&resources=[", "unreserve": "%", "machine/down": `[],"x":1`, "maintenance/schedule": ""} {
		w.post(http.StatusBadRequest, path, body)
	}
	if w.View().Index() != before {
		t.Error("a bad call has reached the log")
	}
}

func FuzzOperatorCall(f *testing.F) {
	for _, kind := range masterpb.Call_Type_name {
		f.Add(callText(kind, `{"agent_id":{"value":"n2"},"framework_id":{"value":"f"},"schedule":{"windows":[{"machine_ids":[{}],"unavailability":{"start":{"nanoseconds":1}}}]}}`))
	}
	w := newOperatorWorld(f)
	f.Fuzz(func(t *testing.T, body string) {
		for _, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
			var call masterpb.Call
			if e.Unmarshal([]byte(body), &call) == nil && call.GetType() == masterpb.Call_SUBSCRIBE {
				continue
			}
			if got := apitest.Do(w.admin, http.MethodPost, "/mesos/api/v1?dryRun", body, "Content-Type: "+e.MediaType()); got.Code == http.StatusInternalServerError {
				t.Errorf("%d %s", got.Code, got.Body)
			}
		}
	})
}

func TestTeardownIsForTheOwnerAndLeavesATrace(t *testing.T) {
	t.Parallel()
	w := busyWorld(t)
	id := func(id string) string { return `{"framework_id":{"value":"` + id + `"}}` }
	for _, gone := range []string{"old", "none", "c0ffee00-0000-4000-8000-000000000001"} {
		w.write(http.StatusBadRequest, "TEARDOWN", id(gone))
	}
	if got := postCall(w.admin, "?dryRun", "TEARDOWN", id("f")); !strings.Contains(got.Body.String(), "kill its tasks (2)") {
		t.Errorf("dry run: %s", got.Body)
	}
	if got := apitest.Do(w.as("ann"), http.MethodPost, "/mesos/teardown", "frameworkId=f\n"); got.Code != http.StatusOK || !w.View().FrameworkRemoved("f") {
		t.Fatalf("%d %s", got.Code, got.Body)
	}
	if audit := slices.Collect(w.View().Audit()); len(audit) != 1 || audit[0].Principal != "ann" || !strings.Contains(audit[0].Subject, "f") {
		t.Errorf("audit: %+v", audit)
	}
}

func TestOperatorsReserveAndMakeVolumes(t *testing.T) { // scenario 65
	t.Parallel()
	w := newOperatorWorld(t)
	reserved := func(name string, amount int, more string) string {
		return fmt.Sprintf(`{"name":%q,"type":"SCALAR","scalar":{"value":%d},"role":"db","reservation":{"principal":"ops"}%s}`, name, amount, more)
	}
	volume := func(size int) string {
		return reserved("disk", size, `,"disk":{"persistence":{"id":"v"},"volume":{"container_path":"data","mode":"RW"}}`)
	}
	on := func(rest string) string { return `{"agent_id":{"value":"n1"},` + rest + `}` }
	w.runApp("/web", 2, "n1")
	w.write(http.StatusConflict, "RESERVE_RESOURCES", on(`"resources":[`+reserved("cpus", 4, "")+`]`))
	both := "[" + reserved("cpus", 3, "") + "," + reserved("disk", 100, "") + "]"
	w.post(http.StatusAccepted, "reserve", url.Values{"slaveId": {"n1"}, "resources": {both}}.Encode())
	w.write(http.StatusAccepted, "CREATE_VOLUMES", on(`"volumes":[`+volume(10)+`]`))
	w.write(http.StatusAccepted, "GROW_VOLUME", on(`"volume":`+volume(10)+`,"addition":`+reserved("disk", 20, "")))
	w.write(http.StatusAccepted, "SHRINK_VOLUME", on(`"volume":`+volume(30)+`,"subtract":{"value":5}`))
	var doc struct{ Slaves []fullSlave }
	w.get("slaves?slave_id=n1", &doc)
	if n := doc.Slaves[0]; n.Reserved["db"] != (resources{CPUs: 3, Disk: 100}) || n.Unreserved.CPUs != 1 || n.Used != (resources{CPUs: 1, Mem: 64}) || len(n.ReservedFull["db"]) != 3 {
		t.Errorf("%+v", n)
	}
	if a := w.agent("n1"); cpusIn(a.TotalResources) != 4 || !slices.ContainsFunc(a.TotalResources, func(r *mesospb.Resource) bool { return r.Disk != nil && r.Scalar.GetValue() == 25 }) {
		t.Errorf("%v", a)
	}
	w.write(http.StatusConflict, "UNRESERVE_RESOURCES", on(`"resources":`+both))
	w.write(http.StatusConflict, "MARK_AGENT_GONE", agentArgument("n1"))
	if got := postCall(w.admin, "?dryRun", "DESTROY_VOLUMES", on(`"volumes":[`+volume(25)+`]`)); !strings.Contains(got.Body.String(), "is lost") {
		t.Errorf("dry run: %s", got.Body)
	}
	w.post(http.StatusAccepted, "destroy-volumes", url.Values{"slaveId": {"n1"}, "volumes": {"[" + volume(25) + "]"}}.Encode())
	w.write(http.StatusAccepted, "UNRESERVE_RESOURCES", on(`"resources":`+both))
	if audit := slices.Collect(w.View().Audit()); len(audit) != 6 {
		t.Errorf("%d rows in the audit, want one for each change", len(audit))
	}
}

func TestMetricsExistAndCountersOnlyGrow(t *testing.T) { // scenario 82
	t.Parallel()
	w := busyWorld(t)
	expect := func(want metrics) {
		t.Helper()
		var got metrics
		w.get("metrics/snapshot", &got)
		for name, value := range want {
			if have, ok := got["master/"+name]; !ok || have != value {
				t.Errorf("master/%s is %v (%v), want %v", name, have, ok, value)
			}
		}
	}
	expect(metrics{
		"elected": 1, "cpus_total": 8, "cpus_used": 3.5, "cpus_percent": 3.5 / 8, "slaves_active": 2, "slave_registrations": 2, "frameworks_active": 2, "outstanding_offers": 2,
		"tasks_running": 2, "tasks_staging": 1, "tasks_failed": 1, "tasks_finished": 1, "tasks_killed": 1, "tasks_gone": 0, "messages_kill_task": 0,
	})
	w.counted.Calls[schedulerpb.Call_KILL]++
	w.Status(w.task("f", "runs").Container, dcos.TaskFinished)
	w.Do(state.DeleteApp{App: "/web", Force: true})
	w.Settle()
	w.write(http.StatusOK, "MARK_AGENT_GONE", agentArgument("n2"))
	expect(metrics{"tasks_failed": 1, "tasks_finished": 2, "messages_kill_task": 1, "slave_registrations": 2, "slave_removals": 1, "cpus_total": 4})
	w.standby = true
	expect(metrics{"elected": 0})
}

func TestOldClientsFindVersionAndLeader(t *testing.T) {
	t.Parallel()
	w := newOperatorWorld(t)
	var version struct{ Version string }
	if w.get("version", &version); version.Version == "" || strings.Trim(version.Version, "0123456789.") != "" {
		t.Errorf("version %q", version.Version)
	}
	if got := apitest.Do(w.admin, http.MethodGet, "http://master.test:5050/mesos/redirect", ""); got.Code != http.StatusTemporaryRedirect || got.Header().Get("Location") != "//master.test:5050" {
		t.Errorf("%d %v", got.Code, got.Header())
	}
	var flags struct{ Flags map[string]string }
	if w.get("flags", &flags); flags.Flags["cluster"] != "test" || flags.Flags["api_port"] != "8443" || flags.Flags["token"] != "" {
		t.Errorf("flags: %v", flags.Flags)
	}
}

func TestAListThatIsTooLongToKeepIsWrittenAllTheSame(t *testing.T) {
	t.Parallel()
	flag := &mesospb.Flag{Name: new(strings.Repeat("x", maxKept/3))}
	want := &masterpb.Response{Type: new(masterpb.Response_GET_FLAGS), GetFlags: &masterpb.Response_GetFlags{Flags: slices.Repeat([]*mesospb.Flag{flag}, 4)}}
	for _, e := range []mesos.Encoding{mesos.JSON, mesos.Protobuf} {
		list := rowsOf("flags", 1, slices.Values(slices.Repeat([]proto.Message{flag}, 4)))
		o := &outline{head: &masterpb.Response{Type: want.Type}, inner: []*outline{{name: "get_flags", number: 3, inner: []*outline{list}}}}
		var got bytes.Buffer
		size := o.measure(e)
		if err := o.write(&got, e); err != nil || size != got.Len() || list.kept != nil || !bytes.Equal(got.Bytes(), e.Marshal(want)) {
			t.Errorf("%s: %v: measured %d, kept %d, wrote %d: %.80q", e.MediaType(), err, size, len(list.kept), got.Len(), got.Bytes())
		}
	}
}

// BenchmarkOperatorReads reads a cluster of 5,000 nodes and 20,000 tasks that has just changed.
func BenchmarkOperatorReads(b *testing.B) {
	w := newOperatorWorld(b)
	for i := range 5000 {
		id := fmt.Sprint("node-", i)
		w.Do(state.PutNode{Node: apitest.Node(id)})
		w.runApp(dcos.AppID("/"+id), 4, dcos.NodeID(id))
	}
	w.Forget()
	for _, name := range []string{"state-summary", "slaves", "state", "metrics/snapshot", "GET_AGENTS", "GET_TASKS"} {
		b.Run(name, func(b *testing.B) {
			method, path := http.MethodGet, "/mesos/"+name
			if strings.HasPrefix(name, "GET_") {
				method, path = http.MethodPost, "/mesos/api/v1"
			}
			for b.Loop() {
				w.Do(state.PutNode{Node: apitest.Node("n1")})
				got := apitest.Do(w.admin, method, path, callText(name, ""), "Content-Type: application/json", "Accept: application/x-protobuf")
				b.SetBytes(int64(got.Body.Len()))
			}
		})
	}
}
