package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// instance returns the definition of an instance of the service /ring with a volume.
func (w *world) instance(i int) dcos.App {
	a, err := app.Parse([]byte(fmt.Sprintf(`{"id":"/ring/node-%d","cmd":"serve","cpus":1,"mem":10%s}`, i, withData)))
	if err != nil {
		w.fatal("parse: %v", err)
	}
	a.Member = &dcos.Member{Service: "/ring", Pod: "node", Index: uint32(i), Config: 1}
	a.Unreachable = dcos.Unreachable{Disabled: true}
	return a
}

// ring creates instances without their service, so that nobody takes care of them.
func (w *world) ring(instances int) {
	var cmds []state.Command
	for i := range instances {
		cmds = append(cmds, state.PutApp{App: w.instance(i)})
	}
	w.must(cmds...)
}

// machines returns the nodes of the live tasks of /ring. No two of them may share one.
func (w *world) machines() map[dcos.NodeID]dcos.AppID {
	at := make(map[dcos.NodeID]dcos.AppID)
	for row := range w.store.View().Members("/ring") {
		for _, t := range w.tasks(row.App.ID) {
			if !t.Live() {
				continue
			}
			if other, taken := at[t.Node]; taken {
				w.fatal("%s and %s are both on %s", other, t.App, t.Node)
			}
			at[t.Node] = t.App
		}
	}
	return at
}

func TestInstancesOfAServiceNeverShareAMachine(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 8)
	w.ring(4) // all in one batch
	w.rest()
	w.work()
	if n := len(w.machines()); n != 3 {
		t.Fatalf("%d instances run on 3 nodes", n)
	}
	var waiting dcos.AppID
	for row := range w.store.View().Members("/ring") {
		if w.count(row.App.ID, dcos.TaskWaiting) == 1 {
			waiting = row.App.ID
		}
	}
	why, err := scheduler.Explain(w.store.View(), waiting, w.now)
	if err != nil || !strings.Contains(why.Summary, "another instance of /ring runs there") || !strings.Contains(why.Summary, "add a node") {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	w.must(state.PutNode{Node: node(3, 8)})
	w.settle()
	if n := len(w.machines()); n != 4 {
		t.Errorf("%d instances run on 4 nodes", n)
	}
}

func TestInstancesOfAServiceSpreadOverZones(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(9, 8) // in three zones
	for i := range 3 {
		if i == 0 {
			w.ring(1)
		} else {
			w.must(state.PutApp{App: w.instance(i)})
		}
		w.settle()
	}
	zones := make(map[string]bool)
	for id := range w.machines() {
		n, _ := w.store.View().Node(id)
		zones[n.Zone] = true
	}
	if len(zones) != 3 {
		t.Errorf("three instances are in the zones %v", zones)
	}
}

// The place of an instance that does not run at the moment is not given to another.
func TestInstanceKeepsItsMachineWhileItIsDown(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 8)
	w.ring(2)
	w.settle()
	k := w.runningOf("/ring/node-0")[0]
	w.report(k, dcos.TaskFailed)
	w.must(state.DrainNode{Node: k.Node})
	w.must(state.PutApp{App: w.instance(2)})
	w.rest()
	if n := w.count("/ring/node-2", dcos.TaskWaiting); n != 1 {
		t.Errorf("%d new instances wait", n)
	}
	w.must(state.ActivateNode{Node: k.Node})
	w.now += 10_000 // the app is held back after its failure
	w.rest()
	w.work()
	if again := w.runningOf("/ring/node-0"); len(again) != 1 || again[0].Node != k.Node {
		t.Errorf("it came back as %+v", again)
	}
	w.machines()
}

func TestReplacedInstanceStartsElsewhereWithNewVolumes(t *testing.T) {
	t.Parallel()
	for _, lost := range []bool{false, true} {
		w := newWorld(t)
		w.addNodes(3, 8)
		w.ring(2)
		w.settle()
		old, other := w.runningOf("/ring/node-0")[0], w.runningOf("/ring/node-1")[0]
		if lost {
			w.lose(old.Node)
			w.rest()
			if now, _ := w.store.View().Task(old.ID); now.Unreachable == 0 || !now.Live() {
				t.Fatalf("the scheduler has given up an instance of a service: %+v", now)
			}
		}
		a := w.instance(0)
		a.Member.Fresh = old.Epoch
		w.must(state.PutApp{App: a, Force: true})
		for range 6 {
			w.rest()
			w.work()
		}
		now := w.runningOf("/ring/node-0")
		if len(now) != 1 || now[0].Node == old.Node || now[0].Node == other.Node || now[0].Hold.Volumes[0] == old.Hold.Volumes[0] {
			t.Errorf("lost %t: it runs as %+v, before as %+v", lost, now, old)
		}
		w.must(state.DropVolume{ID: old.Hold.Volumes[0]})
		w.report(now[0], dcos.TaskFailed)
		w.settle()
		if again := w.runningOf("/ring/node-0")[0]; again.Hold.Volumes[0] != now[0].Hold.Volumes[0] {
			t.Errorf("lost %t: after a failure it has other volumes", lost)
		}
	}
}

func TestInstanceNeverStartsEmptyBecauseItsVolumesAreTooSmall(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 8)
	w.ring(1)
	w.settle()
	a := w.instance(0)
	a.Container.Volumes[0].Persistent = &dcos.PersistentVolume{Size: 200_000}
	w.must(state.PutApp{App: a})
	w.settle()
	all := w.volumes()
	if k := w.runningOf(a.ID)[0]; len(all) != 1 || all[k.Hold.Volumes[0]].Size != 200_000 {
		t.Errorf("volumes: %v", all)
	}
}
