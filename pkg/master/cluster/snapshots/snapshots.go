// Package snapshots decides when the leader saves the cluster's state, and which files it keeps.
//
// Only files with its own kind of name are ever removed, from a folder that the cluster has to
// itself, and only after a new one was saved. The package reads and writes no file.
package snapshots

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	defaultCron = "0 * * * *"
	defaultKeep = 48
	maxKeep     = 1000
	retryAfter  = 5 * time.Minute
	nameLayout  = "20060102T150405Z.snap"
)

// Set returns the schedule with other settings. A snapshot is due at once unless the target is known
// to work. allowed are the paths in which a directory may lie.
func Set(v state.View, now dcos.Time, want backups.Settings, allowed []string) (state.SnapshotSchedule, error) {
	s := state.SnapshotSchedule{Cron: defaultCron, Keep: defaultKeep}
	if old, ok := v.SnapshotSchedule(); ok {
		s = *old
	}
	to := want.Target
	if to.URL == "" || to.URL == s.Target.URL {
		to = s.Target.With(to)
	}
	if err := cmp.Or(backups.CheckPlace(v, to, dcos.AppID(to.Secret)), CheckPath(to, allowed)); err != nil {
		return s, err
	}
	if s.Keep = cmp.Or(want.Keep, s.Keep); s.Keep < 1 || s.Keep > maxKeep {
		return s, fmt.Errorf("%w: keep: got %d, expected 1 to %d snapshots", dcos.ErrInvalid, s.Keep, maxKeep)
	}
	// A schedule with years would end in silence.
	if s.Cron = cmp.Or(want.Schedule, s.Cron); len(s.Cron) > dcos.MaxName || len(strings.Fields(s.Cron)) > 5 || next(&s, now) == 0 {
		return s, fmt.Errorf("%w: schedule: got %.64q, expected five fields of cron that match some day, such as %q", dcos.ErrInvalid, s.Cron, defaultCron)
	}
	switch {
	case to != s.Target:
		s.Target, s.Due, s.Files = to, 0, nil
	case s.Problem != "":
		s.Due = 0
	case s.Due > now:
		s.Due = next(&s, now)
	}
	return s, nil
}

// CheckPath refuses a directory outside the allowed paths.
func CheckPath(to dcos.BackupPlace, allowed []string) error {
	if path.IsAbs(to.URL) && !dcos.PathWithin(to.URL, allowed) {
		return fmt.Errorf("%w: masters may not write to %s: allow it with snapshot_paths in their configuration", dcos.ErrInvalid, to.URL)
	}
	return nil
}

func next(s *state.SnapshotSchedule, now dcos.Time) dcos.Time {
	times, err := cron.ParseCrontab(s.Cron)
	if err != nil {
		return 0
	}
	return times.Next(now)
}

// Due reports whether to make a snapshot. Times that were missed lead to one, and so does a time
// that a clock has set which was far ahead.
func Due(s *state.SnapshotSchedule, now dcos.Time) bool {
	return s.Due <= now || s.Due > next(s, now.Add(retryAfter))
}

// Folder returns the cluster's own folder in a target.
func Folder(v state.View, to dcos.BackupPlace) string {
	c, _ := v.Cluster()
	return to.URL + "/masters-" + c.ID
}

// Name returns the name of a snapshot's file.
func Name(at dcos.Time) string { return at.Std().Format(nameLayout) }

// Retain divides the sorted files of the folder after one was saved. The remains of interrupted
// writes go too. Other people's files are in neither list.
func Retain(files []string, saved string, keep int) (kept, surplus []string) {
	kept = []string{saved}
	for _, file := range slices.Backward(files) {
		name, _, partial := strings.Cut(file, "~")
		switch _, err := time.Parse(nameLayout, name); {
		case err != nil || file == saved:
		case partial || len(kept) >= keep:
			surplus = append(surplus, file)
		default:
			kept = append(kept, file)
		}
	}
	slices.Sort(kept)
	return kept, surplus
}

// Outcome is the result of an attempt. Files is nil unless a snapshot was saved.
type Outcome struct {
	Files []string
	Bytes int64
	Err   error
}

// Record returns the command that records an attempt.
func Record(s state.SnapshotSchedule, now dcos.Time, o Outcome) state.ScheduleSnapshots {
	if s.Due = next(&s, now); o.Files == nil {
		s.Due = min(s.Due, now.Add(retryAfter))
	} else {
		s.Files, s.Bytes, s.SavedAt = o.Files, o.Bytes, now
	}
	if o.Err == nil {
		s.Problem, s.FailingSince = "", 0
	} else {
		s.Problem, s.FailingSince = fmt.Sprintf("%.500s", strings.ToValidUTF8(o.Err.Error(), "?")), cmp.Or(s.FailingSince, now)
	}
	return state.ScheduleSnapshots{Schedule: s}
}
