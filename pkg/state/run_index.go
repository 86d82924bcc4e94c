package state

import (
	"cmp"
	"iter"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// The limits of the history of runs.
const (
	// MaxEndedRuns is how many successful runs a job keeps, and how many failed ones. The
	// runs without a job count as one job.
	MaxEndedRuns = 1000
	// MaxEndedRunTasks is how many tasks the ended runs of all jobs hold together. A run
	// counts as at least one.
	MaxEndedRunTasks = 10_000
)

// jobIndex is derived from the jobs and the runs.
type jobIndex struct {
	dependents cow.Map[string, dcos.JobID] // by the id of a dependency, a space, and their own
	active     cow.Set[*dcos.Run]          // by job and creation
	activeOf   cow.Map[dcos.AppID, int]    // how many of those each work has, by the id of its task
	ended      cow.Set[*dcos.Run]          // by shelf and end
	shelves    cow.Set[shelf]              // by job and outcome
	fullest    cow.Set[shelf]              // the same, in the order in which they give up runs
	tasks      int                         // see MaxEndedRunTasks
}

// shelf holds the ended runs of one job with one outcome.
type shelf struct {
	job    dcos.JobID
	state  dcos.RunState
	runs   int
	oldest *dcos.Run
}

func compareShelves(a, b shelf) int {
	return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.state, b.state))
}

func shelfOf(r *dcos.Run) shelf { return shelf{job: r.Job, state: r.State()} }

func compareEnds(a, b *dcos.Run) int {
	return cmp.Or(cmp.Compare(a.EndedAt, b.EndedAt), cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID))
}

func newJobIndex() jobIndex {
	return jobIndex{
		active: cow.NewSet(func(a, b *dcos.Run) bool { return cmp.Or(cmp.Compare(a.Job, b.Job), compareEnds(a, b)) < 0 }),
		ended: cow.NewSet(func(a, b *dcos.Run) bool {
			return cmp.Or(compareShelves(shelfOf(a), shelfOf(b)), compareEnds(a, b)) < 0
		}),
		shelves: cow.NewSet(func(a, b shelf) bool { return compareShelves(a, b) < 0 }),
		fullest: cow.NewSet(func(a, b shelf) bool { return cmp.Or(cmp.Compare(b.runs, a.runs), compareEnds(a.oldest, b.oldest)) < 0 }),
	}
}

func (i *jobIndex) copy() jobIndex {
	return jobIndex{i.dependents.Copy(), i.active.Copy(), i.activeOf.Copy(), i.ended.Copy(), i.shelves.Copy(), i.fullest.Copy(), i.tasks}
}

// reindexJob updates the index when a job changes. before is nil for a new job, after for
// a removed one.
func (i *jobIndex) reindexJob(before, after *dcos.Job) {
	if before != nil {
		for _, id := range before.Dependencies {
			i.dependents.Delete(string(id + " " + before.ID))
		}
	}
	if after != nil {
		for _, id := range after.Dependencies {
			i.dependents.Set(string(id+" "+after.ID), after.ID)
		}
	}
}

// reindexRun is like reindexJob, for a run.
func (i *jobIndex) reindexRun(before, after *dcos.Run) {
	if before != nil && before.Ended() {
		i.ended.Delete(before)
		i.count(before, -1)
	} else if before != nil {
		i.active.Delete(before)
		i.countActive(before, -1)
	}
	if after != nil && after.Ended() {
		i.ended.Set(after)
		i.count(after, 1)
	} else if after != nil {
		i.active.Set(after)
		i.countActive(after, 1)
	}
}

func (i *jobIndex) countActive(r *dcos.Run, by int) {
	id := dcos.AppID(path.Dir(string(r.App)))
	if n, _ := i.activeOf.Get(id); n+by == 0 {
		i.activeOf.Delete(id)
	} else {
		i.activeOf.Set(id, n+by)
	}
}

// count updates the shelf of a run that has just entered or left i.ended.
func (i *jobIndex) count(r *dcos.Run, by int) {
	i.tasks += by * max(1, len(r.Tasks))
	s := shelfOf(r)
	if old, ok := i.shelves.Delete(s); ok {
		i.fullest.Delete(old)
		s = old
	}
	if s.runs += by; s.runs == 0 {
		return
	}
	for s.oldest = range i.on(s) {
		break
	}
	i.shelves.Set(s)
	i.fullest.Set(s)
}

// on yields the runs of a shelf, oldest first.
func (i *jobIndex) on(s shelf) iter.Seq[*dcos.Run] {
	first := &dcos.Run{Job: s.job, EndedAt: -1}
	if s.state == dcos.RunSucceeded {
		first.Succeeded = 1
	}
	return func(yield func(*dcos.Run) bool) {
		i.ended.Ascend(first, func(r *dcos.Run) bool { return compareShelves(shelfOf(r), s) == 0 && yield(r) })
	}
}

// setRun writes a run. All writes must go through it. before is nil for a new run, after
// for one that is removed.
func (x *txn) setRun(before, after *dcos.Run) {
	if after == nil {
		runRows.remove(x, string(before.ID))
	} else {
		after.Revision++
		runRows.put(x, after)
	}
	x.t.jobs.reindexRun(before, after)
}

// trimRuns makes room in the history for a run that has just entered it. If the history as
// a whole is full, the job with the most runs gives up its oldest, so that a busy job does
// not displace a nightly one.
func (x *txn) trimRuns(added *dcos.Run) {
	if s, _ := x.t.jobs.shelves.Get(shelfOf(added)); s.runs > MaxEndedRuns {
		x.setRun(x.t.nextToGo(s), nil)
	}
	for x.t.jobs.tasks > MaxEndedRunTasks {
		s, _ := x.t.jobs.fullest.Min()
		x.setRun(x.t.nextToGo(s), nil)
	}
}

// Run returns a run that is under way or still in the history.
func (v View) Run(id dcos.RunID) (*dcos.Run, bool) { return lookUp(v, runRows.in(v.t), string(id)) }

// Runs yields all runs, ended ones too, in the order of their ids.
func (v View) Runs() iter.Seq[*dcos.Run] { return visible(v, runRows.in(v.t).All()) }

// ActiveRuns yields the runs that are queued or active, by job, oldest first.
func (v View) ActiveRuns() iter.Seq[*dcos.Run] {
	return visible(v, v.t.jobs.active.Scan)
}

// ActiveRunsOf is like ActiveRuns for one job, or for the runs without one if id is "".
func (v View) ActiveRunsOf(id dcos.JobID) iter.Seq[*dcos.Run] {
	return func(yield func(*dcos.Run) bool) {
		v.t.jobs.active.Ascend(&dcos.Run{Job: id}, func(r *dcos.Run) bool { return r.Job == id && yield(r) })
	}
}

// EndedRunsOf yields the history of a job, or of the runs without one if id is "". The run
// that ended last comes first.
func (v View) EndedRunsOf(id dcos.JobID) iter.Seq[*dcos.Run] {
	runs := slices.Collect(v.t.jobs.on(shelf{job: id, state: dcos.RunSucceeded}))
	runs = slices.AppendSeq(runs, v.t.jobs.on(shelf{job: id, state: dcos.RunFailed}))
	slices.SortFunc(runs, func(a, b *dcos.Run) int { return compareEnds(b, a) })
	return slices.Values(runs)
}

// RunTasks yields the tasks of a run: first those that it has recorded, then the others by
// element. A task's Ordinal is its element.
func (v View) RunTasks(r *dcos.Run) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		for i := range r.Tasks {
			if !yield(r.Task(&r.Tasks[i])) {
				return
			}
		}
		if !r.Ended() {
			v.t.tasksOf(r.App)(yield)
		}
	}
}

// RecordedTask is like Task, but also finds the ended tasks that only their run or their
// framework remembers. The app of such a task may be gone.
func (v View) RecordedTask(id dcos.TaskID) (*dcos.Task, bool) {
	if k, ok := v.Task(id); ok {
		return k, true
	}
	if r, ok := v.Run(id.Run()); ok {
		for i := range r.Tasks {
			if r.Tasks[i].ID == id {
				return r.Task(&r.Tasks[i]), true
			}
		}
	}
	return v.recordedContainer(id)
}
