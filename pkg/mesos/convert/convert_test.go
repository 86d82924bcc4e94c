package convert_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// shown returns a message as JSON without quotes. It must have all that protobuf requires.
func shown(t *testing.T, m proto.Message) string {
	t.Helper()
	if err := proto.CheckInitialized(m); err != nil {
		t.Error(err)
	}
	return strings.ReplaceAll(string(mesos.JSON.Marshal(m)), `"`, "")
}

// wantText checks that a text has each part, and none of those that begin with !.
func wantText(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(got, text) == absent {
			t.Errorf("want %q in:\n%s", part, got)
		}
	}
}

func read[M proto.Message](t testing.TB, text string, m M) M {
	t.Helper()
	if err := mesos.JSON.Unmarshal([]byte(text), m); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return m
}

func portions(t *testing.T, list ...string) ([]dcos.Portion, error) {
	t.Helper()
	return convert.Portions(read(t, `{"resources":[`+strings.Join(list, ",")+`]}`, &mesospb.Request{}).Resources, "eng")
}

func cpus(more string) string {
	return `{"name":"cpus","type":"SCALAR","scalar":{"value":0.1}` + more + `}`
}

func ranges(list string) string {
	return `{"name":"ports","type":"RANGES","ranges":{"range":[` + list + `]}}`
}

var (
	eng     = dcos.Reserver{Role: "eng", Principal: "p", Labels: map[string]string{"b": "", "a": "1"}}
	offered = []dcos.Portion{
		{Resources: resource.Set{CPUs: 1500, GPUs: 2, Ports: resource.Ranges{{First: 80, Last: 90}}}},
		{Stack: dcos.Stack{eng}, Resources: resource.Set{Mem: 64_000}},
		{Stack: dcos.Stack{eng}, Resources: resource.Set{Disk: 1000}, Volume: &dcos.PortionVolume{Name: "v", Principal: "p", Path: "data", ReadOnly: true, Shared: true}},
		{Stack: dcos.Stack{eng, {Role: "eng/a"}}, Resources: resource.Set{Mem: 1000}},
	}
	node = &dcos.Node{ID: "n1", Hostname: "h1", IP: "10.0.0.1", Zone: "a", Attributes: map[string]string{"rack": "r1", "level": "2.50", "ids": "[5-7, 1-2]", "max": "inf"}}
)

func TestEachFormatOfResourcesReadsBack(t *testing.T) {
	t.Parallel()
	for _, f := range []convert.Format{{Stacks: true}, {Legacy: true, Allocated: "eng"}, convert.Endpoint("")} {
		if got, err := convert.Portions(convert.Resources(offered, f), "eng"); err != nil || !reflect.DeepEqual(got, offered) {
			t.Errorf("%+v: got %+v: %v", f, got, err)
		}
	}
}

// Scenario 26.
func TestAnOfferHasOnlyWhatItsFrameworkUnderstands(t *testing.T) {
	t.Parallel()
	offer := func(can dcos.Capabilities) string {
		return shown(t, convert.Offer("o", &dcos.Framework{ID: "f", Capabilities: can}, "eng", node, offered[:3], []dcos.ExecutorID{"e"}))
	}
	wantText(t, offer(0), "role:*", "role:eng", "reservation:{principal:p,labels:{labels:[{key:a,value:1},{key:b}]}}", "!allocation_info", "!reservations", "!unavailability",
		"executor_ids:[{value:e}]", "{name:level,type:SCALAR,scalar:{value:2.5}}", "range:[{begin:1,end:2},{begin:5,end:7}]", "text:{value:inf}", "zone:{name:a}")
	modern := offer(dcos.CapMultiRole | dcos.CapReservationRefinement)
	if wantText(t, modern, "reservations:[{type:DYNAMIC,role:eng,principal:p", "!role:*", "!reservation:"); strings.Count(modern, "allocation_info:{role:eng}") != 6 {
		t.Errorf("the offer and its five resources must be allocated: %s", modern)
	}
	leaving := *node
	leaving.Drain = &dcos.Drain{Since: 1, Deadline: 5}
	wantText(t, shown(t, convert.InverseOffer("i", "f", &leaving)), "unavailability:{start:{nanoseconds:5000000}}")
}

// Scenario 83.
func TestResourcesAddUpExactly(t *testing.T) {
	t.Parallel()
	labelled := func(value string) string {
		return cpus(`,"role":"eng","reservation":{"labels":{"labels":[{"key":"id","value":"` + value + `"}]}}`)
	}
	list := []string{
		strings.Replace(cpus(""), "0.1", "0.0004", 1), `{"name":"gpus","type":"SCALAR","scalar":{"value":0}}`,
		ranges(`{"begin":3,"end":4}`), ranges(`{"begin":5,"end":9},{"begin":1,"end":2}`), labelled("1"), labelled("2"), labelled("1"),
	}
	for range 1000 {
		list = append(list, cpus(""))
	}
	got, err := portions(t, list...)
	if err != nil || len(got) != 3 || got[0].Resources.String() != "cpus:100; ports:[1-9]" || got[1].Resources.CPUs != 200 || got[2].Resources.CPUs != 100 {
		t.Fatalf("got %+v: %v", got, err)
	}
	tenth, left := got[2].Resources, got[0].Resources.Amounts()
	for range 1000 {
		left = left.Minus(tenth)
	}
	if !left.IsZero() {
		t.Errorf("%s is left", left)
	}
}

func TestResourcesThatNoNodeHasAreRefusedByName(t *testing.T) {
	t.Parallel()
	disk := func(more string) string { return strings.Replace(cpus(more), "cpus", "disk", 1) }
	for given, want := range map[string]string{
		strings.Replace(cpus(""), "0.1", "-1", 1):                                              "got -1",
		strings.Replace(cpus(""), "cpus", "gpus", 1):                                           "whole number",
		strings.Replace(cpus(""), "cpus", "ports", 1):                                          "ranges of ports",
		strings.Replace(cpus(""), "SCALAR", "RANGES", 1):                                       "goes with the type",
		`{"name":"zoo","type":"SET","set":{"item":["a"]}}`:                                     `"zoo"`,
		ranges(`{"begin":1,"end":65536}`):                                                      "within 0-65535",
		ranges(`{"begin":1,"end":5},{"begin":5,"end":6}`):                                      "overlap",
		disk(`,"revocable":{}`):                                                                "revocable",
		cpus(`,"provider_id":{"value":"p"}`):                                                   "provider_id",
		cpus(`,"role":"eng"`):                                                                  "static",
		cpus(`,"reservation":{}`):                                                              "no role",
		cpus(`,"role":"a","reservations":[{"role":"b"}]`):                                      "contradict",
		cpus(`,"reservations":[{"role":"a"},{"role":"b"}]`):                                    "refined only",
		cpus(`,"shared":{}`):                                                                   "can be shared",
		cpus(`,"disk":{}`):                                                                     "only the resource disk",
		disk(`,"disk":{"source":{"type":"MOUNT"}}`):                                            "MOUNT",
		disk(`,"disk":{"persistence":{"id":"v"}}`):                                             "container_path",
		disk(`,"disk":{"persistence":{"id":"v"},"volume":{"mode":"RW","container_path":"d"}}`): "not reserved",
	} {
		if _, err := portions(t, given); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", given, err, want)
		}
	}
}

func FuzzResourcesThatAreReadReadBack(f *testing.F) {
	f.Add(convert.Encode(&mesospb.Request{Resources: convert.Resources(offered, convert.Endpoint("eng"))}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var given mesospb.Request
		if proto.Unmarshal(b, &given) != nil {
			return
		}
		first, err := convert.Portions(given.Resources, "")
		if err != nil {
			return
		}
		if again, err := convert.Portions(convert.Resources(first, convert.Endpoint("")), ""); err != nil || !reflect.DeepEqual(first, again) {
			t.Errorf("%+v became %+v: %v", first, again, err)
		}
	})
}

func TestAFrameworkIsCheckedAsInMesos(t *testing.T) {
	t.Parallel()
	const many = `"capabilities":[{"type":"MULTI_ROLE"},{"type":"PARTITION_AWARE"}],`
	of := func(fields string) (dcos.Framework, error) {
		return convert.Framework(read(t, `{`+fields+`,"name":"n","user":"u"}`, &mesospb.FrameworkInfo{}))
	}
	for given, want := range map[string]string{
		`"roles":["a"]`: "without the capability", many + `"role":"a"`: "use roles", many + `"roles":["a","a"]`: "twice", `"role":"a//b"`: "a//b",
		`"failover_timeout":1e300`: "failover_timeout", `"id":{"value":"a/b"}`: "slashes",
		`"offer_filters":{"*":{"min_allocatable_resources":{"quantities":[{}]}}}`: "must name a resource",
	} {
		if _, err := of(given); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", given, err, want)
		}
	}
	f, err := of(many + `"roles":["a","b"],"failover_timeout":0.5,"labels":{"labels":[{"key":"k"}]}`)
	if err != nil || f.Capabilities != dcos.CapMultiRole|dcos.CapPartitionAware || len(f.Roles) != 2 || f.FailoverMillis != 500 {
		t.Fatalf("got %+v: %v", f, err)
	}
	f.ID, f.User = "f", "first"
	wantText(t, shown(t, convert.FrameworkInfo(&f)), "id:{value:f}", "user:first", "{key:k}")
}

func TestUpdatesAreWordedAsByMesosExecutors(t *testing.T) {
	t.Parallel()
	checked := convert.Encode(&mesospb.TaskInfo{Name: new("t"), Check: &mesospb.CheckInfo{Type: new(mesospb.CheckInfo_COMMAND)}})
	said := convert.Encode(&mesospb.TaskStatus{Data: []byte("hi"), Message: new("mine"), Uuid: []byte("other")})
	for _, tt := range []struct {
		task dcos.FrameworkTask
		u    dcos.TaskUpdate
		want []string
	}{
		{u: dcos.TaskUpdate{State: dcos.MesosRunning, Source: dcos.SourceExecutor, At: 1500}, want: []string{
			"TASK_RUNNING", "SOURCE_EXECUTOR", "timestamp:1.5", "uuid:AQAAAAAAAAAAAAAAAAAAAA==", "executor_id:{value:e}", "agent_id:{value:n1}",
			"container_id:{value:i.web.1,parent:{value:i._app.1}}", "ip_address:10.0.0.1", "!reason", "!healthy", "!check_status",
		}},
		{dcos.FrameworkTask{Exit: &dcos.Exit{Code: 3}}, dcos.TaskUpdate{State: dcos.MesosFailed, Reason: dcos.ReasonCommand}, []string{"message:Command exited with status 3,", "!reason"}},
		{dcos.FrameworkTask{Exit: &dcos.Exit{Code: 3}}, dcos.TaskUpdate{State: dcos.MesosRunning}, []string{"!message"}},
		{dcos.FrameworkTask{Exit: &dcos.Exit{Signal: 15}}, dcos.TaskUpdate{State: dcos.MesosKilled}, []string{"Command terminated with signal Terminated"}},
		{dcos.FrameworkTask{Exit: &dcos.Exit{Signal: 9}, Resources: offered}, dcos.TaskUpdate{State: dcos.MesosFailed, Reason: dcos.ReasonMemory}, []string{
			"Memory limit exceeded: Requested: 65MB", "REASON_CONTAINER_LIMITATION_MEMORY", "limitation:{resources:[{name:mem",
		}},
		{u: dcos.TaskUpdate{State: dcos.MesosFailed, Reason: dcos.ReasonImage}, want: []string{"REASON_CONTAINER_LAUNCH_FAILED"}},
		{u: dcos.TaskUpdate{State: dcos.MesosUnreachable, At: 2}, want: []string{"TASK_LOST", "unreachable_time:{nanoseconds:2000000}"}},
		{dcos.FrameworkTask{Info: checked}, dcos.TaskUpdate{}, []string{"check_status:{type:COMMAND,command:{}}"}},
		{dcos.FrameworkTask{Info: checked, IP: "9.0.0.2"}, dcos.TaskUpdate{Checks: dcos.CheckUnhealthy.WithInfo(0)}, []string{"command:{exit_code:0}", "healthy:false", "9.0.0.2"}},
		{u: dcos.TaskUpdate{State: dcos.MesosFinished, Status: said}, want: []string{"data:aGk=", "message:mine", "uuid:AQAA"}},
	} {
		m, f := tt.task, &dcos.Framework{ID: "f"}
		m.ID, m.Node, m.Executor, m.Container, tt.u.ID = "t", "n1", "e", "i.web.1", dcos.UpdateID{1}
		wantText(t, shown(t, convert.Status(f, &m, &tt.u, node)), tt.want...)
		m.Latest = tt.u
		wantText(t, shown(t, convert.Reconciled(f, &m, nil, 9)), "REASON_RECONCILIATION", "SOURCE_MASTER", "!uuid", "!data")
		wantText(t, shown(t, convert.Task(f, &m, nil)), "statuses:[{task_id")
	}
}

func TestAStoredExecutorHasNoPasswords(t *testing.T) {
	t.Parallel()
	info := read(t, `{"executor_id":{"value":"e"},"command":{"uris":[{"value":"https://ann:hunter2@files.example/a@b"}],
		"environment":{"variables":[{"name":"K","type":"SECRET","secret":{"type":"VALUE","value":{"data":"aHVudGVyMg=="}}}]}}}`, &mesospb.ExecutorInfo{})
	of := &dcos.FrameworkOf{ID: "f", Executor: "e", Info: convert.StoredExecutor("f", info)}
	wantText(t, shown(t, convert.ExecutorInfo(of)), "https://files.example/a@b", "name:K", "framework_id:{value:f}", "!hunter2", "!aHVudGVyMg")
}

func TestFeedbackNamesWhatAnOperationHasMade(t *testing.T) {
	t.Parallel()
	op := &dcos.Operation{Framework: "f", ID: "op", Node: "n1", Role: "eng", Kind: dcos.OperationCreate, Converted: offered[2:3]}
	wantText(t, shown(t, convert.Operation(&dcos.Framework{}, op)), "type:CREATE", "OPERATION_FINISHED", "persistence:{id:v", "uuid:{value:")
}
