package app_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func once(a *dcos.App) { a.Once = true }

func (w *world) end(s dcos.TaskState, why dcos.Reason) {
	t := w.live()[0]
	w.seq++
	w.must(state.TaskStatuses{Node: t.Node, Statuses: []dcos.Status{{Task: t.ID, Epoch: t.Epoch, Seq: w.seq, State: s, Reason: why}}})
}

func TestWhatRunsOnceIsStartedAgainOnlyIfItDidNotEndByItself(t *testing.T) {
	t.Parallel()
	for _, end := range []struct {
		state dcos.TaskState
		why   dcos.Reason
		again bool
	}{
		{dcos.TaskFinished, "", false},
		{dcos.TaskFailed, dcos.ReasonCommand, false},
		{dcos.TaskFailed, dcos.ReasonMemory, false},
		{dcos.TaskFailed, dcos.ReasonExitUnknown, true},
		{dcos.TaskFailed, dcos.ReasonLaunch, true},
		{dcos.TaskFailed, dcos.ReasonInvalid, true},
		{dcos.TaskKilled, dcos.ReasonAgentLost, true},
		{dcos.TaskLost, dcos.ReasonReboot, true},
	} {
		w := newWorld(t, 2)
		w.define(1, 1, once)
		w.settle()
		w.end(end.state, end.why)
		w.reconcile()
		tasks := 0
		for task := range w.store.View().TasksOf(web) {
			if tasks++; task.State.Terminal() == end.again {
				t.Errorf("%s %s: the newest task is %s, started again should be %t", end.state, end.why, task.State, end.again)
			}
		}
		if tasks != 1 {
			t.Errorf("%s %s: %d instances, want 1", end.state, end.why, tasks)
		}
	}
}

func TestADeploymentIsCompleteIfWhatRunsOnceEndsBeforeAnyoneSeesItRun(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	for revision := range 2 { // the first one scales, the second one restarts
		w.define(1, revision, once)
		w.reconcile()
		w.place(1)
		w.end(dcos.TaskFailed, dcos.ReasonCommand)
		w.reconcile()
		if d, deploying := w.store.View().DeploymentOf(web); deploying {
			t.Errorf("revision %d: the deployment %+v goes on", revision, d)
		}
		if n := len(w.live()); n != 0 {
			t.Errorf("revision %d: %d tasks are live, want 0", revision, n)
		}
	}
}
