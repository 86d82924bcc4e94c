package scheduler_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

const withData = `,"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":100}}]}`

func (w *world) volumes() map[dcos.VolumeID]*dcos.Volume {
	all := make(map[dcos.VolumeID]*dcos.Volume)
	for v := range w.store.View().Volumes() {
		all[v.ID] = v
	}
	return all
}

func (w *world) lose(n dcos.NodeID) {
	w.must(state.SetNodeState{Node: n, Boot: "boot", State: dcos.NodeLost, Why: "its machine does not answer"})
}

// runningOf returns an app's running tasks.
func (w *world) runningOf(id dcos.AppID) []*dcos.Task {
	var out []*dcos.Task
	for _, t := range w.tasks(id) {
		if t.State == dcos.TaskRunning {
			out = append(out, t)
		}
	}
	return out
}

func TestInstanceComesBackToItsVolumes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(4, 4)
	w.define("/db", 3, withData)
	w.settle()
	before := w.volumes()
	if len(before) != 3 {
		t.Fatalf("%d volumes, want 3", len(before))
	}
	same := func(what string) {
		t.Helper()
		w.settle()
		after := w.volumes()
		if len(after) != len(before) {
			t.Errorf("%s: %d volumes, want %d", what, len(after), len(before))
		}
		for _, k := range w.runningOf("/db") {
			v := before[k.Hold.Volumes[0]]
			if v == nil || v.Node != k.Node {
				t.Errorf("%s: %s runs on %s with %v", what, k.ID, k.Node, k.Hold)
			}
		}
	}
	// A failed task's instance gets its own.
	k := w.runningOf("/db")[1]
	own := k.Hold.Volumes[0]
	w.report(k, dcos.TaskFailed)
	same("failure")
	for _, next := range w.runningOf("/db") {
		if dcos.InstanceOf(next.ID) == dcos.InstanceOf(k.ID) && next.Hold.Volumes[0] != own {
			t.Errorf("the instance has %v, it had %s", next.Hold.Volumes, own)
		}
	}
	w.define("/db", 3, withData+`,"env":{"A":"1"}`)
	same("upgrade")
	w.must(state.RestartApp{App: "/db"})
	same("restart")
	w.define("/db", 0, withData+`,"env":{"A":"1"}`)
	same("scaled to nothing")
	w.define("/db", 3, withData+`,"env":{"A":"1"}`)
	same("scaled up")
	w.must(state.DeleteApp{App: "/db", Force: true})
	same("deleted")
	w.define("/db", 2, withData)
	same("created again")
	w.define("/db", 5, withData)
	w.settle()
	if got := len(w.volumes()); got != 5 {
		t.Errorf("%d volumes for 5 instances", got)
	}
}

// Two tasks never share a volume: an instance is replaced only after its end was
// reported.
func TestUpgradeHandsVolumesOverOneAfterTheOther(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 4)
	w.define("/db", 1, withData)
	w.settle()
	w.define("/db", 1, withData+`,"env":{"A":"1"}`)
	w.rest()
	if n := w.count("/db", dcos.TaskPlaced) + w.count("/db", dcos.TaskWaiting); n != 0 || len(w.runningOf("/db")) != 1 {
		t.Errorf("%d new tasks while the first is told to stop", n)
	}
	w.settle()
	if len(w.volumes()) != 1 {
		t.Errorf("volumes: %v", w.volumes())
	}
}

func TestWhyNamesTheVolumeOfATaskOnALostNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/db", 1, withData)
	w.settle()
	k := w.runningOf("/db")[0]
	w.lose(k.Node)
	w.rest()
	w.whyHas("/db", fmt.Sprintf("dcos volume destroy '%s' --gone", k.Hold.Volumes[0]))
}

func TestInstanceWaitsForItsNodeForever(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 4)
	w.define("/db", 1, withData)
	w.settle()
	k := w.runningOf("/db")[0]
	w.report(k, dcos.TaskFailed)
	w.lose(k.Node)
	w.now = w.now.Add(1000 * time.Hour)
	w.rest()
	if n := w.count("/db", dcos.TaskWaiting); n != 1 || len(w.volumes()) != 1 {
		t.Fatalf("%d wait, volumes %v", n, w.volumes())
	}
	why, err := scheduler.Explain(w.store.View(), "/db", w.now)
	if err != nil || !strings.Contains(why.Summary, string(k.Hold.Volumes[0])) || !strings.Contains(why.Summary, "lost since") {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	w.must(state.PutNode{Node: node(0, 4)}, state.PutNode{Node: node(1, 4)}, state.PutNode{Node: node(2, 4)})
	w.settle()
	if again := w.runningOf("/db")[0]; again.Node != k.Node || again.Hold.Volumes[0] != k.Hold.Volumes[0] {
		t.Errorf("it came back on %s with %v", again.Node, again.Hold)
	}
}

func TestInstanceStartsAnewElsewhereAfterItsTimeout(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/db", 1, withData+`,"residency":{"taskLostBehavior":"RELAUNCH_AFTER_TIMEOUT","relaunchEscalationTimeoutSeconds":60}`)
	w.settle()
	k := w.runningOf("/db")[0]
	w.lose(k.Node)
	w.now = w.now.Add(59 * time.Second)
	w.rest()
	if n := w.count("/db", dcos.TaskPlaced); n != 0 {
		t.Fatal("it was placed before its time")
	}
	for range 5 {
		w.now = w.now.Add(10 * time.Second)
		w.rest()
	}
	w.work()
	w.rest()
	now := w.runningOf("/db")
	if len(now) != 1 || now[0].Node == k.Node || len(w.volumes()) != 2 {
		t.Errorf("running: %+v, volumes %v", now, w.volumes())
	}
}

// The order of the volumes' ids must not decide which of them the instance gets.
func TestWhoStartedAnewElsewhereKeepsItsNewerVolumes(t *testing.T) {
	t.Parallel()
	const relaunched = withData + `,"residency":{"taskLostBehavior":"RELAUNCH_AFTER_TIMEOUT","relaunchEscalationTimeoutSeconds":60}`
	again := map[string]func(w *world, k *dcos.Task){
		"failure": func(w *world, k *dcos.Task) { w.report(k, dcos.TaskFailed) },
		"restart": func(w *world, k *dcos.Task) { w.must(state.RestartApp{App: k.App}) },
	}
	for i := range 10 { // the order of the volumes depends on the app's id
		for _, upgraded := range []bool{false, true} {
			for how, next := range again {
				id := dcos.AppID(fmt.Sprint("/db", i))
				w := newWorld(t)
				w.addNodes(2, 4)
				w.define(string(id), 1, relaunched)
				w.settle()
				if upgraded { // then its volumes were created for an earlier instance
					w.must(state.RestartApp{App: id})
					w.settle()
				}
				old := w.runningOf(id)[0]
				w.lose(old.Node)
				w.now = w.now.Add(time.Minute)
				w.settle()
				n, _ := w.store.View().Node(old.Node)
				w.must(state.PutNode{Node: *n})
				w.settle()
				newer := w.runningOf(id)[0]
				if newer.Node == old.Node {
					t.Fatal("it did not start elsewhere")
				}
				next(w, newer)
				w.settle()
				if k := w.runningOf(id)[0]; k.ID == newer.ID || k.Hold.Volumes[0] != newer.Hold.Volumes[0] {
					t.Errorf("%s, %s, upgraded before: %t: it has %s, want %s", id, how, upgraded, k.Hold.Volumes[0], newer.Hold.Volumes[0])
				}
			}
		}
	}
}

func TestDrainedNodeKeepsVolumesAndTheirInstanceWaits(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	w.define("/db", 1, withData)
	w.settle()
	k := w.runningOf("/db")[0]
	w.must(state.DrainNode{Node: k.Node})
	for range 4 {
		w.rest()
		w.work()
	}
	w.rest()
	if n := w.count("/db", dcos.TaskWaiting); n != 1 || len(w.volumes()) != 1 {
		why, _ := scheduler.Explain(w.store.View(), "/db", w.now)
		t.Fatalf("%d wait, volumes %v: %+v", n, w.volumes(), why)
	}
	w.must(state.ActivateNode{Node: k.Node})
	w.settle()
	if again := w.runningOf("/db")[0]; again.Node != k.Node {
		t.Errorf("it came back on %s", again.Node)
	}
}

// Each batch fits into a log entry, which world.apply checks, and all instances are
// placed.
func TestManyResidentsArePlacedInSeveralBatches(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(20, 100)
	long := "/" + strings.Repeat("long-", 40) + "id"
	w.define(long, 700, withData)
	w.settle()
	if n := len(w.runningOf(dcos.AppID(long))); n != 700 || len(w.volumes()) != 700 {
		t.Errorf("%d run, with %d volumes", n, len(w.volumes()))
	}
	w.define(long, 700, withData+`,"env":{"A":"1"},"upgradeStrategy":{"minimumHealthCapacity":0,"maximumOverCapacity":0}`)
	w.settle()
	if n := len(w.volumes()); n != 700 {
		t.Errorf("%d volumes after an upgrade", n)
	}
}

func TestAStoppedAppReturnsOnItsOldestVolume(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(2, 4)
	scale := func(n int) {
		w.pass(time.Minute)
		w.define("/db", n, withData)
		w.pass(time.Second)
	}
	scale(1)
	w.settle()
	first := w.runningOf("/db")[0]
	scale(2)
	w.settle()
	scale(0)
	w.report(first, dcos.TaskKilled)
	w.pass(time.Second)
	w.settle()
	scale(1)
	w.settle()
	if got := w.runningOf("/db")[0].Hold.Volumes[0]; got != first.Hold.Volumes[0] {
		t.Errorf("it has %s, want %s", got, first.Hold.Volumes[0])
	}
}

// The new instance may be placed first, and get the home of the one that has failed.
func TestScalingUpWhileAnInstanceHasFailedHidesNoVolume(t *testing.T) {
	t.Parallel()
	for _, id := range []dcos.AppID{"/a", "/b", "/c", "/d", "/e", "/f"} { // the order of tasks depends on their ids
		w := newWorld(t)
		w.addNodes(2, 4)
		w.define(string(id), 1, withData)
		w.settle()
		w.report(w.runningOf(id)[0], dcos.TaskFailed)
		w.rest()
		w.define(string(id), 2, withData)
		w.settle()
		for _, k := range w.runningOf(id) {
			w.report(k, dcos.TaskFailed)
		}
		if w.settle(); len(w.runningOf(id)) != 2 || len(w.volumes()) != 2 {
			t.Errorf("%d instances of %s run, and there are %d volumes; want 2 of each", len(w.runningOf(id)), id, len(w.volumes()))
		}
	}
}
