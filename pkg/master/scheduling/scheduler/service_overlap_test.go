package scheduler_test

import (
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// until lets the scheduler and the agents work in turn until a step is under way.
func (w *serviceWorld) until(step string) {
	w.t.Helper()
	for range 100 {
		w.rest()
		for _, p := range w.status().Plans {
			for _, ph := range p.Phases {
				for _, st := range ph.Steps {
					if st.Name == step && st.State == service.StateStarting {
						return
					}
				}
			}
		}
		w.agents()
	}
	w.t.Fatalf("step %s never begins: %+v", step, w.status())
}

func TestInstanceThatHasBegunToLeaveIsRemovedBeforeANewerConfigurationNeedsIt(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	before := w.tasksOfRing()
	w.do(service.Configure(w.store.View(), ringID, ringConfig(2, "one"), nil))
	w.until("node-2:[leave]")
	w.do(service.Configure(w.store.View(), ringID, ringConfig(3, "one"), nil))
	w.settleService()
	w.wantRunning(3)
	if want := []string{"leave@node-2", "cleanup@node-0", "cleanup@node-1"}; !slices.Equal(w.ran, want) {
		t.Errorf("ran %v, want %v", w.ran, want)
	}
	if after := w.tasksOfRing(); after[0] != before[0] || after[1] != before[1] || after[2] == before[2] {
		t.Errorf("tasks %v, then %v", before, after)
	}
	for v := range w.store.View().Volumes() {
		if !v.Dropped && v.Task == "" {
			t.Errorf("volume %s is left", v.ID)
		}
	}
}

func TestInstanceOnASilentMachineIsNotStoppedWhileAnotherOneIsDown(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	all := w.status().Instances
	w.must(state.SetNodeState{Node: all[0].Node, Boot: "boot", State: dcos.NodeSuspect, Why: "silent"})
	w.lose(all[1].Node)
	w.do(service.RestartPod(w.store.View(), ringID, "node-0"))
	w.rest()
	if k, _ := w.store.View().Task(all[0].Task); k.Goal != dcos.GoalRun {
		t.Error("node-0 was stopped, but node-1 is down and node-0 may work")
	}
}

func TestRetryOfAStepLeavesTheOthersAlone(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	w.failed["cleanup"] = 2
	w.do(service.StartPlan(w.store.View(), ringID, "backup", map[string]string{"bucket": "b"}))
	w.settleService()
	w.do(service.Control(w.store.View(), ringID, service.Retry, "backup", "save", "node-0"))
	w.until("node-1:[cleanup]")
	w.do(service.Control(w.store.View(), ringID, service.Retry, "backup", "save", "node-1")) // it is under way
	w.settleService()
	if want := []string{"cleanup@node-0", "cleanup@node-0", "cleanup@node-0", "cleanup@node-1", "cleanup@node-2"}; !slices.Equal(w.ran, want) {
		t.Errorf("ran %v, want %v", w.ran, want)
	}
}

func TestPlansForAnInstanceThatIsRemovedEnd(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	w.do(service.Configure(w.store.View(), ringID, ringConfig(2, "one"), nil))
	w.until("node-2:[leave]")
	w.do(service.RestartPod(w.store.View(), ringID, "node-2"))
	w.do(service.ReplacePod(w.store.View(), ringID, "node-2"))
	w.settleService()
	w.wantRunning(2)
	for _, p := range w.status().Plans {
		if p.EndedAt == 0 {
			t.Errorf("plan %+v has not ended", p)
		}
	}
}

func TestATaskFromBeforeAReplacementGetsNoEmptyVolumes(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.install(3)
	const id = ringID + "/node-1"
	first := w.tasks(id)[0]
	w.world.report(first, dcos.TaskFailed)
	w.lose(first.Node)
	w.settleService()
	waits := w.tasks(id)[0]
	if waits.State != dcos.TaskWaiting {
		t.Fatalf("%+v does not wait for its machine", waits)
	}
	w.do(service.ReplacePod(w.store.View(), ringID, "node-1"))
	w.turn()
	// The scheduler finds new room, and sees the replacement before it is told of it.
	late := w.changes
	w.changes = nil
	w.must(state.PutNode{Node: node(4, 4)})
	w.turn()
	if k, _ := w.store.View().Task(waits.ID); k.Live() {
		t.Fatalf("it starts on %s without knowing whom it replaces", k.Node)
	}
	w.changes = append(late, w.changes...)
	w.settleService()
	w.wantRunning(3)
}

func TestANewLeaderWhoseClockIsAheadDoesNotHoldUpUpdates(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 3)
	w.install(2)
	w.core.Reset()
	w.behind = -time.Hour
	w.rest()
	w.now = w.now.Add(time.Second)
	w.do(service.Configure(w.store.View(), ringID, ringConfig(2, "two"), nil))
	if w.settleService(); w.row().Deployed != w.row().Target {
		t.Errorf("%+v", w.status())
	}
}
