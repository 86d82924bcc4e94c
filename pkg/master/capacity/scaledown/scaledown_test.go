package scaledown_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
)

// burst returns a world whose own node h is full of /filler, with rented nodes.
func burst(t *testing.T, rented ...dcos.NodeID) *world {
	t.Parallel()
	w := newWorld(t, "h")
	w.define("/filler", 4, "")
	w.rent("burst", rented...)
	return w
}

func TestCloudWorkMovesHomeAfterTheCalmAndLosesNoCapacity(t *testing.T) {
	w := burst(t, "r1", "r2")
	w.define("/web", 3, `,"cpus":1.2,"upgradeStrategy":{"minimumHealthCapacity":0}`)
	w.define("/logs", 1, `,"everyNode":true,"cpus":0.1`)
	w.neverBelow("/web", 3)
	w.define("/filler", 0, "")
	w.pass(calm - 10*time.Second)
	w.wantKept("r1", dcos.RentalRunning, "is returned once that has been so for 1m")

	ready := w.always
	w.always = func() {
		ready()
		logs, _ := w.running("/logs")
		web, _ := w.running("/web")
		for n := range web {
			if logs[n] == 0 {
				t.Fatalf("the daemon has left %s before the app", n)
			}
		}
	}
	w.pass(calm)
	w.wantMachines(0)
	w.wantOn("/web", "h:3")
	w.wantOn("/logs", "h:1")
}

func TestCloudSteadyLoadKeepsItsMachines(t *testing.T) {
	w := burst(t, "r1", "r2")
	w.define("/web", 7, "")
	w.pass(time.Hour)
	w.wantKept("r1", dcos.RentalRunning, "it runs /web, and no other node has room")
	if w.wantMachines(2); w.view.Rebalance().Plan != 0 {
		t.Error("instances were moved")
	}
}

func TestHalfEmptyMachinesAreMerged(t *testing.T) {
	w := burst(t, "r1", "r2", "r3")
	w.define("/web", 3, "")
	w.wantOn("/web", "r1:1 r2:1 r3:1")
	w.neverBelow("/web", 3)
	w.pass(2 * calm)
	w.wantMachines(1)
	if r := w.view.Rebalance(); r.Plan != 1 || r.Made != 2 {
		t.Errorf("%+v, want one plan with two moves", r)
	}
}

func TestTheLaterPoolIsEmptiedFirst(t *testing.T) {
	w := burst(t)
	w.pool("dear", func(p *dcos.Pool) { p.Order = 2 })
	w.rent("dear", "d")
	w.define("/a", 3, "")
	w.rent("burst", "r")
	w.define("/b", 1, "")
	w.pass(2 * calm)
	w.wantMachines(1)
	w.wantOn("/a", "r:3")
}

func TestTheCalmBeginsAnew(t *testing.T) {
	for name, disturb := range map[string]func(*world){
		"with a new leader":      func(w *world) { w.watch = scaledown.Watch{} },
		"after a moment of work": func(w *world) { w.define("/blip", 1, ""); w.define("/blip", 0, "") },
	} {
		t.Run(name, func(t *testing.T) {
			w := burst(t, "r")
			w.pass(calm - 9*time.Second)
			disturb(w)
			w.pass(calm - 9*time.Second)
			w.wantMachines(1)
			w.pass(calm / 2)
			w.wantMachines(0)
		})
	}
}

func TestWhatKeepsAMachineIsSaid(t *testing.T) {
	const inPool = `,"constraints":[["@pool","IS","burst"]]`
	for words, more := range map[string]string{
		"it holds data":                  inPool + volume,
		"within its constraints":         inPool,
		"it runs /app, and it is fenced": `,"fence":"lease"`,
	} {
		t.Run(words, func(t *testing.T) {
			w := burst(t, "r")
			w.define("/app", 1, more)
			w.define("/filler", 0, "")
			w.pass(3 * calm)
			w.wantKept("r", dcos.RentalRunning, words)
		})
	}
}

func TestTheMinimumAndTheSpareRoomAreKept(t *testing.T) {
	w := burst(t, "r1", "r2", "r3", "r4")
	w.pool("burst", func(p *dcos.Pool) { p.Min = 3 })
	w.pass(2 * calm)
	w.wantMachines(3)
	w.wantKept("r1", dcos.RentalRunning, "minimum of 3")
	w.pool("burst", func(p *dcos.Pool) { p.Spare.CPUs = resource.Whole(5) })
	w.pass(2 * calm)
	w.wantMachines(2)
	w.wantKept("r1", dcos.RentalRunning, "keeps 5 cpus")
	w.define("/filler", 3, "")
	w.pass(2 * calm)
	w.wantMachines(1)
}

func TestAboveTheMaximumNothingWaitsForTheCalm(t *testing.T) {
	w := burst(t, "r1", "r2", "r3")
	w.define("/web", 6, "")
	w.bounds["burst"] = scaledown.Bounds{Max: 2}
	w.pass(20 * time.Second)
	if w.wantMachines(2); len(w.excess) > 0 {
		t.Fatalf("%v are to be forced though the work had room", w.excess)
	}
	w.bounds["burst"] = scaledown.Bounds{Max: 1}
	w.pass(2 * time.Second)
	if len(slices.Compact(w.excess)) != 1 {
		t.Fatalf("excess: %v, want one machine", w.excess)
	}
}

func TestARunFinishesOnItsClosedMachine(t *testing.T) {
	w := burst(t, "r")
	r := w.run("")
	w.pass(2 * calm)
	w.wantKept("r", dcos.RentalRunning, "it runs /batch/")
	w.define("/filler", 3, "")
	w.pass(2 * calm)
	w.wantKept("r", dcos.RentalLeaving, "it waits for the end of /batch/")

	w.define("/filler", 4, "") // the next run would have no room
	w.pass(calm / 2)
	w.wantKept("r", dcos.RentalRunning, "no other node has room")

	w.wantOn(r.App, "r:1")
	w.report(slices.Collect(w.view.TasksOf(r.App))[0], dcos.TaskFinished)
	w.pass(2 * calm)
	w.wantMachines(0)
}

func TestBestEffortWorkKeepsNoMachine(t *testing.T) {
	w := burst(t, "r")
	r := w.run(`,"priority":"best-effort"`)
	w.wantOn(r.App, "r:1")
	w.pass(2 * calm)
	w.wantMachines(0)
	if r, _ = w.view.Run(r.ID); r.Ended() || w.view.Waiting(r.App) != 1 {
		t.Errorf("the run does not wait for another node: %+v", r)
	}
}

func TestAFailedMoveReopensTheMachineForACalmPeriod(t *testing.T) {
	w := burst(t, "r")
	w.define("/web", 1, "")
	w.define("/filler", 0, "")
	w.broken = "h"
	w.neverBelow("/web", 1)
	w.pass(calm + calm/2)
	if r := w.view.Rebalance(); w.phase("r") != dcos.RentalRunning || r.Plan != 1 || r.Skipped != 1 {
		t.Fatalf("the machine is %s after %+v", w.phase("r"), r)
	}
	w.broken = ""
	w.pass(2 * calm)
	w.wantMachines(0)
}

func TestAppsThatAreGroupedByZoneOrHostComeHome(t *testing.T) {
	for _, field := range []string{"@zone", "hostname", "@pool"} {
		t.Run(field, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, "h")
			w.rent("burst", "r")
			w.define("/web", 4, `,"cpus":0.5,"constraints":[["`+field+`","GROUP_BY"]]`)
			w.wantOn("/web", "h:2 r:2")
			w.neverBelow("/web", 4)
			w.pass(2 * calm)
			w.wantMachines(0)
		})
	}
}

func TestAQuietClusterNeedsNoFurtherSteps(t *testing.T) {
	w := burst(t, "r")
	w.define("/web", 1, "")
	w.pass(calm)
	if d := w.watch.Step(w.view, w.now, w.bounds); d.Wake != 0 {
		t.Errorf("it wakes after %s", d.Wake.Sub(w.now))
	}
}

func TestSteppingOnlyWhenAskedReturnsAMachineOnTime(t *testing.T) {
	w := burst(t, "r")
	began := w.now
	for range 10 {
		d := w.watch.Step(w.view, w.now, w.bounds)
		if len(d.Commands) > 0 {
			break
		}
		w.now = d.Wake
	}
	if took := w.now.Sub(began); took < calm || took > calm+10*time.Second {
		t.Errorf("it leaves after %s", took)
	}
}

// BenchmarkSurvey has 4,000 own nodes and 1,000 rented ones, all of them full.
func BenchmarkSurvey(b *testing.B) {
	w := newWorld(b)
	for i := range 4000 {
		w.node(dcos.NodeID(fmt.Sprintf("h%04d", i)))
	}
	for i := range 1000 {
		w.rent("burst", dcos.NodeID(fmt.Sprintf("r%04d", i)))
	}
	for i := range 200 {
		w.put(fmt.Sprintf("/app%d", i), 100, "")
	}
	w.pass(2 * time.Second)
	for b.Loop() {
		if kept := scaledown.Kept(w.view, w.now, w.bounds); len(kept) != 1000 {
			b.Fatalf("%d machines are explained", len(kept))
		}
	}
}

func TestAServiceMovesItsInstanceHomeButNotBesideASibling(t *testing.T) {
	w := burst(t, "r1", "r2")
	const spec = `pods: {node: {count: 2, image: "busybox:1", cpus: 1, mem: 100, command: serve}}`
	install, err := service.Install(w.view, dcos.ServiceConfig{Service: "/s", Package: "s", Version: "1", Spec: spec, Options: []byte("{}")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	w.must(install)
	w.pass(10 * time.Second)
	w.define("/filler", 0, "")
	w.pass(4 * calm)
	w.wantMachines(1)
	var pools []string
	for row := range w.view.Members("/s") {
		on, _ := w.running(row.App.ID)
		for id := range on {
			n, _ := w.view.Node(id)
			pools = append(pools, n.Pool())
		}
	}
	if slices.Sort(pools); !slices.Equal(pools, []string{"burst", dcos.OwnPool}) {
		t.Errorf("its instances run in %v", pools)
	}
}

func TestAnAppThatMustStopFirstComesHomeIfOthersServeMeanwhile(t *testing.T) {
	for _, more := range []string{`,"fence":"lease"`, `,"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`} {
		t.Run(more, func(t *testing.T) {
			w := burst(t, "r")
			w.define("/web", 2, more)
			w.neverBelow("/web", 1)
			w.define("/filler", 0, "")
			w.pass(2 * calm)
			w.wantMachines(0)
			w.wantOn("/web", "h:2")
		})
	}
}
