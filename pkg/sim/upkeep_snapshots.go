package sim

import (
	"context"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

// archive is the target of scheduled snapshots. Its files have only names.
type archive struct {
	w     *world
	files []string
	saved time.Duration // when the last one was
}

// operate asks for a snapshot each minute, until one from after the faults is on record.
func (a *archive) operate(l *master, v state.View) state.Command {
	switch s, on := v.SnapshotSchedule(); {
	case !on && !a.w.calm:
		want := backups.Settings{Target: dcos.BackupPlace{URL: "/snapshots"}, Schedule: "* * * * *", Keep: 3}
		return state.ScheduleSnapshots{Schedule: sure(snapshots.Set(v, dcos.TimeOf(l.clock.wall()), want, []string{want.Target.URL}))}
	case on && a.w.calm && a.saved > a.w.check.rest.from && s.Problem == "" && slices.Equal(s.Files, a.files):
		return state.StopSnapshots{}
	}
	return nil
}

// SaveSnapshot often fails. A leader must not try again before it has recorded its last attempt.
func (o *outside) SaveSnapshot(_ context.Context, _ state.View, s *state.SnapshotSchedule, now dcos.Time) snapshots.Outcome {
	if o.w.upkeep == nil || o.attempted == s.Revision {
		o.w.fail("master %d saves a snapshot that is not due", o.m.id)
	}
	if o.attempted = s.Revision; o.w.bad(30) {
		return snapshots.Outcome{Err: errDisk}
	}
	o.w.count("scheduled snapshot saved")
	a := &o.w.upkeep.archive
	a.files, _ = snapshots.Retain(a.files, snapshots.Name(now), s.Keep)
	a.saved = o.w.now
	return snapshots.Outcome{Files: a.files}
}

func (*archive) unrest(v state.View) string {
	if _, on := v.SnapshotSchedule(); on {
		return "no snapshot from after the faults is on record"
	}
	return ""
}
