package provision_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/state"
)

const onBurst = `,"constraints":[["@pool","IS","burst"]]`

// ownNode adds the node "own", a minute before whatever follows.
func (w *world) ownNode(ip string) {
	w.Helper()
	w.must(state.PutNode{Node: node("own", ip, 1)})
	w.pass(time.Minute)
}

func (w *world) wantOwnNode() {
	w.Helper()
	if n, ok := w.store.View().Node("own"); !ok || n.Rented != nil {
		w.Fatalf("the pool has taken an own node: %+v%s", n, w.describe())
	}
}

// It may be that node, put into the group while the pool waits for a machine.
func TestANewMachineWithAnOwnNodesAddressIsNeitherTakenNorEnded(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	c.noJoin = true
	w.ownNode("10.1.0.1")
	w.scale(1, onBurst)
	w.pass(time.Minute)
	w.wantOwnNode()
	w.pass(time.Hour)
	w.wantOwnNode()
	if m := c.machines[0]; m.State != cloud.Alive || c.alive() > 2 || !strings.Contains(w.trouble("burst", provision.TroubleReturn).Words, m.ID) {
		t.Fatal(w.describe())
	}
}

func TestAnUnaskedMachineWithAnOwnNodesAddressIsReportedAndLeftAlone(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	w.ownNode("10.1.0.2")
	w.scale(1, onBurst)
	w.untilRunning(time.Minute, 1)
	c.size, c.noJoin = 2, true
	w.pass(10 * time.Minute)
	w.wantOwnNode()
	if m := c.machines[1]; m.State != cloud.Alive || !strings.Contains(w.trouble("burst", provision.TroubleReturn).Words, m.ID) {
		t.Fatal(w.describe())
	}
}

func TestANewMachineWithTheAddressOfAnotherPoolsNodeIsNotForgotten(t *testing.T) {
	w := newWorld(t)
	first := w.addPool("first")
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	c := w.addPool("burst", grouped, func(p *dcos.Pool) { p.Min = 1 })
	c.number, c.noJoin = first.number, true
	w.until(time.Minute, "a machine", func() bool { return len(c.machines) > 0 })
	w.until(5*time.Minute, "it is returned", func() bool { return c.machines[0].State == cloud.Gone })
	w.want("machines of the first pool", first.alive(), 1)
}

// loseMachineWithData lets the rental of a machine end while its node holds a volume.
func (w *world) loseMachineWithData(c *fakeCloud) {
	w.Helper()
	w.scale(1, rentedVolume)
	w.untilRunning(time.Minute, 1)
	w.must(state.SetNodeState{Node: w.rentals(c.name)[0].Node, Boot: "boot", State: dcos.NodeLost})
	c.hideList = true
	w.until(10*time.Minute, "its rental ends", func() bool { return len(w.rentals(c.name)) == 0 })
	c.hideList = false
}

func TestAMachineWithDataThatIsListedAgainAtAnotherAddressIsKept(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.loseMachineWithData(c)
	m := c.machines[0]
	m.Addresses = []string{"192.0.2.1"}
	w.pass(time.Hour)
	if m.State != cloud.Alive {
		t.Errorf("it was stopped%s", w.describe())
	}
}

func TestANewMachineAtTheAddressOfAnEndedOneWithDataJoins(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	w.loseMachineWithData(c)
	c.machines[0].State = cloud.Gone
	m := c.add(cloud.Launch{Type: "small"})
	m.Addresses = c.machines[0].Addresses
	w.until(5*time.Minute, "it joins", func() bool { return m.joined })
}

func TestAfterARestoreAGroupsMachineThatMayHoldVolumesIsLeftToTheOperator(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	w.scale(0, rentedVolume)
	w.pass(time.Hour)
	m := c.add(cloud.Launch{Type: "small"})
	m.joined, c.size = true, 1
	w.index += 365 * 24 * 3600 * dcos.RestoreStep
	w.scale(1, rentedVolume)
	for range 2 {
		w.newLeader()
		w.pass(10 * time.Minute)
	}
	if m.State != cloud.Alive || !strings.Contains(w.trouble("burst", provision.TroubleReturn).Words, m.ID) {
		t.Fatal(w.describe())
	}
	w.want("instances", w.running(), 1)
	w.want("machines started", len(c.machines), 2)
}

func TestAGroupsMachineFromBeforeARestoreIsNotTakenForOneThatWasAskedFor(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	born := w.now
	w.pass(time.Hour)
	w.index = dcos.RestoredIndex(w.now)
	w.must(state.BeginSurvey{})
	w.newLeader()
	w.pass(time.Minute)
	old := c.add(cloud.Launch{Type: "small"}) // the first list has missed it
	old.joined, old.StartedAt, c.size = true, born, 1
	w.scale(1)
	if w.pass(time.Hour); old.State != cloud.Alive || w.running() != 1 {
		t.Error(w.describe())
	}
}

func TestAStrayThatIsListedLateDoesNotRaiseAGroupAboveItsMaximum(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped, func(p *dcos.Pool) { p.Max = 2 })
	born := w.now
	w.pass(time.Hour)
	w.index = dcos.RestoredIndex(w.now)
	w.must(state.BeginSurvey{})
	w.newLeader()
	c.idle = true
	w.scale(2)
	w.until(time.Minute, "the group grows", func() bool { return c.size == 2 })
	old := c.add(cloud.Launch{Type: "small"})
	old.joined, old.StartedAt = true, born
	w.pass(time.Minute)
	w.want("size of the group", c.size, 2)
}

func TestRestoredMastersKeepAnInstalledMachineOnThatHasGotVolumes(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed = true })
	c.racks = 1
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	r := w.rentals("burst")[0]
	w.index = dcos.RestoredIndex(w.now)
	w.must(state.ReturnRental{ID: r.ID, Force: true}, state.BeginSurvey{})
	w.newLeader()
	w.pass(time.Minute)
	w.must(state.ReportSurvey{Node: r.Node, Inventory: dcos.Inventory{Volumes: []dcos.DiskVolume{{ID: "db#data#1", Size: 1000, Epoch: 9}}}})
	if w.pass(time.Hour); c.machines[0].State != cloud.Alive || w.running() != 1 {
		t.Error(w.describe())
	}
}

func TestAnInstalledMachineThatJoinedAfterTheSnapshotStaysOnForItsData(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed = true })
	c.racks, c.noJoin = 1, true
	w.scale(1)
	w.pass(10 * time.Second)
	m := c.machines[0]
	n := node(m.ID, m.Addresses[0], 1)
	w.index = dcos.RestoredIndex(w.now)
	w.must(state.ReturnRental{ID: w.rentals("burst")[0].ID}, state.BeginSurvey{}, state.PutNode{Node: n})
	w.must(state.ReportSurvey{Node: n.ID, Inventory: dcos.Inventory{Volumes: []dcos.DiskVolume{{ID: "db#data#1", Size: 1000, Epoch: 9}}}})
	w.newLeader()
	if w.pass(time.Hour); m.State != cloud.Alive || w.rentals("burst")[0].Node != n.ID {
		t.Error(w.describe())
	}
}

func TestRestoredMastersAskAnInstalledMachineBeforeItGetsVolumes(t *testing.T) {
	w := newWorld(t)
	w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed = true }).racks = 1
	w.index = dcos.RestoredIndex(w.now)
	w.must(state.BeginSurvey{})
	w.pass(time.Minute)
	w.scale(1, rentedVolume)
	if w.pass(time.Minute); w.running() != 0 {
		t.Fatal(w.describe())
	}
	w.must(state.ReportSurvey{Node: w.rentals("burst")[0].Node})
	w.untilRunning(time.Minute, 1)
}

func TestNoWorkWaitsForAnInstalledMachineWithDataThatDoesNotComeBack(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed, p.Min = true, 1 })
	c.racks = 2
	w.scale(1, rentedVolume)
	w.untilRunning(time.Minute, 1)
	c.machines[0].State, c.noJoin = cloud.Gone, true
	w.pass(time.Hour)
	if all := w.rentals("burst"); len(all) != 1 || all[0].Coming() || c.machines[1].State != cloud.Alive {
		t.Error(w.describe())
	}
}

func TestAnInstalledMachineWithDataDoesNotPassToARentalThatWasGivenUp(t *testing.T) {
	for name, ended := range map[string]bool{"its rental goes on": false, "its rental has ended": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed = true })
			c.racks = 2
			w.scale(1, rentedVolume)
			w.untilRunning(time.Minute, 1)
			c.refuse = func(op provision.Op, _ cloud.Launch) error {
				if op == provision.OpStart {
					return &cloud.Error{Kind: cloud.Unsure, Words: "no answer"}
				}
				return nil
			}
			w.scale(2, rentedVolume)
			w.pass(10 * time.Second)
			all := w.rentals("burst")
			c.machines[0].Rental = all[1].ID // it had gone off, and that call has switched it on
			w.must(state.SetNodeState{Node: all[0].Node, Boot: "boot", State: dcos.NodeLost}, state.ReturnRental{ID: all[1].ID})
			if ended {
				w.must(state.EndRental{ID: all[0].ID})
			}
			if w.pass(10 * time.Minute); c.machines[0].State != cloud.Alive {
				t.Error(w.describe())
			}
		})
	}
}

func TestListsFromWhenAMachineWasNewDoNotEndItsRental(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.lag, c.noJoin = provision.Lag, true
	w.scale(1)
	w.pass(10 * time.Second)
	w.scale(0)
	w.must(state.ReturnRental{ID: w.rentals("burst")[0].ID})
	w.pass(time.Minute) // the call to stop does not find it
	c.refuse = func(provision.Op, cloud.Launch) error {
		return &cloud.Error{Kind: cloud.Throttled, Words: "too many calls"}
	}
	w.pass(5 * time.Minute)
	w.want("rentals", len(w.rentals("burst")), 1)
	c.refuse = nil
	w.untilEmpty(time.Hour, c)
}

func TestAfterARestoreNoMachineEndsUntilItIsKnownToHaveNoVolumes(t *testing.T) {
	for name, c := range map[string]struct {
		has          []dcos.DiskVolume
		agreed, ends bool
	}{
		"empty":       {ends: true},
		"agreed":      {agreed: true, ends: true},
		"app's":       {has: []dcos.DiskVolume{{ID: "db#data#1", Size: 1000, Epoch: 9}}},
		"framework's": {has: []dcos.DiskVolume{{ID: "frameworks#data#1", Size: 1000}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			provider := w.addPool("burst")
			w.scale(1)
			w.untilRunning(time.Minute, 1)
			known, id := provider.machines[0], w.rentals("burst")[0].Node
			w.index += 365 * 24 * 3600 * dcos.RestoreStep
			w.must(state.BeginSurvey{})
			later := provider.add(cloud.Launch{Rental: "later", Type: "small"})
			w.scale(0)
			if w.pass(20 * time.Minute); known.State != cloud.Alive || later.State != cloud.Alive {
				t.Fatalf("one was ended unasked%s", w.describe())
			}
			if c.agreed {
				w.must(state.DrainNode{Node: id, Remove: true})
				if w.pass(time.Minute); known.State != cloud.Alive {
					t.Fatalf("it was ended while it could answer%s", w.describe())
				}
				w.must(state.SetNodeState{Node: id, Boot: "boot", State: dcos.NodeLost})
			} else {
				w.must(state.ReportSurvey{Node: id, Inventory: dcos.Inventory{Volumes: c.has}})
			}
			if w.pass(20 * time.Minute); (known.State != cloud.Alive) != c.ends {
				t.Error(w.describe())
			}
		})
	}
}

func TestAfterARestoreAMachineThatWasOnlyAskedForOutlastsASilentProvider(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.hangs, c.noJoin = provision.OpStart, true
	w.scale(1)
	w.until(time.Minute, "a call to start", func() bool { return c.calls[provision.OpStart] > 0 })
	asked := w.rentals("burst")[0]
	since := c.add(cloud.Launch{Rental: asked.ID, Type: "small"}) // by the masters that were lost
	w.index += 365 * 24 * 3600 * dcos.RestoreStep
	w.must(state.BeginSurvey{})
	w.newLeader()
	c.hangs = provision.OpList
	w.pass(20 * time.Minute)
	c.hangs = provision.OpStart
	if w.pass(20 * time.Minute); since.State != cloud.Alive {
		t.Fatalf("it was ended unasked%s", w.describe())
	}
	since.State = cloud.Gone // by the operator
	w.until(time.Hour, "the end of its rental", func() bool { _, ok := w.store.View().Rental(asked.ID); return !ok })
}

func TestMachinesThatAreLeftAloneCountForTheLimits(t *testing.T) {
	for name, limit := range map[string]func(*dcos.Pool){
		"max": func(p *dcos.Pool) { p.Max = 3 }, "hour": func(p *dcos.Pool) { p.Limit.Hour = 3 * unit },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c := w.addPool("burst", limit)
			w.index += 365 * 24 * 3600 * dcos.RestoreStep
			later := c.add(cloud.Launch{Rental: "later", Type: "small"})
			w.scale(5)
			w.newLeader()
			w.pass(5 * time.Minute)
			w.want("machines", c.alive(), 3)
			later.State = cloud.Gone
			w.untilRunning(5*time.Minute, 3)
		})
	}
}

func TestANewLeaderListsMachinesBeforeItStopsThem(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	w.scale(0)
	w.must(state.ReturnRental{ID: w.rentals("burst")[0].ID, Force: true})
	c.machines[0].State = cloud.Ending // by the last leader's call
	w.newLeader()
	w.pass(10 * time.Second)
	w.want("calls to stop", c.calls[provision.OpStop], 0)
}
