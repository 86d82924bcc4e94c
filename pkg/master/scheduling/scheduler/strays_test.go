package scheduler_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestASoleWriterWaitsForALostTaskThatSharedItsVolume(t *testing.T) {
	t.Parallel()
	const volume = `,"container":{"type":"DOCKER","docker":{"image":"web","parameters":[{"key":"stop-timeout","value":"100"}]},"volumes":[{"containerPath":"/data","mode":"RW",
		"external":{"name":"files","shared":%t,"options":{"dvdi/driver":"nas"}}}]}`
	join := func(i int) state.PutNode {
		n := node(i, 4)
		n.Drivers = []string{"nas"}
		return state.PutNode{Node: n}
	}
	for name, end := range map[string]func(*world){
		"is removed": func(w *world) { w.must(state.RetireNode{Node: nodeID(0), Gone: true}) },
		"reboots": func(w *world) {
			again := join(0)
			again.Node.Boot = "next"
			w.must(again)
		},
		"returns": func(w *world) {
			w.must(join(0))
			w.pass(150 * time.Second)
			w.whyHas("/web", "which is stopping it")
			w.pass(20 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.must(join(0))
			w.define("/web", 1, fmt.Sprintf(volume, true))
			w.settle()
			w.must(join(1))
			w.lose(nodeID(0))
			w.settle()
			w.define("/web", 1, fmt.Sprintf(volume, false))
			for range 10 {
				w.pass(time.Minute)
				w.work()
			}
			if w.whyHas("/web", "--gone"); w.count("/web", dcos.TaskWaiting) != 1 {
				t.Fatal("the sole writer does not wait")
			}
			if got := roster.Begin(roster.Policy{DeadAgent: time.Minute}, time.Time{}).Retirements(w.store.View(), w.now.Std()); got != nil {
				t.Errorf("silence ends the wait: %v", got)
			}
			end(w)
			w.settle()
		})
	}
}
