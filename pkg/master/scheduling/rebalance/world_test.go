package rebalance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// world is a real state whose tasks the test places itself.
type world struct {
	t    testing.TB
	view state.View
	now  dcos.Time
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, view: state.New().View(), now: 1_700_000_000_000}
	w.must(state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "test", Level: state.Level}})
	return w
}

func (w *world) must(cmds ...state.Command) {
	w.t.Helper()
	var res state.Result
	if w.view, res, _ = w.view.Try(w.now, cmds...); res.Err() != nil || res.Items[0].Errs != nil {
		w.t.Fatalf("%+v: %v", cmds, res.Items)
	}
}

func (w *world) pass(d time.Duration) { w.now = w.now.Add(d) }

func nodeID(i int) dcos.NodeID { return dcos.NodeID(fmt.Sprintf("n%04d", i)) }

func (w *world) node(i int, zone string, cpus, mem int64) {
	w.must(state.PutNode{Node: dcos.Node{
		ID: nodeID(i), Hostname: string(nodeID(i)), Addr: "127.0.0.1:7445", IP: "127.0.0.1", Boot: "boot", Zone: zone, Isolation: dcos.IsolationContainer,
		Total: resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(mem), Disk: resource.Whole(1000), Ports: resource.NewRanges(resource.Range{First: 31000, Last: 32000})},
	}})
}

// nodes adds a node with 10 CPUs and 1,000 MiB in each zone.
func (w *world) nodes(zones ...string) {
	for i, z := range zones {
		w.node(i, z, 10, 1000)
	}
}

// run starts an app with an instance on each of the nodes.
func (w *world) run(id dcos.AppID, fields string, nodes ...int) {
	w.t.Helper()
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve","instances":%d,%s}`, id, len(nodes), fields))
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(state.PutApp{App: a})
	row, _ := w.view.App(id)
	w.must(state.AddTasks{App: id, Version: row.App.Version, Count: a.Instances, First: row.NextOrdinal})
	for i, k := range slices.Collect(w.view.TasksOf(id)) {
		w.must(state.Place{Items: []state.Placement{{Task: k.ID, Node: nodeID(nodes[i]), Ports: w.ports(row.App, nodeID(nodes[i]))}}})
		w.report(k.ID, dcos.TaskRunning)
	}
	for d, ok := w.view.DeploymentOf(id); ok; d, ok = w.view.DeploymentOf(id) {
		w.must(state.AdvanceDeployment{ID: d.ID, Step: d.Step})
	}
}

func (w *world) ports(a *dcos.App, on dcos.NodeID) (ports []uint16) {
	free, _ := w.view.Free(on)
	for i, p := range a.HostPorts() {
		if ports = append(ports, free.Ports[len(free.Ports)-1].Last-uint16(i)); a.RequirePorts {
			ports[i] = p.Port
		}
	}
	return ports
}

func (w *world) report(id dcos.TaskID, s dcos.TaskState) {
	k, _ := w.view.Task(id)
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{{Task: id, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: s}}})
}

func (w *world) plan(o rebalance.Options) rebalance.Plan { return rebalance.Make(w.view, w.now, o) }

// carryOut makes the moves strictly in their order. The state refuses a plan that moves a task
// twice, and a new instance that does not fit beside all old ones.
func (w *world) carryOut(p rebalance.Plan) {
	w.t.Helper()
	w.must(p.Start())
	plan := w.view.Rebalance().Plan
	for _, m := range p.Moves {
		row, _ := w.view.App(m.App)
		w.must(state.BeginMove{Plan: plan, Move: m.Number, To: m.To, Ports: w.ports(row.App, m.To)})
		w.report(w.view.MoveOf(m.App).Successor, dcos.TaskRunning)
		w.must(state.StopTasks{Tasks: []dcos.TaskID{m.Task}, Final: true})
		w.report(m.Task, dcos.TaskKilled)
		w.must(state.EndMove{Plan: plan, Move: m.Number})
	}
	if used := w.used(); used != p.UsedAfter {
		w.t.Fatalf("%d nodes are in use, the plan said %d", used, p.UsedAfter)
	}
}

func (w *world) used() (n int) {
	for node := range w.view.Nodes() {
		if slices.ContainsFunc(slices.Collect(w.view.TasksOn(node.ID)), func(k *dcos.Task) bool {
			row, _ := w.view.App(k.App)
			return !row.App.EveryNode
		}) {
			n++
		}
	}
	return n
}
