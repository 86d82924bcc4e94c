package scheduler_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	jobs "github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// jobWorld returns a world with one node, at the beginning of a minute.
func jobWorld(t testing.TB, cpus int64) *world {
	w := newWorld(t)
	w.now += 40_000
	w.addNodes(1, cpus)
	return w
}

func chore(id dcos.AppID, cpus int64) dcos.Work {
	return dcos.Work{Task: dcos.App{ID: id, Cmd: "chore", Need: resource.Set{CPUs: resource.Whole(cpus)}}}
}

func (w *world) putJob(id dcos.JobID, change func(*dcos.Job)) *dcos.Job {
	j := dcos.Job{ID: id, Work: chore(id.Path(), 1)}
	change(&j)
	w.must(state.PutJob{Job: j})
	return &j
}

func everyFiveMinutes(j *dcos.Job) {
	j.Schedules = []dcos.Schedule{{ID: "s", Cron: "*/5 * * * *", StartingDeadlineSeconds: 60}}
}

func (w *world) startRun(c state.StartRun) dcos.RunID {
	c.ID = dcos.NewRunID(w.now, fmt.Sprint(w.seq))
	w.must(c)
	w.rest()
	return c.ID
}

func (w *world) startWork(work dcos.Work) dcos.RunID { return w.startRun(state.StartRun{Work: &work}) }

func (w *world) runOf(id dcos.RunID) *dcos.Run {
	r, _ := w.store.View().Run(id)
	return r
}

func (w *world) placedTasks() []*dcos.Task { return slices.Collect(w.store.View().TasksOn(nodeID(0))) }

// endTasks ends every task that has a node.
func (w *world) endTasks(s dcos.TaskState) {
	for _, k := range w.placedTasks() {
		w.report(k, s)
	}
	w.rest()
}

// pass lets time pass, and wakes the scheduler whenever it asks for that.
func (w *world) pass(d time.Duration) {
	end := w.now.Add(d)
	for wake := w.rest(); wake != 0 && wake <= end; wake = w.rest() {
		w.now = wake
	}
	w.now = max(w.now, end)
}

func (w *world) expectRun(id dcos.RunID, want dcos.RunState, failure string) {
	if r := w.runOf(id); r.State() != want || !strings.Contains(r.Failure(), failure) {
		w.fatal("the run is %s (%s), want %s (%s): %+v", r.State(), r.Failure(), want, failure, r)
	}
}

func (w *world) expectWords(lines []string, want string) {
	if !strings.Contains(strings.Join(lines, "\n"), want) {
		w.fatal("got %q, want %q in it", lines, want)
	}
}

func (w *world) activeRuns(id dcos.JobID) []*dcos.Run {
	return slices.Collect(w.store.View().ActiveRunsOf(id))
}

func TestARunTakesFourEntriesAndLeavesOnlyItsRow(t *testing.T) {
	w := jobWorld(t, 1)
	before := w.index
	id := w.startWork(chore("/run", 1))
	w.expectRun(id, dcos.RunActive, "")
	w.endTasks(dcos.TaskFinished)
	w.expectRun(id, dcos.RunSucceeded, "")
	v := w.store.View()
	if apps, tasks := slices.Collect(v.AllApps()), slices.Collect(v.Tasks()); w.index-before != 4 || len(apps)+len(tasks) > 0 {
		t.Errorf("%d entries have left %d apps and %d tasks", w.index-before, len(apps), len(tasks))
	}
}

func TestQueuedRunsStartOldestFirstAlsoUnderANewLeader(t *testing.T) {
	w := jobWorld(t, 4)
	huge := w.startWork(chore("/huge", 5)) // fits nowhere, and holds nobody up
	var want []dcos.RunID
	for i := range 600 {
		want = append(want, w.startWork(chore(dcos.AppID(fmt.Sprint("/r", 999-i)), int64(3+i%2))))
	}
	why, err := scheduler.Explain(w.store.View(), w.runOf(want[1]).App, w.now)
	if err != nil || len(why.Holds) != 1 || why.Holds[0].Cause != scheduler.CausePlacement {
		t.Errorf("a queued run is explained as %+v, %v", why, err)
	}
	for i, id := range want {
		if got := w.placedTasks(); len(got) != 1 || got[0].ID.Run() != id {
			t.Fatalf("turn %d goes to %v, want run %s", i, got, id)
		}
		if i%100 == 50 {
			w.core = scheduler.New()
		}
		w.endTasks(dcos.TaskFinished)
	}
	w.expectRun(huge, dcos.RunQueued, "")
}

func TestAnArrayRunsEachElementOnceWithinItsWindow(t *testing.T) {
	w := jobWorld(t, 100)
	w.putJob("sum", func(j *dcos.Job) { j.Work.Array = &dcos.Array{First: 1, Last: 2} })
	id := w.startRun(state.StartRun{Job: "sum", Array: &dcos.Array{First: 5, Last: 304, Parallel: 20}})
	seen, n := map[string]bool{}, node(0, 100)
	for range 15 {
		tasks := w.placedTasks()
		if rows := len(slices.Collect(w.store.View().Tasks())); len(tasks) != 20 || rows != 20 {
			t.Fatalf("%d tasks run, and %d have a row, want 20", len(tasks), rows)
		}
		for _, k := range tasks {
			row, _ := w.store.View().App(k.App)
			env := launch.New(row.App, k, &n).Env
			seen[env["DCOS_JOB_ID"]+" "+env["DCOS_RUN_ID"]+" "+env["DCOS_RUN_ATTEMPT"]+" "+env["DCOS_ARRAY_INDEX"]] = true
			if k.Ordinal == 7 {
				w.report(k, dcos.TaskFailed)
			}
		}
		w.endTasks(dcos.TaskFinished)
	}
	w.expectRun(id, dcos.RunFailed, "1 of 300 elements failed; element 7")
	if prefix := "sum " + string(id) + " 1 "; len(seen) != 300 || !seen[prefix+"5"] || !seen[prefix+"304"] || len(w.runOf(id).Tasks) != dcos.MaxRunTasks {
		t.Errorf("%d tasks are remembered of %v", len(w.runOf(id).Tasks), seen)
	}
}

func TestRetriesPauseLongerEachTimeUntilTheirLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		work   dcos.Work
		pauses []int // in seconds
	}{
		"never":    {dcos.Work{}, nil},
		"count":    {dcos.Work{Retry: true, MaxRetries: 5, MaxLaunchDelaySeconds: 6}, []int{1, 2, 4, 6, 6}},
		"deadline": {dcos.Work{Retry: true, DeadlineSeconds: 10}, []int{1, 2, 4, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			w := jobWorld(t, 1)
			tt.work.Task = chore("/run", 1).Task
			id := w.startWork(tt.work)
			for _, want := range tt.pauses {
				w.endTasks(dcos.TaskFailed)
				w.expectWords(jobs.WhyRun(w.store.View(), w.runOf(id)), "the next begins at")
				w.pass(time.Duration(want)*time.Second - 100*time.Millisecond)
				early := len(w.placedTasks())
				if w.pass(100 * time.Millisecond); early != 0 || len(w.placedTasks()) != 1 {
					t.Fatalf("no pause of %d seconds after the attempts %+v", want, w.runOf(id).Tasks)
				}
			}
			w.endTasks(dcos.TaskFailed)
			w.expectRun(id, dcos.RunFailed, "TASK_FAILED")
		})
	}
}

func TestATimeoutOrALapsedLeaseStopsARun(t *testing.T) {
	w := jobWorld(t, 2)
	slow, work := chore("/slow", 1), chore("/shell", 1)
	slow.TimeoutSeconds, slow.Retry = 5, true
	timed, leased := w.startWork(slow), w.startRun(state.StartRun{Work: &work, LeaseSeconds: 30})
	step := func(d time.Duration) { w.pass(d); w.work(); w.rest() }
	step(20 * time.Second)
	w.expectRun(timed, dcos.RunFailed, "its timeout of 5s")
	w.must(state.RenewRun{ID: leased})
	step(29 * time.Second)
	w.core, w.now = scheduler.New(), w.now.Add(time.Hour) // nobody could renew it meanwhile
	step(29 * time.Second)
	w.expectRun(leased, dcos.RunActive, "")
	step(2 * time.Second)
	w.expectRun(leased, dcos.RunFailed, "the command that started it is gone")
}

func TestADrainWaitsForARunUntilItsDeadline(t *testing.T) {
	w := jobWorld(t, 1)
	id := w.startWork(chore("/run", 1))
	w.work()
	w.addNodes(2, 1)
	w.must(state.DrainNode{Node: nodeID(0), Deadline: w.now.Add(time.Minute)})
	w.pass(59 * time.Second)
	if tasks := w.tasks(w.runOf(id).App); len(tasks) != 1 || tasks[0].Goal != dcos.GoalRun {
		t.Fatalf("before the deadline the run has the tasks %+v", tasks)
	}
	w.pass(2 * time.Second)
	w.work()
	w.rest()
	w.expectRun(id, dcos.RunFailed, "the deadline for draining its node")
}

func TestARunOnALostNodeFailsAndIsNotRepeated(t *testing.T) {
	w := jobWorld(t, 1)
	id := w.startWork(chore("/run", 1))
	w.addNodes(2, 1)
	w.must(state.SetNodeState{Node: nodeID(0), Boot: "boot", State: dcos.NodeLost})
	w.pass((dcos.RunUnreachableSeconds - 1) * time.Second)
	w.expectRun(id, dcos.RunActive, "")
	w.pass(2 * time.Second)
	w.expectRun(id, dcos.RunFailed, "its node was lost")
}

func TestTimesWithoutALeaderFireOnceWithinTheStartingDeadline(t *testing.T) {
	w := jobWorld(t, 9)
	j := w.putJob("often", everyFiveMinutes) // at 22:14
	w.now = w.now.Add(11*time.Minute + 30*time.Second)
	w.rest()
	if runs, s := w.activeRuns(j.ID), w.store.View().JobStatus(j.ID); len(runs) != 1 || runs[0].DueAt.Std().Minute() != 25 || s.Missed != 2 {
		t.Fatalf("runs %+v, status %+v", runs, s)
	}
	w.now = w.now.Add(6 * time.Minute)
	w.rest()
	if runs, s := w.activeRuns(j.ID), w.store.View().JobStatus(j.ID); len(runs) != 1 || s.Missed != 3 {
		t.Fatalf("runs %+v, status %+v", runs, s)
	}
	w.expectWords(jobs.Why(w.store.View(), j, w.now), "starts it next at 2023-11-14T22:35:00.000Z\nit missed the time 2023-11-14T22:30:00.000Z")
}

func TestRunsUnderWayMakeAScheduleSkip(t *testing.T) {
	w := jobWorld(t, 1000)
	alone := w.putJob("alone", func(j *dcos.Job) { everyFiveMinutes(j); j.Schedules[0].Forbid = true })
	many := w.putJob("many", everyFiveMinutes)
	large := w.putJob("large", func(j *dcos.Job) { everyFiveMinutes(j); j.Work = chore("/large", 2000) })
	off := w.putJob("off", func(j *dcos.Job) { everyFiveMinutes(j); j.Schedules[0].Disabled = true })
	w.pass(105 * 5 * time.Minute)
	v := w.store.View()
	if a, m, o := len(w.activeRuns(alone.ID)), len(w.activeRuns(many.ID)), len(w.activeRuns(off.ID)); a != 1 || m != state.MaxScheduledRuns || o != 0 {
		t.Errorf("%d, %d and %d runs are under way", a, m, o)
	}
	w.expectWords(jobs.Why(v, alone, w.now), "it skipped 104 times")
	w.expectWords(jobs.Why(v, many, w.now), "100 runs of the job were still under way")
	w.expectRun(v.JobStatus(large.ID).LastRun, dcos.RunFailed, "no node within its starting deadline of 1m0s")
}

func TestAJobFollowsEachRoundOfSuccessesOfItsDependencies(t *testing.T) {
	w := jobWorld(t, 9)
	w.putJob("a", func(*dcos.Job) {})
	w.putJob("b", func(*dcos.Job) {})
	child := w.putJob("child", func(j *dcos.Job) { j.Dependencies = []dcos.JobID{"a", "b"} })
	for _, step := range []struct {
		job  dcos.JobID
		end  dcos.TaskState
		runs int // of child, in all
		why  string
	}{
		{"a", dcos.TaskFinished, 0, "the next success of job b"},
		{"b", dcos.TaskFailed, 0, "job b, whose last run"},
		{"b", dcos.TaskFinished, 1, "the next success of job a"},
		{"a", dcos.TaskFinished, 1, "the next success of job b"},
		{"b", dcos.TaskFinished, 1, "it starts when its run"},
	} {
		id := w.startRun(state.StartRun{Job: step.job})
		w.report(w.tasks(w.runOf(id).App)[0], step.end)
		w.rest()
		w.expectWords(jobs.Why(w.store.View(), child, w.now), step.why)
		if n := len(w.activeRuns(child.ID)); n != step.runs {
			t.Fatalf("after %+v the child has %d runs", step, n)
		}
	}
	w.endTasks(dcos.TaskFailed)
	w.endTasks(dcos.TaskFailed)
	if s := w.store.View().JobStatus(child.ID); s.Failures != 2 || len(w.activeRuns(child.ID)) > 0 {
		t.Errorf("the child has the status %+v, and the runs %v", s, w.activeRuns(child.ID))
	}
}

// BenchmarkFinishedRuns reports what b.N finished runs of a number of jobs leave in the state
// and in the scheduler. Run it with -benchtime 100000x.
func BenchmarkFinishedRuns(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	for _, count := range []int{1, 1000} {
		b.Run(fmt.Sprint(count, "-jobs"), func(b *testing.B) {
			w := jobWorld(b, 100)
			before := heap()
			for i := range count {
				w.putJob(dcos.JobID(fmt.Sprint("j", i)), func(*dcos.Job) {})
			}
			for n := 0; n < b.N; w.now += 1000 {
				var starts []state.Command
				for ; len(starts) < 100; n++ {
					starts = append(starts, state.StartRun{ID: dcos.NewRunID(w.now, fmt.Sprint(n)), Job: dcos.JobID(fmt.Sprint("j", n%count))})
				}
				w.apply(starts...)
				w.rest()
				w.endTasks(dcos.TaskFinished)
			}
			b.ReportMetric(heap()-before, "MB-kept")
			runtime.KeepAlive(w)
		})
	}
}

func TestAnArrayForgetsAttemptsThatWereRepeatedBeforeItsSuccesses(t *testing.T) {
	w, work := jobWorld(t, 10), chore("/sum", 1)
	work.Array, work.Retry = &dcos.Array{First: 1, Last: 70, Parallel: 10}, true
	id := w.startWork(work)
	for range 7 {
		w.endTasks(dcos.TaskFailed)
		w.pass(2 * time.Second)
		w.endTasks(dcos.TaskFinished)
	}
	w.expectRun(id, dcos.RunSucceeded, "")
	if good := slices.DeleteFunc(slices.Clone(w.runOf(id).Tasks), func(k dcos.RunTask) bool { return k.Retried }); len(good) != 70 {
		t.Errorf("%d of 70 successes are remembered", len(good))
	}
}
