package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func jobCluster(t *testing.T, level uint64) *cluster {
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: level}})
	c.must(PutNode{Node: testNode("n1")})
	return c
}

func testJob(id dcos.JobID, dependencies ...dcos.JobID) dcos.Job {
	return dcos.Job{ID: id, Work: dcos.Work{Task: testApp(string(id.Path()), 1)}, Dependencies: dependencies}
}

// begin starts a run of a job, and returns it with its first task.
func (c *cluster) begin(job dcos.JobID) (*dcos.Run, *dcos.Task) {
	c.t.Helper()
	id := dcos.NewRunID(c.s.View().Time(), fmt.Sprint(c.s.View().Index()))
	c.must(StartRun{ID: id, Job: job})
	r, _ := c.s.View().Run(id)
	return r, c.tasks(r.App)[0]
}

// finishRun lets the only task of a run end, and then the run.
func (c *cluster) finishRun(r *dcos.Run, k *dcos.Task, end dcos.TaskState) {
	c.t.Helper()
	c.place(k.ID, "n1")
	c.report(k.ID, end)
	r, _ = c.s.View().Run(r.ID)
	c.must(AdvanceRun{ID: r.ID, Revision: r.Revision, Close: []dcos.TaskID{k.ID}})
}

func (c *cluster) refuseWith(kind error, cmd Command, words string) {
	c.t.Helper()
	if err := c.refusal(kind, cmd); !strings.Contains(err.Error(), words) {
		c.t.Fatalf("%T: error %q, want %q in it", cmd, err, words)
	}
}

func TestJobsComeWithTheUpgradeAndSurviveASnapshot(t *testing.T) {
	c := jobCluster(t, 3)
	work := testJob("run").Work
	for _, cmd := range []Command{PutJob{Job: testJob("a")}, StartRun{ID: dcos.NewRunID(epoch0, ""), Work: &work}} {
		c.refuseWith(dcos.ErrConflict, cmd, "dcos upgrade finish")
	}
	c.must(RaiseLevel{Level: 4})
	c.must(PutJob{Job: testJob("z")})
	c.must(PutJob{Job: testJob("a", "z")})
	ended, task := c.begin("z")
	c.finishRun(ended, task, dcos.TaskFinished)
	active, _ := c.begin("z")
	v := reread(t, c.s.View()).View()
	if v.Hash() != c.s.View().Hash() || v.JobStatus("z").Successes != 1 || !slices.Equal(slices.Collect(v.Dependents("z")), []dcos.JobID{"a"}) {
		t.Errorf("the snapshot has the status %+v, another hash or other dependents", v.JobStatus("z"))
	}
	if a, e := slices.Collect(v.ActiveRunsOf("z")), slices.Collect(v.EndedRunsOf("z")); len(a) != 1 || a[0].ID != active.ID || len(e) != 1 || e[0].ID != ended.ID {
		t.Errorf("the snapshot has the runs %v and the history %v", a, e)
	}
	if k, ok := v.RecordedTask(task.ID); !ok || k.Node != "n1" || k.State != dcos.TaskFinished {
		t.Errorf("the task of the ended run is %+v", k)
	}
}

func TestDependenciesExistAndHaveNoCycles(t *testing.T) {
	c := jobCluster(t, Level)
	c.refuseWith(dcos.ErrInvalid, PutJob{Job: testJob("b", "a")}, "job a, which does not exist")
	c.refuseWith(dcos.ErrInvalid, PutJob{Job: testJob("a", "a")}, "a -> a")
	for _, j := range []dcos.Job{testJob("a"), testJob("b", "a"), testJob("c", "b")} {
		c.must(PutJob{Job: j})
	}
	c.refuseWith(dcos.ErrInvalid, PutJob{Job: testJob("a", "c")}, "a -> c -> b -> a")
	c.refuseWith(dcos.ErrConflict, DeleteJob{ID: "b"}, "job c depends on job b")
	c.must(PutJob{Job: testJob("c")})
	c.must(DeleteJob{ID: "b"})
}

func TestTheSameJobChangesNothing(t *testing.T) {
	c := jobCluster(t, Level)
	j := testJob("a")
	j.Schedules = []dcos.Schedule{{ID: "s", Cron: "* * * * *", StartingDeadlineSeconds: 60}}
	first := c.must(PutJob{Job: j})
	if again := c.must(PutJob{Job: testJob("a"), KeepSchedules: true}); again.Version != first.Version || len(c.last.Changes) > 0 {
		t.Errorf("version %s after %s, with the changes %v", again.Version, first.Version, c.last.Changes)
	}
	c.refuse(dcos.ErrConflict, PutJob{Job: j, Mode: PutCreate})
	c.refuse(dcos.ErrConflict, PutJob{Job: j, IfVersion: first.Version - 1})
	c.refuse(dcos.ErrNotFound, PutJob{Job: testJob("b"), Mode: PutUpdate})
}

func TestOnlyItsRunChangesTheAppOfARun(t *testing.T) {
	c := jobCluster(t, Level)
	c.must(PutJob{Job: testJob("a")})
	r, k := c.begin("a")
	c.refuseWith(dcos.ErrConflict, StartRun{ID: r.ID, Job: "a"}, "exists already")
	c.refuseWith(dcos.ErrInvalid, StartRun{ID: dcos.NewRunID(epoch0, ""), Job: "a", Array: &dcos.Array{First: 1, Last: 1_000_000}}, "at most 100000")
	c.refuse(dcos.ErrConflict, AdvanceRun{ID: r.ID, Revision: r.Revision, Close: []dcos.TaskID{k.ID}})
	c.must(StopTasks{Tasks: []dcos.TaskID{k.ID}, Final: true})
	for _, cmd := range []Command{
		PutApp{App: testApp(string(r.App), 2)},
		DeleteApp{App: r.App},
		RestartApp{App: r.App},
		AddTasks{App: r.App, Version: k.Version, First: 1, Count: 1},
		RetryTasks{Tasks: []dcos.TaskID{k.ID}, Version: k.Version},
	} {
		c.refuseWith(dcos.ErrConflict, cmd, "stop the run instead")
	}
	c.refuse(dcos.ErrInvalid, AdvanceRun{ID: r.ID, Revision: r.Revision, Retry: []dcos.TaskID{k.ID}})
	if apps := slices.Collect(c.s.View().Apps()); len(apps) > 0 {
		t.Errorf("users see the app %s", apps[0].App.ID)
	}
}

func TestRunsOutliveTheirJobUntilTheyAreStopped(t *testing.T) {
	c := jobCluster(t, Level)
	c.must(PutJob{Job: testJob("a")})
	old, k := c.begin("a")
	c.finishRun(old, k, dcos.TaskFailed)
	r, k := c.begin("a")
	c.place(k.ID, "n1")
	c.refuseWith(dcos.ErrConflict, DeleteJob{ID: "a"}, string(r.ID))
	c.must(DeleteJob{ID: "a", Stop: true})
	c.must(PutJob{Job: testJob("a")})
	v := c.s.View()
	if runs := slices.Collect(v.Runs()); len(runs) != 1 || runs[0].Job != "" || c.tasks(r.App)[0].Goal != dcos.GoalStop || v.JobStatus("a").Failures != 0 {
		t.Errorf("runs %+v, task %+v, status %+v", runs, c.tasks(r.App)[0], v.JobStatus("a"))
	}
}

func TestBusyJobsFillTheHistoryWithoutDisplacingRareRuns(t *testing.T) {
	c := jobCluster(t, Level)
	c.must(PutJob{Job: testJob("nightly")})
	rare, k := c.begin("nightly")
	c.finishRun(rare, k, dcos.TaskFinished)
	x := newTxn(c.s.t, c.s.sums)
	end := func(job dcos.JobID, runs, tasks int) {
		for range runs {
			x.t.time++
			x.endRun(nil, &dcos.Run{ID: dcos.RunID(fmt.Sprint(int64(x.t.time))), Job: job, Tasks: make([]dcos.RunTask, tasks)})
		}
	}
	count := func(job dcos.JobID) int { return len(slices.Collect(View{x.t}.EndedRunsOf(job))) }
	end("nightly", MaxEndedRuns+5, 1)
	if n := count("nightly"); n != MaxEndedRuns+1 {
		t.Errorf("%d runs are kept, want %d failures and the success", n, MaxEndedRuns)
	}
	for i := range 20 {
		end(dcos.JobID(fmt.Sprint("busy", i)), MaxEndedRuns, 0)
	}
	end("array", 1, dcos.MaxRunTasks)
	if _, ok := (View{x.t}).Run(rare.ID); !ok || count("array") != 1 || runRows.in(x.t).Len() != MaxEndedRunTasks-dcos.MaxRunTasks+1 {
		t.Errorf("%d runs are kept, %d of the array; the rare one: %t", runRows.in(x.t).Len(), count("array"), ok)
	}
	if first, last := count("busy0"), count("busy19"); max(first, last)-min(first, last) > 1 {
		t.Errorf("two equal jobs keep %d and %d runs", first, last)
	}
}
