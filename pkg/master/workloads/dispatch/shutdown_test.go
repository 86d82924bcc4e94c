package dispatch

import (
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestShutdownDrainsANodeUntilItsAgentWorksAgain(t *testing.T) {
	t.Parallel()
	drain := state.DrainNode{Node: "n1", Why: "a new disk"}
	for name, tt := range map[string]struct {
		level          uint64
		alone          bool
		before, during state.Command
		marked, stays  bool
	}{
		"as usual":                  {level: 5, marked: true},
		"the only node":             {level: 5, marked: true, alone: true},
		"before the upgrade's end":  {level: 4},
		"drained before":            {level: 5, before: drain, stays: true},
		"drained while it goes off": {level: 5, during: drain, marked: true, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRigAt(t, tt.level)
			if r.open(1, hello("n1")); !tt.alone {
				r.open(2, hello("n2"))
			}
			id := r.place("n1", 1)[0]
			r.report(1, r.status(id, 1, dcos.TaskRunning))
			r.later(time.Second)
			r.wantTask(id, dcos.TaskRunning)
			say := func(first state.Command, stage wire.Shutdown) (n *dcos.Node, stopped bool) {
				if first != nil {
					r.apply(first)
				}
				for range 2 {
					r.step(Got{Sess: 1, Msg: wire.Beat{Shutdown: stage}})
					r.settle()
				}
				k, _ := r.core.view.Task(id)
				return r.core.row("n1"), k.Goal == dcos.GoalStop
			}
			if n, stopped := say(tt.before, wire.ShutdownMove); n.ShutsDown() != tt.marked || stopped != tt.alone {
				t.Errorf("while tasks move, the drain is %+v, and the task is stopped: %t", n.Drain, stopped)
			}
			if _, stopped := say(tt.during, wire.ShutdownStop); !stopped {
				t.Error("the task that is left is not stopped")
			}
			if n, _ := say(nil, wire.ShutdownNone); n.Schedulable() == tt.stays || n.ShutsDown() {
				t.Errorf("afterwards the drain is %+v", n.Drain)
			}
		})
	}
}

// placeOwn places the task of a new app on n1.
func (r *rig) placeOwn(id dcos.AppID, change func(*dcos.App)) dcos.TaskID {
	r.t.Helper()
	row, _ := r.store.View().App("/a")
	a := dcos.App{ID: id, Cmd: "true", Instances: 1, Need: row.App.Need, Backoff: row.App.Backoff, Upgrade: row.App.Upgrade}
	change(&a)
	r.apply(state.AddTasks{App: id, Version: r.apply(state.PutApp{App: a}).Items[0].Version, Count: 1})
	task := slices.Collect(r.store.View().TasksOf(id))[0].ID
	r.apply(state.Place{Items: []state.Placement{{Task: task, Node: "n1"}}})
	return task
}

func once(a *dcos.App) { a.Once = true }

func TestShutdownStopsATaskAfterThoseThatMayNeedIt(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.open(1, hello("n1"))
	logs := r.placeOwn("/logs", func(a *dcos.App) { a.EveryNode = true })
	cache := r.placeOwn("/back/cache", func(*dcos.App) {})
	web := r.placeOwn("/web", func(a *dcos.App) { a.Dependencies = []dcos.AppID{"/back"} })
	run := r.placeOwn("/run", once)
	for i, id := range []dcos.TaskID{logs, cache, web, run} {
		r.report(1, r.status(id, uint64(1+i), dcos.TaskRunning))
	}
	for i, next := range []dcos.TaskID{web, cache, run, logs} {
		r.later(time.Second)
		r.clear()
		r.step(Got{Sess: 1, Msg: wire.Beat{Shutdown: wire.ShutdownStop}})
		r.settle()
		inTurn := sent[wire.BeatAck](r, 1)[0].InTurn
		for k := range r.store.View().TasksOn("n1") {
			if stopped := k.Goal == dcos.GoalStop; stopped != (k.ID == next && next != run) || slices.Contains(inTurn, k.ID) == (k.ID == run) {
				t.Errorf("in the turn of %s, %s is stopped: %t, and the agent is to spare %v", next, k.App, stopped, inTurn)
			}
		}
		r.report(1, r.status(next, uint64(10+i), dcos.TaskFinished))
	}
}

func TestARebootLosesOnlyTheRunsThatItMayHaveInterrupted(t *testing.T) {
	t.Parallel()
	for _, newLeader := range []bool{false, true} {
		for level, want := range map[uint64][2]dcos.TaskState{4: {dcos.TaskLost, dcos.TaskLost}, 5: {dcos.TaskFinished, dcos.TaskPlaced}} {
			r := newRigAt(t, level)
			r.open(1, hello("n1"))
			done, cut, unheard := r.ref(r.placeOwn("/done", once)), r.ref(r.placeOwn("/cut", once)), r.placeOwn("/unheard", once)
			if newLeader {
				r.lead(2)
			}
			late := r.placeOwn("/late", once)
			if r.step(Closed{Sess: 1}); !newLeader {
				want[1] = dcos.TaskLost // that session has carried it
			}
			done.State, cut.State = dcos.TaskFinished, dcos.TaskLost
			h := hello("n1", done, cut)
			h.Node.Boot = "next"
			r.settle()
			r.open(2, h)
			r.report(2, r.status(done.ID, 1, dcos.TaskFinished))
			r.later(time.Second)
			r.wantTask(done.ID, want[0])
			r.wantTask(late, want[1])
			r.wantTask(cut.ID, dcos.TaskLost)
			r.wantTask(unheard, dcos.TaskLost)
			if run := sent[wire.Assign](r, 2)[0].Run; want[1] == dcos.TaskPlaced && (len(run) != 1 || run[0].Task != late) {
				t.Errorf("the agent is to launch %+v", run)
			}
		}
	}
}
