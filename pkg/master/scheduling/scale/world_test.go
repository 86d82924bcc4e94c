package scale_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// monday is the start of every world: Monday, 2 March 2026, 0:00 UTC.
var monday = dcos.TimeOf(time.Date(2026, time.March, 2, 0, 0, 0, 0, time.UTC))

// world is the real state, scheduler and scaler in virtual time. Its agents and edges report the
// load that the test sets.
type world struct {
	t       testing.TB
	store   *state.Store
	index   dcos.Index
	now     dcos.Time
	sched   *scheduler.Core
	changes []state.Change
	scaler  *scale.Scaler

	tick    time.Duration // between two reports, and two steps
	startup time.Duration // until a placed task runs
	nodes   []dcos.NodeID
	edges   []dcos.NodeID // those that report
	loads   map[dcos.AppID]*load
	placed  map[dcos.TaskID]dcos.Time // tasks that are starting
	scaled  []scaled                  // all scalings that have taken effect
}

// load is what clients want of an app. It is shared evenly by the instances that run.
type load struct {
	requests   float64 // in a second
	cores      float64 // of which an instance gets at most one
	mib        float64
	warmUp     time.Duration // for which a new instance uses its whole core
	unmeasured bool
	reading    func(instance int) (value float64, why string)
}

type scaled struct {
	state.ScaleApp
	at dcos.Time
}

func newWorld(t testing.TB, nodes int, cores int64) *world {
	w := &world{
		t: t, store: state.New(), now: monday, sched: scheduler.New(), scaler: scale.New(), tick: 2 * time.Second, startup: time.Second,
		loads: map[dcos.AppID]*load{}, placed: map[dcos.TaskID]dcos.Time{},
	}
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	for i := range nodes {
		n := dcos.Node{
			ID: dcos.NodeID(fmt.Sprint("node-", i)), Hostname: fmt.Sprint("host-", i), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "1", Isolation: dcos.IsolationContainer,
			Total: resource.Set{CPUs: resource.Whole(cores), Mem: resource.Whole(64_000), Ports: resource.Ranges{{First: 31000, Last: 32000}}},
		}
		w.nodes = append(w.nodes, n.ID)
		w.must(state.PutNode{Node: n})
	}
	w.edges = w.nodes[:2]
	w.must(state.PutEdgeGroup{Group: dcos.EdgeGroup{Name: dcos.DefaultEdgeGroup, Nodes: w.edges, HTTPPort: 80, HTTPSPort: 443}})
	return w
}

func (w *world) apply(cmds ...state.Command) state.Result {
	w.index++
	p, err := state.EncodeProposal(state.Proposal{Commands: cmds})
	if err != nil {
		w.t.Fatal(err)
	}
	commit, results, err := w.store.Apply(w.index, state.EncodeEntry(w.now, p))
	if err != nil {
		w.t.Fatal(err)
	}
	w.changes = append(w.changes, commit.Changes...)
	return results[0]
}

func (w *world) must(cmds ...state.Command) {
	if err := w.apply(cmds...).Err(); err != nil {
		w.t.Fatalf("%+v: %v", cmds, err)
	}
}

// put defines an app whose instances have one core and 100 MiB, and returns its load.
func (w *world) put(id dcos.AppID, cmd, rule string) *load {
	routes := fmt.Sprintf(`[{"host":"%s.test"}]`, id[1:])
	if strings.HasPrefix(string(id), "/worker") {
		routes = "[]"
	}
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve %s","cpus":1,"mem":100,"routes":%s,"autoscale":%s}`, id, cmd, routes, rule))
	if err != nil {
		w.t.Fatal(err)
	}
	if w.must(state.PutApp{App: a, Force: true}); w.loads[id] == nil {
		w.loads[id] = &load{}
	}
	return w.loads[id]
}

func (w *world) app(id dcos.AppID) *dcos.App {
	row, _ := w.store.View().App(id)
	return row.App
}

func (w *world) running(id dcos.AppID) (n int) {
	for _, p := range w.store.View().Progress(id).Versions {
		n += p.Running
	}
	return n
}

// run lets time pass.
func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); w.now < end; {
		w.propose(w.decide())
	}
}

// decide lets one tick pass, and returns what the scaler then wants.
func (w *world) decide() []state.Command {
	w.now = w.now.Add(w.tick)
	w.work()
	w.report()
	return w.scaler.Step(w.store.View(), w.now)
}

func (w *world) propose(cmds []state.Command) {
	for _, cmd := range cmds {
		if c, ok := cmd.(state.ScaleApp); ok && w.apply(c).Err() == nil {
			w.scaled = append(w.scaled, scaled{c, w.now})
		}
	}
	w.work()
}

// work runs the scheduler and the agents until they have to wait.
func (w *world) work() {
	for w.agents(); len(w.changes) > 0; w.agents() {
		changes := w.changes
		w.changes = nil
		if cmds, _ := w.sched.Turn(w.now, w.store.View(), changes); len(cmds) > 0 {
			w.sched.Done(w.now, w.apply(cmds...), nil)
		}
	}
}

func (w *world) agents() {
	if len(w.changes) == 0 && len(w.placed) == 0 {
		return
	}
	for k := range w.store.View().Tasks() {
		status := dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskRunning, At: w.now}
		switch {
		case k.Node == "" || k.State.Terminal() || k.State == dcos.TaskRunning && k.Goal == dcos.GoalRun:
			continue
		case k.Goal == dcos.GoalStop:
			status.State, status.Exit = dcos.TaskKilled, &dcos.Exit{}
		case w.placed[k.ID] == 0:
			w.placed[k.ID] = w.now
			continue
		case w.now.Sub(w.placed[k.ID]) < w.startup:
			continue
		}
		delete(w.placed, k.ID)
		w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{status}})
	}
}

func (w *world) report() {
	v := w.store.View()
	var demand []table.Demand
	var readings []wire.Reading
	use := map[dcos.NodeID][]wire.AppUse{}
	for id, l := range w.loads {
		if l.requests > 0 {
			demand = append(demand, table.Demand{App: id, Arrived: uint64(math.Ceil(l.requests * w.tick.Seconds() / 2))})
		}
		rule := w.app(id).Autoscale
		if l.unmeasured || rule.CPU == 0 && rule.Memory == 0 && rule.Metric == nil {
			continue
		}
		n, i := float64(max(w.running(id), 1)), 0
		for k := range v.TasksOf(id) {
			if k.State != dcos.TaskRunning {
				continue
			}
			on := use[k.Node]
			if len(on) == 0 || on[len(on)-1].App != id {
				on = append(on, wire.AppUse{App: id})
			}
			u, cpu := &on[len(on)-1], int64(1000*min(l.cores/n, 1))
			if w.now.Sub(k.StartedAt) < l.warmUp {
				cpu = 1000
			}
			u.PeakCPUMilli = max(u.PeakCPUMilli, cpu)
			u.Tasks, u.CPUMilli, u.MemBytes, use[k.Node] = u.Tasks+1, u.CPUMilli+cpu, u.MemBytes+int64(l.mib/n*(1<<20)), on
			if i++; l.reading != nil {
				value, why := l.reading(i)
				readings = append(readings, wire.Reading{App: id, Task: k.ID, Milli: int64(value * 1000), Why: why})
			}
		}
	}
	for _, n := range w.nodes {
		w.scaler.Use(v, w.now, n, use[n])
	}
	w.scaler.Readings(v, w.now, readings)
	for _, e := range w.edges {
		if w.scaler.Demand(v, w.now, e, w.tick, demand) {
			w.propose(w.scaler.Wake(w.store.View()))
		}
	}
}

// has checks an app's number of instances and its state, and that the explanation has some words.
func (w *world) has(id dcos.AppID, instances int, word string, words ...string) client.AutoscaleStatus {
	w.t.Helper()
	s := w.scaler.Explain(w.store.View(), w.app(id), w.now)
	text := s.Why
	for _, g := range s.Signals {
		text += "\n" + g.Text
	}
	if len(s.Scalings) > 0 {
		text += "\n" + s.Scalings[0].Why
	}
	if s.Instances != instances || s.State != word {
		w.t.Fatalf("after %s: %d instances, %s; want %d, %s\n%s\n%+v", w.now.Sub(monday), s.Instances, s.State, instances, word, text, s.Scalings)
	}
	for _, want := range words {
		if !strings.Contains(text, want) {
			w.t.Errorf("the explanation lacks %q:\n%s", want, text)
		}
	}
	return s
}
