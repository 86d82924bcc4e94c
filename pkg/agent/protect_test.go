package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

const owner, borrower dcos.TaskID = "owner._app.1", podID

func guardedConfig() Config {
	cfg := config()
	cfg.LendWindow, cfg.Node.Total = time.Minute, resource.Set{CPUs: 1000, Mem: resource.Whole(1000)}
	return cfg
}

// newGuardedTrace runs a guaranteed task that has asked for the whole node, and a best-effort one.
func newGuardedTrace(t *testing.T, l dcos.Launch) *podTrace {
	x := &podTrace{trace: &trace{t: t, now: time.UnixMilli(1767225600000)}, runs: map[string]bool{}}
	x.restore(guardedConfig())
	x.step(Listed{})
	x.open()
	all := launch(string(owner), 1)
	all.Need, l.BestEffort = guardedConfig().Node.Total, true
	x.assign(wire.Assign{Run: []dcos.Launch{all, l}})
	x.answer()
	x.ackAll()
	x.order = nil
	return x
}

// uses answers a Look: the guaranteed task has some MiB, and the best-effort one 500.
func uses(mib int64) Looked {
	return Looked{Reading: guard.Reading{
		Measured: true, Guaranteed: guard.Amount{Mem: mib << 20}, BestEffort: guard.Amount{Mem: 500 << 20},
		Tasks: map[dcos.TaskID]guard.Held{borrower: {Mem: 500 << 20}},
	}}
}

func (x *podTrace) wantEvicted(why string) {
	x.t.Helper()
	if r := x.wantState(dcos.TaskKilled); r.Reason != dcos.ReasonEvicted || !strings.Contains(r.Message, why) {
		x.t.Fatalf("ended for %s: %s", r.Reason, r.Message)
	}
	if r := x.core.tasks[owner].rec; r.Stop != "" || r.State != dcos.TaskRunning {
		x.t.Fatalf("the guaranteed task is %s: %s", r.State, r.Stop)
	}
}

func (x *podTrace) lends() (wire.Lend, bool) {
	for _, e := range x.out {
		if s, ok := e.(Send); ok {
			if b, ok := s.Msg.(wire.Beat); ok {
				return b.Usage.Lend, true
			}
		}
	}
	return wire.Lend{}, false
}

func TestEfficiencyAnAgentEvictsWithoutAMasterAndAcrossItsRestart(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, launch(string(borrower), 2))
	restart := func() {
		x.restore(guardedConfig())
		x.want("Look")
		x.do(Listed{Tasks: []dcos.TaskID{owner, borrower}})
		x.do(Adopted{Task: owner, Alive: true})
		x.do(Adopted{Task: borrower, Alive: true})
	}
	restart()
	x.do(uses(100))
	x.wantNo("Signal")
	x.later(lookEvery)
	if l, ok := find[Look](x.out); !ok || l.Reins.Mem != 900<<20 {
		t.Fatalf("the next look: %+v", x.out)
	}
	x.do(uses(600))
	if s, ok := find[Signal](x.out); !ok || s.Task != borrower {
		t.Fatalf("short of memory: %+v", x.out)
	}
	restart()
	x.want("Signal")
	x.later(2 * time.Second) // its own grace period is longer
	x.want("Kill")
	x.do(Exited{Task: borrower}) // it ends with 0, but its work is not done
	x.wantEvicted("guaranteed tasks need the memory")
}

func TestAfterAnEvictionTheNodeSaysAtOnceThatItLendsNothing(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, launch(string(borrower), 2))
	x.do(uses(600))
	if lend, ok := x.lends(); !ok || lend != (wire.Lend{Known: true}) {
		t.Fatalf("a beat: %t, with %+v", ok, lend)
	}
	late := launch("late._app.1", 3)
	late.BestEffort = true
	x.assign(wire.Assign{Run: []dcos.Launch{late}})
	x.wantNo("CreateSandbox")
	if r := x.core.tasks[late.Task].rec; r.State != dcos.TaskKilled || r.Reason != dcos.ReasonEvicted {
		t.Errorf("a task that came too late is %s for %s", r.State, r.Reason)
	}
	x.run("guaranteed._app.1", 4)
}

func TestAPodIsEvictedAsAWhole(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, podLaunch("web log:sidecar"))
	x.do(uses(600))
	x.answer()
	x.wantOrder("end web")
	x.later(2 * time.Second)
	x.answer()
	x.wantOrder("kill web")
	x.exit("web", dcos.Exit{Signal: 9})
	x.exit("log", dcos.Exit{})
	x.wantEvicted("guaranteed tasks need the memory")
}

func TestWhatTheKernelKillsForOthersIsEvicted(t *testing.T) {
	t.Parallel()
	killed := dcos.Exit{Signal: 9}
	x := newGuardedTrace(t, launch(string(borrower), 2))
	x.do(Exited{Task: borrower, Exit: killed, Crowded: true})
	x.wantEvicted("the kernel")

	x = newGuardedTrace(t, launch(string(borrower), 2))
	x.restore(guardedConfig())
	x.do(Adopted{Task: borrower, Exit: &killed, Crowded: true})
	x.wantEvicted("the kernel")

	x = newGuardedTrace(t, podLaunch("web db"))
	x.do(Exited{Task: of("web"), Exit: killed, Crowded: true})
	x.answer()
	x.wantOrder("end db")
	x.exit("db", dcos.Exit{})
	x.wantEvicted("the kernel")
}

func TestAStoppedTaskKeepsItsReasonButNotItsMemory(t *testing.T) {
	t.Parallel()
	l := launch(string(borrower), 2)
	l.KillGraceMillis = time.Hour.Milliseconds()
	x := newGuardedTrace(t, l)
	x.assign(wire.Assign{Stop: []wire.TaskRef{{ID: borrower, Epoch: 2}}})
	x.do(uses(600))
	x.later(2 * time.Second)
	x.want("Kill")
	x.do(Exited{Task: borrower, Exit: dcos.Exit{Signal: 9}})
	if r := x.wantState(dcos.TaskKilled); r.Reason == dcos.ReasonEvicted {
		t.Errorf("it ended for %s", r.Reason)
	}
}

func TestANodeWithoutBestEffortTasksLooksOnlyWithItsBeats(t *testing.T) {
	t.Parallel()
	x := newGuardedTrace(t, launch(string(borrower), 2))
	x.do(Exited{Task: borrower})
	x.do(uses(100))
	if at := x.core.protection.due(); !at.IsZero() {
		t.Errorf("the next look is in %v", at.Sub(x.now))
	}
	x.later(2 * time.Second)
	x.want("Look")
}

func TestAMasterGetsFreshFiguresWhenItAsks(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.later(2 * time.Second)
	x.do(Received{Link: x.link, Msg: wire.BeatAck{N: 1, BeatMillis: 2000, Measure: true}})
	x.later(1800 * time.Millisecond)
	if r, ok := find[ReadUsage](x.out); !ok || !r.Tasks {
		t.Fatalf("before the next beat: %+v", x.out)
	}
}
