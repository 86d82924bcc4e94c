package agent

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// shuttingDown returns an agent that has two minutes to stop a task with a long grace period.
func shuttingDown(t *testing.T) *trace {
	t.Helper()
	x := newTrace(t)
	x.open()
	l := launch("i._app.1", 5)
	l.KillGraceMillis = time.Hour.Milliseconds()
	x.assign(wire.Assign{Run: []dcos.Launch{l}})
	x.do(SandboxReady{Task: l.Task, Dir: "/s"})
	x.do(Started{Task: l.Task, Pid: 1})
	x.ackAll()
	x.do(ShutDown{Limit: 2 * time.Minute})
	return x
}

// timeTo follows the core's timers until it has an effect. The master answers beats.
func timeTo[E Effect](x *trace, is func(E) bool) time.Duration {
	x.t.Helper()
	began := x.now
	for range 1000 {
		for _, e := range x.out {
			if e, ok := e.(E); ok && (is == nil || is(e)) {
				return x.now.Sub(began)
			}
		}
		x.grant()
		x.later(x.core.wakeAt.Sub(x.now))
	}
	x.t.Fatalf("no %T after %v", *new(E), x.now.Sub(began))
	return 0
}

func asks(stage wire.Shutdown) func(Send) bool {
	return func(s Send) bool { b, ok := s.Msg.(wire.Beat); return ok && b.Shutdown == stage }
}

func TestShutdownAsksTheMastersThenSignalsThenKills(t *testing.T) {
	t.Parallel()
	x := shuttingDown(t)
	got := [4]time.Duration{timeTo(x, asks(wire.ShutdownMove)), timeTo(x, asks(wire.ShutdownStop)), timeTo[Signal](x, nil), timeTo[Kill](x, nil)}
	if want := [4]time.Duration{0, 20 * time.Second, 10 * time.Second, 90 * time.Second}; got != want {
		t.Errorf("the stages follow each other after %v, want %v", got, want)
	}
	x.assign(wire.Assign{Run: []dcos.Launch{launch("j._app.1", 6)}})
	x.wantNo("CreateSandbox")
	x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Code: -1, Signal: 9}})
	if x.do(Cleaned{Task: "i._app.1"}); x.core.Down() {
		t.Error("it is down before the master has heard of the task's end")
	}
	if x.ackAll(); !x.core.Down() {
		t.Error("it is not down, although nothing runs")
	}
}

func TestShutdownNeedsNoMasterAndCallsNoStoppedTaskFinished(t *testing.T) {
	t.Parallel()
	x := shuttingDown(t)
	x.do(Disconnected{Link: x.link})
	if got := timeTo[Signal](x, nil); got != unheardFor {
		t.Errorf("the signal comes after %v", got)
	}
	x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Code: 0}})
	if k := x.core.tasks["i._app.1"].rec; k.State != dcos.TaskLost || k.Reason != dcos.ReasonReboot {
		t.Errorf("it ended as %s (%s)", k.State, k.Reason)
	}
	if x.do(Cleaned{Task: "i._app.1"}); !x.core.Down() {
		t.Error("it is not down, although nothing runs")
	}
}

func TestShutdownOfAnEmptyNodeTakesNoTime(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	if x.do(ShutDown{Limit: time.Minute}); !x.core.Down() || timeTo(x, asks(wire.ShutdownMove)) != 0 {
		t.Errorf("down: %t, with the effects %s", x.core.Down(), names(x.out))
	}
}

func TestShutdownLetsATaskWaitForItsTurnButNotForLong(t *testing.T) {
	t.Parallel()
	x := shuttingDown(t)
	x.do(Received{Link: x.link, Msg: wire.BeatAck{BeatMillis: 2000, InTurn: []dcos.TaskID{"i._app.1"}}})
	if got := timeTo[Signal](x, nil); got != 40*time.Second {
		t.Errorf("the signal comes after %v, want a third of the limit", got)
	}
}
