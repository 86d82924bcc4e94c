package scheduler

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// futileRun is how long a task must run to be worth a rented machine.
	futileRun = time.Minute
	// futileTries in a row that end sooner make an app Futile.
	futileTries = 2
	// futilePause is how long after its back-off no machine is rented for such an app.
	futilePause = time.Hour
)

// Futile reports whether an app is in a crash loop and does nothing else: no task of its present
// configuration has run for a while since the last ones ended at once. No machine is kept for it.
func Futile(v state.View, row *state.AppRow, now dcos.Time) bool {
	if row.Backoff.Failures == 0 {
		return false
	}
	lasted := func(k *dcos.Task, until dcos.Time) bool {
		return k.StartedAt != 0 && until.Sub(k.StartedAt) >= futileRun
	}
	for k := range v.TasksOf(row.App.ID) {
		if k.Live() && lasted(k, now) && !v.Outdated(row, k) {
			return false
		}
	}
	tries, again := 0, false
	for k := range v.EndedTasksOf(row.App.ID) {
		switch {
		case v.Outdated(row, k):
		case lasted(k, k.EndedAt), k.State == dcos.TaskFinished && (row.App.Once || row.App.Transient()):
			return false
		case k.State == dcos.TaskFinished, k.State == dcos.TaskFailed, k.State == dcos.TaskError, k.Reason == dcos.ReasonHealth:
			if tries, again = tries+1, again || k.Attempt >= futileTries; again && tries >= futileTries {
				return true
			}
		}
	}
	return false
}

// rentsFrom returns from when on machines are rented for the waiting tasks of an app.
func rentsFrom(v state.View, row *state.AppRow, now dcos.Time) dcos.Time {
	if later := row.Backoff.Until.Add(futilePause); later > now && Futile(v, row, now) {
		return later
	}
	return row.Backoff.Until
}
