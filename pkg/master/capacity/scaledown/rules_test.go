package scaledown_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	volume   = `,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":10}}]}`
	hostPath = `,"container":{"type":"MESOS","volumes":[{"containerPath":"/d","mode":"RW","hostPath":"/srv"}]}`
	anyPool  = `,"constraints":[["@pool","LIKE",".*"]]`
)

func spot(t *testing.T) *world {
	w := burst(t)
	w.pool("cheap", func(p *dcos.Pool) { p.Spot = true })
	w.rent("cheap", "s")
	return w
}

func TestWhoMayUseRentedAndSpotMachines(t *testing.T) {
	for name, c := range map[string]struct{ more, onSpot, onRented string }{
		"an app":                {"", "", "r:1"},
		"spot":                  {`,"spot":true`, "s:1", "s:1"},
		"best-effort":           {`,"priority":"best-effort"`, "s:1", "s:1"},
		"every node":            {`,"everyNode":true` + hostPath, "s:1", "r:1 s:1"},
		"own only":              {`,"spot":true,"constraints":[["@pool","IS","own"]]`, "", ""},
		"not that pool":         {`,"spot":true,"constraints":[["@pool","UNLIKE","cheap"]]`, "", "r:1"},
		"a volume":              {volume, "", ""},
		"a volume that asks":    {volume + anyPool, "", "r:1"},
		"a host path":           {hostPath + `,"spot":true`, "", ""},
		"a host path that asks": {hostPath + anyPool + `,"spot":true`, "s:1", "s:1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := spot(t)
			w.define("/app", 1, c.more)
			w.wantOn("/app", c.onSpot)
			w.rent("burst", "r")
			w.pass(3 * time.Second)
			w.wantOn("/app", c.onRented)
		})
	}
}

func TestTheStateRefusesAPlacementOutOfReach(t *testing.T) {
	w := spot(t)
	w.define("/app", 1, "")
	k := slices.Collect(w.view.TasksOf("/app"))[0]
	res := w.apply(state.Place{Items: []state.Placement{{Task: k.ID, Node: "s", Ports: []uint16{31000}}}})
	if errs := res.Items[0].Errs; len(errs) != 1 || !errors.Is(errs[0], dcos.ErrConflict) {
		t.Errorf("placing it on a spot node: %v", errs)
	}
	w.must(state.PutRole{Role: "dev"})
	res = w.apply(state.Reserve{Reservation: dcos.Reservation{ID: "keep", Node: "s", Role: "dev", Resources: size()}})
	if !errors.Is(res.Err(), dcos.ErrConflict) {
		t.Errorf("reserving a spot node: %v", res.Err())
	}
	w.rent("burst", "r")
	reserve := state.Operation{Kind: dcos.OperationReserve, Resources: []dcos.Portion{{Resources: size(), Stack: dcos.Stack{{Role: "dev"}}}}}
	if res = w.apply(state.ChangeResources{Node: "r", Operation: reserve}); !errors.Is(res.Err(), dcos.ErrConflict) {
		t.Errorf("a framework's reservation on a rented node: %v", res.Err())
	}
}

func TestAnInstanceFollowsItsDataToARentedMachine(t *testing.T) {
	w := burst(t, "r")
	w.define("/db", 1, volume+anyPool)
	w.define("/db", 1, volume)
	w.pass(5 * time.Second)
	w.wantOn("/db", "r:1")
	if _, deploying := w.view.DeploymentOf("/db"); deploying {
		t.Error("the new version has not started")
	}
}

func TestScalingDownEmptiesRentedMachinesFirst(t *testing.T) {
	w := burst(t, "r1", "r2")
	w.define("/web", 4, "")
	w.define("/filler", 0, "")
	w.define("/web", 8, "") // the youngest are at home
	w.wantOn("/web", "h:4 r1:2 r2:2")
	w.define("/web", 6, "")
	w.wantOn("/web", "h:4 r1:2")
}

func TestRebalancingTakesNoWorkAwayFromHomeUnlessItMust(t *testing.T) {
	w := burst(t, "r")
	if p := rebalance.Make(w.view, w.now, rebalance.Options{Spread: true, Pack: true, Tight: true}); !p.Idle() {
		t.Errorf("it plans %+v", p.Moves)
	}
	w.node("i")
	p := rebalance.Make(w.view, w.now, rebalance.Options{Empty: []dcos.NodeID{"h"}})
	if len(p.Moves) != 4 || slices.ContainsFunc(p.Moves, func(m state.Move) bool { return m.To != "i" }) {
		t.Errorf("it plans %+v, want all to go to the other own node", p.Moves)
	}
}

func TestCloudANoticeLosesNoRunAndNoCapacity(t *testing.T) {
	for name, end := range map[string]func(*world, *dcos.Task){
		"at the deadline":        func(w *world, _ *dcos.Task) { w.pass(2 * time.Minute) },
		"when the machine halts": func(w *world, k *dcos.Task) { w.report(k, dcos.TaskFailed) },
		"when it vanishes":       func(w *world, _ *dcos.Task) { w.must(state.ReturnRental{ID: w.rentals["s"], Force: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			w := spot(t)
			w.define("/web", 1, `,"spot":true`)
			r := w.run(`,"spot":true`)
			w.wantOn(r.App, "s:1")
			w.rent("burst", "r")
			w.neverBelow("/web", 1)
			w.must(state.NoticeRental{ID: w.rentals["s"], At: w.now.Add(2 * time.Minute)})
			w.pass(5 * time.Second)
			w.wantOn("/web", "r:1")
			end(w, slices.Collect(w.view.TasksOf(r.App))[0])
			w.pass(3 * time.Second)
			w.wantOn(r.App, "r:1")
			w.report(slices.Collect(w.view.TasksOf(r.App))[0], dcos.TaskFinished)
			w.pass(time.Second)
			if r, _ = w.view.Run(r.ID); r.State() != dcos.RunSucceeded || r.Tries(0, 2) != 1 || r.Tasks[0].Reason != dcos.ReasonReclaimed {
				t.Errorf("the run: %+v", r)
			}
		})
	}
}

func TestARunIsRepeatedOnlyIfItsMachineWasTakenAndItMayBe(t *testing.T) {
	t.Run("a failure of its own", func(t *testing.T) {
		w := spot(t)
		r := w.run(`,"spot":true`)
		w.report(slices.Collect(w.view.TasksOf(r.App))[0], dcos.TaskFailed)
		w.pass(3 * time.Second)
		if r, _ = w.view.Run(r.ID); r.State() != dcos.RunFailed {
			t.Errorf("the run: %+v", r)
		}
	})
	t.Run("it has not allowed it", func(t *testing.T) {
		w := burst(t, "r")
		once, again := w.run(""), w.run(`,"restart":{"policy":"ON_FAILURE"}`)
		w.must(state.LeaveRental{ID: w.rentals["r"], Why: "no money", Deadline: w.now})
		w.pass(5 * time.Second)
		if r, _ := w.view.Run(once.ID); r.State() != dcos.RunFailed {
			t.Errorf("the run without retries: %+v", r)
		}
		if r, _ := w.view.Run(again.ID); r.Ended() || r.Preempted[0] != 1 {
			t.Errorf("the run with retries: %+v", r)
		}
	})
}
