package dispatch

import (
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
