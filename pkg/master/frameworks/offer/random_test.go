package offer_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

const randomNodes = 4

// randomly has three frameworks, apps and an operator do anything at all, and returns the
// world and the offers that were made.
func randomly(t *testing.T, seed uint64) (w *world, trace []string) {
	w = newWorld(t, randomNodes, 8)
	w.rng, w.lifetime = rand.New(rand.NewPCG(seed, 0)), 5*time.Second
	all := []*framework{w.connect("a", "x"), w.connect("b", "x/y"), w.connect("c", "*")}
	w.queue("", 20)
	for range 300 {
		f := all[w.rng.IntN(len(all))]
		if w.rng.IntN(3) == 0 {
			w.operate(f)
		} else {
			f.act()
		}
		w.pass(time.Duration(w.rng.ExpFloat64() * float64(200*time.Millisecond)))
		for _, f := range all {
			for _, o := range f.offers {
				trace = append(trace, fmt.Sprint(o.ID, o.Framework, o.Role, o.Node.ID, o.Made, sum(o)))
			}
			f.offers = nil
			f.checkOffers()
			f.why()
		}
	}
	return w, trace
}

func (f *framework) act() {
	w, offers := f.w, f.w.core.Offers(f.info.ID)
	refusal := []offer.Refusal{0, offer.Unspecified, hour}[w.rng.IntN(3)]
	for _, o := range offers {
		switch w.rng.IntN(3) {
		case 0:
			f.decline(refusal, o)
		case 1:
			if size(1).FitsIn(sum(o)) {
				f.launch(1, 1, refusal, o)
			}
		}
	}
}

// operate changes a framework's subscription, a node or a quota. What is refused changes nothing.
func (w *world) operate(f *framework) {
	i := w.rng.IntN(randomNodes)
	switch w.rng.IntN(10) {
	case 0:
		w.core.Disconnect(f.info.ID)
	case 1, 2:
		w.core.Connect(w.now, f.info)
	case 3:
		f.info.Roles = [][]dcos.RoleID{nil, {"x"}, {"x", "x/y", "*"}}[w.rng.IntN(3)]
		w.must(state.UpdateFramework{Framework: dcos.Framework{ID: f.info.ID, Roles: f.info.Roles, Session: 1}})
		w.core.Update(w.now, f.info)
	case 4:
		_ = w.core.Suppress(f.info.ID, nil) // it may be disconnected
	case 5:
		_ = w.core.Revive(w.now, f.info.ID, nil) // likewise
	case 6:
		w.limit("x", w.rng.Int64N(40))
	case 7:
		w.apply(state.DrainNode{Node: nodeID(i)})
	case 8:
		w.apply(state.ActivateNode{Node: nodeID(i)}, state.PutNode{Node: node(i, 4+w.rng.Int64N(8))})
	case 9:
		if len(slices.Collect(w.view().TasksOn(nodeID(i)))) == 0 {
			w.apply(state.SetNodeState{Node: nodeID(i), Boot: "boot", State: dcos.NodeLost}, state.RemoveNode{Node: nodeID(i)})
		}
	}
}

// checkOffers checks that the framework could use all of its offers together.
func (f *framework) checkOffers() {
	v, offered := f.w.view(), map[dcos.NodeID]resource.Set{}
	offers := f.w.core.Offers(f.info.ID)
	for _, o := range offers {
		n, ok := v.Node(o.Node.ID)
		free, _ := v.Free(o.Node.ID)
		overlaps := offered[o.Node.ID].Ports.Overlaps(sum(o).Ports)
		offered[o.Node.ID] = offered[o.Node.ID].Plus(sum(o))
		if !ok || !n.Schedulable() || overlaps || !offered[n.ID].Excess(free).Excess(resource.Set{}.Excess(free)).IsZero() || !slices.Contains(f.info.Roles, o.Role) {
			f.w.t.Fatalf("%s has offers of %s on %s, where %s is free", f.info.ID, offered[o.Node.ID], o.Node.Hostname, free)
		}
	}
	if got := f.w.core.Stats(f.info.ID).Outstanding; got != len(offers) {
		f.w.t.Fatalf("%s has %d offers, and %d are counted", f.info.ID, len(offers), got)
	}
}

func TestWhateverHappensOffersFitAndNothingIsForgotten(t *testing.T) {
	for seed := range seedtest.Seeds(t, 10) {
		w, _ := randomly(t, seed)
		w.limit("x", 1000)
		for _, id := range []dcos.FrameworkID{"a", "b"} {
			w.core.Disconnect(id)
		}
		last := w.frameworks["c"]
		last.info.Roles = []dcos.RoleID{"x"}
		w.core.Connect(w.now, last.info)
		w.pass(2 * time.Minute) // all tasks end
		if got, want := sum(w.core.Offers("c")...).Amounts(), w.view().Spare(); !got.Equal(want) {
			t.Errorf("seed %d: it is offered %s of %s: %q", seed, got, want, last.why())
		}
		w.core.Disconnect("c")
		if got := w.core.Totals(); got.Outstanding != 0 || got.Filters != 0 {
			t.Errorf("seed %d: left %+v", seed, got)
		}
	}
}

func TestTheSameEventsGiveTheSameOffers(t *testing.T) {
	for seed := range seedtest.Seeds(t, 3) {
		_, first := randomly(t, seed)
		if _, second := randomly(t, seed); len(first) == 0 || !slices.Equal(first, second) {
			t.Errorf("seed %d: %d and %d offers, which differ", seed, len(first), len(second))
		}
	}
}
