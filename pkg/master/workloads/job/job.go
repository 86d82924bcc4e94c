// Package job decides when jobs start and how their runs go on: the times of schedules,
// dependencies, retries, deadlines and the windows of arrays. It also says why a job or a
// run waits.
//
// Each of its commands names the state that it follows from, so it may be applied twice or
// never, and a new leader goes on from any view. It places no task, and leaves drains and
// lost nodes to package app.
package job

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxPassed is how many past times of a schedule one command deals with.
	maxPassed = 10_000
	// maxParsed is how many schedules are remembered, which spares reading their zones.
	maxParsed = 1024
)

// Jobs is the scheduler's reconciler for jobs.
type Jobs struct {
	started bool
	parsed  map[[2]string]*cron.Schedule // by expression and zone
}

// Absorb calls due for the jobs that a change affects.
func (*Jobs) Absorb(v state.View, ch *state.Change, due func(id string)) {
	if ch.Table != state.TableJobStatuses { // every change that matters writes the status
		return
	}
	due(ch.Key)
	for id := range v.Dependents(dcos.JobID(ch.Key)) {
		due(string(id))
	}
}

// Due names every job, the first time.
func (s *Jobs) Due(v state.View, due func(id string)) {
	if s.started {
		return
	}
	s.started = true
	for j := range v.Jobs() {
		due(string(j.ID))
	}
}

// Reconcile returns the command that starts a job if it is due, and when to ask again: 0
// means never.
func (s *Jobs) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	j, ok := v.Job(dcos.JobID(id))
	switch {
	case !ok:
		return nil, 0, false
	case s.lag(v, j).Why != "":
		return nil, now.Add(lookAgain), false
	case v.DependenciesMet(j):
		return []state.Command{state.FollowDependencies{Job: j.ID}}, 0, false
	case j.Schedule() == nil:
		return nil, 0, false
	}
	times, err := s.parse(j.Schedule())
	if err != nil {
		return nil, 0, false // Why reports it
	}
	since := v.JobStatus(j.ID).Since
	if next := times.Next(since); next == 0 || next > now {
		return nil, next, false
	}
	return []state.Command{fire(j, times, since, now)}, 0, false
}

func (s *Jobs) parse(plan *dcos.Schedule) (*cron.Schedule, error) {
	key := [2]string{plan.Cron, plan.Zone}
	if times, ok := s.parsed[key]; ok {
		return times, nil
	}
	times, err := cron.Parse(plan.Cron, plan.Zone)
	if err != nil {
		return nil, err
	}
	if s.parsed == nil || len(s.parsed) == maxParsed {
		s.parsed = map[[2]string]*cron.Schedule{}
	}
	s.parsed[key] = times
	return times, nil
}

// fire deals with the times after since that have come, of which there is at least one. Only
// the last can start a run, and only within its starting deadline.
func fire(j *dcos.Job, times *cron.Schedule, since, now dcos.Time) state.FireSchedule {
	c := state.FireSchedule{Job: j.ID, Version: j.Version, Since: since}
	deadline := j.Schedule().StartingDeadlineSeconds
	missed := dcos.Gap{
		First: times.Next(since), Missed: true,
		Why: fmt.Sprintf("the cluster had no leader, or no room in its queue, until the next time had come or the starting deadline of %s had passed", time.Duration(deadline)*time.Second),
	}
	for at := missed.First; at != 0 && at <= now && missed.Times < maxPassed; {
		next := times.Next(at)
		if (next == 0 || next > now) && now < at+seconds(deadline) {
			c.Due = at
			break
		}
		missed.Last, missed.Times, at = at, missed.Times+1, next
	}
	if missed.Times > 0 {
		c.Missed = &missed
	}
	return c
}

// NextTimes returns the first n times of a job's schedule after now. There are fewer if the
// schedule ends, and none if the job has no schedule that is enabled.
func NextTimes(j *dcos.Job, now dcos.Time, n int) []dcos.Time {
	plan := j.Schedule()
	if plan == nil {
		return nil
	}
	times, err := cron.Parse(plan.Cron, plan.Zone)
	if err != nil {
		return nil
	}
	var out []dcos.Time
	for len(out) < n {
		if now = times.Next(now); now == 0 {
			break
		}
		out = append(out, now)
	}
	return out
}
