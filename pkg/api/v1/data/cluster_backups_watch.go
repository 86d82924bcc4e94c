package data

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) clusterBackupsRow(v state.View) client.ClusterBackups {
	now, key := s.State.Time(), v.KeyForBackups()
	out := client.ClusterBackups{
		State: "off", KeyID: key.ID, KeySince: key.Since.String(),
		Pending: []string{}, Problems: []string{}, Except: []string{}, Parts: []client.BackupPart{}, Gaps: []client.BackupGap{},
	}
	changes, gaps := new(coverage.Planner).Compare(v, now, 1)
	for _, g := range gaps {
		out.Gaps = append(out.Gaps, client.BackupGap{Of: string(g.Of), Why: g.Why})
	}
	p, ok := v.BackupPlan()
	if !ok {
		return out
	}
	out.Target, out.Schedule, out.Keep, out.Rules = PlaceRow(p.Target), cmp.Or(p.Schedule, backups.Never), int(p.Keep), rulesRow(p.Rules)
	for _, id := range p.Except {
		out.Except = append(out.Except, v.Name(id))
	}
	out.Parts = append(out.Parts, recovery.Part(coverage.StatesFolder, cmp.Or(p.Saved, &dcos.SavedState{}).Name))
	if coverage.StateDue(v, p, now) {
		out.Pending = append(out.Pending, "the masters save their state")
	} else if p.Problem != "" {
		out.Problems = append(out.Problems, "the masters' state: "+p.Problem)
	}
	if len(changes) > 0 {
		out.Pending = append(out.Pending, "the masters prepare the backups of services and apps")
	}
	switch s.addSeries(v, &out); {
	case len(out.Pending) > 0:
		out.State = "running"
	case len(out.Problems) > 0:
		out.State = "failing"
	default:
		out.State = "idle"
	}
	return out
}

func (s *server) addSeries(v state.View, out *client.ClusterBackups) {
	active := coverage.Active(v)
	for _, id := range slices.Sorted(maps.Keys(active)) {
		row, newest := seriesRow(s.Server, v, active[id]), ""
		if len(row.Backups) > 0 {
			newest = row.Backups[0].Name
		}
		owed := backups.Owed(v, id)
		deferred := len(owed) > 0 && len(v.Homes(id)) == 0 && !v.Refilling(owed[0])
		if deferred { // it has no data but that backup
			newest = owed[0].Source.Name
		}
		out.Parts = append(out.Parts, recovery.Part(row.Of, newest))
		switch stuck := row.State == "waiting" && row.Why != "" && row.Problem != ""; {
		case row.Ended < row.Awaited && !stuck && !deferred:
			out.Pending = append(out.Pending, strings.TrimSuffix("the backup of "+row.Of+" is "+row.State+": "+row.Why, ": "))
		case row.Problem != "":
			out.Problems = append(out.Problems, row.Of+": "+row.Problem)
		}
	}
}

// PlaceRow returns a place as the API shows it.
func PlaceRow(p dcos.BackupPlace) client.BackupPlace {
	return client.BackupPlace{URL: p.URL, Endpoint: p.Endpoint, Region: p.Region, CA: p.CA, Secret: string(p.Secret)}
}

// ClusterBackupAttention returns the problems of the cluster's backups that belong to no series.
func ClusterBackupAttention(v state.View, _ dcos.Time) (out []client.Attention) {
	p, ok := v.BackupPlan()
	if ok && p.Problem != "" {
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.Backup, Of: "cluster", IDs: []string{}, Since: p.FailingSince.String(), Title: "The backups of the masters' state fail",
			Cause: english.Sentence(p.Problem), Act: "Fix the cause. They are retried automatically.", Command: "dcos backup cluster now",
		})
	}
	if ok && len(p.Gaps) > 0 {
		cause := string(p.Gaps[0].Of) + " " + p.Gaps[0].Why
		if more := len(p.Gaps) + p.MoreGaps - 1; more > 0 {
			cause += ", and there is the data of " + english.Count(more, "other")
		}
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.Backup, Of: "cluster", IDs: []string{}, Title: "Some data is in no backup", Cause: english.Sentence(cause),
			Act: "Save it in another way, and name it in `dcos backup cluster set --except`.", Command: "dcos backup cluster show",
		})
	}
	return out
}

// ClusterBackupMetrics adds the metrics of the cluster's backups.
func ClusterBackupMetrics(x *endpoint.Exposition, v state.View, now dcos.Time) {
	p, ok := v.BackupPlan()
	if !ok {
		return
	}
	x.Flag("dcos_state_backup_failing", "Whether the last backup of the masters' state has failed.", p.Problem != "", "")
	x.Add("dcos_backup_gaps", "Services and apps with data that no backup covers.", float64(len(p.Gaps)+p.MoreGaps), "")
	if p.Saved != nil {
		x.Add("dcos_state_backup_age_seconds", "Time since the masters' state was last backed up.", now.Sub(p.Saved.At).Seconds(), "")
	}
}
