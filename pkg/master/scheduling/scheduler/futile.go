package scheduler

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// futilePause is how long after its back-off no machine is rented for a Futile app.
const futilePause = time.Hour

// Futile reports whether an app KeepsEnding and does nothing else. No machine is kept for it.
func Futile(v state.View, row *state.AppRow, now dcos.Time) bool {
	if ends, _ := KeepsEnding(v, row); !ends {
		return false
	}
	for k := range v.TasksOf(row.App.ID) {
		if k.Live() && k.StartedAt != 0 && now.Sub(k.StartedAt) >= goodRun && !v.Outdated(row, k) {
			return false
		}
	}
	return true
}

// rentsFrom returns from when on machines are rented for the waiting tasks of an app.
func rentsFrom(v state.View, row *state.AppRow, now dcos.Time) dcos.Time {
	if later := row.Backoff.Until.Add(futilePause); later > now && Futile(v, row, now) {
		return later
	}
	return row.Backoff.Until
}
