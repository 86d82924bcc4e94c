package state

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func sizedJob(mode dcos.Rightsize) dcos.Job {
	j := testJob("shop.nightly")
	j.Work.Task.Need, j.Work.Task.Rightsize = size(1000, 1000).Set(), mode
	return j
}

// endWith ends a placed task as the leader passes that on.
func (c *cluster) endWith(id dcos.TaskID, end dcos.TaskState, why dcos.Reason, used dcos.Size) {
	c.t.Helper()
	k, _ := c.s.View().Task(id)
	s := dcos.Status{Task: id, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: end, Reason: why, Remains: &dcos.Remains{MemPeak: 1, Used: used}}
	s.Remains = c.s.View().StoredRemains(&s)
	c.must(TaskStatuses{Node: k.Node, Statuses: []dcos.Status{s}})
}

func (c *cluster) advance(id dcos.RunID, step AdvanceRun) {
	c.t.Helper()
	r, _ := c.s.View().Run(id)
	step.ID, step.Revision = id, r.Revision
	c.must(step)
}

// allocated places a task, and returns what it gets.
func (c *cluster) allocated(id dcos.TaskID) dcos.Size {
	c.t.Helper()
	c.place(id, "n1")
	k, _ := c.s.View().Task(id)
	return dcos.SizeOf(k.Need)
}

// runUsing plays a run of the sized job, and returns what was allocated for it.
func (c *cluster) runUsing(end dcos.TaskState, why dcos.Reason, used dcos.Size) dcos.Size {
	c.t.Helper()
	r, k := c.begin("shop.nightly")
	got := c.allocated(k.ID)
	c.endWith(k.ID, end, why, used)
	c.advance(r.ID, AdvanceRun{Close: []dcos.TaskID{k.ID}})
	return got
}

func (c *cluster) wantRun(when string, want dcos.Size) {
	c.t.Helper()
	if got := c.runUsing(dcos.TaskFinished, "", size(100, 100)); got != want {
		c.t.Fatalf("%s: a run gets %v, want %v", when, got, want)
	}
}

func TestQueueAJobIsSizedByItsLastRuns(t *testing.T) {
	c, j := jobCluster(t, Level), sizedJob(dcos.RightsizeAll)
	c.must(PutJob{Job: j})
	c.runUsing(dcos.TaskFailed, dcos.ReasonCommand, size(1, 1))
	c.wantRun("after a failure", size(1000, 1000))
	c.wantRun("after one run", size(555, 555))
	c.wantRun("after two", size(406, 407))
	c.runUsing(dcos.TaskFinished, "", size(0, 1<<30))
	for range GuessRuns {
		c.wantRun("after one that is unknown or wild", size(1000, 1000))
	}
	c.wantRun("settled", size(199, 199))
	j.Description, j.Work.Task.Rightsize = "new", dcos.RightsizeUnset
	c.must(PutJob{Job: j})
	c.wantRun("with the same program, and no word of the setting", size(199, 199))
	if v := reread(t, c.s.View()).View(); v.Hash() != c.s.View().Hash() || len(v.JobStatus(j.ID).Uses) != GuessRuns {
		t.Errorf("the snapshot has another hash, or %+v", v.JobStatus(j.ID))
	}
	for name, change := range map[string]func(*dcos.App){
		"command": func(a *dcos.App) { a.Cmd += " more" },
		"image":   func(a *dcos.App) { a.Container = &dcos.Container{Image: "other"} },
		"request": func(a *dcos.App) { a.Need.CPUs++ },
	} {
		_, old := c.begin(j.ID)
		c.place(old.ID, "n1")
		change(&j.Work.Task)
		c.must(PutJob{Job: j})
		c.endWith(old.ID, dcos.TaskFinished, "", size(1, 1))
		c.wantRun("with another "+name, dcos.SizeOf(j.Work.Task.Need))
	}
}

func TestQueueOnlyAJobThatMayBeRepeatedInheritsTheSizingOfMemory(t *testing.T) {
	c, j := jobCluster(t, Level), sizedJob(dcos.RightsizeUnset)
	c.must(PutJob{Job: j})
	c.wantRun("at first", size(1000, 1000))
	c.wantRun("without a setting", size(1000, 1000))
	c.must(SetGroupRightsize{Group: "/shop", Rightsize: dcos.RightsizeAll})
	c.wantRun("by its group", size(406, 1000))
	j.Work.Retry = true
	c.must(PutJob{Job: j})
	c.wantRun("with retries", size(332, 333))
	c.must(SetJobRightsize{Job: j.ID, Rightsize: dcos.RightsizeOff})
	c.wantRun("turned off", size(1000, 1000))
	c.refuseWith(dcos.ErrInvalid, SetJobRightsize{Job: j.ID, Rightsize: "some"}, "expected off")
	c.refuseWith(dcos.ErrNotFound, SetJobRightsize{Job: "other"}, "job other")
}

func TestQueueAfterAnOutgrownGuessTheRunGetsItsWholeRequest(t *testing.T) {
	c, j := jobCluster(t, Level), sizedJob(dcos.RightsizeAll)
	c.must(PutJob{Job: j})
	c.wantRun("at first", size(1000, 1000))
	j.Work.Array = &dcos.Array{Last: 2}
	c.must(PutJob{Job: j})
	r, _ := c.begin(j.ID)
	tasks := c.tasks(r.App)
	c.place(tasks[0].ID, "n1")
	c.place(tasks[1].ID, "n1")
	c.endWith(tasks[0].ID, dcos.TaskFinished, "", size(100, 700))
	if got := c.allocated(tasks[2].ID); got != size(555, 793) {
		t.Errorf("after a larger element the next gets %v", got)
	}
	c.endWith(tasks[1].ID, dcos.TaskKilled, dcos.ReasonOutgrown, dcos.Size{})
	c.advance(r.ID, AdvanceRun{Close: []dcos.TaskID{tasks[0].ID}, Retry: []dcos.TaskID{tasks[1].ID}})
	tasks = c.tasks(r.App)
	r, _ = c.s.View().Run(r.ID)
	if got := c.allocated(tasks[0].ID); got != size(1000, 1000) || r.Failed != 0 || r.Tries(1, tasks[0].Attempt) != 1 {
		t.Errorf("the second attempt gets %v in %+v", got, r)
	}
	if got := dcos.SizeOf(tasks[1].Need); got != size(555, 793) {
		t.Errorf("the task that runs on has %v", got)
	}
}

func TestQueueJobsAreSizedOnlyAfterTheUpgradeAndStillStartOnce(t *testing.T) {
	c := oneNode(t, 4)
	c.must(PutJob{Job: sizedJob(dcos.RightsizeUnset)})
	c.must(SetGroupRightsize{Group: "/shop", Rightsize: dcos.RightsizeAll})
	c.refuseWith(dcos.ErrConflict, SetJobRightsize{Job: "shop.nightly"}, "dcos upgrade finish")
	c.runUsing(dcos.TaskFailed, dcos.ReasonMemory, size(100, 100))
	c.wantRun("before the upgrade", size(1000, 1000))
	c.must(RaiseLevel{Level: 5})
	c.wantRun("just after it", size(1000, 1000))
	c.wantRun("later", size(555, 1000))
}
