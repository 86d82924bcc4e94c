package reboot

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	apart   = `,"constraints":[["hostname","UNIQUE"]]`
	volumes = `,"container":{"type":"MESOS","volumes":[{"containerPath":"d","mode":"RW","persistent":{"size":1}}]}`
	hasty   = `,"residency":{"taskLostBehavior":"RELAUNCH_AFTER_TIMEOUT","relaunchEscalationTimeoutSeconds":1}`
)

func (w *world) deploy(id dcos.AppID, instances, least int, more string) {
	w.t.Helper()
	a, err := app.Parse(fmt.Appendf(nil, `{"id":%q,"cmd":"serve","instances":%d%s}`, id, instances, more))
	if err != nil {
		w.t.Fatal(err)
	}
	w.must(state.PutApp{App: a})
	w.until("the app runs", func() bool { _, deploying := w.v.DeploymentOf(id); return !deploying && w.ready(id) == instances })
	w.least[id] = least
}

func (w *world) rows() []*state.RebootMachine { return slices.Collect(w.v.RebootMachines()) }

func (w *world) drains() int { return len(slices.Collect(w.v.DrainingOrSuspect())) }

func TestEachMachineRebootsOnceAndNothingFallsBelowItsMinimum(t *testing.T) {
	for seed := range seedtest.Seeds(t, 20) {
		w := newWorld(t, seed, 9)
		w.deploy("/web", 5, 5, "")
		w.deploy("/a", 8, 4, apart+volumes+hasty)
		w.deploy("/b", 3, 2, apart+volumes)
		w.deploy("/logs", 9, 1, `,"everyNode":true`)
		w.start(Request{All: true, Parallel: 1 + int(seed%6)})
		r := w.finish()
		if r.Done != 9 || w.drains() > 0 || w.ready("/a") != 8 || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.boots != 1 }) {
			t.Errorf("seed %d: %+v, %d drains, %d ready", seed, r, w.drains(), w.ready("/a"))
		}
		if n := len(slices.Collect(w.v.Volumes())); n != 11 || w.mostDown > r.Rules.Parallel {
			t.Errorf("seed %d: %d volumes, %d machines down at once", seed, n, w.mostDown)
		}
	}
}

func TestThousandsOfMachinesRebootInWaves(t *testing.T) {
	w := newWorld(t, 1, 2000)
	w.deploy("/web", 500, 500, "")
	w.start(Request{All: true})
	if r := w.finish(); r.Done != 2000 || w.mostDown < 30 || w.mostDown > 100 {
		t.Errorf("%+v, %d machines down at once", r, w.mostDown)
	}
}

func TestAMachineThatStaysAwayStopsTheReboot(t *testing.T) {
	for _, cancel := range []bool{false, true} {
		w := newWorld(t, 1, 9)
		dead := w.machines[4]
		dead.broken = true
		w.start(Request{All: true, Parallel: 2, TimeoutSeconds: 600})
		w.until("it is down", func() bool { return dead.down })
		w.now = w.now.Add(time.Hour)
		w.until("it is overdue", func() bool { return !w.v.Rebooting(dead.id) })
		for range 500 {
			w.second()
		}
		if r, _ := w.v.Reboot(); r.Done > 3 || w.drains() != 1 {
			t.Fatalf("%+v, %d drains", r, w.drains())
		}
		if dead.broken = cancel; cancel {
			w.must(state.CancelReboot{})
		}
		if r := w.finish(); cancel != (r.Done < 8) || w.drains() != 0 {
			t.Errorf("cancelled %t: %+v, %d drains", cancel, r, w.drains())
		}
	}
}

func TestAStoppedRebootEndsTheOtherDrains(t *testing.T) {
	w := newWorld(t, 1, 6)
	w.deploy("/pinned", 1, 1, `,"constraints":[["hostname","IS","host-n0005"]]`)
	w.machines[4].broken = true
	w.start(Request{Machines: []string{"n0003", "n0004", "n0005"}, Parallel: 2})
	w.until("one is down and one drains", func() bool { return w.machines[4].down && w.drains() == 2 })
	late := *w.rows()[0]
	late.Overdue = true
	w.must(state.AdvanceReboot{From: late.Phase, To: late})
	cmds, _ := Step(w.v, w.now, Seen{})
	if w.must(cmds...); w.drains() != 1 || w.rows()[1].Phase != state.RebootWaiting {
		t.Errorf("%d drains, %+v", w.drains(), w.rows()[1])
	}
}

func TestWhatCannotMoveKeepsItsMachineUnlessDowntimeIsAllowed(t *testing.T) {
	w := newWorld(t, 1, 4)
	w.deploy("/pinned", 1, 1, `,"constraints":[["hostname","IS","host-n0003"]]`)
	w.must(state.DrainNode{Node: "n0001", Why: "new disk"})
	w.start(Request{All: true, TimeoutSeconds: 200})
	if r := w.finish(); r.Done != 3 || !strings.Contains(w.rows()[0].Why, "/pinned") || w.drains() != 1 {
		t.Fatalf("%+v, %d drains", r, w.drains())
	}
	w.deploy("/db", 1, 0, volumes)
	if _, _, err := Plan(w.v, Request{All: true}); !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "/db") {
		t.Errorf("with a single instance: %v", err)
	}
	clear(w.least)
	w.start(Request{All: true, AllowDowntime: true})
	if r := w.finish(); r.Done != 4 {
		t.Errorf("%+v", r)
	}
}

func TestNoMasterRebootsWhileAnotherIsDown(t *testing.T) {
	w := newWorld(t, 1, 4)
	w.machines[0].down, w.machines[0].broken = true, true
	w.start(Request{Machines: []string{"m1", "host-n0003"}, TimeoutSeconds: 200})
	if r := w.finish(); r.Done != 1 || w.rows()[0].Why != "master m0 is not healthy" {
		t.Errorf("%+v", r)
	}
}

func TestARestoredClusterDoesNotContinueAReboot(t *testing.T) {
	w := newWorld(t, 1, 4)
	w.start(Request{All: true})
	w.now = w.now.Add(time.Minute)
	for m := range w.v.Masters() {
		w.must(state.RemoveMaster{ID: m.ID}, state.PutMaster{Master: *m})
	}
	if r := w.finish(); r.Done != 0 {
		t.Errorf("%+v", r)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	w := newWorld(t, 1, 4)
	for words, r := range map[string]Request{
		"either": {}, "node list": {Machines: []string{"n0001", "none"}}, "4 machines": {Machines: []string{"10.0.0.1"}},
		"parallel": {All: true, Parallel: -1}, "a week": {All: true, TimeoutSeconds: 1 << 30}, "--allow-downtime": {All: true, DeadlineSeconds: 1},
	} {
		if _, _, err := Plan(w.v, r); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%+v: %v, want %q", r, err, words)
		}
	}
	old, _, _ := state.New().View().Try(w.now, state.InitCluster{Info: dcos.ClusterInfo{ID: "5ee70a5c-0000-4000-8000-000000000001", Name: "old", Level: 3}})
	_, _, err := Plan(old, Request{All: true})
	for _, err := range []error{err, old.CheckLevel(state.ScheduleSnapshots{})} {
		if err == nil || !strings.Contains(err.Error(), "upgrade finish") {
			t.Errorf("before the upgrade is finished: %v", err)
		}
	}
}

func TestANodeThatIsActivatedJustBeforeItsRebootIsSkipped(t *testing.T) {
	w := newWorld(t, 1, 5)
	w.start(Request{Machines: []string{"n0003", "n0004"}, TimeoutSeconds: 200})
	w.until("it is drained", func() bool { return w.rows()[0].Phase == state.RebootRebooting })
	w.must(state.ActivateNode{Node: "n0003"})
	if r := w.finish(); r.Done != 1 || w.machines[3].boots != 0 || w.rows()[0].Why != "its drain was undone" {
		t.Errorf("%+v, %+v", r, w.rows())
	}
}

func TestAMasterThatBecomesNeededJustBeforeItsRebootIsSkipped(t *testing.T) {
	w := newWorld(t, 1, 5)
	w.start(Request{Machines: []string{"m0"}, TimeoutSeconds: 200})
	w.until("it is drained", func() bool { return w.rows()[0].Phase == state.RebootRebooting })
	w.must(state.RemoveMaster{ID: 2})
	w.finish()
	if n, _ := w.v.Node("n0000"); n.Drain != nil || w.machines[0].boots != 0 || !strings.Contains(w.rows()[0].Why, "majority") {
		t.Errorf("%+v, %+v", n, w.rows())
	}
}
