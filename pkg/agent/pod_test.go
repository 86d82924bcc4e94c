package agent

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

const podID = dcos.TaskID("i._app.1")

// podLaunch returns a pod of containers given as "setup:init web log:sidecar".
func podLaunch(containers string) dcos.Launch {
	l := launch(string(podID), 5)
	l.Cmd, l.Args = "", nil
	for c := range strings.FieldsSeq(containers) {
		name, kind, _ := strings.Cut(c, ":")
		one := dcos.ContainerLaunch{Launch: dcos.Launch{Task: dcos.ContainerTaskID(podID, name), Cmd: name, KillGraceMillis: 3000}}
		for _, k := range []dcos.ContainerKind{dcos.ContainerInit, dcos.ContainerSidecar} {
			if kind == k.String() {
				one.Kind = k
			}
		}
		l.Containers = append(l.Containers, one)
	}
	return l
}

func of(name string) dcos.TaskID { return dcos.ContainerTaskID(podID, name) }

// podTrace runs a pod and carries out the effects on its containers immediately.
type podTrace struct {
	*trace
	order []string        // what was done to containers, since the last wantOrder
	runs  map[string]bool // the containers that run, and the pod's own process
}

func newPodTrace(t *testing.T, l dcos.Launch) *podTrace {
	x := &podTrace{trace: newTrace(t), runs: map[string]bool{}}
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.answer()
	return x
}

// answer carries out effects until there are none.
func (x *podTrace) answer() {
	x.t.Helper()
	for queue := x.out; len(queue) > 0; {
		e := queue[0]
		queue = queue[1:]
		x.out = nil
		switch e := e.(type) {
		case PullImage:
			x.do(ImageReady{Task: e.Task, Image: dcos.Unpacked{Pin: e.Ref, Lower: []string{"/l"}, Cmd: []string{"c"}}})
		case AttachVolumes:
			x.do(VolumesAttached{Task: e.Task, Dirs: map[dcos.VolumeID]string{e.Mounts[0].Volume: "/volumes/v"}})
		case CreateSandbox:
			x.do(SandboxReady{Task: e.Task, Dir: "/s/" + string(e.Task)})
		case StartProcess:
			x.note("start", e.Spec.Task)
			x.runs[nameOf(e.Spec.Task)] = true
			x.do(Started{Task: e.Spec.Task, Pid: 1, IP: ""})
		case Adopt:
			x.do(Adopted{Task: e.Task, Alive: x.runs[nameOf(e.Task)]})
		case Signal:
			x.note("end", e.Task)
		case Kill:
			x.note("kill", e.Task)
		case Cleanup:
			if e.Task == podID {
				clear(x.runs)
			}
			delete(x.runs, nameOf(e.Task))
			x.do(Cleaned{Task: e.Task})
		}
		queue = append(queue, x.out...)
	}
}

func nameOf(id dcos.TaskID) string {
	_, name, _, _ := id.Parts()
	return name
}

func (x *podTrace) note(what string, id dcos.TaskID) {
	if id != podID {
		x.order = append(x.order, what+" "+nameOf(id))
	}
}

// exit reports the end of a container.
func (x *podTrace) exit(name string, e dcos.Exit) {
	x.t.Helper()
	delete(x.runs, name)
	x.do(Exited{Task: of(name), Exit: e})
	x.answer()
}

// wantOrder checks what was done to containers since the last call.
func (x *podTrace) wantOrder(want string) {
	x.t.Helper()
	if got := strings.Join(x.order, ", "); got != want {
		x.t.Fatalf("done: %s\nwant: %s", got, want)
	}
	x.order = nil
}

func (x *podTrace) wantState(want dcos.TaskState) *taskRecord {
	x.t.Helper()
	r := &x.core.tasks[podID].rec
	if r.State != want {
		x.t.Fatalf("the pod is %s (%s: %s), want %s", r.State, r.Reason, r.Message, want)
	}
	return r
}

func TestDirectoryOfAPodBelongsToNoneOfItsUsers(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	l := podLaunch("web")
	l.User, l.Containers[0].Launch.User = "bob", "bob"
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	if e, ok := find[CreateSandbox](x.out); !ok || e.Task != podID || e.User != "" {
		t.Errorf("the pod's sandbox: %+v, want no user", e)
	}
	x.do(SandboxReady{Task: podID, Dir: "/s"})
	x.do(Started{Task: podID, Pid: 1})
	if e, ok := find[CreateSandbox](x.out); !ok || e.Task != of("web") || e.User != "bob" {
		t.Errorf("the container's sandbox: %+v, want user bob", e)
	}
}

func TestInitContainersRunOneByOneBeforeTheOthers(t *testing.T) {
	t.Parallel()
	x := newPodTrace(t, podLaunch("web a:init log:sidecar b:init db"))
	x.wantOrder("start a")
	x.wantState(dcos.TaskStarting)
	x.exit("a", dcos.Exit{})
	x.wantOrder("start b")
	x.exit("b", dcos.Exit{})
	x.wantOrder("start log, start web, start db")
	r := x.wantState(dcos.TaskRunning)
	var told []string
	for _, s := range x.core.tasks[podID].containerStates() {
		told = append(told, s.State.String())
	}
	if got := strings.Join(told, " "); got != "TASK_RUNNING TASK_FINISHED TASK_RUNNING TASK_FINISHED TASK_RUNNING" || r.IP != "" {
		t.Errorf("containers are %s", got)
	}
}

func TestAPodHasFinishedWhenItsMainContainersHave(t *testing.T) {
	t.Parallel()
	x := newPodTrace(t, podLaunch("web log:sidecar db"))
	x.order = nil
	x.exit("web", dcos.Exit{})
	x.wantState(dcos.TaskRunning)
	x.wantOrder("")
	x.exit("db", dcos.Exit{})
	x.wantOrder("end log")
	x.wantState(dcos.TaskRunning) // a sidecar still runs
	x.later(3 * time.Second)
	x.answer()
	x.wantOrder("kill log")
	x.exit("log", dcos.Exit{Code: -1, Signal: 9})
	if r := x.wantState(dcos.TaskFinished); r.Phase != phaseCleaned {
		t.Errorf("phase %d, want it to be cleaned up", r.Phase)
	}
}

func TestOneContainersFailureEndsThePod(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name string
		exit dcos.Exit
		want dcos.Reason
	}{
		{"web", dcos.Exit{Code: 3}, dcos.ReasonCommand},
		{"web", dcos.Exit{Code: -1, Signal: 9, OOM: true}, dcos.ReasonMemory},
		{"log", dcos.Exit{}, dcos.ReasonCommand}, // a sidecar must not end by itself
	} {
		x := newPodTrace(t, podLaunch("web log:sidecar db"))
		x.order = nil
		x.exit(tt.name, tt.exit)
		if tt.name == "web" {
			x.wantOrder("end db")
			x.exit("db", dcos.Exit{Code: -1, Signal: 15})
			x.wantOrder("end log")
			x.exit("log", dcos.Exit{Code: 7})
		} else {
			x.wantOrder("end web, end db")
			x.exit("web", dcos.Exit{Code: -1, Signal: 15})
			x.exit("db", dcos.Exit{Code: -1, Signal: 15})
		}
		r := x.wantState(dcos.TaskFailed)
		if r.Reason != tt.want || !strings.HasPrefix(r.Message, "container "+tt.name+": ") || r.Exit == nil || r.Exit.Code != tt.exit.Code {
			t.Errorf("%s ended with %+v: the pod has reason %s, message %q, exit %v", tt.name, tt.exit, r.Reason, r.Message, r.Exit)
		}
	}
}

func TestAPodThatCannotStartFailsAsTheFirstContainerSays(t *testing.T) {
	t.Parallel()
	x := &podTrace{trace: newTrace(t), runs: map[string]bool{}}
	x.open()
	l := podLaunch("log:sidecar web")
	l.Containers[1].Launch.Image = "web:1"
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.do(SandboxReady{Task: podID, Dir: "/s"})
	x.do(Started{Task: podID, Pid: 1})
	x.want("PullImage") // before anything runs
	x.do(ImageReady{Task: of("web"), Err: errors.New("no such image")})
	if r := x.wantState(dcos.TaskFailed); r.Reason != dcos.ReasonImage || r.Message != "container web: no such image" {
		t.Errorf("reason %s, message %q", r.Reason, r.Message)
	}
}

func TestStoppingAPodAbandonsWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	x := &podTrace{trace: newTrace(t), runs: map[string]bool{}}
	x.open()
	l := podLaunch("web")
	l.Containers[0].Launch.Image = "web:1"
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.do(SandboxReady{Task: podID, Dir: "/s"})
	x.do(Started{Task: podID, Pid: 1})
	x.want("PullImage")
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: podID, Epoch: 5, State: dcos.TaskStaging}}})
	x.answer()
	if r := x.wantState(dcos.TaskKilled); r.Phase != phaseCleaned {
		t.Errorf("phase %d, want it to be cleaned up", r.Phase)
	}
}

func TestTheNextAttemptOfAPodWaitsUntilWhatHeldTheLastIsGone(t *testing.T) {
	t.Parallel()
	x := newPodTrace(t, podLaunch("web"))
	x.do(Exited{Task: of("web"), Exit: dcos.Exit{Code: 3}})
	x.want("Cleanup")
	x.do(Cleaned{Task: podID, Err: dcos.ErrUnavailable})
	next := launch("i._app.2", 6)
	next.Instance = x.core.tasks[podID].rec.Launch.Instance
	x.assign(wire.Assign{Run: []dcos.Launch{next}})
	x.wantNo("CreateSandbox")
	x.later(2 * retryFirst)
	x.want("Cleanup")
	x.do(Cleaned{Task: podID})
	x.want("CreateSandbox")
}

func TestAPodEndsWhenWhatItsContainersShareIsLost(t *testing.T) {
	t.Parallel()
	x := newPodTrace(t, podLaunch("web"))
	x.order = nil
	x.do(Exited{Task: podID, Exit: dcos.Exit{Code: -1, Signal: 9}})
	x.answer()
	x.wantOrder("end web")
	x.exit("web", dcos.Exit{Code: -1, Signal: 15})
	if r := x.wantState(dcos.TaskFailed); r.Reason != dcos.ReasonExitUnknown {
		t.Errorf("reason %s", r.Reason)
	}
}

func TestChecksOfAPodAreMadeInItsContainers(t *testing.T) {
	t.Parallel()
	l := podLaunch("web db")
	l.Checks = []dcos.Check{{Purpose: dcos.ForHealth, Probe: dcos.ProbeTCP, Local: true, Port: 80, Container: 1, IntervalMillis: 1000, TimeoutMillis: 500, MaxFailures: 1}}
	x := newPodTrace(t, l)
	x.order = nil
	x.later(2 * time.Second)
	run, ok := find[RunCheck](x.out)
	if !ok || run.Task != of("db") {
		t.Fatalf("effects %s, want a check of db", names(x.out))
	}
	x.do(Checked{Task: of("db"), Index: run.Run.Index, N: run.Run.N, Outcome: bad})
	x.answer()
	x.wantOrder("end web, end db")
	x.exit("web", dcos.Exit{Code: -1, Signal: 15})
	x.exit("db", dcos.Exit{Code: -1, Signal: 15})
	if r := x.wantState(dcos.TaskKilled); r.Reason != dcos.ReasonHealth {
		t.Errorf("reason %s: %s", r.Reason, r.Message)
	}
}

// The exits of containers decide the state of their pod in any order, also if the agent
// is restarted in between.
func TestContainersAddUpToTheirPod(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		var all []string
		kinds := map[string]string{}
		for i := range rapid.IntRange(1, 6).Draw(r, "containers") {
			name, kind := fmt.Sprintf("c%d", i), rapid.SampledFrom([]string{"main", "init", "sidecar"}).Draw(r, "kind")
			if i == 0 {
				kind = "main"
			}
			all, kinds[name] = append(all, name+":"+kind), kind
		}
		x := newPodTrace(t, podLaunch(strings.Join(all, " ")))
		want, decided := dcos.TaskState(0), ""
		left := map[string]bool{} // main containers that have not finished
		for name, kind := range kinds {
			left[name] = kind == "main"
		}
		for range 60 {
			k := x.core.tasks[podID]
			if k.ended() {
				break
			}
			var running []string
			for name := range x.runs {
				if name != "_app" {
					running = append(running, name)
				}
			}
			slices.Sort(running)
			inits := slices.ContainsFunc(running, func(n string) bool { return kinds[n] == "init" })
			if inits && len(running) > 1 {
				r.Fatalf("%v run at the same time as an init container", running)
			}
			switch what := rapid.IntRange(0, 9).Draw(r, "what"); {
			case what == 0:
				x.restore(config())
				first := x.out
				x.do(Listed{})
				x.out = append(first, x.out...)
				x.answer()
			case what == 1 && decided == "":
				x.core.stop(x.now, k, "told to")
				x.do(TimerFired{})
				x.answer()
				want, decided = dcos.TaskKilled, "stop"
			case len(running) == 0:
				r.Fatalf("no container runs, but the pod is %s", k.rec.State)
			default:
				name := rapid.SampledFrom(running).Draw(r, "ends")
				code := rapid.SampledFrom([]int{0, 0, 1}).Draw(r, "code")
				if decided == "" {
					left[name] = left[name] && code != 0
					mains := false
					for _, l := range left {
						mains = mains || l
					}
					switch {
					case code != 0 || kinds[name] == "sidecar":
						want, decided = dcos.TaskFailed, name
					case kinds[name] == "main" && !mains:
						want, decided = dcos.TaskFinished, name
					}
				}
				x.exit(name, dcos.Exit{Code: code})
			}
		}
		k := x.core.tasks[podID]
		if decided == "" {
			if k.ended() {
				r.Fatalf("the pod ended as %s (%s) for no reason", k.rec.State, k.rec.Message)
			}
			return
		}
		for name := range x.runs { // the other containers end by their signal
			if name != "_app" && !k.ended() {
				x.exit(name, dcos.Exit{Code: -1, Signal: 15})
			}
		}
		if k = x.core.tasks[podID]; k.rec.State != want || len(x.runs) > 0 {
			r.Fatalf("decided by %s: the pod is %s (%s) and %v run, want %s", decided, k.rec.State, k.rec.Message, x.runs, want)
		}
		starts := map[string]int{}
		for _, o := range x.order {
			if starts[o]++; strings.HasPrefix(o, "start ") && starts[o] > 1 {
				r.Fatalf("%s happened twice: %v", o, x.order)
			}
		}
	})
}

func TestAStoppedPodWhoseContainersEndNobodySawSaysSo(t *testing.T) {
	t.Parallel()
	x := newPodTrace(t, podLaunch("web"))
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: podID, Epoch: 5, State: dcos.TaskRunning}}})
	x.do(Exited{Task: of("web"), Exit: dcos.Exit{Code: -1, Unknown: true}})
	x.answer()
	if r := x.wantState(dcos.TaskKilled); r.Exit == nil || !r.Exit.Unknown {
		t.Errorf("exit %+v", r.Exit)
	}
}

// The agent is restarted while an init container runs. The next container gets the
// pod's volume again.
func TestContainerThatStartsAfterARestartOfTheAgentHasThePodsVolume(t *testing.T) {
	t.Parallel()
	l := podLaunch("setup:init web")
	l.Mounts = []dcos.Mount{{Target: "data", Volume: "v"}}
	l.Containers[1].Launch.Mounts = []dcos.Mount{{Target: "/data", Volume: "v"}}
	x := newPodTrace(t, l)
	x.wantOrder("start setup")
	x.restore(config())
	first := x.out
	x.do(Listed{})
	x.out = append(first, x.out...)
	x.answer()
	x.exit("setup", dcos.Exit{})
	x.wantOrder("start web")
	x.wantState(dcos.TaskRunning)
}

func TestArtifactsOfAContainerAreFetchedOnceEvenIfItThenWaitsForTheLease(t *testing.T) {
	t.Parallel()
	l := podLaunch("web")
	l.Fenced, l.Containers[0].Launch.Fenced = true, true
	l.Containers[0].Launch.Fetch = []dcos.Artifact{{URI: "http://x/y"}}
	x := &podTrace{trace: newTrace(t), runs: map[string]bool{}}
	x.open()
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.grant()
	x.answer()
	x.now = x.now.Add(dcos.LeaseFor - time.Second)
	x.do(Fetched{Task: of("web")})
	x.wantNo("StartProcess")
	x.grant()
	x.wantNo("FetchArtifacts")
	x.want("StartProcess")
}
