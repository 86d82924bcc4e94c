package scheduler_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	jobs "github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// rankedApp returns an app with a priority, whose instances need some CPUs each.
func (w *world) rankedApp(id string, p dcos.Priority, instances int, cpus int64, more string) dcos.App {
	a := w.parse(id, instances, more)
	a.Priority, a.Need.CPUs = p, resource.Whole(cpus)
	return a
}

// rank defines such an app, and gives the scheduler the time to make room for it.
func (w *world) rank(id string, p dcos.Priority, instances int, cpus int64, more string) {
	w.must(state.PutApp{App: w.rankedApp(id, p, instances, cpus, more), Force: true})
	w.pass(time.Second)
}

// expectVictims compares the numbers of displaced tasks that have not ended yet, by app.
func (w *world) expectVictims(want map[dcos.AppID]int) {
	got := map[dcos.AppID]int{}
	for _, k := range w.victims() {
		got[k.App]++
	}
	if !maps.Equal(got, want) {
		w.fatal("victims %v, want %v", got, want)
	}
}

func (w *world) victims() []*dcos.Task {
	return slices.DeleteFunc(slices.Collect(w.store.View().Tasks()), func(k *dcos.Task) bool { return !k.Live() || k.Reason != dcos.ReasonDisplaced })
}

// obey lets agents and scheduler work for a while, and then compares the running tasks by app.
func (w *world) obey(want map[dcos.AppID]int) {
	for range 5 {
		w.work()
		w.pass(2 * time.Second)
	}
	for id, n := range want {
		if got := w.count(id, dcos.TaskRunning); got != n {
			w.fatal("%s has %d running tasks, want %d: %s", id, got, n, w.why(id).Summary)
		}
	}
	if left := slices.Collect(w.store.View().AllAwaiting()); len(left)+len(w.victims()) > 0 {
		w.fatal("%d claims and %d victims are left", len(left), len(w.victims()))
	}
}

func (w *world) why(id dcos.AppID) scheduler.Why {
	why, err := scheduler.Explain(w.store.View(), id, w.now)
	if err != nil {
		w.fatal("explain: %v", err)
	}
	return why
}

func onHost(i int) string { return fmt.Sprintf(`,"constraints":[["@hostname","IS","host-%d"]]`, i) }

func TestEfficiencyDisplacesTheFewestOfTheLeastImportant(t *testing.T) {
	t.Parallel()
	type resident struct {
		id        string
		priority  dcos.Priority
		instances int
		cpus      int64
		more      string
	}
	const low, normal, high = dcos.PriorityLow, dcos.PriorityNormal, dcos.PriorityHigh
	const port = `,"portDefinitions":[{"port":31500}],"requirePorts":true`
	for name, c := range map[string]struct {
		there []resident
		cpus  int64
		more  string
		want  map[dcos.AppID]int
	}{
		"one large rather than two small": {
			[]resident{{"/small", low, 4, 1, onHost(0)}, {"/large", low, 2, 2, onHost(1)}}, 2, "", map[dcos.AppID]int{"/large": 1},
		},
		"two low rather than one normal": {
			[]resident{{"/small", low, 4, 1, onHost(0)}, {"/large", normal, 2, 2, onHost(1)}}, 2, "", map[dcos.AppID]int{"/small": 2},
		},
		"the smallest that is enough": {
			[]resident{{"/one", low, 1, 1, onHost(0)}, {"/three", low, 1, 3, onHost(0)}, {"/peer", high, 1, 4, onHost(1)}}, 1, "", map[dcos.AppID]int{"/one": 1},
		},
		"no low one that does not help": {
			[]resident{{"/one", low, 1, 1, onHost(0)}, {"/three", normal, 1, 3, onHost(0)}, {"/peer", high, 1, 4, onHost(1)}}, 3, "", map[dcos.AppID]int{"/three": 1},
		},
		"only where its constraints allow": {
			[]resident{{"/low", low, 1, 4, onHost(0)}, {"/web", normal, 1, 4, onHost(1)}}, 1, onHost(1), map[dcos.AppID]int{"/web": 1},
		},
		"whoever has its port": {
			[]resident{{"/proxy", low, 2, 1, port}, {"/other", low, 2, 2, ""}}, 1, port, map[dcos.AppID]int{"/proxy": 1},
		},
		"as a new instance with volumes": {
			[]resident{{"/low", low, 2, 4, ""}}, 2, withData, map[dcos.AppID]int{"/low": 1},
		},
		"nobody if there is room": {[]resident{{"/low", low, 7, 1, ""}}, 1, "", nil},
		"nobody of its own rank":  {[]resident{{"/peer", high, 8, 1, ""}}, 1, "", nil},
		"nobody with volumes":     {[]resident{{"/db", low, 2, 4, withData}}, 1, "", nil},
		"nobody if it would still not fit": {
			[]resident{{"/low", low, 2, 2, `,"constraints":[["@hostname","UNIQUE"]]`}, {"/peer", high, 2, 2, ""}}, 3, "", nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.addNodes(2, 4)
			running := map[dcos.AppID]int{}
			for _, r := range c.there {
				w.rank(r.id, r.priority, r.instances, r.cpus, r.more)
				running[dcos.AppID(r.id)] = r.instances
			}
			w.obey(running)
			w.rank("/urgent", high, 1, c.cpus, c.more)
			w.expectVictims(c.want)
			if c.want != nil {
				w.obey(map[dcos.AppID]int{"/urgent": 1})
			}
		})
	}
}

func TestFreedRoomIsKeptUntilTheLastVictimHasEnded(t *testing.T) {
	t.Parallel()
	w := jobWorld(t, 4)
	w.rank("/batch", dcos.PriorityLow, 4, 1, "")
	w.obey(nil)
	w.rank("/web", dcos.PriorityNormal, 1, 3, "")
	w.expectWords([]string{w.why("/web").Summary}, "room is kept for them on host-0; they start after the end of 3 tasks of /batch (priority low)")
	w.expectWords([]string{w.why("/batch").Summary}, "3 stopping: displaced by /web, whose priority is normal, on host-0")
	w.report(w.victims()[0], dcos.TaskKilled)

	// A new leader with a restored state knows of the claim, and Apply defends it.
	var snapshot bytes.Buffer
	before := w.store.View().Hash()
	if err := w.store.View().WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	restored, err := state.Restore(&snapshot)
	if err != nil || restored.View().Hash() != before {
		t.Fatalf("restore: %v", err)
	}
	w.store, w.changes = restored, nil
	w.core.Reset()
	w.rank("/thief", dcos.PriorityLow, 1, 1, "")
	if w.count("/thief", dcos.TaskWaiting) != 1 || w.count("/batch", dcos.TaskWaiting) != 1 {
		t.Fatalf("the freed CPU was given away: %s", w.why("/thief").Summary)
	}
	theft := w.apply(state.Place{Items: []state.Placement{{Task: w.tasks("/thief")[0].ID, Node: nodeID(0), Ports: []uint16{31999}}}})
	if errs := theft.Items[0].Errs; len(errs) == 0 || !errors.Is(errs[0], dcos.ErrExhausted) {
		t.Fatalf("a placement in the room that is kept: %v", errs)
	}
	w.expectVictims(map[dcos.AppID]int{"/batch": 2})
	w.obey(map[dcos.AppID]int{"/web": 1, "/batch": 1, "/thief": 0})
	if why := w.why("/batch"); why.Failures > 0 || why.LastFailure != nil {
		t.Errorf("displacement counts as a failure: %+v", why)
	}
	w.expectWords([]string{w.why("/batch").Yielded}, "counts as no failure: displaced by /web")
}

func TestTheRoomOfOneVictimServesSeveralTasks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(3, 4)
	w.rank("/batch", dcos.PriorityLow, 3, 4, "")
	w.obey(nil)
	w.rank("/web", dcos.PriorityHigh, 4, 1, "")
	w.expectVictims(map[dcos.AppID]int{"/batch": 1})
	w.obey(map[dcos.AppID]int{"/web": 4, "/batch": 2})
	w.rank("/agent", dcos.PriorityCritical, 3, 1, `,"constraints":[["@hostname","UNIQUE"]]`)
	w.expectVictims(map[dcos.AppID]int{"/batch": 2, "/web": 1})
	w.obey(map[dcos.AppID]int{"/agent": 3, "/web": 4, "/batch": 0})
}

func TestAClaimEndsWithItsTaskOrItsNode(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		event state.Command
		want  map[dcos.AppID]int
	}{
		"app deleted":  {state.DeleteApp{App: "/web", Force: true}, map[dcos.AppID]int{"/batch": 1}},
		"node drained": {state.DrainNode{Node: nodeID(0)}, map[dcos.AppID]int{"/web": 0}},
		"node added":   {state.PutNode{Node: node(1, 2)}, map[dcos.AppID]int{"/web": 1, "/batch": 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := jobWorld(t, 4)
			w.rank("/batch", dcos.PriorityLow, 1, 4, "")
			w.obey(nil)
			w.rank("/web", dcos.PriorityHigh, 1, 2, "")
			w.must(c.event)
			if w.pass(time.Second); w.store.View().KeepsRoom(nodeID(0)) {
				t.Error("the room is still kept")
			}
			w.obey(c.want)
		})
	}
}

func TestAPriorityBreaksNoLimitAndNoGuarantee(t *testing.T) {
	t.Parallel()
	w := jobWorld(t, 8)
	w.must(state.PutRole{Role: "batch"}, state.PutRole{Role: "web"},
		state.PutQuota{Role: "batch", Quota: guaranteeOf(5)}, state.PutQuota{Role: "web", Quota: limitOf(2)})
	w.defineIn("batch", "/batch", 8, `,"priority":"low"`)
	w.obey(nil)
	w.defineIn("web", "/web", 6, `,"priority":"high"`)
	w.obey(map[dcos.AppID]int{"/web": 2, "/batch": 6})
	w.must(state.PutQuota{Role: "web", Quota: limitOf(8)})
	w.obey(map[dcos.AppID]int{"/web": 3, "/batch": 5})
	w.expectWords([]string{w.why("/web").Summary}, "even if all that may give way to its priority high did")
}

func TestWaitingWorkOfHigherPriorityIsServedFirst(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(state.PutRole{Role: "a"}, state.PutRole{Role: "b"})
	w.defineIn("a", "/low", 4, `,"priority":"low"`)
	w.defineIn("b", "/normal", 2, "")
	work := chore("/urgent", 3)
	work.Task.Priority, work.Task.Role = dcos.PriorityHigh, "b"
	id := w.startWork(work)
	w.addNodes(1, 4)
	w.pass(time.Second)
	w.expectVictims(nil)
	w.expectRun(id, dcos.RunActive, "")
	w.obey(map[dcos.AppID]int{"/normal": 1, "/low": 0})
}

func TestADryRunNamesTheVictims(t *testing.T) {
	t.Parallel()
	w := jobWorld(t, 4)
	w.rank("/batch", dcos.PriorityLow, 4, 1, "")
	w.obey(nil)
	o := w.try(state.PutApp{App: w.rankedApp("/web", dcos.PriorityNormal, 1, 2, "")}).Apps[0]
	if w.expectWords(o.Sentences(), "/web: it displaces 2 tasks of /batch (priority low)"); o.Started != 1 {
		t.Errorf("got %+v, want one task started", o)
	}
}

func (w *world) evict(k *dcos.Task) {
	w.seq++
	w.must(state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{
		{Task: k.ID, Epoch: k.Epoch, Seq: w.seq, State: dcos.TaskKilled, Reason: dcos.ReasonEvicted, Message: "evicted: memory is short"},
	}})
}

func TestEfficiencyEvictedJobsUseUpNoAttempt(t *testing.T) {
	t.Parallel()
	for retries, failure := range map[uint32]string{0: "TASK_FAILED", 2: "3 attempts failed"} {
		w := jobWorld(t, 4)
		work := chore("/nightly", 1)
		work.Task.Priority, work.Retry, work.MaxRetries = dcos.PriorityBestEffort, retries > 0, retries
		id := w.startWork(work)
		for range 5 {
			w.evict(w.placedTasks()[0])
			if w.rest(); len(w.placedTasks()) > 0 {
				t.Fatal("it was placed again before the agent could say what it lends")
			}
			w.pass(1100 * time.Millisecond)
		}
		w.expectWords(jobs.WhyRun(w.store.View(), w.runOf(id)), "uses up no retry: evicted: memory is short")
		for range retries + 1 {
			w.expectRun(id, dcos.RunActive, "")
			w.endTasks(dcos.TaskFailed)
			w.pass(3 * time.Second)
		}
		w.expectRun(id, dcos.RunFailed, failure)
	}
}

func TestAnEvictedInstanceStartsAgainAfterAMoment(t *testing.T) {
	t.Parallel()
	w := jobWorld(t, 4)
	w.rank("/crawler", dcos.PriorityBestEffort, 1, 1, "")
	for range 5 {
		w.evict(w.placedTasks()[0])
		if w.rest(); len(w.placedTasks()) > 0 {
			t.Fatal("it was placed again before the agent could say what it lends")
		}
		w.pass(1100 * time.Millisecond)
	}
	if why := w.why("/crawler"); why.Starting != 1 || why.Failures > 0 {
		t.Errorf("got %+v, want it starting without failures", why)
	}
}

func TestOnlyRunsThatMayBeRepeatedAreDisplaced(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		priority        dcos.Priority
		retry, givesWay bool
	}{{dcos.PriorityNormal, false, false}, {dcos.PriorityNormal, true, true}, {dcos.PriorityLow, false, true}} {
		w := jobWorld(t, 1)
		work := chore("/nightly", 1)
		work.Task.Priority, work.Retry = c.priority, c.retry
		id := w.startWork(work)
		w.rank("/web", dcos.PriorityHigh, 1, 1, "")
		if got := len(w.victims()) > 0; got != c.givesWay {
			t.Fatalf("%+v: displaced: %t", c, got)
		}
		w.obey(nil)
		w.must(state.DeleteApp{App: "/web", Force: true})
		w.obey(nil)
		w.endTasks(dcos.TaskFinished)
		w.expectRun(id, dcos.RunSucceeded, "")
	}
}

// BenchmarkDisplace is a dry run that makes room for 200 tasks among 100,000 on 5,000 nodes.
func BenchmarkDisplace(b *testing.B) {
	w := newWorld(b)
	w.addNodes(5000, 20)
	w.rank("/batch", dcos.PriorityLow, 100_000, 1, "")
	web := state.PutApp{App: w.rankedApp("/web", dcos.PriorityHigh, 200, 2, "")}
	for b.Loop() {
		if f, err := scheduler.Try(w.store.View(), w.now, web); err != nil || f.Apps[0].Started != 200 {
			b.Fatalf("got %+v, %v", f.Apps, err)
		}
	}
}

func TestDisplacementSparesWhatAnAppCannotDoWithout(t *testing.T) {
	t.Parallel()
	for more, want := range map[string]map[dcos.AppID]int{
		"": {"/many": 2, "/pair": 1}, `,"upgradeStrategy":{"minimumHealthCapacity":0.5,"maximumOverCapacity":1}`: {"/many": 3},
	} {
		for _, nodes := range []int{1, 8} {
			w := newWorld(t)
			w.addNodes(nodes, int64(8/nodes))
			w.rank("/many", dcos.PriorityLow, 6, 1, more)
			w.obey(map[dcos.AppID]int{"/many": 6})
			w.rank("/pair", dcos.PriorityLow, 2, 1, "") // the youngest
			w.obey(map[dcos.AppID]int{"/pair": 2})
			w.rank("/urgent", dcos.PriorityHigh, 3, 1, "")
			w.expectVictims(want)
		}
	}
}

func TestACrowdedNodeIsNotSurveyedForEachVictim(t *testing.T) {
	t.Parallel()
	const tasks = 200
	w, n := newWorld(t), node(0, tasks)
	n.Total.Mem = resource.Whole(1 << 20)
	w.must(state.PutNode{Node: n})
	w.rank("/small", dcos.PriorityLow, tasks, 1, "")
	w.settle()
	if victims, work := scheduler.Clear(w.store.View(), &n, resource.Set{CPUs: resource.Whole(tasks - 1)}); victims != tasks-1 || work > tasks*tasks*2/3 {
		t.Errorf("%d victims for a work of %d", victims, work)
	}
}
