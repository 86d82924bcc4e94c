package provision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/provision"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

const rentedVolume = `,"constraints":[["@pool","IS","burst"]],"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":10}}]}`

// eachKind runs a test with single machines, a group, and installed machines.
func eachKind(t *testing.T, test func(w *world, c *fakeCloud)) {
	t.Parallel()
	t.Run("single", func(t *testing.T) { w := newWorld(t); test(w, w.addPool("burst")) })
	t.Run("group", func(t *testing.T) { w := newWorld(t); test(w, w.addPool("burst", grouped)) })
	t.Run("racks", func(t *testing.T) {
		w := newWorld(t)
		c := w.addPool("burst", func(p *dcos.Pool) { p.Provider.Command.Installed = true })
		c.racks = 5
		test(w, c)
	})
}

func TestAClusterWithoutPoolsGetsNoTurns(t *testing.T) {
	w := newWorld(t)
	w.scale(3)
	if p := w.core.Turn(w.now, w.store.View()); p.Wake != 0 || len(p.Calls)+len(p.Commands) > 0 {
		t.Errorf("%+v", p)
	}
}

func TestAPoolGrowsAtOnceKeepsItsMachinesAndReturnsToNone(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		w.must(state.PutNode{Node: node("own", "10.0.0.1", 1)})
		for round := 1; round <= 2; round++ {
			w.pass(time.Minute)
			w.scale(4)
			w.until(provision.Calm, "the provider is asked", func() bool { return c.alive() == 3 })
			w.untilRunning(time.Minute, 4)
			index := w.index
			w.pass(time.Hour)
			w.want("writes in a steady hour", int(w.index-index), 0)
			w.scale(1)
			w.untilEmpty(time.Minute, c)
			w.want("machines started", len(c.machines), 3*round)
			w.want("troubles", len(w.store.View().Troubles("burst")), 0)
		}
	})
}

func TestARestoredClusterRentsNothingWhileItHoldsItsNodes(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.must(state.PutRecovery{Recovery: dcos.Recovery{At: 1, Awaits: 2}}, state.PutNode{Node: node("own", "10.0.0.1", 3)})
	w.scale(4)
	w.pass(time.Minute)
	w.want("machines meanwhile", len(c.machines), 0)
	w.must(state.PutRecovery{Recovery: dcos.Recovery{At: 1}})
	w.untilRunning(time.Minute, 4)
	w.want("machines", len(c.machines), 1)
}

func TestWorkThatKeepsChangingIsPlannedAllTheSame(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.pass(time.Minute)
	for n := 1; n <= 7; n++ {
		w.scale(n)
		w.pass(provision.Patience / 6)
	}
	w.want("machines", c.alive(), 5)
}

func TestALostAnswerAndALateListStartNoSecondMachine(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		c.lost, c.lag = 1, 90*time.Second
		w.scale(1)
		w.untilRunning(5*time.Minute, 1)
		w.pass(10 * time.Minute)
		w.want("machines started", len(c.machines), 1)
		w.want("rentals", len(w.rentals("burst")), 1)
		w.want("troubles", len(w.store.View().Troubles("burst")), 0)
	})
}

func TestAProposalWithoutAnAnswerDoublesNothing(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		count := 0
		w.lose = func([]state.Command) bool { count++; return count%5 == 1 || count%7 == 3 }
		w.scale(3)
		w.untilRunning(2*time.Minute, 3)
		w.scale(0)
		w.untilEmpty(2*time.Minute, c)
		w.want("machines started", len(c.machines), 3)
	})
}

func TestANewLeaderWaitsOutTheLagForACallThatMayHaveBeenMade(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.hangs = provision.OpStart
	w.scale(1)
	w.until(time.Second, "the call", func() bool { return c.calls[provision.OpStart] == 1 })
	w.newLeader()
	c.hangs = ""
	w.pass(provision.CallTimeout + provision.Lag - time.Second)
	w.want("calls", c.calls[provision.OpStart], 1)
	w.untilRunning(time.Minute, 1)
	w.want("machines started", len(c.machines), 1)
}

func TestAClockThatIsSetNeitherEndsTheDoubtNorStopsTheCore(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.lost, c.hideList, c.noJoin = 1, true, true
	w.scale(1)
	w.pass(5 * time.Second)
	w.now = w.now.Add(time.Hour)
	w.pass(time.Minute)
	w.want("machines started", len(c.machines), 1)
	w.now = w.now.Add(-time.Hour)
	lists := c.calls[provision.OpList]
	w.until(15*time.Second, "a list", func() bool { return c.calls[provision.OpList] > lists })
}

func TestAMachineThatIsReturnedBeforeAnyListHasItIsNotForgotten(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	c.lag = 100 * time.Second
	w.scale(1)
	w.until(time.Second, "the machine", func() bool { return c.alive() == 1 })
	w.must(state.RemovePool{Name: "burst"})
	w.until(5*time.Minute, "the pool is gone", func() bool { return !w.store.View().HasPools() })
	w.want("machines left", c.alive(), 0)
}

func TestNoListTakesANodeWhoseAgentAnswers(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		w.scale(2)
		w.untilRunning(time.Minute, 2)
		c.hideList = true
		w.pass(time.Hour)
		w.want("instances", w.running(), 2)
		w.want("machines started", len(c.machines), 2)
		w.want("calls to stop", c.calls[provision.OpStop], 0)
	})
}

func TestStraysAndSecondMachinesAreStopped(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	first := c.machines[0]
	c.add(cloud.Launch{Rental: first.Rental, Type: "small"})
	c.add(cloud.Launch{Rental: "forgotten", Type: "small"})
	w.until(2*time.Minute, "one machine is left", func() bool { return c.alive() == 1 && len(w.rentals("burst")) == 1 })
	if first.State != cloud.Alive {
		t.Error("the machine with the node was stopped")
	}
}

func TestOfTwoMachinesForARentalTheOneThatHasJoinedStays(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(1)
	w.until(time.Second, "the machine", func() bool { return c.alive() == 1 })
	second := c.add(cloud.Launch{Rental: c.machines[0].Rental, Type: "small"})
	second.born = second.born.Add(-boot)
	w.until(2*time.Minute, "one machine is left", func() bool { return c.alive() == 1 && len(w.rentals("burst")) == 1 })
	if second.State != cloud.Alive || w.running() != 1 {
		t.Errorf("the machine with the node was stopped%s", w.describe())
	}
}

func TestAfterARestoreAMachineThatIsANodeKeepsItsWork(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	m := c.add(cloud.Launch{Rental: "later", Type: "small"})
	m.joined = true
	w.pass(10 * time.Second) // its agent is slow to find the masters
	w.must(state.PutNode{Node: node(m.ID, m.Addresses[0], 1)})
	w.scale(1)
	w.pass(10 * time.Minute)
	if rentals := w.rentals("burst"); len(c.machines) != 1 || len(rentals) != 1 || rentals[0].Phase != dcos.RentalRunning {
		t.Fatalf("it was not adopted%s", w.describe())
	}
	w.scale(0)
	w.untilEmpty(2*time.Minute, c)
}

func TestAfterARestoreAMachineThatMayHoldVolumesIsLeftToTheOperator(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(0, rentedVolume)
	m := c.add(cloud.Launch{Rental: "later", Type: "small"})
	w.pass(10 * time.Minute)
	if m.State != cloud.Alive || !strings.Contains(w.trouble("burst", provision.TroubleReturn).Words, m.ID) {
		t.Fatal(w.describe())
	}
	m.State = cloud.Gone
	w.until(2*time.Minute, "the trouble ends", func() bool { return len(w.store.View().Troubles("burst")) == 0 })
}

func TestAGroupsMachineWithDataThatComesBackIsNotTakenForANewOne(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	w.scale(1, rentedVolume)
	w.untilRunning(time.Minute, 1)
	w.must(state.SetNodeState{Node: w.rentals("burst")[0].Node, Boot: "boot", State: dcos.NodeLost})
	c.hideList = true
	w.until(10*time.Minute, "its rental ends", func() bool { return len(w.rentals("burst")) == 0 })
	w.addPool("burst", func(p *dcos.Pool) { p.Min = 1 })
	w.pass(10 * time.Second)
	c.hideList = false
	w.pass(time.Hour)
	if c.machines[0].State != cloud.Alive {
		t.Errorf("it was stopped%s", w.describe())
	}
}

func TestAGroupsOwnMachinesAreAdoptedButAMasterIsLeftAlone(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", grouped)
	c.size, c.noJoin = 3, true
	c.run()
	w.must(state.PutMaster{Master: dcos.Master{ID: 1, Name: "m", Peer: c.machines[0].Addresses[0] + ":7444", API: "m:8443", Level: state.Level}})
	w.pass(10 * time.Second)
	w.want("rentals", len(w.rentals("burst")), 2)
	for _, m := range c.machines[1:] { // with a token of their own
		m.joined = true
		w.must(state.PutNode{Node: node(m.ID, m.Addresses[0], 1)})
	}
	w.scale(3)
	c.noJoin = false
	w.untilRunning(time.Minute, 3)
	w.pass(10 * time.Minute)
	w.want("machines started", len(c.machines), 4)
	w.scale(0)
	w.until(2*time.Minute, "only the master is left", func() bool { return c.alive() == 1 && len(w.rentals("burst")) == 0 })
	w.must(state.RemovePool{Name: "burst"})
	w.until(time.Minute, "the pool is gone", func() bool { return !w.store.View().HasPools() })
	if c.machines[0].State != cloud.Alive {
		t.Error("the master was stopped")
	}
}

func TestAMachineThatEndsAtTheProviderIsReplaced(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		w.scale(2)
		w.untilRunning(time.Minute, 2)
		w.pass(10 * time.Minute)
		c.machines[0].State = cloud.Failed
		w.until(2*time.Minute, "it is stopped", func() bool { return c.machines[0].State == cloud.Gone })
		w.untilRunning(2*time.Minute, 2)
		w.pass(10 * time.Minute)
		w.want("machines", c.alive(), 2)
		w.want("rentals", len(w.rentals("burst")), 2)
	})
}

func TestANoticeInAListDrainsTheMachineAndRentsAnother(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Spot = true })
	w.scale(1, `,"spot":true`)
	w.untilRunning(time.Minute, 1)
	c.machines[0].NoticeAt = w.now.Add(2 * time.Minute)
	w.until(15*time.Second, "another machine", func() bool { return len(c.machines) == 2 })
	w.until(100*time.Second, "the first is returned", func() bool { return c.machines[0].State == cloud.Gone && w.running() == 1 })
	w.pass(5 * time.Minute)
	w.want("machines started", len(c.machines), 2)
}

func TestTheReplacementForARunWaitsUntilTheNoticeRunsOut(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Spot = true }) // its calm period is shorter than the notice
	work, err := new(app.Reading).ParseWork("/batch", nil, []byte(`{"cmd":"work","cpus":1,"mem":10,"spot":true}`))
	if err != nil {
		t.Fatal(err)
	}
	w.must(state.StartRun{ID: dcos.NewRunID(w.now, "seed"), Work: &work})
	w.until(time.Minute, "the run has a machine", func() bool { return len(c.machines) == 1 })
	w.pass(time.Minute)
	c.machines[0].NoticeAt = w.now.Add(2 * time.Minute)
	w.pass(5 * time.Minute)
	w.want("machines started", len(c.machines), 2)
	w.want("troubles", len(w.store.View().Troubles("burst")), 0)
	if left := w.rentals("burst"); len(left) != 1 || len(slices.Collect(w.store.View().TasksOn(left[0].Node))) != 1 {
		t.Errorf("the run is not on the replacement: %s", w.describe())
	}
}

func TestAMachineThatIsBeingEmptiedIsKeptInsteadOfRentingAnother(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst", func(p *dcos.Pool) { p.Max, p.Types[0].Size = 1, size(2) })
	c.cpus = 2
	w.scale(1)
	w.untilRunning(time.Minute, 1)
	w.must(state.LeaveRental{ID: w.rentals("burst")[0].ID, Why: "it was not needed any more", Gently: true})
	w.scale(2)
	w.untilRunning(2*time.Second, 2)
	w.want("machines started", len(c.machines), 1)
}

func TestSchedulesRaiseTheMinimumAndLowerTheMaximum(t *testing.T) {
	w := newWorld(t) // at 6:00
	c := w.addPool("burst", func(p *dcos.Pool) {
		p.Schedules = []dcos.ScaleWindow{{From: "10 6 * * *", Until: "20 6 * * *", Min: 2}, {From: "40 6 * * *", Until: "0 7 * * *", Max: 1}}
	})
	w.pass(9 * time.Minute)
	w.want("machines before", c.alive(), 0)
	w.pass(10 * time.Minute)
	w.want("machines for the minimum", c.alive(), 2)
	w.untilEmpty(5*time.Minute, c)
	w.scale(3)
	w.untilRunning(time.Minute, 3)
	w.until(30*time.Minute, "the lower maximum", func() bool { return c.alive() == 1 })
	if at := w.now.Std(); at.Hour() != 6 || at.Minute() < 40 {
		t.Errorf("at %s", at)
	}
	w.untilRunning(25*time.Minute, 3)
}

func TestMachinesAreReturnedBeforeTheMonthsLimitWhoeverLeads(t *testing.T) {
	w := newWorld(t)
	const limit = 6 * unit
	c := w.addPool("burst", func(p *dcos.Pool) { p.Limit.Month = limit })
	w.scale(3)
	w.untilRunning(time.Minute, 3)
	for range 30 {
		w.pass(7 * time.Minute)
		w.newLeader()
	}
	w.want("machines", c.alive(), 0)
	if spent := w.store.View().Spent("burst", w.now, w.now); spent > limit || spent < limit*8/10 {
		t.Errorf("spent %d of %d", spent, limit)
	}
	w.now = w.now.Add(28 * 24 * time.Hour)
	for w.store.View().Time() < w.now { // the leader's empty entries
		w.must(state.All{})
	}
	w.untilRunning(time.Minute, 3)
}

func TestALoweredLimitForAllPoolsReturnsJustEnoughMachines(t *testing.T) {
	w := newWorld(t)
	a, b := w.addPool("a", func(p *dcos.Pool) { p.Max = 2 }), w.addPool("b")
	w.scale(4)
	w.untilRunning(time.Minute, 4)
	w.must(state.SetSpendLimit{Limit: dcos.SpendLimit{Hour: 3 * unit}})
	w.until(provision.DrainTime+time.Minute, "three machines", func() bool { return a.alive()+b.alive() == 3 })
	w.pass(time.Hour)
	w.want("machines of the first pool", a.alive(), 2)
	w.want("machines of the second", b.alive(), 1)
	w.want("machines started", len(a.machines)+len(b.machines), 4)
}

func TestARemovedPoolGoesWithItsLastMachine(t *testing.T) {
	eachKind(t, func(w *world, c *fakeCloud) {
		w.scale(2)
		w.untilRunning(time.Minute, 2)
		w.must(state.RemovePool{Name: "burst"})
		w.until(provision.DrainTime+time.Minute, "the pool is gone", func() bool { return !w.store.View().HasPools() })
		w.want("machines left", c.alive()+c.size, 0)
		if !slices.ContainsFunc(w.store.View().EndedRentals("burst"), func(e dcos.EndedRental) bool { return strings.Contains(e.Rental.Ending, "removed") }) {
			w.Errorf("no cause: %+v", w.store.View().EndedRentals("burst"))
		}
	})
}

func TestAMachineWithDataOutlastsEveryLimit(t *testing.T) {
	w := newWorld(t)
	c := w.addPool("burst")
	w.scale(1, rentedVolume)
	w.untilRunning(time.Minute, 1)
	w.addPool("burst", func(p *dcos.Pool) { p.Max, p.Limit = 0, dcos.SpendLimit{Hour: 1, Month: 1} })
	w.pass(time.Minute)
	index := w.index
	w.pass(time.Hour)
	w.want("instances", w.running(), 1)
	w.want("writes", int(w.index-index), 0)
	w.must(state.SetNodeState{Node: w.rentals("burst")[0].Node, Boot: "boot", State: dcos.NodeLost})
	w.pass(time.Hour)
	w.want("calls to stop", c.calls[provision.OpStop], 0)
}
