package scaledown_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

const calm = time.Minute

// world is a real state with the real scheduler, agents that obey, and a pool that returns each
// leaving machine once it is empty. All nodes have 4 CPUs.
type world struct {
	t       testing.TB
	view    state.View
	now     dcos.Time
	changes []state.Change
	core    *scheduler.Core
	watch   scaledown.Watch
	bounds  map[string]scaledown.Bounds
	excess  []string
	rentals map[dcos.NodeID]string
	broken  dcos.NodeID // its tasks fail to start
	always  func()      // checked after each second
}

func newWorld(t testing.TB, own ...dcos.NodeID) *world {
	w := &world{
		t: t, view: state.New().View(), now: 1_700_000_000_000, core: scheduler.New(),
		bounds: map[string]scaledown.Bounds{}, rentals: map[dcos.NodeID]string{}, always: func() {},
	}
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	w.pool("burst", func(*dcos.Pool) {})
	for _, id := range own {
		w.node(id)
	}
	return w
}

func (w *world) apply(cmds ...state.Command) state.Result {
	w.now++
	v, res, changes := w.view.Try(w.now, cmds...)
	w.view, w.changes = v, append(w.changes, changes...)
	return res
}

func (w *world) must(cmds ...state.Command) {
	w.t.Helper()
	if res := w.apply(cmds...); res.Err() != nil {
		w.t.Fatalf("%+v: %v", cmds, res.Err())
	}
}

func size() resource.Set {
	return resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(4096), Disk: resource.Whole(1000)}
}

func (w *world) pool(name string, change func(*dcos.Pool)) {
	p := dcos.Pool{
		Name: name, Order: 1, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}},
		Types: []dcos.MachineType{{Name: "small", Size: size(), Hourly: 1000}}, Zones: []string{"far"},
		Max: 1000, JoinMillis: 60_000, CalmMillis: calm.Milliseconds(),
	}
	change(&p)
	w.must(state.PutPool{Pool: p})
	w.bounds[name] = scaledown.Bounds{Min: int(p.Min), Max: int(p.Max)}
}

func (w *world) node(id dcos.NodeID) {
	n := dcos.Node{ID: id, Hostname: string(id), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "boot", Zone: "home", Isolation: dcos.IsolationContainer, Total: size()}
	n.Total.Ports = resource.Ranges{{First: 31000, Last: 32000}}
	n.SetFeatures(dcos.AgentFeatures)
	w.must(state.PutNode{Node: n})
}

func (w *world) rent(pool string, ids ...dcos.NodeID) {
	w.t.Helper()
	for _, id := range ids {
		w.must(state.AskRentals{Pool: pool, Have: w.view.Machines(pool), Machines: []state.Ask{{Type: "small", Zone: "far"}}})
		all := slices.Collect(w.view.RentalsOf(pool))
		w.rentals[id] = all[len(all)-1].ID
		w.must(state.JoinRental{ID: w.rentals[id], Node: id})
		w.node(id)
	}
}

// define puts an app, and gives it time to start.
func (w *world) define(id string, instances int, more string) {
	w.t.Helper()
	w.put(id, instances, more)
	w.pass(3 * time.Second)
}

// put puts an app whose instances take one CPU, unless more says otherwise.
func (w *world) put(id string, instances int, more string) {
	w.t.Helper()
	if !strings.Contains(more, "cpus") {
		more += `,"cpus":1`
	}
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve","instances":%d,"mem":10%s}`, id, instances, more))
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(state.PutApp{App: a, Force: true})
}

// run starts a run with one task of one CPU, and returns it.
func (w *world) run(more string) *dcos.Run {
	w.t.Helper()
	work, err := new(app.Reading).ParseWork("/batch", nil, []byte(`{"cmd":"work","cpus":1,"mem":32`+more+`}`))
	if err != nil {
		w.t.Fatal(err)
	}
	id := dcos.NewRunID(w.now, fmt.Sprint(w.now))
	w.must(state.StartRun{ID: id, Work: &work})
	w.pass(2 * time.Second)
	r, _ := w.view.Run(id)
	return r
}

func (w *world) report(k *dcos.Task, s dcos.TaskState) {
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: s}}})
}

// pass lets everybody act once a second.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	for range d / time.Second {
		w.now = w.now.Add(time.Second)
		w.schedule()
		d := w.watch.Step(w.view, w.now, w.bounds)
		if w.excess = append(w.excess, d.Excess...); len(d.Commands) > 0 {
			w.must(d.Commands...)
		}
		w.obey()
		w.always()
	}
}

func (w *world) schedule() {
	for range 100 {
		cmds, _ := w.core.Turn(w.now, w.view, w.changes)
		if w.changes = nil; len(cmds) == 0 {
			return
		}
		w.core.Done(w.now, w.apply(cmds...), nil)
	}
	w.t.Fatal("the scheduler never comes to rest")
}

func (w *world) obey() {
	for n := range w.view.Nodes() {
		tasks := slices.Collect(w.view.TasksOn(n.ID))
		for _, k := range tasks {
			switch {
			case k.Goal == dcos.GoalStop:
				w.report(k, dcos.TaskKilled)
			case k.State == dcos.TaskRunning:
			case n.ID == w.broken:
				w.report(k, dcos.TaskFailed)
			default:
				w.report(k, dcos.TaskRunning)
			}
		}
		if len(tasks) == 0 && w.phase(n.ID) == dcos.RentalLeaving {
			w.must(state.ReturnRental{ID: w.rentals[n.ID]}, state.EndRental{ID: w.rentals[n.ID]})
		}
	}
}

// phase returns "" for a machine that has been returned.
func (w *world) phase(id dcos.NodeID) dcos.RentalPhase {
	if r, ok := w.view.Rental(w.rentals[id]); ok {
		return r.Phase
	}
	return ""
}

func (w *world) running(id dcos.AppID) (on map[dcos.NodeID]int, all int) {
	on = map[dcos.NodeID]int{}
	for k := range w.view.TasksOf(id) {
		if w.view.Ready(k.ID) {
			on[k.Node]++
			all++
		}
	}
	return on, all
}

// wantOn takes the running instances of an app in the form "a:1 b:2".
func (w *world) wantOn(id dcos.AppID, want string) {
	w.t.Helper()
	on, _ := w.running(id)
	var got []string
	for _, n := range slices.Sorted(maps.Keys(on)) {
		got = append(got, fmt.Sprintf("%s:%d", n, on[n]))
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("%s runs on %v, want %q", id, got, want)
	}
}

func (w *world) wantMachines(n int) {
	w.t.Helper()
	if got := len(slices.Collect(w.view.RentalsOf(state.AllPools))); got != n {
		w.t.Fatalf("%d machines, want %d: %v", got, n, scaledown.Kept(w.view, w.now, w.bounds))
	}
}

func (w *world) wantKept(id dcos.NodeID, phase dcos.RentalPhase, words string) {
	w.t.Helper()
	if got := scaledown.Kept(w.view, w.now, w.bounds)[w.rentals[id]]; w.phase(id) != phase || !strings.Contains(got, words) {
		w.t.Fatalf("%s is %q because %q, want %s because %q", id, w.phase(id), got, phase, words)
	}
}

// neverBelow fails the test if fewer instances of an app are ready from now on.
func (w *world) neverBelow(id dcos.AppID, n int) {
	w.always = func() {
		if _, ready := w.running(id); ready < n {
			w.t.Fatalf("only %d of %d instances of %s are ready", ready, n, id)
		}
	}
}
