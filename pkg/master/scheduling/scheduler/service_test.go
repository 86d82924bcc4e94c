package scheduler_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// ring is a service whose instances know of each other.
const ring = `
replace-after: 10m
pods:
  node:
    count: "{{ .options.count }}"
    image: busybox:1
    cpus: 1
    mem: 100
    volumes: {data: {path: /data, size: 100}}
    ports: {client: 31500}
    env: {WORD: "{{ .options.word }}"}
    command: "serve {{ .previous.ip }}"
    commands:
      cleanup: {run: [cleanup], retries: 1}
      leave: {run: [leave]}
      missing: {run: [missing]}
    joined: cleanup
    leave: leave
    gone: missing
plans:
  backup:
    params: {bucket: {description: "where to put it"}}
    phases: [{name: save, command: cleanup, pod: node}]
`

const ringID = dcos.AppID("/ring")

type serviceWorld struct {
	*world
	t      *testing.T
	off    map[dcos.NodeID]bool // machines that are lost
	failed map[string]int       // how many times a command is still to fail
	ran    []string             // commands in the order of their end
	most   int                  // the highest number of instances down at a time, once all were up
	last   []uint32             // the instances that want to be stopped last
	ready  bool
}

func newServiceWorld(t *testing.T, nodes int) *serviceWorld {
	w := &serviceWorld{world: newWorld(t), t: t, off: map[dcos.NodeID]bool{}, failed: map[string]int{}}
	for i := range nodes {
		n := node(i, 8)
		n.IP = fmt.Sprintf("10.0.0.%d", i+1)
		n.Total.Mem = resource.Whole(1000)
		w.must(state.PutNode{Node: n})
	}
	return w
}

func ringConfig(count int, word string) dcos.ServiceConfig {
	return dcos.ServiceConfig{Service: ringID, Package: "ring", Version: "1", Spec: ring, Options: fmt.Appendf(nil, `{"count":%d,"word":%q}`, count, word)}
}

func (w *serviceWorld) do(cmd state.Command, err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(cmd)
}

// agents has the machines that are there do what is wanted of their tasks.
func (w *serviceWorld) agents() {
	v := w.store.View()
	for n := range v.Nodes() {
		if w.off[n.ID] {
			continue
		}
		var all []dcos.Status
		for t := range v.TasksOn(n.ID) {
			w.seq++
			s := dcos.Status{Task: t.ID, Epoch: t.Epoch, Seq: w.seq, State: dcos.TaskRunning}
			row, _ := v.App(t.App)
			switch {
			case t.Goal == dcos.GoalStop:
				s.State = dcos.TaskKilled
			case row.App.Member != nil && row.App.Member.Run != 0:
				_, name, _ := strings.Cut(string(t.App), ".")
				name, _, _ = strings.Cut(name, "-")
				s.State, s.Exit = dcos.TaskFinished, &dcos.Exit{}
				if w.failed[name] > 0 {
					w.failed[name]--
					s.State, s.Exit, s.Message = dcos.TaskFailed, &dcos.Exit{Code: 1}, "exit code 1"
					s.Reason = dcos.ReasonCommand
				}
				if name == "safe" && slices.Contains(w.last, row.App.Member.Index) {
					s.State, s.Exit, s.Reason = dcos.TaskFailed, &dcos.Exit{Code: 75}, dcos.ReasonCommand
				}
				w.ran = append(w.ran, fmt.Sprintf("%s@%s-%d", name, row.App.Member.Pod, row.App.Member.Index))
			case t.State == dcos.TaskRunning:
				continue
			}
			all = append(all, s)
		}
		if len(all) > 0 {
			w.must(state.TaskStatuses{Node: n.ID, Statuses: all})
		}
	}
}

// live lets time pass until the service rests or the time is over, and watches how
// many instances are down.
func (w *serviceWorld) live(until dcos.Time) {
	for range 2000 {
		wake := w.rest()
		w.watch()
		before := w.store.View().Index()
		w.agents()
		if w.store.View().Index() != before {
			continue
		}
		if wake == 0 || wake > until {
			w.now = max(w.now, until)
			return
		}
		w.now = wake
	}
	w.t.Fatalf("no end: %+v", w.status())
}

func (w *serviceWorld) settleService() { w.t.Helper(); w.live(w.now + 60_000) }

func (w *serviceWorld) status() service.Status {
	s, err := service.StatusOf(w.store.View(), ringID, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

func (w *serviceWorld) watch() {
	s, ok := w.store.View().Service(ringID)
	if !ok {
		return
	}
	down := 0
	for _, i := range w.status().Instances {
		if !i.Ready {
			down++
		}
	}
	if s.Deployed != 0 && w.ready {
		w.most = max(w.most, down)
	}
	w.ready = w.ready || down == 0 && s.Deployed != 0
}

// wantRunning fails the test unless the service has n instances that all work, each on
// a machine of its own.
func (w *serviceWorld) wantRunning(n int) {
	w.t.Helper()
	s := w.status()
	hosts := map[dcos.NodeID]bool{}
	for _, i := range s.Instances {
		hosts[i.Node] = true
	}
	if s.State != "running" || len(s.Instances) != n || len(hosts) != n {
		w.t.Fatalf("want %d instances running on as many machines: %+v", n, s)
	}
}

func (w *serviceWorld) install(count int) {
	w.t.Helper()
	w.do(service.Install(w.store.View(), ringConfig(count, "one"), nil))
	w.settleService()
	w.wantRunning(count)
}

func TestServiceIsDeployedOneInstanceAfterTheOther(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.do(service.Install(w.store.View(), ringConfig(3, "one"), nil))
	var order []string
	for range 3 {
		for range 10 { // time alone starts no other instance
			w.now = max(w.now, min(w.rest(), w.now+5000))
		}
		var starting []string
		for row := range w.store.View().Members(ringID) {
			if w.count(row.App.ID, dcos.TaskRunning) < len(w.tasks(row.App.ID)) {
				starting = append(starting, string(row.App.ID))
			}
		}
		order = append(order, strings.Join(starting, " "))
		w.agents()
	}
	if want := []string{"/ring/node-0", "/ring/node-1", "/ring/node-2"}; !slices.Equal(order, want) {
		t.Errorf("instances started as %q, want %q", order, want)
	}
	w.settleService()
	w.wantRunning(3)
	if p := w.status().Plans; len(p) != 1 || p[0].Name != "deploy" || p[0].State != service.StateComplete {
		t.Errorf("plans %+v", p)
	}
	if len(w.ran) > 0 {
		t.Errorf("commands ran in the first deployment: %v", w.ran)
	}
}

func TestUpdateRestartsOneInstanceAtATimeAndOnlyIfItsProcessSeesIt(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	before := w.tasksOfRing()
	w.do(service.Configure(w.store.View(), ringID, ringConfig(3, "one"), nil))
	w.settleService()
	w.wantRunning(3)
	if after := w.tasksOfRing(); !slices.Equal(before, after) || w.most != 0 {
		t.Errorf("a configuration that says the same restarted something: %v, then %v; %d down", before, after, w.most)
	}
	w.do(service.Configure(w.store.View(), ringID, ringConfig(3, "two"), nil))
	w.settleService()
	w.wantRunning(3)
	if after := w.tasksOfRing(); slices.ContainsFunc(after, func(id dcos.TaskID) bool { return slices.Contains(before, id) }) {
		t.Errorf("not all were restarted: %v, then %v", before, after)
	}
	if w.most != 1 {
		t.Errorf("%d instances were down at a time", w.most)
	}
	if n := len(slices.Collect(w.store.View().ServiceConfigs(ringID))); n != 1 {
		t.Errorf("%d configurations are kept", n)
	}
}

func (w *serviceWorld) tasksOfRing() []dcos.TaskID {
	var out []dcos.TaskID
	for _, i := range w.status().Instances {
		out = append(out, i.Task)
	}
	return out
}

func TestServiceGrowsAndShrinksWithItsCommands(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 5)
	w.install(3)
	w.do(service.Configure(w.store.View(), ringID, ringConfig(4, "one"), nil))
	w.settleService()
	w.wantRunning(4)
	if want := []string{"cleanup@node-0", "cleanup@node-1", "cleanup@node-2"}; !slices.Equal(w.ran, want) {
		t.Errorf("ran %v, want %v", w.ran, want)
	}
	w.ran = nil
	w.failed["leave"] = 0
	w.do(service.Configure(w.store.View(), ringID, ringConfig(3, "one"), nil))
	w.settleService()
	w.wantRunning(3)
	if want := []string{"leave@node-3"}; !slices.Equal(w.ran, want) {
		t.Errorf("ran %v, want %v", w.ran, want)
	}
	for v := range w.store.View().Volumes() {
		if !v.Dropped && v.Task == "" {
			t.Errorf("volume %s is left", v.ID)
		}
	}
}

func (w *serviceWorld) lose(n dcos.NodeID) {
	w.off[n] = true
	w.must(state.SetNodeState{Node: n, Boot: "boot", State: dcos.NodeLost, Why: "silent"})
}

func TestInstanceOfALostMachineIsReplacedAfterAWhileIfItsPeersMissItToo(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	lost := w.status().Instances[1]
	w.lose(lost.Node)
	w.live(w.now + 9*60_000)
	if s := w.status(); s.State != "degraded" || s.Instances[1].Task != lost.Task {
		t.Fatalf("before its time: %+v", s)
	}
	w.failed["missing"] = 2
	w.live(w.now + 5*60_000)
	w.wantRunning(3)
	if want := []string{"missing@node-0", "missing@node-0", "missing@node-0"}; !slices.Equal(w.ran, want) {
		t.Errorf("ran %v", w.ran)
	}
	row, _ := w.store.View().App(ringID + "/node-1")
	if got := row.App.Pod.Containers[0].Cmd; got != "serve "+lost.IP {
		t.Errorf("the replacement runs %q, want the previous address %s", got, lost.IP)
	}
	// The next update restarts it only because of what changed.
	before := w.tasksOfRing()
	w.do(service.Configure(w.store.View(), ringID, ringConfig(3, "one"), nil))
	w.settleService()
	if after := w.tasksOfRing(); !slices.Equal(before, after) {
		t.Errorf("restarted: %v, then %v", before, after)
	}
}

func TestInstanceGoesOnWhenItsMachineComesBackInTime(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	lost := w.status().Instances[1]
	w.lose(lost.Node)
	w.live(w.now + 5*60_000)
	w.off[lost.Node] = false
	n := node(0, 8)
	for i := range 4 {
		if nodeID(i) == lost.Node {
			n = node(i, 8)
		}
	}
	n.IP, n.Total.Mem = lost.IP, resource.Whole(1000)
	w.must(state.PutNode{Node: n})
	w.live(w.now + 20*60_000)
	w.wantRunning(3)
	if got := w.status().Instances[1]; got.Task != lost.Task {
		t.Errorf("task %s took the place of %s", got.Task, lost.Task)
	}
}

func TestTwoMachinesAreDrainedOneInstanceAtATime(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(3)
	all := w.status().Instances
	w.must(state.DrainNode{Node: all[0].Node}, state.DrainNode{Node: all[1].Node})
	w.live(w.now + 60_000)
	if w.most != 1 {
		t.Fatalf("%d instances are down: %+v", w.most, w.status())
	}
	w.must(state.ActivateNode{Node: all[0].Node})
	w.live(w.now + 60_000)
	if s := w.status(); !s.Instances[0].Ready || s.Instances[1].Ready || w.most != 1 {
		t.Fatalf("the second machine is not empty though the first is back: %+v", s)
	}
	w.must(state.ActivateNode{Node: all[1].Node})
	w.live(w.now + 60_000)
	w.wantRunning(3)
}

func TestUninstallLeavesNothingThoughAMachineIsLost(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	w.lose(w.status().Instances[2].Node)
	w.do(service.Uninstall(w.store.View(), ringID, false))
	w.live(w.now + 60_000)
	v := w.store.View()
	if _, ok := v.Service(ringID); ok {
		t.Errorf("the service is still there: %+v", w.status())
	}
	for row := range v.Apps() {
		t.Errorf("app %s is left", row.App.ID)
	}
	for vol := range v.Volumes() {
		if !vol.Dropped {
			t.Errorf("volume %s is left", vol.ID)
		}
	}
}

func TestCommandThatFailsForGoodWaitsForAnOperator(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	w.failed["cleanup"] = 2
	w.do(service.StartPlan(w.store.View(), ringID, "backup", map[string]string{"bucket": "b"}))
	w.settleService()
	p := w.plan("backup")
	if p.State != service.StateError || !strings.Contains(p.Phases[0].Steps[0].Why, "exit code 1") {
		t.Fatalf("plan %+v", p)
	}
	w.do(service.Control(w.store.View(), ringID, service.Retry, "backup", "save", "node-0"))
	w.settleService()
	if p := w.plan("backup"); p.State != service.StateComplete {
		t.Fatalf("plan %+v", p)
	}
}

func (w *serviceWorld) plan(name string) service.PlanStatus {
	for _, p := range w.status().Plans {
		if p.Name == name {
			return p
		}
	}
	w.t.Fatalf("no plan %s", name)
	return service.PlanStatus{}
}

// A ring knows a lost node by the address at which it has joined.
func TestReplacementThatNeverWorkedHasNoAddress(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 5)
	w.install(3)
	first := w.status().Instances[1]
	w.lose(first.Node)
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.live(w.now + 40_000)
	second := w.status().Instances[1]
	if second.Node == first.Node || second.IP == "" {
		t.Fatalf("not replaced: %+v", second)
	}
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.settleService()
	row, _ := w.store.View().App(ringID + "/node-1")
	if got := row.App.Pod.Containers[0].Cmd; got != "serve "+second.IP {
		t.Errorf("it runs %q, want %s, where it has worked", got, second.IP)
	}
	// This time it is placed, but its machine is lost before it works.
	third := w.status().Instances[1]
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	for range 50 {
		w.rest()
		if i := w.status().Instances[1]; i.Task != third.Task && i.Node != "" {
			w.lose(i.Node)
			break
		}
		w.agents()
		w.now += 1000
	}
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.rest()
	row, _ = w.store.View().App(ringID + "/node-1")
	if got := row.App.Pod.Containers[0].Cmd; got != "serve "+third.IP {
		t.Errorf("it runs %q, want %s, where it has worked", got, third.IP)
	}
}

func TestUpdateWaitsForAnOperatorAfterItsCanary(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	config := func(word string) dcos.ServiceConfig {
		c := ringConfig(3, word)
		c.Spec = strings.Replace(c.Spec, "    count:", "    canary: 1\n    count:", 1)
		return c
	}
	w.do(service.Install(w.store.View(), config("one"), nil))
	w.settleService()
	w.wantRunning(3)
	before := w.tasksOfRing()
	w.do(service.Configure(w.store.View(), ringID, config("one"), nil)) // changes nothing, so it waits for nobody
	w.settleService()
	w.wantRunning(3)
	w.do(service.Configure(w.store.View(), ringID, config("two"), nil))
	w.settleService()
	after := w.tasksOfRing()
	if p := w.plan("update"); after[0] == before[0] || after[1] != before[1] || after[2] != before[2] || p.State == service.StateComplete {
		t.Fatalf("from %v to %v, plan %+v", before, after, p)
	}
	w.do(service.Control(w.store.View(), ringID, service.Resume, "update", "", ""))
	w.settleService()
	w.wantRunning(3)
	if now := w.tasksOfRing(); now[1] == before[1] || now[2] == before[2] {
		t.Errorf("the others were not updated: %v", now)
	}
}
