package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// MaxScheduledRuns is how many runs of a job may be under way before its schedule skips
	// a time.
	MaxScheduledRuns = 100
	maxGaps          = 10 // per job
)

// FireSchedule deals with the times of a job's schedule that have come. It is refused unless
// the job has Version and its status has Since, so it is applied at most once.
type FireSchedule struct {
	Job     dcos.JobID   `cbor:"1,keyasint"`
	Version dcos.Version `cbor:"2,keyasint"`
	Since   dcos.Time    `cbor:"3,keyasint"`
	// Missed, if set, are times after Since for which it is too late.
	Missed *dcos.Gap `cbor:"4,keyasint,omitempty"`
	// Due, if set, is the time after those. It starts a run unless others are in the way.
	Due dcos.Time `cbor:"5,keyasint,omitempty"`
}

// FollowDependencies starts a job if View.DependenciesMet says so.
type FollowDependencies struct {
	Job dcos.JobID `cbor:"1,keyasint"`
}

func (FireSchedule) isCommand()       {}
func (FollowDependencies) isCommand() {}

func (x *txn) fireSchedule(c FireSchedule) error {
	v := View{x.t}
	j, ok := v.Job(c.Job)
	if !ok {
		return noJob(c.Job)
	}
	s, plan := v.JobStatus(c.Job), j.Schedule()
	if plan == nil || j.Version != c.Version || s.Since != c.Since {
		return fmt.Errorf("%w: the schedule of job %s has gone on", dcos.ErrConflict, c.Job)
	}
	if g := c.Missed; g != nil {
		if g.Last <= s.Since || g.Last > x.t.time || len(g.Why) > dcos.MaxMessage {
			return fmt.Errorf("%w: job %s cannot have missed %s", dcos.ErrInvalid, c.Job, g.Last)
		}
		addGap(&s, *g)
	}
	var start *dcos.Run
	switch why := v.inTheWay(j); {
	case c.Due == 0:
	case c.Due <= s.Since || c.Due > x.t.time:
		return fmt.Errorf("%w: job %s is not due at %s", dcos.ErrUnavailable, c.Job, c.Due)
	case why != "":
		addGap(&s, dcos.Gap{First: c.Due, Last: c.Due, Times: 1, Why: why})
	default:
		if err := x.t.checkRunLimit(j.Work.Task.ID); err != nil {
			return err
		}
		s.Since = c.Due
		start = &dcos.Run{Cause: dcos.RunBySchedule, By: plan.ID, DueAt: c.Due, StartBy: c.Due + dcos.Time(plan.StartingDeadlineSeconds*1000)}
	}
	jobStatusRows.put(x, &s)
	if start != nil {
		x.startOwnRun(j, start)
	}
	return nil
}

// inTheWay says why the schedule of a job must skip a time, or returns "".
func (v View) inTheWay(j *dcos.Job) string {
	if v.Recovery().Rehearsal {
		return "the cluster is a rehearsal"
	}
	n := 0
	for r := range v.ActiveRunsOf(j.ID) {
		if j.Schedule().Forbid {
			return fmt.Sprintf("run %s was still under way, and the concurrencyPolicy is FORBID", r.ID)
		}
		if n++; n == MaxScheduledRuns {
			return fmt.Sprintf("%d runs of the job were still under way", n)
		}
	}
	return ""
}

// addGap records times without a run. They join the newest gap if no time lies between.
func addGap(s *dcos.JobStatus, g dcos.Gap) {
	if g.Missed {
		s.Missed += g.Times
	} else {
		s.Skipped += g.Times
	}
	gaps := s.Gaps
	if n := len(gaps) - 1; n >= 0 && gaps[n].Last == s.Since && gaps[n].Why == g.Why {
		g.First, g.Times, gaps = gaps[n].First, g.Times+gaps[n].Times, gaps[:n]
	}
	s.Gaps, s.Since = slices.Concat(gaps[max(0, len(gaps)+1-maxGaps):], []dcos.Gap{g}), g.Last
}

// Awaited returns the dependencies of a job that keep it from starting: those whose last
// run has failed, and those that have not succeeded since they last started it.
func (v View) Awaited(j *dcos.Job) (ids []dcos.JobID) {
	followed := v.JobStatus(j.ID).Followed
	for _, id := range j.Dependencies {
		if v.JobStatus(id).Success <= followed {
			ids = append(ids, id)
		}
	}
	return ids
}

// DependenciesMet reports whether a job has dependencies, awaits none of them, and has no run
// under way.
func (v View) DependenciesMet(j *dcos.Job) bool {
	for range v.ActiveRunsOf(j.ID) {
		return false
	}
	return len(j.Dependencies) > 0 && len(v.Awaited(j)) == 0
}

func (x *txn) followDependencies(c FollowDependencies) error {
	v := View{x.t}
	j, ok := v.Job(c.Job)
	switch {
	case !ok:
		return noJob(c.Job)
	case !v.DependenciesMet(j):
		return fmt.Errorf("%w: job %s waits for its dependencies or for its own run", dcos.ErrConflict, c.Job)
	}
	if err := x.t.checkRunLimit(j.Work.Task.ID); err != nil {
		return err
	}
	s := v.JobStatus(c.Job)
	s.Followed = x.t.index
	jobStatusRows.put(x, &s)
	x.startOwnRun(j, &dcos.Run{Cause: dcos.RunByDependencies})
	return nil
}

// startOwnRun gives a run that no caller has named an id, and starts it.
func (x *txn) startOwnRun(j *dcos.Job, r *dcos.Run) {
	r.Job = j.ID
	for n := 0; r.ID == "" || x.runIDTaken(r.ID, &j.Work); n++ {
		r.ID = dcos.NewRunID(x.t.time, fmt.Sprint(j.ID, " ", x.t.index, " ", n))
	}
	x.beginRun(r, &j.Work)
}
