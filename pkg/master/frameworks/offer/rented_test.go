package offer_test

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestOwnMachinesAreOfferedFirstAndSpotMachinesNever(t *testing.T) {
	w := newWorld(t, 0, 0)
	for i, name := range []string{"burst", "cheap"} {
		w.must(state.PutPool{Pool: dcos.Pool{
			Name: name, Spot: name == "cheap", Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "cloud"}},
			Types: []dcos.MachineType{{Name: "small", Size: size(4), Hourly: 1000}}, Max: 1, JoinMillis: 60_000, CalmMillis: 60_000,
		}}, state.AskRentals{Pool: name, Machines: []state.Ask{{Type: "small"}}})
		rental := slices.Collect(w.view().RentalsOf(name))[0]
		w.must(state.JoinRental{ID: rental.ID, Node: nodeID(i)}, state.PutNode{Node: node(i, 4)})
	}
	w.must(state.PutNode{Node: node(2, 4)})
	f := w.connect("a", "*")
	if offers := f.gets(2, 0); offers[0].Node.ID != nodeID(2) || offers[1].Node.ID != nodeID(0) {
		t.Errorf("it is offered %s, then %s", offers[0].Node.Hostname, offers[1].Node.Hostname)
	}
	f.says("no offers of h1: spot machines")
}
