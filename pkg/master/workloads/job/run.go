package job

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// FirstPause is the pause before the first retry. Each further one is twice as long.
	FirstPause = time.Second
	// maxSteps is how many ended tasks one command deals with, so that log entries stay small.
	maxSteps = 200
)

// Runs is the scheduler's reconciler for runs.
type Runs struct {
	started bool
	since   dcos.Time // when it was first asked; no lease could be renewed without a leader
}

// Absorb calls due for the run that a change affects.
func (*Runs) Absorb(v state.View, ch *state.Change, due func(id string)) {
	switch row := ch.New.(type) {
	case *dcos.Run:
		if !row.Ended() {
			due(ch.Key)
		}
	case *dcos.Task:
		if !row.State.Terminal() {
			return
		}
		if app, ok := v.App(row.App); ok && app.App.Run != nil {
			due(string(app.App.Run.Run))
		}
	}
}

// Due names every run that is under way, the first time.
func (s *Runs) Due(v state.View, due func(id string)) {
	if s.started {
		return
	}
	s.started = true
	for r := range v.ActiveRuns() {
		due(string(r.ID))
	}
}

// Reconcile returns the next step of a run, and when to ask again: 0 means never.
func (s *Runs) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	s.since = min(cmp.Or(s.since, now), now)
	r, ok := v.Run(dcos.RunID(id))
	if !ok || r.Ended() {
		return nil, 0, false
	}
	step := state.AdvanceRun{ID: r.ID, Revision: r.Revision}
	if r.Stopped == "" {
		step.Stop, wake = s.overdue(r, now)
	}
	if r.Gang != nil {
		wake = dcos.Earlier(wake, advanceGang(v, r, &step, now))
	} else {
		wake = dcos.Earlier(wake, advanceElements(v, r, &step, now))
	}
	if step.Stop == "" && len(step.Close)+len(step.Retry) == 0 && !step.CloseGang && !step.RetryGang {
		return nil, wake, false
	}
	return []state.Command{step}, wake, false
}

// advanceElements adds the ended tasks of a run to its next step, and returns when a retry is due.
func advanceElements(v state.View, r *dcos.Run, step *state.AdvanceRun, now dcos.Time) (wake dcos.Time) {
	stopped := r.Stopped != "" || step.Stop != ""
	if r.Suspended && !stopped && v.Unbegun(r) > 0 {
		return 0 // each element that is closed would begin another
	}
	for k := range v.Irregular(r.App) {
		switch at := RetryAt(r, k); {
		case !k.State.Terminal() || len(step.Close)+len(step.Retry) == maxSteps:
		case at == 0 || stopped:
			step.Close = append(step.Close, k.ID)
		case r.Suspended:
		case at <= now:
			step.Retry = append(step.Retry, k.ID)
		default:
			wake = dcos.Earlier(wake, at)
		}
	}
	if !stopped { // the window was full, or nothing is left to begin
		step.Add = min(uint32(len(step.Close)), v.Unbegun(r))
	}
	return wake
}

// advanceGang is advanceElements for a gang, which fares as the member that caused its end.
func advanceGang(v state.View, r *dcos.Run, step *state.AdvanceRun, now dcos.Time) (wake dcos.Time) {
	a := v.AttemptOf(r)
	if !a.Ended {
		return 0
	}
	if !a.Succeeded && step.Stop == "" {
		wake = RetryAt(r, a.Cause)
	}
	step.CloseGang, step.RetryGang = wake == 0, wake != 0 && wake <= now && !r.Suspended
	if wake <= now || r.Suspended {
		return 0
	}
	return wake
}

// overdue returns the reason to stop a run now. If there is none, it returns when there may
// be one.
func (s *Runs) overdue(r *dcos.Run, now dcos.Time) (why string, wake dcos.Time) {
	passed := func(at dcos.Time) bool {
		wake = dcos.Earlier(wake, at)
		return at <= now
	}
	switch {
	case r.StartBy != 0 && r.StartedAt == 0 && passed(r.StartBy):
		return fmt.Sprintf("it got no node within its starting deadline of %s", r.StartBy.Sub(cmp.Or(r.DueAt, r.CreatedAt))), 0
	case r.TimeoutSeconds != 0 && !r.Queued() && passed(r.EndsBy(now)):
		return fmt.Sprintf("stopped: it took longer than its timeout of %s", time.Duration(r.TimeoutSeconds)*time.Second), 0
	case r.LeaseUntil != 0 && passed(max(r.LeaseUntil, s.since+seconds(r.LeaseSeconds))):
		return "stopped: the command that started it is gone", 0
	}
	return "", wake
}

// RetryAt returns when an ended task of a run is followed by another attempt, or 0 if it is
// not. One that had to give way always is.
func RetryAt(r *dcos.Run, k *dcos.Task) dcos.Time {
	tries := r.Tries(k.Ordinal, k.Attempt)
	switch {
	case r.Stopped != "" || !k.State.Terminal() || k.State == dcos.TaskFinished:
		return 0
	case k.Preempted():
		return k.ResumeAt()
	case !r.Retry, r.MaxRetries != 0 && tries > r.MaxRetries, r.RetryUntil != 0 && k.EndedAt >= r.RetryUntil:
		return 0
	}
	longest := time.Duration(cmp.Or(r.MaxLaunchDelaySeconds, dcos.DefaultMaxLaunchDelaySeconds)) * time.Second
	return dcos.Earlier(k.EndedAt.Add(backoff.Delay(FirstPause, longest, int(tries-1))), r.RetryUntil)
}

func seconds(n int64) dcos.Time { return dcos.Time(n * 1000) }
