package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Masters that were restored from a backup reuse the id of a later task. If the agent
// reported that task's end under its old epoch, they would wait for the new task
// forever.
func TestIdThatRestoredMastersGiveAgainIsAnsweredUnderItsNewEpoch(t *testing.T) {
	t.Parallel()
	const id = dcos.TaskID("i._app.2")
	again := wire.Assign{Full: true, Run: []dcos.Launch{launch(string(id), 1<<20)}}
	stop := wire.Assign{Full: true, Stop: []wire.TaskRef{{ID: id, Epoch: 1 << 20, State: dcos.TaskPlaced}}}
	for name, tt := range map[string]struct {
		before func(x *trace)
		ask    wire.Assign
	}{
		"it was told and cleaned up": {func(x *trace) {
			x.do(Exited{Task: id, Exit: dcos.Exit{Code: 1}})
			x.ackAll()
			x.do(Cleaned{Task: id})
		}, again},
		"its end waits for masters that are no more": {func(x *trace) { x.do(Exited{Task: id, Exit: dcos.Exit{Code: 1}}) }, again},
		"the new one is stopped at once":             {func(x *trace) { x.do(Exited{Task: id}); x.ackAll() }, stop},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newTrace(t)
			x.open()
			x.run(string(id), 7)
			tt.before(x)
			x.assign(tt.ask)
			x.wantNo("CreateSandbox")
			x.wantReport("i._app.2 TASK_KILLED") // a failure would delay the next attempt
			x.wantEpoch(1 << 20)

			x.restore(config())
			x.do(Listed{})
			x.open()
			x.wantEpoch(1 << 20) // repeated until it is acknowledged
			x.ackAll()
			x.assign(tt.ask)
			x.wantReport("i._app.2 TASK_KILLED")
			x.wantEpoch(1 << 20)
		})
	}
}

// After its end the masters start the next attempt, perhaps on another node.
func TestIdGivenAgainEndsOnlyWithTheProcessThatHadItBefore(t *testing.T) {
	t.Parallel()
	for _, m := range []wire.Assign{
		{Full: true, Run: []dcos.Launch{launch("i._app.2", 1<<20)}},
		{Full: true, Stop: []wire.TaskRef{{ID: "i._app.2", Epoch: 1 << 20, State: dcos.TaskPlaced}}},
	} {
		x := newTrace(t)
		x.open()
		x.run("i._app.2", 7)
		x.assign(m)
		x.want("Signal")
		x.wantReport("")
		x.restore(config())
		x.do(Listed{})
		x.open()
		x.do(Adopted{Task: "i._app.2", Alive: true})
		x.do(Exited{Task: "i._app.2", Exit: dcos.Exit{Code: -1, Signal: 15}})
		x.wantReport("i._app.2 TASK_KILLED")
		x.wantEpoch(1 << 20)
	}
}

// The masters were restored to a state in which the task is being started. Only earlier
// masters acknowledged that it runs.
func TestRestoredMastersAreToldAnewWhatRuns(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.run("i._app.1", 5)
	x.ackAll()
	keep := wire.Assign{Full: true, Seq: 1, Keep: []wire.TaskRef{{ID: "i._app.1", Epoch: 5}}, Hash: wire.TaskHash("i._app.1", 5)}
	for _, tt := range []struct {
		term dcos.Term
		want string
	}{
		{2, ""}, // a new leader has the state of the previous one
		{2 + dcos.RestoreStep, "i._app.1 TASK_RUNNING"},
		{3 + dcos.RestoreStep, ""},
	} {
		keep.Term = tt.term
		x.do(Received{Link: x.link, Msg: keep})
		x.wantReport(tt.want)
		x.ackAll()
	}
}

// A crash may leave any part of what the agent writes then.
func TestRestoredMastersAreToldAnewAlsoAfterACrash(t *testing.T) {
	t.Parallel()
	keep := wire.Assign{
		Full: true, Term: 1 + dcos.RestoreStep, Seq: 1, Keep: []wire.TaskRef{{ID: "i._app.1", Epoch: 5}}, Hash: wire.TaskHash("i._app.1", 5),
	}
	for left, cut := 0, true; cut; left++ {
		x := newTrace(t)
		x.open()
		x.run("i._app.1", 5)
		x.ackAll()
		x.later(2 * ackDelay)
		before := len(x.disk)
		x.step(Received{Link: x.link, Msg: keep})
		if cut = before+left < len(x.disk); cut {
			x.disk = x.disk[:before+left]
		}
		x.restore(config())
		x.do(Listed{})
		x.do(Adopted{Task: "i._app.1", Alive: true})
		x.all = nil
		x.do(Connected{Link: x.link})
		x.do(Received{Link: x.link, Msg: wire.Welcome{Version: 1, Term: keep.Term, BeatMillis: 2000}})
		x.do(Received{Link: x.link, Msg: keep})
		if x.out = x.all; !strings.Contains(x.reported(), "i._app.1 TASK_RUNNING") {
			t.Errorf("with %d records written: reported %q", left, x.reported())
		}
	}
}

// Earlier masters stopped a task that never arrived here. Its end is not acknowledged
// when restored masters want it to run.
func TestTaskWhoseEndWaitsToBeHeardIsNotStarted(t *testing.T) {
	t.Parallel()
	x := newTrace(t)
	x.open()
	x.assign(wire.Assign{Full: true, Stop: []wire.TaskRef{{ID: "i._app.1", Epoch: 5, State: dcos.TaskPlaced}}})
	x.wantReport("i._app.1 TASK_KILLED")
	x.restore(config())
	x.do(Listed{})
	x.open()
	x.assign(wire.Assign{Full: true, Run: []dcos.Launch{launch("i._app.1", 5)}})
	x.wantNo("CreateSandbox")
}

// Restored masters have no record of an end that was acknowledged. Until they
// acknowledge it too, the agent remembers the task and does not start it again,
// although nothing else is left of it.
func TestEndThatIsToldOnceMoreKeepsItsTaskKnown(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]bool{"the agent goes on": false, "the agent restarts": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newTrace(t)
			x.open()
			x.run("i._app.1", 5)
			x.do(Exited{Task: "i._app.1", Exit: dcos.Exit{Code: 1}})
			x.ackAll()
			x.do(Cleaned{Task: "i._app.1"})
			again := wire.Assign{Full: true, Run: []dcos.Launch{launch("i._app.1", 5)}}
			x.assign(again)
			x.wantReport("i._app.1 TASK_FAILED")
			x.later(config().KeepFor + time.Minute)
			x.want("RemoveSandbox")
			x.do(SandboxRemoved{Task: "i._app.1"})
			if restart {
				x.restore(config())
				x.do(Listed{})
				x.open()
			}
			x.assign(again)
			x.wantNo("CreateSandbox")
		})
	}
}

// wantEpoch checks the epoch of the last status that the last step sent.
func (x *trace) wantEpoch(want dcos.Epoch) {
	x.t.Helper()
	var got dcos.Epoch
	for _, e := range x.out {
		if s, ok := e.(Send); ok {
			if r, ok := s.Msg.(wire.Report); ok {
				got = r.Statuses[len(r.Statuses)-1].Epoch
			}
		}
	}
	if got != want {
		x.t.Fatalf("the last status has epoch %d, want %d", got, want)
	}
}

// Restored masters may survey a node before it has heard of them.
func TestADestructionIsRepeatedOnlyForAConnectedLeader(t *testing.T) {
	t.Parallel()
	x, order := newTrace(t), wire.Assign{Destroy: []dcos.VolumeID{"v"}}
	x.open()
	x.assign(order)
	x.do(VolumeDestroyed{ID: "v", Err: dcos.ErrUnavailable})
	x.do(Disconnected{Link: x.link})
	x.later(destroyAgain)
	x.wantNo("DestroyVolume")
	x.open()
	x.assign(order)
	x.want("DestroyVolume")
}
