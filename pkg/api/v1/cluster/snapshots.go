package cluster

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/data"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/cluster/snapshots"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addSnapshots(rt *endpoint.Router) {
	const pattern = "snapshot/schedule"
	rt.Get(pattern, "/cluster", endpoint.ShowOne(s.Server, snapshotsRow), endpoint.Views[client.SnapshotSchedule]("Show the schedule of snapshots, and those that are kept"))
	rt.Put(pattern, "/cluster/snapshot", s.scheduleSnapshots, endpoint.Does("Turn scheduled snapshots on, or change them", (*client.SnapshotSettings)(nil)))
	rt.Delete(pattern, "/cluster/snapshot", func(w http.ResponseWriter, r *http.Request) error {
		return s.Change(w, r, state.StopSnapshots{}, "make no further snapshots, and leave those that exist")
	}, endpoint.Does("Turn scheduled snapshots off", nil))
}

func (s *server) scheduleSnapshots(w http.ResponseWriter, r *http.Request) error {
	var in client.SnapshotSettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	target, err := data.BackupPlace(in.Target)
	if err != nil {
		return err
	}
	api.Warn(w, cron.Warnings(in.Schedule)...)
	mayUse := func(id dcos.SecretID) error {
		if id == "" {
			return nil
		}
		return auth.AllowSecret(api.PrincipalOf(r.Context()), id, auth.ActionExec)
	}
	return s.ChangePlanned(w, r, func(v state.View) (state.Command, []string, error) {
		to, err := snapshots.Set(v, s.State.Time(), backups.Settings{Target: target, Schedule: in.Schedule, Keep: in.Keep}, s.SnapshotPaths)
		if err := cmp.Or(v.CheckLevel(state.ScheduleSnapshots{}), mayUse(target.Secret), err, mayUse(to.Target.Secret)); err != nil {
			return nil, nil, err
		}
		would := []string{fmt.Sprintf("save the masters' state to %s (schedule: %s) and keep %s", snapshots.Folder(v, to.Target), to.Cron, english.Count(to.Keep, "snapshot"))}
		if in.Now || to.Due == 0 {
			to.Due, would = 0, append(would, "make a snapshot now")
		}
		if n := len(to.Files) + 1 - to.Keep; n > 1 {
			api.Warn(w, fmt.Sprintf("the next snapshot removes the %d up to %s", n, to.Files[n-1]))
		}
		return state.ScheduleSnapshots{Schedule: to}, would, nil
	})
}

func snapshotsRow(v state.View) client.SnapshotSchedule {
	s, ok := v.SnapshotSchedule()
	if !ok {
		return client.SnapshotSchedule{State: "off", Files: []string{}}
	}
	t := s.Target
	out := client.SnapshotSchedule{
		State: "idle", Folder: snapshots.Folder(v, t), Schedule: s.Cron, Keep: s.Keep, NextAt: s.Due.String(), Problem: s.Problem,
		Target:  data.PlaceRow(t),
		SavedAt: s.SavedAt.String(), Bytes: s.Bytes, Files: append([]string{}, s.Files...),
	}
	if slices.Reverse(out.Files); s.Due == 0 {
		out.State = "due"
	} else if s.Problem != "" {
		out.State = "failing"
	}
	return out
}

// SnapshotAttention returns the problems of scheduled snapshots.
func SnapshotAttention(v state.View, _ dcos.Time) []client.Attention {
	s, ok := v.SnapshotSchedule()
	if !ok || s.Problem == "" {
		return nil
	}
	return []client.Attention{{
		Severity: "warn", Kind: problem.Snapshots, Of: "cluster", IDs: []string{}, Since: s.FailingSince.String(), Title: "The snapshots of the masters fail",
		Cause: english.Sentence(s.Problem), Act: "Fix the cause. They are retried automatically.", Command: "dcos master snapshot schedule --now",
	}}
}

// SnapshotMetrics adds the metrics of scheduled snapshots.
func SnapshotMetrics(x *endpoint.Exposition, v state.View, now dcos.Time) {
	if s, ok := v.SnapshotSchedule(); ok {
		if x.Flag("dcos_snapshot_failing", "Whether the last scheduled snapshot of the masters has failed.", s.Problem != "", ""); s.SavedAt != 0 {
			x.Add("dcos_snapshot_age_seconds", "Time since the last scheduled snapshot was saved.", now.Sub(s.SavedAt).Seconds(), "")
		}
	}
}
