package accept_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	inline  = `{"type":"VALUE","value":{"data":"aHVudGVyMg=="}}` // hunter2
	bridged = `"container":{"type":"DOCKER","docker":{"image":"web","network":"BRIDGE","port_mappings":[{"host_port":31001,"container_port":80},{"host_port":31001,"container_port":80,"protocol":"udp"}]}}`
	vip     = `"discovery":{"visibility":"CLUSTER","name":"web","ports":{"ports":[{"number":31001,"name":"http","labels":{"labels":[{"key":"VIP_0","value":"/web:80"}]}}]}}`
)

func openSecret(ref dcos.SecretRef) ([]byte, error) {
	if ref.Sealed == "" {
		return []byte("value of " + ref.ID()), nil
	}
	sealed, err := base64.StdEncoding.DecodeString(ref.Sealed)
	if err != nil {
		return nil, err
	}
	return flip(sealed)
}

func inMesos(more string) string { return `"container":{"type":"MESOS",` + more + `}` }

func inDocker(more string) string {
	return `"container":{"type":"DOCKER","docker":{"image":"web"` + more + `}}`
}

func mounted(source string) string {
	return inMesos(`"volumes":[{"mode":"RO","container_path":"in",` + source + `}]`)
}

func variable(v string) string {
	return `"command":{"value":"x","environment":{"variables":[` + v + `]}}`
}

// withFields returns a task with a command and ports, unless its fields have a command.
func withFields(given string) string {
	if !strings.HasPrefix(given, `"command"`) {
		given = sleep + "," + given
	}
	return launchOf(task("a", given, resources(amount("cpus", 1), amount("mem", 64), ports)))
}

func shown(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), `"`, "")
}

func TestFieldsOfATaskReachItsAgent(t *testing.T) {
	t.Parallel()
	image := inMesos(`"mesos":{"image":{"type":"DOCKER","cached":false,"docker":{"name":"web"}}}`)
	for given, want := range map[string][]string{
		`"command":{"value":":"}`: {
			"Cmd::,Args:null,User:ann", "KillGraceMillis:3000", "Process:null", "Ports:[{begin:31000,end:31009}]",
			"Env:{MESOS_AGENT_ID:n1,MESOS_ALLOCATION_ROLE:eng,MESOS_CONTAINER_IP:10.0.1.1,MESOS_EXECUTOR_ID:a,MESOS_FRAMEWORK_ID:f,MESOS_SLAVE_ID:n1}",
		},
		`"command":{"value":"/bin/ls","shell":false,"arguments":["dir","-l"],"user":"bob"}`:                                        {"Args:[/bin/ls,-l],User:bob", "Argv0:dir"},
		`"command":{"value":"/bin/ls","shell":false}`:                                                                              {"Args:[/bin/ls]", "Process:null"},
		`"command":{"value":"ls","shell":false,"arguments":["ls","-l"]},` + image:                                                  {"Image:web,ForcePull:true,Cmd:,Args:[ls,-l],User:ann", "NoEntrypoint:true"},
		`"command":{"shell":false,"arguments":["-l"]},` + image:                                                                    {"Args:[-l]", "Process:null"},
		`"command":{"value":"a","shell":false,"arguments":["b"]},` + inDocker(`,"parameters":[{"key":"entrypoint","value":"/e"}]`): {"Args:[a,b],User:,", "Entrypoint:[/e]"},
		variable(`{"name":"a.b","value":"1"},{"name":"MESOS_SLAVE_ID","value":"own"},{"name":"a.b","value":"2"}`):                  {"MESOS_SLAVE_ID:own", "a.b:2"},
		variable(`{"name":"K","type":"SECRET","secret":{"type":"REFERENCE","reference":{"name":"frameworks/key"}}}`):               {"SecretEnv:{K:value of /frameworks/key}"},
		`"command":{"value":"x","uris":[{"value":"/srv/a.tgz","output_file":"d/b.tgz","cache":true}]}`:                             {"Dest:d/b.tgz,Extract:true,Executable:false,Cache:true"},
		`"kill_policy":{"grace_period":{"nanoseconds":1500000001}},"max_completion_time":{"nanoseconds":0}`:                        {"KillGraceMillis:1501", "MaxRunMillis:1"},
		`"limits":{"cpus":{"value":"Infinity"},"mem":{"value":128}}`:                                                               {"Limits:{CPUs:-1,Mem:128000}"},
		mounted(`"host_path":"/srv//x"`): {"Target:in,ReadOnly:true,HostPath:/srv/x"},
		mounted(`"source":{"type":"SANDBOX_PATH","sandbox_path":{"type":"SELF","path":"x"}}`): {"SandboxPath:x"},
		bridged + "," + vip: {"Ports:[31001]", "{host:31001,task:80,tcp:true,udp:true}"},
		inMesos(`"network_infos":[{"name":"dcos"}]`) + `,"discovery":{"visibility":"CLUSTER","ports":{"ports":[{"number":80}]}}`: {"Networks:dcos", "Ports:[0]"},
		inMesos(`"hostname":"h","tty_info":{},"rlimit_info":{"rlimits":[{"type":"RLMT_NOFILE","soft":8,"hard":9}]},"linux_info":{"shm_size":2,"effective_capabilities":{"capabilities":["CHOWN"]}}`): {
			"Caps:{Bounding:1,Effective:1,Ambient:true},Rlimits:[{Kind:7,Soft:8,Hard:9}],TTY:true", "ShmBytes:2097152", "Hostname:h,",
		},
		`"health_check":{"http":{"port":81,"path":"/up","scheme":"https"},"delay_seconds":0.5}`: {
			"Purpose:1,Probe:2,Local:true,IPv6:false,Path:/up,Port:81", "GraceMillis:10000,IntervalMillis:10000,TimeoutMillis:20000,DelayMillis:500,MaxFailures:3",
		},
		variable(`{"name":"A","value":"1"}`) + `,"check":{"type":"COMMAND","command":{"command":{"value":"ok","environment":{"variables":[{"name":"A","value":"1"},{"name":"B","value":"it's"}]}}}}`: {
			"Purpose:2,Probe:6", `Shell:export 'B=it'\\''s'; ok`,
		},
	} {
		w := newWorld(t, 0)
		w.Do(state.SetSecret{ID: "/frameworks/key", Sealed: []byte("x")})
		if p := w.pass(withFields(given)); len(p.Warnings) > 0 {
			t.Errorf("%s: warnings %q", given, p.Warnings)
		}
		wantText(t, shown(t, w.launched("a")), want...)
	}
}

func TestFieldsWithoutEffectCauseAWarning(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		`"command":{"value":"x","arguments":["a"]}`: "command.arguments",
		`"data":"aGk="`: "data",
		inDocker(`,"parameters":[{"key":"label","value":"a=b"}]`):                 "container.docker.parameters label",
		inDocker(`,"parameters":[{"key":"entrypoint","value":"/e"}]`):             "container.docker.parameters entrypoint",
		inDocker(`,"volume_driver":"local"`):                                      "container.docker.volume_driver",
		inDocker(`,"port_mappings":[{"host_port":31001,"container_port":80}]`):    "container.docker.port_mappings",
		inMesos(`"tty_info":{"window_size":{"rows":1,"columns":1}}`):              "container.tty_info.window_size",
		`"health_check":{"type":"HTTP","http":{"port":80,"statuses":[200]}}`:      "health_check.http.statuses",
		`"health_check":{"type":"COMMAND","command":{"value":"ok","user":"bob"}}`: "health_check.command.user",
		strings.Replace(vip, "31001", "80", 1):                                    "discovery.ports",
		strings.Replace(vip, "/web:80", "web", 1):                                 `label "VIP_0"`,
	} {
		wantText(t, fmt.Sprint(newWorld(t, 0).pass(withFields(given)).Warnings), want+" has no effect")
	}
}

func TestWhatAppsCannotHaveIsRefusedByMesosName(t *testing.T) {
	t.Parallel()
	for given, want := range map[string]string{
		`"command":{}`:                                            "command.value: must be given",
		`"command":{"value":"a\u0000b"}`:                          "command.value: must not contain a zero byte",
		`"command":{"value":"x","user":" bob"}`:                   "command.user",
		`"command":{"value":"x","uris":[{"value":"hdfs://a/b"}]}`: `command.uris: URIs with the scheme "hdfs"`,
		variable(`{"name":"A=B","value":"1"}`):                    "command.environment",
		variable(`{"name":"A","type":"SECRET"}`):                  "command.environment",
		variable(`{"name":"A","type":"SECRET","secret":{"type":"REFERENCE","reference":{"name":"shop/key"}}}`):    "only for what lies in /shop",
		variable(`{"name":"A","type":"SECRET","secret":{"type":"REFERENCE","reference":{"name":"key"}}}`):         "dcos secret set /key",
		variable(`{"name":"A","type":"SECRET","secret":{"type":"REFERENCE","reference":{"name":"a","key":"b"}}}`): "reference.key",

		`"limits":{"disk":{"value":1}}`:                                                                               "expected cpus or mem",
		`"limits":{"mem":{"value":1}}`:                                                                                "limits: got 1, expected at least",
		inDocker(`,"privileged":true`):                                                                                "container.docker.privileged",
		inDocker(`,"network":"NONE"`):                                                                                 "container.docker.network",
		inDocker(`,"network":"USER"`):                                                                                 "container.docker.network",
		inDocker(`,"parameters":[{"key":"pid","value":"host"}]`):                                                      `container.docker.parameters: "pid" is not supported`,
		strings.Replace(inDocker(""), "web", "A B", 1):                                                                "container: image",
		strings.ReplaceAll(bridged, "31001", "31010"):                                                                 "host_port 31010 is not among the ports",
		inMesos(`"mesos":{"image":{"type":"APPC"}}`):                                                                  "APPC",
		inMesos(`"network_infos":[{"name":"No Name"}]`):                                                               "container.network_infos",
		inMesos(`"network_infos":[{"name":"dcos","ip_addresses":[{"ip_address":"9.0.0.1"}]}]`):                        "ip_addresses",
		inMesos(`"linux_info":{"share_pid_namespace":true}`):                                                          "share_pid_namespace",
		inMesos(`"linux_info":{"seccomp":{"unconfined":true}}`):                                                       "seccomp",
		inMesos(`"linux_info":{"ipc_mode":"SHARE_PARENT"}`):                                                           "ipc_mode",
		inMesos(`"rlimit_info":{"rlimits":[{"type":"RLMT_CORE","soft":1}]}`):                                          "both soft and hard",
		mounted(`"host_path":"/etc"`):                                                                                 "container.volumes: tasks may not use the host path /etc",
		mounted(`"host_path":"/srv/../etc"`):                                                                          "container.volumes",
		mounted(`"source":{"type":"SANDBOX_PATH","sandbox_path":{"path":"/srv"}}`):                                    "within the sandbox",
		mounted(`"source":{"type":"SANDBOX_PATH","sandbox_path":{"type":"PARENT","path":"x"}}`):                       "PARENT",
		mounted(`"source":{"type":"DOCKER_VOLUME","docker_volume":{"name":"x"}}`):                                     "DOCKER_VOLUME",
		inMesos(`"volumes":[{"mode":"RW","container_path":"/proc/x","host_path":"/srv"}]`):                            "nothing may be mounted",
		`"check":{"type":"COMMAND","command":{` + variable(`{"name":"K","type":"SECRET","secret":`+inline+`}`) + `}}`: "the secrets of its task",

		`"discovery":{"visibility":"CLUSTER","ports":{"ports":[` + strings.Repeat(`{"number":1},`, dcos.MaxPorts) + `{"number":1}]}}`: "at most 1000",

		`"health_check":{"type":"TCP"}`:                                            "health_check: needs the type",
		`"health_check":{"type":"TCP","tcp":{"port":1},"delay_seconds":-1}`:        "health_check.delay_seconds",
		`"check":{"type":"HTTP","http":{"port":70000}}`:                            "check.http.port",
		`"health_check":{"command":{"value":"` + strings.Repeat("x", 5000) + `"}}`: "health_check: got a command",
	} {
		wantText(t, said(newWorld(t, 0).accept(withFields(given)).Refused), "a TASK_ERROR REASON_TASK_INVALID: ", want)
	}
}

func TestSecretsOfATaskReachOnlyItsAgent(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	p := w.pass(withFields(variable(`{"name":"K","type":"SECRET","secret":`+inline+`}`) + "," + inMesos(
		`"mesos":{"image":{"type":"DOCKER","docker":{"name":"reg.example/web","credential":{"principal":"u","secret":"hunter2"}}}},`+
			`"volumes":[{"mode":"RO","container_path":"/key","source":{"type":"SECRET","secret":`+inline+`}}]`)))
	l := w.launched("a")
	if l.SecretEnv["K"] != "hunter2" || string(l.Files[0].Text) != "hunter2" || string(l.Logins) != `{"auths":{"reg.example":{"auth":"dTpodW50ZXIy"}}}` {
		t.Errorf("the agent gets %v, %+v and %s", l.SecretEnv, l.Files, l.Logins)
	}
	m, _ := w.View().FrameworkTask("f", "a")
	stored := fmt.Sprint(shown(t, p.Command), convert.Task(w.request().Framework, m, nil))
	if strings.Contains(stored, "hunter2") || strings.Contains(stored, "dTpodW50ZXIy") || bytes.Contains(m.Info, []byte("hunter2")) {
		t.Errorf("a secret is in %s or in %q", stored, m.Info)
	}
}

func TestAVirtualIPIsNamedAfterItsFramework(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	w.pass(withFields(vip))
	if _, ok := w.View().VirtualIP("web.test"); !ok {
		t.Error("there is no virtual IP web.test")
	}
}

func defaultExecutor(more ...string) string {
	if len(more) == 0 {
		more = []string{resources(amount("cpus", 0.1), amount("mem", 32))}
	}
	return `{"type":"DEFAULT","executor_id":{"value":"e"}` + fields(more) + `}`
}

func inParent(path, at string) string {
	return inMesos(`"volumes":[{"mode":"RW","container_path":"` + at + `","source":{"type":"SANDBOX_PATH","sandbox_path":{"type":"PARENT","path":"` + path + `"}}}]`)
}

func TestAGroupIsAPodWhoseTasksShareNetworkVolumesAndMemory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	executor := defaultExecutor(resources(amount("mem", 32), volume("v", 10), ports),
		inMesos(`"network_infos":[{"name":"mesos-bridge","port_mappings":[{"host_port":31001,"container_port":80}]}]`))
	w.pass(change("RESERVE", "", amount("disk", 10, reserved)), change("CREATE", "", volume("v", 10)), groupOf(executor,
		task("DB_1", sleep, inParent("data", "db")),
		task("db.1", sleep, inParent("tmp", "t1"), vip, `"health_check":{"type":"TCP","tcp":{"port":80}}`),
		task("c", sleep, inParent("tmp/", "t2"), `"max_completion_time":{"nanoseconds":2000000}`)))
	l := w.launched("c")
	wantText(t, shown(t, l.Bridge), "{host:31001,task:80,tcp:true}")
	wantText(t, shown(t, l.Checks), "Port:80,", "Container:1")
	for i, want := range [][]string{
		{".db-1.1,", "Target:db", "Volume:frameworks#v#", "Limits:{CPUs:3000,Mem:224000}", "MESOS_EXECUTOR_ID:e"},
		{".task-1.1,", "Target:t1", "Shared:volume-1"},
		{".c.1,", "Target:t2", "Shared:volume-1", "MaxRunMillis:2"},
	} {
		got := shown(t, l.Containers[i])
		if wantText(t, got, want...); strings.Contains(got, "MARATHON") {
			t.Errorf("Marathon's variables in %s", got)
		}
	}
}

func TestALaterGroupOfAnExecutorIsNotChargedForIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 0)
	own := inMesos(`"linux_info":{"share_cgroups":false}`)
	for i, want := range []string{"cpus:1.1; mem:96", "cpus:1; mem:64"} {
		id := fmt.Sprint("a", i)
		if got := dcos.SumPortions(w.pass(groupOf(defaultExecutor(), task(id, sleep, own))).Used).String(); got != want {
			t.Errorf("group %d uses %s, want %s", i, got, want)
		}
		wantText(t, shown(t, w.launched(id).Containers), "Limits:null")
	}
}

// Scenario 71.
func TestOneWrongTaskMakesItsWholeGroupAnError(t *testing.T) {
	t.Parallel()
	check := `"check":{"type":"TCP","tcp":{"port":1}}`
	for _, tt := range []struct{ executor, task, want string }{
		{defaultExecutor(), task("b"), "task b: a task of the DEFAULT executor needs a command"},
		{defaultExecutor(), task("b", sleep, inDocker("")), "must be MESOS"},
		{defaultExecutor(), task("b", sleep, custom), "executor differs"},
		{defaultExecutor(), task("b", sleep, check), "at most one task of a group can have a check"},
		{defaultExecutor(), task("b", sleep, `"limits":{"mem":{"value":99}}`), "share_cgroups"},
		{defaultExecutor(), task("b", sleep, inParent("tmp/x", "x")), "lie within each other"},
		{defaultExecutor(), task("b", sleep, mounted(`"host_path":"/etc"`)), "host path /etc"},
		{defaultExecutor(), task("b", sleep, inMesos(`"network_infos":[{"name":"dcos"}]`)), "share one network"},
		{defaultExecutor(), task("b", sleep, resources(amount("cpus", 3))), "more resources than were offered"},
		{defaultExecutor(sleep), task("b", sleep), "executor.command"},
		{defaultExecutor(mounted(`"host_path":"/etc"`)), task("b", sleep), "host path /etc"},
		{`{"executor_id":{"value":"e"}}`, task("b", sleep), "executor.type"},
	} {
		p := newWorld(t, 0).accept(groupOf(tt.executor, task("a", sleep, check, inParent("tmp", "t")), tt.task))
		if wantText(t, said(p.Refused), "a TASK_ERROR REASON_TASK_GROUP_INVALID", "b TASK_ERROR REASON_TASK_GROUP_INVALID", tt.want); len(p.Used) > 0 {
			t.Errorf("%s: uses %v", tt.want, p.Used)
		}
	}
}
