package rebalance_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

var everything = rebalance.Options{Relieve: true, Hot: true, Spread: true, Pack: true}

func moves(p rebalance.Plan) string {
	var out []string
	for _, m := range p.Moves {
		out = append(out, fmt.Sprintf("%s %s>%s %s", m.App, m.From[4:], m.To[4:], m.Goal))
	}
	return strings.Join(out, ", ")
}

// expect checks the moves of a plan, and carries it out.
func (w *world) expect(o rebalance.Options, want string) rebalance.Plan {
	w.t.Helper()
	p := w.plan(o)
	if got := moves(p); got != want {
		w.t.Fatalf("moves %q, want %q; %+v", got, want, p.Obstacles)
	}
	if !p.Idle() {
		w.carryOut(p)
	}
	return p
}

func TestPackingEmptiesTheLightestNodesAndLeavesHeadroom(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("", "", "", "")
	w.run("/a", `"cpus":6,"mem":10`, 0)
	w.run("/b", `"cpus":3,"mem":10`, 1)
	w.run("/c", `"cpus":1,"mem":10`, 2)
	p := w.expect(everything, "/c 2>0 pack")
	if !slices.Equal(p.Emptied, []dcos.NodeID{nodeID(2)}) || p.UsedBefore != 3 {
		t.Errorf("%+v", p)
	}
	w.expect(everything, "")
	w.expect(rebalance.Options{Pack: true, Tight: true}, "/b 1>0 pack")
}

func TestWhatMustNotMoveKeepsItsNode(t *testing.T) {
	t.Parallel()
	for fields, why := range map[string]string{
		`"container":{"type":"MESOS","volumes":[{"containerPath":"/d","hostPath":"/srv","mode":"RW"}]}`: "it has volumes",
		`"fence":"lease"`: "fenced",
		`"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0}`: "maximumOverCapacity",
		`"constraints":[["hostname","IS","n0001"]]`:                             "within its constraints",
		`"requirePorts":true,"portDefinitions":[{"port":31005}]`:                "within its constraints",
		`"role":"tight"`: "no quota",
	} {
		w := newWorld(t)
		w.nodes("", "")
		w.must(state.PutRole{Role: "tight"}, state.PutQuota{Role: "tight", Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(1))}}})
		w.run("/full", `"cpus":5,"mem":10,"fence":"lease","requirePorts":true,"portDefinitions":[{"port":31005}]`, 0)
		w.run("/free", `"cpus":2,"mem":10`, 1)
		w.run("/app", `"cpus":1,"mem":10,`+fields, 1)
		p := w.expect(rebalance.Options{Pack: true, Tight: true, Empty: []dcos.NodeID{nodeID(1)}}, "")
		if o := p.Obstacles; !p.Idle() || len(o) != 1 || o[0].App != "/app" || !strings.Contains(o[0].Words, why) {
			t.Errorf("%s: %+v", fields, p)
		}
	}
}

func TestNamedNodesAreEmptiedAndStayClosed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("a", "b", "b")
	w.run("/web", `"cpus":1,"mem":10`, 0, 1)
	w.run("/spare", `"cpus":9,"mem":10,"priority":"best-effort"`, 1)
	o := rebalance.Options{Empty: []dcos.NodeID{nodeID(1), nodeID(2)}}
	if p := w.plan(o); len(p.Moves) > 0 || len(p.Obstacles) != 1 {
		t.Fatalf("no node can lend enough: %+v", p)
	}
	w.must(state.SetIdle{Items: []state.Idle{{Node: nodeID(0), Size: dcos.Size{CPUs: resource.Whole(10), Mem: resource.Whole(100)}}}})
	w.expect(o, "/web 1>0 empty, /spare 1>0 empty")
	for i, open := range []bool{true, false, false} {
		if n, _ := w.view.Node(nodeID(i)); n.Schedulable() != open {
			t.Errorf("node %d takes tasks: %v", i, !open)
		}
	}
}

func TestAMoveThatMustCrowdAnAppCrowdsItLeast(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("a", "a", "b")
	w.run("/web", `"cpus":1,"mem":10`, 0, 1, 2, 2)
	w.expect(rebalance.Options{Empty: []dcos.NodeID{nodeID(1)}}, "/web 1>0 empty")
	w.expect(everything, "")
}

func TestTightEmptyingMakesRoomFirst(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("", "", "")
	w.run("/a", `"cpus":7,"mem":700`, 0)
	w.run("/b", `"cpus":4,"mem":400`, 1)
	w.run("/c", `"cpus":3,"mem":300`, 1)
	w.run("/d", `"cpus":6,"mem":600`, 2)
	w.expect(rebalance.Options{Empty: []dcos.NodeID{nodeID(2)}}, "")
	w.expect(rebalance.Options{Empty: []dcos.NodeID{nodeID(2)}, Tight: true}, "/c 1>0 room, /d 2>1 empty")
}

func TestAppsSpreadToAZoneThatHasReturnedAndAreNotPackedAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("a", "b", "c")
	w.run("/web", `"cpus":1,"mem":10,"constraints":[["@zone","GROUP_BY"]]`, 0, 0, 0, 1, 1, 1)
	w.run("/one-zone", `"cpus":1,"mem":10,"constraints":[["@zone","CLUSTER"]]`, 0, 0)
	w.expect(everything, "/web 0>2 spread, /web 1>2 spread")
	w.expect(rebalance.Options{Spread: true, Pack: true, Tight: true}, "")
}

func TestAConstraintHoldsWhileBothInstancesRun(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.nodes("a", "a")
	w.run("/one", `"cpus":1,"mem":10,"constraints":[["@zone","UNIQUE"]]`, 0)
	w.expect(rebalance.Options{Empty: []dcos.NodeID{nodeID(0)}}, "")
	w.node(2, "b", 10, 1000)
	w.expect(rebalance.Options{Empty: []dcos.NodeID{nodeID(0)}}, "/one 0>2 empty")
}

func (w *world) size(id dcos.AppID, mem int64) {
	row, _ := w.view.App(id)
	w.must(state.SetSizes{Items: []state.AppSize{{App: id, Config: row.App.LastConfigChange, Size: dcos.Size{Mem: resource.Whole(mem)}}}})
}

// overcommitted returns a world whose first node lacks 100 MiB, counting the room for a burst.
func overcommitted(t *testing.T) *world {
	w := newWorld(t)
	w.nodes("", "", "")
	for _, id := range []dcos.AppID{"/a", "/b"} {
		w.run(id, `"cpus":1,"mem":500,"rightsize":"all"`, 0)
		w.size(id, 100)
	}
	w.run("/small", `"cpus":1,"mem":50`, 0)
	w.run("/enough", `"cpus":1,"mem":150`, 0)
	w.run("/sized", `"cpus":1,"mem":900,"rightsize":"all"`, 1)
	w.size("/sized", 100)
	w.size("/a", 400)
	if !w.view.Overcommitted(nodeID(0)) {
		t.Fatal("not overcommitted")
	}
	return w
}

func TestReliefMovesTheSmallestTaskThatHelpsAndRespectsBurstRoom(t *testing.T) {
	t.Parallel()
	w := overcommitted(t)
	w.expect(rebalance.Options{Relieve: true}, "/b 0>1 overcommitted") // it books least, and shares the room of /sized
	if w.view.Overcommitted(nodeID(0)) {
		t.Error("still overcommitted")
	}
}

// arrivals places services as they arrive, with the real placement, and returns the volume bound.
func arrivals(w *world, g *rand.Rand, tasks int) float64 {
	const cpus, mem = 16, 64 << 10
	x, at, sum := placement.New(), map[dcos.NodeID]int{}, resource.Set{}
	for i := range tasks {
		cores := min(8, max(0.05, 0.5*math.Exp(1.1*g.NormFloat64())))
		need := resource.Set{CPUs: resource.Scalar(cores * 1000), Mem: resource.Whole(int64(min(mem/2, cores*3072*math.Exp(0.9*g.NormFloat64()))) + 1)}
		got := x.Place(&placement.Request{Need: need}, 1)
		if len(got) == 0 {
			n := len(at)
			w.node(n, "", cpus, mem)
			row, _ := w.view.Node(nodeID(n))
			x.Update(row, row.Total)
			at[row.ID], got = n, x.Place(&placement.Request{Need: need}, 1)
		}
		w.run(dcos.AppID(fmt.Sprint("/t", i)), fmt.Sprintf(`"cpus":%s,"mem":%s,"portDefinitions":[]`, need.CPUs, need.Mem), at[got[0].Node])
		sum = sum.Plus(need)
	}
	return max(sum.CPUs.Float()/cpus, sum.Mem.Float()/mem)
}

func TestEfficiencyTightPackingComesWithinOnePercentOfTheVolumeBound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bound := arrivals(w, rand.New(rand.NewPCG(7, 7)), 1500)
	o := rebalance.Options{Pack: true, Tight: true, MaxMoves: state.MaxMoves}
	p := w.plan(o)
	if most := int(math.Ceil(1.01 * bound)); p.UsedBefore <= most || p.UsedAfter > most {
		t.Fatalf("%d nodes, then %d, for a bound of %.1f", p.UsedBefore, p.UsedAfter, bound)
	}
	if again := w.plan(o); again.Digest() != p.Digest() {
		t.Error("the same view gives another plan")
	}
	if o.MaxMoves = len(p.Moves) / 2; len(w.plan(o).Moves) > o.MaxMoves || !w.plan(o).Limited {
		t.Errorf("a plan of at most %d moves has %d", o.MaxMoves, len(w.plan(o).Moves))
	}
	w.carryOut(p)
}

// randomCluster has apps of all sizes on random nodes, some with constraints or right-sized.
func randomCluster(t *testing.T, g *rand.Rand) *world {
	w, nodes := newWorld(t), 6+g.IntN(8)
	for i := range nodes {
		w.node(i, fmt.Sprint(i%3), 10+6*g.Int64N(2), 1000)
	}
	for i := range 3 * nodes {
		id, cpus, mem := dcos.AppID(fmt.Sprint("/a", i)), 1+g.Int64N(3), 20+g.Int64N(200)
		on := slices.DeleteFunc(g.Perm(nodes)[:max(1, g.IntN(7)-3)], func(n int) bool {
			free, _ := w.view.Free(nodeID(n))
			return free.CPUs < resource.Whole(cpus) || free.Mem < resource.Whole(mem)
		})
		if len(on) > 0 {
			w.run(id, fmt.Sprintf(`"cpus":%d,"mem":%d,"rightsize":"all","constraints":[%s]`, cpus, mem, []string{"", `["hostname","UNIQUE"]`}[i%2]), on...)
			w.size(id, mem/(1+g.Int64N(3)))
		}
	}
	return w
}

func TestPlansOfRandomClustersAreFeasibleAndComeToRest(t *testing.T) {
	t.Parallel()
	made := 0
	for seed := range seedtest.Seeds(t, 40) {
		w, o := randomCluster(t, rand.New(rand.NewPCG(seed, 1))), everything
		o.Tight = seed%2 == 0
		for round, p := 0, w.plan(o); !p.Idle(); round, p = round+1, w.plan(o) {
			if round == 5 {
				t.Fatalf("seed %d: plans never end: %s", seed, moves(p))
			}
			w.carryOut(p)
			made += len(p.Moves)
		}
		for row := range w.view.Apps() {
			hosts := map[dcos.NodeID]bool{}
			for k := range w.view.TasksOf(row.App.ID) {
				hosts[k.Node] = true
			}
			if len(hosts) != int(row.App.Instances) {
				t.Errorf("seed %d: the %d instances of %s share %d hosts", seed, row.App.Instances, row.App.ID, len(hosts))
			}
		}
	}
	if made < 200 {
		t.Errorf("only %d moves were tried", made)
	}
}
