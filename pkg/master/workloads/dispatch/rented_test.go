package dispatch

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// fixedView is a feed that only has a view.
type fixedView struct {
	state.Feed
	view state.View
}

func (f fixedView) View() state.View { return f.view }

func TestTheUsageOfReturnedMachinesIsForgotten(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("own"))
	d := NewDispatcher(Config{Feed: fixedView{view: r.store.View()}})
	d.noteUsage(Used{Node: "own"})
	for i := range 1000 {
		d.noteUsage(Used{Node: dcos.TransientID(strconv.Itoa(i))})
	}
	if _, ok := d.Usage("own"); !ok || len(d.usage) > 3 {
		t.Errorf("it has the usage of %d nodes; of the one that exists: %v", len(d.usage), ok)
	}
}

func TestARentedMachineRegistersOnceAndIsRefusedAfterItsReturn(t *testing.T) {
	t.Parallel()
	r, node := newRig(t), dcos.TransientID("seed")
	r.apply(state.PutPool{Pool: dcos.Pool{
		Name: "burst", Order: 1, Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}}, Region: "far", Max: 1, JoinMillis: 1000, CalmMillis: 1000,
		Types: []dcos.MachineType{{Name: "small", Size: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(4096)}, Hourly: 1}},
	}})
	r.apply(state.AskRentals{Pool: "burst", Machines: []state.Ask{{Type: "small"}}})
	rental := slices.Collect(r.store.View().RentalsOf("burst"))[0].ID
	r.apply(state.JoinRental{ID: rental, Node: node})
	r.open(1, hello(string(node)))
	index := r.store.View().Index()
	r.open(2, hello(string(node)))
	r.later(time.Second)
	if len(sent[wire.Welcome](r, 2)) != 1 || r.store.View().Index() != index {
		t.Errorf("a second session was not welcomed, or took %d entries", r.store.View().Index()-index)
	}

	r.apply(state.ReturnRental{ID: rental})
	r.open(3, hello(string(node)))
	for _, sess := range []uint64{2, 3} {
		if m := sent[wire.Refused](r, sess); len(m) != 1 || !m[0].Removed {
			t.Errorf("session %d was told %+v, want that its node was removed", sess, m)
		}
	}
	r.later(2 * time.Minute)
	if _, ok := r.store.View().Node(node); ok || len(r.core.sessions) != 0 || len(r.core.nodes) != 0 {
		t.Errorf("it is a node: %v; the core remembers %d sessions and %d nodes", ok, len(r.core.sessions), len(r.core.nodes))
	}
}
