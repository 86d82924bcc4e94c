package job

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// lookAgain is how often a job is looked at that waits for a round. A change far upstream may end
// that wait, and makes only the jobs next to it due.
const lookAgain = time.Minute

// Lag is why the last successes of a job's dependencies are of different rounds.
type Lag struct {
	// Why continues "it waits for". It is "" if they are of one round.
	Why string
	// Overtaken means that the next round began before a branch had ended. While that goes on, the
	// job never runs.
	Overtaken bool
}

// LagOf returns what keeps a job from starting although each of its dependencies has succeeded, as
// far as the view shows the jobs upstream.
func LagOf(v state.View, j *dcos.Job) Lag { return new(Jobs).lag(v, j) }

func (s *Jobs) lag(v state.View, j *dcos.Job) Lag {
	if len(j.Dependencies) < 2 || !v.DependenciesMet(j) {
		return Lag{}
	}
	p := pipeline{view: v, feeds: map[dcos.JobID][]dcos.JobID{}, widest: map[dcos.JobID]int{}}
	for _, id := range j.Dependencies {
		p.climb(id, id)
	}
	if lag := p.behind(); lag.Why != "" {
		return lag
	}
	if id := s.outdated(&p); id != "" {
		return Lag{Why: fmt.Sprintf("the next success of job %s: its last one is from an earlier round of the schedules", id)}
	}
	return catchingUp(v, j)
}

// pipeline is all that lies upstream of a job.
type pipeline struct {
	view   state.View
	jobs   []*dcos.Job                 // each after its own dependencies
	feeds  map[dcos.JobID][]dcos.JobID // the job's dependencies that each is, or leads to
	widest map[dcos.JobID]int          // the most that it, or a job upstream of it, feeds
}

func (p *pipeline) climb(id, branch dcos.JobID) {
	j, ok := p.view.Job(id)
	if !ok || slices.Contains(p.feeds[id], branch) {
		return
	}
	p.feeds[id] = append(p.feeds[id], branch)
	for _, parent := range j.Dependencies {
		p.climb(parent, branch)
	}
	if len(p.feeds[id]) == 1 {
		p.jobs = append(p.jobs, j)
	}
}

// began returns when the last run of a job was created, or its last success if that run is forgotten.
func began(v state.View, id dcos.JobID) dcos.Time {
	s := v.JobStatus(id)
	if r, ok := v.Run(s.LastRun); ok {
		return r.CreatedAt
	}
	return s.LastSuccessAt
}

// behind looks for a job on a branch that has not worked on the newest result of the job before it.
// What lies before the fork is the same for all branches, and does not count.
func (p *pipeline) behind() Lag {
	for _, j := range p.jobs {
		own, s := len(p.feeds[j.ID]), p.view.JobStatus(j.ID)
		p.widest[j.ID] = own
		for _, parent := range j.Dependencies {
			p.widest[j.ID] = max(p.widest[j.ID], p.widest[parent])
			input := p.view.JobStatus(parent).LastSuccessAt
			if p.widest[parent] > own && input > min(began(p.view, j.ID), s.LastSuccessAt) {
				return Lag{
					Why:       fmt.Sprintf("job %s to succeed on the newest result of job %s, so that all its inputs are of one round", j.ID, parent),
					Overtaken: p.overtaken(j.ID, parent),
				}
			}
		}
	}
	return Lag{}
}

// overtaken reports whether a job's parent has succeeded again during the job's last run.
func (p *pipeline) overtaken(id, parent dcos.JobID) bool {
	from, to := began(p.view, id), p.view.JobStatus(id).LastSuccessAt
	for r := range p.view.EndedRunsOf(parent) {
		if r.State() == dcos.RunSucceeded && from < r.EndedAt && r.EndedAt < to {
			return true
		}
	}
	return false
}

// outdated returns a dependency that had ended before another one's schedule began a round, in
// which its own schedule has a time too. Times within a quarter of the shorter period are one round.
func (s *Jobs) outdated(p *pipeline) dcos.JobID {
	type branch struct {
		id                       dcos.JobID
		due, ended, next, period dcos.Time
	}
	var all []branch
	var newest branch
	for _, root := range p.jobs {
		if root.Schedule() == nil || len(p.feeds[root.ID]) > 1 {
			continue
		}
		times, err := s.parse(root.Schedule())
		if err != nil {
			continue // Why reports it
		}
		b := branch{id: p.feeds[root.ID][0]}
		b.ended = p.view.JobStatus(b.id).LastSuccessAt
		b.next = times.Next(b.ended)
		b.period = max(0, times.Next(b.next)-b.next)
		if r, ok := p.view.Run(p.view.JobStatus(root.ID).LastRun); ok {
			b.due = min(r.DueAt, began(p.view, b.id)) // 0 for a run by hand, which mends a round
		}
		if all = append(all, b); b.due > newest.due {
			newest = b
		}
	}
	for _, b := range all {
		later := func(o branch) bool { // a branch with several schedules needs them all
			return o.id == b.id && (o.next == 0 || o.next > newest.due+min(o.period, newest.period)/4)
		}
		if b.ended < newest.due && !slices.ContainsFunc(all, later) {
			return b.id
		}
	}
	return ""
}

// catchingUp looks for a dependency that runs again, and whose last success is left over from a round
// in which another one failed.
func catchingUp(v state.View, j *dcos.Job) Lag {
	var mended dcos.Time
	for _, id := range j.Dependencies {
		if FailedBefore(v, id) {
			mended = max(mended, began(v, id))
		}
	}
	for _, id := range j.Dependencies {
		for r := range v.ActiveRunsOf(id) {
			if v.JobStatus(id).LastSuccessAt < mended {
				return Lag{Why: fmt.Sprintf("run %s of job %s, whose last success is from a round that failed", r.ID, id)}
			}
		}
	}
	return Lag{}
}

// FailedBefore reports whether the run before a job's last one has failed.
func FailedBefore(v state.View, id dcos.JobID) bool {
	if v.JobStatus(id).Failures == 0 {
		return false
	}
	runs := slices.Collect(v.EndedRunsOf(id))
	return len(runs) > 1 && runs[1].State() == dcos.RunFailed
}
