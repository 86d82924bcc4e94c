package job

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Why returns sentences about when a job starts next, and about the last times of its
// schedule that started no run.
func Why(v state.View, j *dcos.Job, now dcos.Time) []string {
	lines := whyStart(v, j, now)
	for _, g := range slices.Backward(v.JobStatus(j.ID).Gaps) {
		lines = append(lines, "it "+g.String())
	}
	return lines
}

func whyStart(v state.View, j *dcos.Job, now dcos.Time) []string {
	switch {
	case len(j.Dependencies) > 0:
		return whyDependencies(v, j)
	case len(j.Schedules) > 0:
		return []string{whySchedule(&j.Schedules[0], now)}
	case len(j.Before)+len(j.After) > 0:
		return []string{"it runs as a step of deployments, or by hand: dcos job run " + string(j.ID)}
	}
	return []string{"it has no schedule and no dependencies, so it runs only by hand: dcos job run " + string(j.ID)}
}

func whySchedule(plan *dcos.Schedule, now dcos.Time) string {
	if plan.Disabled {
		return fmt.Sprintf("its schedule %s is disabled", plan.ID)
	}
	times, err := cron.Parse(plan.Cron, plan.Zone)
	if err != nil {
		return fmt.Sprintf("its schedule %s starts no runs: %v", plan.ID, err)
	}
	if next := times.Next(now); next != 0 {
		return fmt.Sprintf("its schedule %s starts it next at %s", plan.ID, next)
	}
	return fmt.Sprintf("its schedule %s has no times left", plan.ID)
}

func whyDependencies(v state.View, j *dcos.Job) (lines []string) {
	for _, id := range v.Awaited(j) {
		if s := v.JobStatus(id); s.LastRun != "" && s.Success == 0 {
			lines = append(lines, fmt.Sprintf("it waits for job %s, whose last run %s failed", id, s.LastRun))
		} else {
			lines = append(lines, fmt.Sprintf("it waits for the next success of job %s", id))
		}
	}
	if lag := LagOf(v, j); lag.Why != "" {
		lines = append(lines, "it waits for "+lag.Why)
	}
	if len(lines) > 0 {
		return lines
	}
	for r := range v.ActiveRunsOf(j.ID) {
		return []string{fmt.Sprintf("its dependencies have succeeded, and it starts when its run %s has ended", r.ID)}
	}
	return []string{"its dependencies have succeeded, and it is about to start"}
}

// WhyRun returns sentences about what a run waits for, or why it has failed. Why a task gets
// no node is for the scheduler to explain, given the run's app.
func WhyRun(v state.View, r *dcos.Run) (lines []string) {
	switch {
	case r.State() == dcos.RunFailed:
		return []string{"it failed: " + r.Failure()}
	case r.Ended():
		return nil
	case r.Stopped != "":
		return []string{"it ends when its tasks have ended (" + r.Stopped + ")"}
	case r.StartedAt == 0 && r.StartBy != 0:
		lines = append(lines, fmt.Sprintf("it fails unless it gets a node by %s, its starting deadline", r.StartBy))
	}
	if r.Suspended {
		return append([]string{"it is suspended: dcos job resume " + string(r.ID)}, lines...)
	}
	if k := KeepsFailing(v, r, v.Time()); k != nil {
		lines = append(lines, fmt.Sprintf("attempt %d%s failed, like those before it: %s", k.Attempt, ofElement(r, r.Task(k)), k.Outcome()))
	}
	if n := v.Unbegun(r); n > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d elements have not begun: %d are under way at a time", n, r.Elements(), r.Array.Window()))
	}
	for _, k := range slices.Backward(r.Tasks) {
		if k.Reason.Preempts() {
			lines = append(lines, fmt.Sprintf("attempt %d%s gave way at %s, which uses up no retry: %s", k.Attempt, ofElement(r, r.Task(&k)), k.EndedAt, k.Message))
			break
		}
	}
	ended := v.Irregular(r.App)
	if r.Gang != nil {
		cause := v.AttemptOf(r).Cause
		if cause == nil {
			return lines
		}
		ended = slices.Values([]*dcos.Task{cause})
	}
	for k := range ended {
		if at := RetryAt(r, k); at != 0 {
			return append(lines, fmt.Sprintf("attempt %d%s ended (%s), and the next begins at %s", k.Attempt, ofElement(r, k), k.Message, at))
		}
	}
	return lines
}

// manyTries is how many attempts at one element must fail before that is no longer chance.
const manyTries = 3

// KeepsFailing returns the last failure of an element that a run tries again and again, or nil. An
// attempt that has long outlived the one before it counts as working.
func KeepsFailing(v state.View, r *dcos.Run, now dcos.Time) *dcos.RunTask {
	if !r.Retry || r.Stopped != "" || len(r.Tasks) == 0 {
		return nil
	}
	for k := range v.TasksOf(r.App) {
		if k.State == dcos.TaskFinished || r.Tries(k.Ordinal, k.Attempt) <= manyTries {
			continue
		}
		i := slices.IndexFunc(r.Tasks, func(t dcos.RunTask) bool { return t.Element == k.Ordinal && t.Attempt == k.Attempt-1 })
		if i >= 0 && (k.State != dcos.TaskRunning || now.Sub(k.StartedAt) < max(state.GoodRun, state.Proof(state.Lifetime(r.Task(&r.Tasks[i]))))) {
			return &r.Tasks[i]
		}
	}
	return nil
}

func ofElement(r *dcos.Run, k *dcos.Task) string {
	switch {
	case r.Array == nil:
		return ""
	case r.Gang != nil:
		return fmt.Sprintf(" of member %d", k.Ordinal-r.Array.Start())
	}
	return fmt.Sprintf(" at element %d", k.Ordinal)
}
