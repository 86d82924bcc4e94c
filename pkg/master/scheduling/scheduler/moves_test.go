package scheduler_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// movingWorld has three instances on node 0, and a plan that moves them to node 1. Their upgrade
// strategy would let all of them stop at once.
func movingWorld(t *testing.T, goal state.MoveGoal) *world {
	w := newWorld(t)
	w.addNodes(1, 4)
	w.define("/web", 3, `,"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":1}`)
	w.settle()
	w.must(state.PutNode{Node: node(1, 4)}, state.PutNode{Node: node(2, 4)})
	start := state.StartRebalance{Close: []dcos.NodeID{nodeID(0)}}
	for _, k := range w.tasks("/web") {
		start.Moves = append(start.Moves, state.PlannedMove{Task: k.ID, To: nodeID(1), Goal: goal})
	}
	w.must(start)
	return w
}

// look lets the scheduler work for a while, and checks that /web keeps all its capacity.
func (w *world) look(d time.Duration) {
	for end := w.now.Add(d); ; w.now += 1000 {
		w.rest()
		if ready := slices.DeleteFunc(w.tasks("/web"), func(k *dcos.Task) bool { return !w.store.View().Ready(k.ID) }); len(ready) < 3 {
			w.fatal("only %d instances are ready", len(ready))
		}
		if w.now >= end {
			return
		}
	}
}

// planEnds checks how the plan ends once agents work, and on which nodes /web runs then.
func (w *world) planEnds(made uint32, why string, nodes ...int) {
	for range 20 {
		w.look(0)
		w.work()
	}
	v := w.store.View()
	var on []dcos.NodeID
	for _, k := range w.tasks("/web") {
		on = append(on, k.Node)
	}
	first := slices.Collect(v.Moves(0))[0]
	if p := v.Rebalance(); p.Running() || p.Made != made || !strings.Contains(first.Why, why) ||
		!slices.EqualFunc(on, nodes, func(id dcos.NodeID, i int) bool { return id == nodeID(i) }) {
		w.fatal("%+v, %+v, on %v", p, first, on)
	}
	if n, _ := v.Node(nodeID(0)); n.Schedulable() == (made == 3) {
		w.fatal("after %d moves the node to be emptied is %+v", made, n)
	}
}

func TestAMoveStartsTheNewInstanceFirstUnderEveryLeader(t *testing.T) {
	t.Parallel()
	w := movingWorld(t, state.MovePack)
	w.look(5 * time.Second)
	why, _ := scheduler.Explain(w.store.View(), "/web", w.now)
	if len(w.tasks("/web")) != 4 || !strings.Contains(why.Summary, "rebalancing moves it from host-0 to host-1 to empty its node") {
		t.Fatal(why.Summary)
	}
	for range 3 {
		w.core.Reset()
		w.look(0)
		w.work()
	}
	w.planEnds(3, "", 1, 1, 1)
}

func TestACancelledPlanKeepsWhatHasMovedAndStopsWhatIsStarting(t *testing.T) {
	t.Parallel()
	for ready, nodes := range [][]int{{0, 0, 0}, {0, 0, 1}} {
		w := movingWorld(t, state.MoveEmpty)
		if w.look(0); ready == 1 {
			w.work()
		}
		w.must(state.CancelRebalance{Plan: 1})
		w.planEnds(uint32(ready), []string{"cancelled", ""}[ready], nodes...)
	}
}

func TestAMoveIsGivenUpIfItsNewInstanceFailsOrHangs(t *testing.T) {
	t.Parallel()
	w := movingWorld(t, state.MovePack)
	w.look(0)
	w.report(w.tasks("/web")[3], dcos.TaskFailed)
	w.planEnds(0, "its new instance ended", 0, 0, 0)

	w = movingWorld(t, state.MovePack)
	w.look(app.MoveDeadline + time.Second)
	w.planEnds(0, "not all ready after 10m", 0, 0, 0)
}

func TestAMoveWhoseTargetIsGoneIsSkippedUnlessItsNodeMustBeEmptied(t *testing.T) {
	t.Parallel()
	w := movingWorld(t, state.MovePack)
	w.must(state.DeactivateNode{Node: nodeID(1)})
	w.look(app.MovePatience + time.Second)
	w.planEnds(0, "cannot take it", 0, 0, 0)

	w = movingWorld(t, state.MoveEmpty)
	w.must(state.DeactivateNode{Node: nodeID(1)})
	w.planEnds(3, "", 2, 2, 2)
}

func TestADeploymentEndsTheMovesOfItsApp(t *testing.T) {
	t.Parallel()
	w := movingWorld(t, state.MovePack)
	w.look(0)
	w.define("/web", 3, `,"env":{"A":"b"}`)
	w.settle()
	if p := w.store.View().Rebalance(); p.Running() || w.count("/web", dcos.TaskRunning) != 3 {
		t.Errorf("%+v", p)
	}
}

func TestAMoveWaitsForTheRoomThatAnEarlierOneLeaves(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for i, id := range []string{"/first", "/second"} {
		w.must(state.PutNode{Node: node(i, 1)})
		w.define(id, 1, "")
		w.settle()
	}
	w.must(state.PutNode{Node: node(2, 1)}, state.StartRebalance{Moves: []state.PlannedMove{
		{Task: w.tasks("/first")[0].ID, To: nodeID(2), Goal: state.MoveRoom}, {Task: w.tasks("/second")[0].ID, To: nodeID(0), Goal: state.MovePack},
	}})
	for range 6 {
		w.rest()
		w.now = w.now.Add(2 * app.MovePatience) // slow tasks are no reason to skip what waits for them
		w.rest()
		w.work()
	}
	if p := w.store.View().Rebalance(); p.Made != 2 || w.tasks("/second")[0].Node != nodeID(0) {
		t.Errorf("%+v", p)
	}
}

func TestAMoveOrADrainGoesOnWhenASilentNodeAnswersAgain(t *testing.T) {
	t.Parallel()
	for _, drain := range []bool{false, true} {
		w := newWorld(t)
		w.addNodes(1, 4)
		w.define("/web", 1, "")
		w.settle()
		old := w.tasks("/web")[0].ID
		w.must(state.PutNode{Node: node(1, 4)})
		if drain {
			w.must(state.DrainNode{Node: nodeID(0)})
		} else {
			w.must(state.StartRebalance{Moves: []state.PlannedMove{{Task: old, To: nodeID(1), Goal: state.MoveRelieve}}})
		}
		w.rest()
		w.work()
		w.must(state.SetNodeState{Node: nodeID(1), Boot: "boot", State: dcos.NodeSuspect})
		if w.rest(); !w.store.View().Stays(old) {
			t.Errorf("drain %v: the old instance is stopped while the new one's node is silent", drain)
		}
		w.must(state.PutNode{Node: node(1, 4)})
		if w.rest(); w.store.View().Stays(old) {
			t.Errorf("drain %v: the old instance still runs", drain)
		}
	}
}

func TestAMoveEndsWhenAutoscalingLeavesNoRoomForAnAdditionalInstance(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 4)
	w.define("/web", 1, `,"autoscale":{"min":1,"max":4,"cpu":50},"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":0}`)
	w.settle()
	w.must(state.PutNode{Node: node(1, 4)}, state.StartRebalance{Moves: []state.PlannedMove{{Task: w.tasks("/web")[0].ID, To: nodeID(1), Goal: state.MoveRelieve}}})
	w.rest()
	row, _ := w.store.View().App("/web")
	w.must(state.ScaleApp{App: "/web", Version: row.App.Version, From: 1, To: 4, Cause: dcos.ScaleCPU, Why: "busy"})
	for range 5 {
		w.rest()
		w.work()
	}
	if p := w.store.View().Rebalance(); p.Running() || w.count("/web", dcos.TaskRunning) != 4 {
		t.Errorf("%+v", p)
	}
}

func TestAMoveKeepsItsOldInstanceIfTheNewOneIsDrainedBeforeItRuns(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 4)
	w.define("/web", 1, "")
	w.settle()
	old := w.tasks("/web")[0].ID
	w.must(state.PutNode{Node: node(1, 4)}, state.StartRebalance{Moves: []state.PlannedMove{{Task: old, To: nodeID(1), Goal: state.MoveRelieve}}})
	w.rest()
	w.must(state.SetNodeState{Node: nodeID(0), Boot: "boot", State: dcos.NodeSuspect}, state.DrainNode{Node: nodeID(1)})
	if w.rest(); !w.store.View().Stays(old) {
		t.Error("the only instance that runs is stopped")
	}
}
