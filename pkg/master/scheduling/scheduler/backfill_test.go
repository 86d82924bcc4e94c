package scheduler_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

func timed(w dcos.Work, d time.Duration) dcos.Work {
	w.TimeoutSeconds = int64(d.Seconds())
	return w
}

func inRole(w dcos.Work, role dcos.RoleID) dcos.Work {
	w.Task.Role = role
	return w
}

func TestLaterRunsPassOnlyIfTheyDoNotDelayTheFirst(t *testing.T) {
	w := jobWorld(t, 8)
	running := w.startWork(timed(chore("/running", 4), time.Hour))
	large := w.startWork(chore("/large", 7))
	beside := w.startWork(chore("/beside", 1)) // it takes what the large one leaves
	open := w.startWork(chore("/open", 1))
	long := w.startWork(timed(chore("/long", 1), 2*time.Hour))
	short := w.startWork(timed(chore("/short", 1), 30*time.Minute))
	for id, want := range map[dcos.RunID]int{large: 0, beside: 1, open: 0, long: 0, short: 1} {
		w.expectLive(id, want)
	}
	w.expectWords(w.whyRun(long), "kept for /large/"+string(large)+", which is before it in the queue; a run with a timeout of at most 59m59s would pass")
	w.define("/app", 1, "")
	if w.follow(); w.count("/app", dcos.TaskRunning) != 1 {
		t.Error("room is kept from an app")
	}
	w.must(state.DeleteApp{App: "/app"})
	w.follow()
	w.finish(short)
	w.finish(running)
	w.expectLive(large, 1)
}

func TestKeptRoomIsFreeAgainWhenItsRunLeavesTheQueue(t *testing.T) {
	for _, leave := range []func(dcos.RunID) state.Command{
		func(id dcos.RunID) state.Command { return state.StopRun{ID: id} },
		func(id dcos.RunID) state.Command { return state.SuspendRun{ID: id} },
	} {
		w := jobWorld(t, 2)
		w.startWork(chore("/running", 1))
		large := w.startWork(chore("/large", 2))
		small := w.startWork(chore("/small", 1))
		w.expectLive(small, 0)
		w.must(leave(large))
		w.rest()
		w.expectLive(small, 1)
	}
}

func TestNoRoomIsKeptForARunThatWaitsForSomethingElse(t *testing.T) {
	w := jobWorld(t, 4)
	w.define("/app", 1, "")
	w.settle()
	w.startWork(chore("/running", 1))
	w.startWork(chore("/beside-the-app", 4))
	w.startWork(gang(2, 1))
	secret := chore("/secret", 3)
	secret.Task.Secrets, secret.Task.SecretEnv = map[string]dcos.SecretRef{"s": {Source: "/missing"}}, map[string]string{"S": "s"}
	w.startWork(secret)
	w.expectLive(w.startWork(chore("/small", 2)), 1)
}

// stream keeps runs of some work waiting, each of which takes a time, until a run has started. It
// returns how long that took.
func (w *world) stream(work dcos.Work, takes time.Duration, until dcos.RunID, most time.Duration) time.Duration {
	began := w.now
	for w.runOf(until).Queued() {
		if w.now.Sub(began) > most {
			w.fatal("the run still waits after %s: %s", most, w.whyRun(until))
		}
		w.flow(work, takes)
	}
	return w.now.Sub(began)
}

// flow is one step of stream, and takes a twentieth of the time of a run.
func (w *world) flow(work dcos.Work, takes time.Duration) {
	waiting := 0
	for r := range w.store.View().ActiveRuns() {
		switch {
		case r.App != work.Task.ID+"/"+dcos.AppID(r.ID):
		case r.Queued():
			waiting++
		case w.now.Sub(r.StartedAt) >= takes:
			w.finish(r.ID)
		}
	}
	if waiting < 2 {
		w.startWork(work)
	}
	w.pass(takes / 20)
}

func TestKeptRoomDoesNotWanderAmongRunsWithoutTimeouts(t *testing.T) {
	w := newWorld(t)
	w.addNodes(8, 2)
	small := chore("/small", 1)
	for range 60 {
		w.flow(small, 4*time.Minute)
	}
	w.stream(small, 4*time.Minute, w.startWork(gang(3, 2)), 5*time.Minute)
}

func TestARunThatNeverEndsDoesNotHoldTheQueueForEver(t *testing.T) {
	w := newWorld(t)
	w.addNodes(2, 2)
	w.startWork(chore("/console", 1))
	small := chore("/small", 1)
	for range 20 {
		w.flow(small, time.Minute)
	}
	w.stream(small, time.Minute, w.startWork(chore("/large", 2)), 12*time.Minute)
}

func TestSmallRunsDoNotUseUpTheQuotaThatALargeOneWaitsFor(t *testing.T) {
	w := jobWorld(t, 100)
	w.must(state.PutRole{Role: "lab"}, state.PutQuota{Role: "lab", Quota: dcos.Quota{Limit: resource.Limit{CPUs: new(resource.Whole(4))}}})
	small := inRole(chore("/small", 1), "lab")
	for range 10 {
		w.flow(small, time.Minute)
	}
	large := w.startWork(inRole(chore("/large", 4), "lab"))
	w.expectLive(w.startWork(chore("/other", 96)), 1) // no room is kept meanwhile
	w.stream(small, time.Minute, large, 3*time.Minute)
}

func TestTheOldestRunStartsAlthoughAnotherRoleIsAlwaysBelowItsShare(t *testing.T) {
	w := jobWorld(t, 10)
	w.must(state.PutRole{Role: "lab"})
	w.define("/app", 6, "")
	w.settle()
	small := inRole(chore("/small", 1), "lab")
	for range 10 {
		w.flow(small, time.Minute)
	}
	if took := w.stream(small, time.Minute, w.startWork(chore("/large", 4)), scheduler.OverdueAfter+2*time.Minute); took < scheduler.OverdueAfter {
		t.Errorf("it went before the other role after %s already", took)
	}
}

func TestPastUseCountsAndFades(t *testing.T) {
	for _, c := range []struct {
		after time.Duration
		first dcos.RoleID
	}{{time.Hour, "modest"}, {5 * 24 * time.Hour, "busy"}} {
		w := jobWorld(t, 10)
		w.must(state.PutRole{Role: "busy"}, state.PutRole{Role: "modest"})
		w.define("/app", 1, `,"role":"modest"`)
		w.settle()
		earlier := w.startWork(inRole(chore("/earlier", 9), "busy"))
		w.pass(24 * time.Hour)
		w.finish(earlier)
		w.pass(c.after)
		blocker := w.startWork(chore("/blocker", 9))
		runs := map[dcos.RoleID]dcos.RunID{"busy": w.startWork(inRole(chore("/a", 9), "busy")), "modest": w.startWork(inRole(chore("/b", 9), "modest"))}
		w.finish(blocker)
		w.expectLive(runs[c.first], 1)
	}
}

func TestAnOutlookUsesTheLastSuccessOfAJobWithoutATimeout(t *testing.T) {
	w := jobWorld(t, 1)
	w.putJob("nightly", func(*dcos.Job) {})
	earlier := w.startRun(state.StartRun{Job: "nightly"})
	behind := w.startWork(chore("/behind", 1))
	app := w.runOf(behind).App
	w.expectWords(scheduler.Foresee(w.store.View(), w.now, app).Words(app), "its start is not known")
	w.must(state.StopRun{ID: behind})
	w.follow()
	w.pass(time.Hour)
	w.finish(earlier)
	w.startRun(state.StartRun{Job: "nightly"})
	app = w.runOf(w.startWork(chore("/behind", 1))).App
	if in := scheduler.Foresee(w.store.View(), w.now, "").Starts[app].Sub(w.now); (in - time.Hour).Abs() > time.Second {
		t.Errorf("it is expected to start in %s, want an hour", in)
	}
}

// While every run takes until its timeout, the one for which room is kept starts when it was expected
// to, whatever comes after it.
func TestNoLaterRunDelaysTheOneForWhichRoomIsKept(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newWorld(t)
		w.fatal = rt.Fatalf
		w.addNodes(rapid.IntRange(1, 5).Draw(rt, "nodes"), 4)
		promised := map[dcos.RunID]dcos.Time{}
		for range 25 {
			work := gang(rapid.Uint32Range(1, 4).Draw(rt, "members"), rapid.Int64Range(1, 4).Draw(rt, "cpus"))
			switch rapid.IntRange(0, 3).Draw(rt, "kind") {
			case 0:
				work.Gang.Apart = false
			case 1:
				work.Gang.Within = "@zone"
			case 2:
				work.Gang, work.Array = nil, nil
			}
			w.startWork(timed(work, time.Duration(rapid.IntRange(1, 6).Draw(rt, "minutes"))*time.Minute))
			if o := scheduler.Foresee(w.store.View(), w.now, ""); o.Kept != "" {
				row, _ := w.store.View().App(o.Kept)
				promised[row.App.Run.Run] = dcos.Earlier(promised[row.App.Run.Run], o.Starts[o.Kept])
			}
			for range rapid.IntRange(0, 3).Draw(rt, "pause") {
				w.pass(20 * time.Second)
				w.follow()
			}
		}
		for slices.ContainsFunc(slices.Collect(w.store.View().Tasks()), (*dcos.Task).Live) {
			w.pass(20 * time.Second)
			w.follow()
		}
		for id, at := range promised { // agents obey only every 20 s here
			if r := w.runOf(id); at == 0 || r.StartedAt == 0 || r.StartedAt.Sub(at) > 21*time.Second {
				rt.Fatalf("run %s was expected at %s, and started at %s", id, at, r.StartedAt)
			}
		}
	})
}

func TestSharesOfAGPUDoNotKeepItFromARunThatNeedsAllOfIt(t *testing.T) {
	w := newWorld(t)
	n := node(0, 16)
	n.Total.GPUs = 2
	w.must(state.PutNode{Node: n})
	small, members, large := chore("/small", 1), gang(5, 1), chore("/large", 1)
	small.Task.Need, members.Task.Need = small.Task.Need.WithGPUs(400), small.Task.Need.WithGPUs(400)
	members.Gang.Apart, large.Task.Need.GPUs = false, 2
	w.expectLive(w.startWork(members), 0) // the GPUs have room for two each
	for range 30 {
		w.flow(small, time.Minute)
	}
	id := w.startWork(large)
	w.expectLive(w.startWork(chore("/no-gpu", 1)), 1)
	w.stream(small, time.Minute, id, 3*time.Minute)
}

func TestRoomDoesNotStandEmptyForEverBecauseOfARunThatNeverEnds(t *testing.T) {
	w := newWorld(t)
	w.addNodes(2, 2)
	console := w.startWork(chore("/console", 1))
	large := w.startWork(gang(2, 2))
	small := w.startWork(chore("/small", 1))
	w.expectLive(small, 0)
	w.pass(10*time.Minute + time.Second)
	w.expectLive(small, 1)
	app := w.runOf(large).App
	w.expectWords(scheduler.Foresee(w.store.View(), w.now, app).Words(app), "no room is kept for it")
	w.finish(console)
	w.finish(small)
	w.expectLive(large, 2)
}

func TestALargeRunStartsAmongLongRunsWithoutTimeouts(t *testing.T) {
	for _, takes := range []time.Duration{15 * time.Minute, time.Hour, 81 * time.Minute, 24 * time.Hour} {
		w := newWorld(t)
		w.addNodes(4, 2)
		small := chore("/small", 1)
		for range 40 {
			w.flow(small, takes)
		}
		w.stream(small, takes, w.startWork(gang(4, 2)), 5*takes)
	}
}

func TestAGangKeepsItsPlaceBetweenTwoAttempts(t *testing.T) {
	for name, between := range map[string]func(*world, dcos.RunID) (gangGoesOn bool){
		"it is tried again": func(w *world, _ dcos.RunID) bool { w.follow(); w.pass(2 * time.Second); return true },
		"it is stopped":     func(w *world, id dcos.RunID) bool { w.must(state.StopRun{ID: id}); w.rest(); return false },
		"a member hangs":    func(w *world, _ dcos.RunID) bool { w.pass(2 * time.Minute); return false },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.addNodes(2, 2)
			work := gang(2, 2)
			work.Retry = true
			id := w.startWork(work)
			later := w.startWork(chore("/later", 1))
			w.follow()
			w.report(w.members(id)[0], dcos.TaskFailed)
			w.rest()
			if w.expectLive(later, 0); between(w, id) {
				w.expectLive(id, 2)
			} else {
				w.expectLive(later, 1)
			}
		})
	}
}
