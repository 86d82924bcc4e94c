package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// runBook is the checker's own record of runs, made from the changes and the processes.
type runBook struct {
	tasks     map[dcos.TaskID]bool // of runs, that were ever placed
	guessed   map[dcos.TaskID]bool // those of them with less memory than they ask for
	runs      map[dcos.RunID]*runFacts
	fired     map[firing]dcos.RunID
	processes map[dcos.JobID]int
	owed      bool // the dependency of follower has succeeded since follower was last started by it
	reused    bool // after a restore, two tasks may have the same id
}

// runFacts is what has happened to a run.
type runFacts struct {
	row      *dcos.Run
	attempts map[uint32]uint32 // by element: the newest
	finished map[uint32]bool   // by element
	yields   map[uint32]uint32 // by element: the attempts that had to give way; for a gang, 1 for each such attempt
	outgrown bool              // a task has outgrown its guess
}

// firing is one time of a job's schedule.
type firing struct {
	job dcos.JobID
	at  dcos.Time
}

func newRunBook() runBook {
	return runBook{tasks: map[dcos.TaskID]bool{}, guessed: map[dcos.TaskID]bool{}, runs: map[dcos.RunID]*runFacts{}, fired: map[firing]dcos.RunID{}, processes: map[dcos.JobID]int{}}
}

// restored forgets what a restore has undone. Runs in the restored state are not judged
// (docs/ops/restore.md#what-comes-back).
func (b *runBook) restored() {
	clear(b.runs)
	clear(b.fired)
	b.owed, b.reused = true, true
}

// runRow checks that a run starts once and for a reason, and ends as its tasks did.
func (c *checker) runRow(commit state.Commit, ch *state.Change) {
	b := &c.runs
	before, _ := ch.Old.(*dcos.Run)
	r, ok := ch.New.(*dcos.Run)
	switch {
	case !ok:
		if !before.Ended() {
			c.w.fail("run %s is removed while it is %s", before.ID, before.State())
		}
		return
	case before == nil:
		c.runBegins(commit, r)
	case before.Ended():
		c.w.fail("run %s changes after its end", r.ID)
	}
	if r.Suspended && !before.Suspended {
		c.w.count("run suspended")
	}
	f := b.runs[r.ID]
	if f != nil {
		f.row = r
	}
	if !r.Ended() {
		return
	}
	c.w.count("run " + string(r.State()))
	if r.Job == everyMinute {
		b.owed = r.State() == dcos.RunSucceeded
	}
	if f != nil && len(f.finished) != int(r.Succeeded) {
		c.w.fail("run %s counts %d elements as succeeded, but %d tasks have finished", r.ID, r.Succeeded, len(f.finished))
	}
}

func (c *checker) runBegins(commit state.Commit, r *dcos.Run) {
	b, others := &c.runs, 0
	for o := range commit.View.ActiveRunsOf(r.Job) {
		if o.CreatedAt < r.CreatedAt {
			others++
		}
	}
	c.w.count("run started by " + string(r.Cause))
	switch time := (firing{r.Job, r.DueAt}); r.Cause {
	case dcos.RunBySchedule:
		if had, ok := b.fired[time]; ok || r.DueAt > commit.Time || r.Job == oneAtATime && others > 0 {
			c.w.fail("job %s starts run %s for %s at %s, beside %d others; that time has started %q before", r.Job, r.ID, r.DueAt, commit.Time, others, had)
		}
		b.fired[time] = r.ID
	case dcos.RunByDependencies:
		if !b.owed || others > 0 {
			c.w.fail("job %s starts run %s beside %d others, or without a new success of its dependency", r.Job, r.ID, others)
		}
		b.owed = false
	default:
	}
}

// jobStatus checks that each minute of a schedule starts a run, is skipped or is missed, and
// that none is missed while it is the newest.
func (c *checker) jobStatus(commit state.Commit, ch *state.Change) {
	before, _ := ch.Old.(*dcos.JobStatus)
	after, _ := ch.New.(*dcos.JobStatus)
	if ch.Cause != "fire-schedule" || c.w.rules.burst > 0 {
		return
	}
	const minute = dcos.Time(time.Minute / time.Millisecond)
	skipped, missed, started := after.Skipped-before.Skipped, after.Missed-before.Missed, uint64(0)
	if slices.ContainsFunc(commit.Changes, func(o state.Change) bool {
		r, ok := o.New.(*dcos.Run)
		return ok && o.Old == nil && r.Job == after.Job && r.DueAt == after.Since
	}) {
		started = 1
	}
	passed := uint64(after.Since/minute - before.Since/minute)
	if passed != skipped+missed+started || skipped+started != 1 || skipped > 0 && after.Job != oneAtATime {
		c.w.fail("job %s goes from %s to %s with %d runs, %d skipped and %d missed times", after.Job, before.Since, after.Since, started, skipped, missed)
	}
	c.w.counts["time of a schedule skipped"] += int(skipped)
	c.w.counts["time of a schedule missed"] += int(missed)
}

// runTask checks that an element gets another attempt only if its run asks for that.
func (c *checker) runTask(v state.View, before, k *dcos.Task) {
	if k == nil {
		return
	}
	r, ok := v.Run(k.ID.Run())
	if !ok {
		return
	}
	b := &c.runs
	b.tasks[k.ID] = true
	if b.runs[r.ID] == nil && before == nil && r.CreatedAt == v.Time() {
		b.runs[r.ID] = &runFacts{row: r, attempts: map[uint32]uint32{}, finished: map[uint32]bool{}, yields: map[uint32]uint32{}}
	}
	f := b.runs[r.ID]
	c.checkGuess(v, f, before, k)
	switch {
	case f == nil:
	case r.Gang != nil:
		c.gangTask(f, before, k)
	case k.State == dcos.TaskFinished:
		f.finished[k.Ordinal] = true
	case before != nil && k.Preempted() && !before.State.Terminal():
		f.yields[k.Ordinal]++
	case before != nil:
	case k.Attempt != f.attempts[k.Ordinal]+1 || f.finished[k.Ordinal] || tooMany(r, k.Attempt-f.yields[k.Ordinal]):
		c.w.fail("run %s makes attempt %d at element %d after attempt %d; retries: %t, at most %d", r.ID, k.Attempt, k.Ordinal, f.attempts[k.Ordinal], r.Retry, r.MaxRetries)
	default:
		if f.attempts[k.Ordinal] = k.Attempt; k.Attempt > 1 {
			c.w.count("run retried")
		}
	}
}

func tooMany(r *dcos.Run, tries uint32) bool {
	return tries > 1 && (!r.Retry || r.MaxRetries > 0 && tries > r.MaxRetries+1)
}

// runStarts counts a process for its job, if it belongs to one.
func (c *checker) runStarts(id dcos.TaskID) {
	if f := c.runs.runs[id.Run()]; f != nil {
		c.runs.processes[f.row.Job]++
	}
}

// runsUnrest returns what jobs and runs have still to do.
func (c *checker) runsUnrest(v state.View) string {
	for r := range v.ActiveRuns() {
		text := fmt.Sprintf("run %s is %s", r.App, r.State())
		for k := range v.TasksOf(r.App) {
			text += fmt.Sprintf("; %s is %s", k.ID, k.State)
		}
		return text
	}
	if c.w.client.flooding {
		return "the large run has not started"
	}
	if c.w.rules.burst > 0 {
		return c.burstUnrest(v)
	}
	for j := range v.Jobs() {
		if j.Schedule() != nil || v.DependenciesMet(j) {
			return fmt.Sprintf("job %s has a schedule, or its dependencies are met", j.ID)
		}
	}
	return ""
}

// burstUnrest names a job of the burst that has not run exactly once.
func (c *checker) burstUnrest(v state.View) string {
	jobs := 0
	for j := range v.Jobs() {
		if s, n := v.JobStatus(j.ID), c.runs.processes[j.ID]; s.Successes != 1 || s.Failures != 0 || n != 1 {
			return fmt.Sprintf("job %s has had %d processes, want 1: %+v", j.ID, n, s)
		}
		jobs++
	}
	if jobs != c.w.rules.burst {
		return fmt.Sprintf("there are %d of %d jobs", jobs, c.w.rules.burst)
	}
	return ""
}
