package state

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// joiningCluster returns a cluster with the node "own" at 10.0.0.1, and the pool "burst".
func joiningCluster(t *testing.T, installed bool) *cluster {
	t.Helper()
	c, p := newCluster(t), testPool()
	p.Provider.Command.Installed = installed
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: Level}})
	c.must(PutPool{Pool: p})
	c.must(PutNode{Node: machineAt("own", "own", "10.0.0.1")})
	return c
}

func machineAt(id dcos.NodeID, name, ip string) dcos.Node {
	n := testNode(string(id))
	n.Hostname, n.IP = name, ip
	return n
}

func (c *cluster) rentalIs(id string, phase dcos.RentalPhase, node dcos.NodeID) {
	c.t.Helper()
	if r, _ := c.s.View().Rental(id); r == nil || r.Phase != phase || r.Node != node {
		c.t.Fatalf("the rental is %+v, want %s with node %q", r, phase, node)
	}
}

func TestCloudReturnedMachinesLeaveNoRowsAndCannotComeBack(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, false)
	for i := range 50 { // the cloud gives each the name and address of the one before
		n, id := machineAt(dcos.TransientID(strconv.Itoa(i)), "vm", "10.0.1.1"), c.ask(1)
		c.refuse(dcos.ErrDenied, PutNode{Node: n})
		c.must(JoinRental{ID: id, Node: n.ID})
		if i%2 == 0 { // the others get a certificate, and register too late
			c.must(PutNode{Node: n})
			if row, _ := c.s.View().Node(n.ID); row.Hostname != "vm" || row.Rented == nil {
				t.Fatalf("machine %d is %+v", i, row)
			}
		}
		c.must(ReturnRental{ID: id})
		if i%2 == 0 {
			c.refuse(dcos.ErrDenied, PutNode{Node: n})
		}
		c.must(EndRental{ID: id})
		c.refuse(dcos.ErrDenied, PutNode{Node: n})
	}
	if rows := reread(t, c.s.View()).View().t.nodes.Len(); rows != 1 {
		t.Errorf("%d rows of nodes, want only the own one", rows)
	}
}

func TestCloudReturnedMachinesPassTheirBlocksOn(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, false)
	for i := range 30 {
		n, id := machineAt(dcos.TransientID(strconv.Itoa(i)), "vm", "10.0.1.1"), c.ask(1)
		c.must(JoinRental{ID: id, Node: n.ID})
		c.must(PutNode{Node: n})
		c.place(c.start(overlayApp("/app"+strconv.Itoa(i), 1, "shop"))[0].ID, n.ID)
		c.must(ReturnRental{ID: id, Force: true})
		c.must(EndRental{ID: id})
		c.now = c.now.Add(spentRest / 3)
	}
	if o := reread(t, c.s.View()).View().t.overlay; o.given() != 3 || o.spent.Len() != 3 || o.machines.Len() != 1 {
		t.Errorf("%d blocks, %d of them spent, and %d addresses of machines; want the 3 of an hour, and 1", o.given(), o.spent.Len(), o.machines.Len())
	}
}

func TestARentedMachineCannotTakeAnothersNameOrAddress(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, false)
	node := dcos.TransientID("a")
	c.must(JoinRental{ID: c.ask(1), Node: node})
	c.refuse(dcos.ErrInvalid, PutNode{Node: machineAt(node, "vm", "10.0.0.1")})
	said := machineAt(node, "own", "10.0.1.1")
	said.Region = "home"
	for range 2 {
		c.must(PutNode{Node: said})
		row, _ := c.s.View().Node(node)
		if row.Hostname != "10.0.1.1" || row.Region != "far" {
			t.Fatalf("it is %s in %s", row.Hostname, row.Region)
		}
		same := c.s.View().AsRented(said)
		same.State, same.Since, same.CreatedAt = row.State, row.Since, row.CreatedAt
		if !reflect.DeepEqual(same, *row) {
			t.Fatalf("AsRented = %+v, the row is %+v", same, *row)
		}
	}
	c.refuse(dcos.ErrInvalid, PutNode{Node: machineAt(node, "own", "10.0.0.1")})
}

func TestARentedMachineGetsAnotherRentedOnesAddressOnlyFromItsProvider(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{4, 5} {
		c := newCluster(t)
		c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
		c.must(PutPool{Pool: testPool()})
		first, second := machineAt(dcos.TransientID("a"), "a", "10.0.1.1"), machineAt(dcos.TransientID("b"), "b", "10.0.1.1")
		c.must(JoinRental{ID: c.ask(1), Node: first.ID})
		c.must(PutNode{Node: first})
		c.must(SeeRental{ID: c.ask(1), Seen: Sighting{Instance: "c", Addresses: []string{"10.0.1.3"}}})
		id := c.ask(1)
		c.must(JoinRental{ID: id, Node: second.ID})
		if level == 5 {
			c.refuse(dcos.ErrInvalid, PutNode{Node: second})
			c.must(SeeRental{ID: id, Seen: Sighting{Instance: "b", Addresses: []string{"10.0.1.2"}}})
			c.must(SetNodeState{Node: first.ID, Boot: first.Boot, State: dcos.NodeLost})
			c.refuse(dcos.ErrInvalid, PutNode{Node: second})
			c.refuse(dcos.ErrInvalid, PutNode{Node: machineAt(second.ID, "b", "10.0.1.3")})
			c.must(SeeRental{ID: id, Seen: Sighting{Instance: "b", Addresses: []string{second.IP}}})
		}
		c.must(PutNode{Node: second})
	}
}

func TestProgressIsKeptOnlyWhileARentalWaits(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, false)
	id, n := c.ask(1), machineAt(dcos.TransientID("a"), "vm", "10.0.1.1")
	progress := func() string { r, _ := c.s.View().Rental(id); return r.Progress }
	if c.must(NoteRental{ID: id, Words: "no cgroups"}); progress() != "no cgroups" {
		t.Errorf("while it waits: %q", progress())
	}
	c.must(JoinRental{ID: id, Node: n.ID})
	c.must(PutNode{Node: n})
	if c.must(NoteRental{ID: id, Words: "late"}); progress() != "" {
		t.Errorf("when it runs: %q", progress())
	}
	c.refuse(dcos.ErrNotFound, NoteRental{ID: "none"})
}

func TestCloudAnInstalledMachineIsFoundByItsAddress(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, true)
	rack, seen := machineAt("rack", "rack", "10.0.2.1"), Sighting{Instance: "slot-1", Addresses: []string{"10.0.2.1"}}
	open := func(id dcos.NodeID) bool { n, _ := c.s.View().Node(id); return n.Schedulable() }
	switchOff := func(id string, n dcos.Node) {
		t.Helper()
		c.must(ReturnRental{ID: id})
		c.must(SetNodeState{Node: n.ID, Boot: n.Boot, State: dcos.NodeLost})
		c.must(EndRental{ID: id})
	}

	// It is on, and has joined like any machine, before the pool learns of it.
	c.must(PutNode{Node: rack})
	c.must(AdoptRental{Pool: "burst", Seen: seen})
	id := slices.Collect(c.s.View().RentalsOf("burst"))[0].ID
	c.rentalIs(id, dcos.RentalRunning, "rack")
	switchOff(id, rack)

	// The provider answers first.
	id = c.ask(1)
	c.must(SeeRental{ID: id, Seen: seen})
	c.rentalIs(id, dcos.RentalStarting, "rack")
	c.must(PutNode{Node: rack})
	if c.rentalIs(id, dcos.RentalRunning, "rack"); !open("rack") {
		t.Error("it takes no work after it was switched on")
	}
	switchOff(id, rack)

	// The agent is quicker.
	id = c.ask(1)
	if c.must(PutNode{Node: rack}); open("rack") {
		t.Error("it takes work although no rental pays for it")
	}
	c.must(SeeRental{ID: id, Seen: seen})
	if c.rentalIs(id, dcos.RentalRunning, "rack"); !open("rack") {
		t.Error("it takes no work after it was listed")
	}
	switchOff(id, rack)

	// It was installed again while it was off.
	id = c.ask(1)
	c.must(SeeRental{ID: id, Seen: seen})
	c.must(PutNode{Node: machineAt("anew", "rack", "10.0.2.1")})
	c.rentalIs(id, dcos.RentalRunning, "anew")
	c.must(RetireNode{Node: "rack"})
	if c.rentalIs(id, dcos.RentalRunning, "anew"); !open("anew") || !open("own") {
		t.Error("a node that is on takes no work")
	}
}

func TestAnAddressGivesNoNodeToAPoolThatStartsMachines(t *testing.T) {
	t.Parallel()
	c := joiningCluster(t, false)
	id := c.ask(1)
	c.must(SeeRental{ID: id, Seen: Sighting{Instance: "i-1", Addresses: []string{"10.0.0.1"}}})
	c.must(PutNode{Node: machineAt("own", "own", "10.0.0.1")})
	c.rentalIs(id, dcos.RentalStarting, "")
}
