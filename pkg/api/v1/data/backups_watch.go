package data

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// BackupAttention returns a row for each backup that has failed or was missed, and for each restore
// of volumes that fails. That of a service shows as a failed plan or a crashing instance. The rows
// about a restore of the masters follow.
func BackupAttention(v state.View) (out []client.Attention) {
	add := func(id dcos.AppID, title, fault string, at dcos.Time, act, command string) {
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.Backup, Of: "service", Count: 1, IDs: []string{string(id)}, Since: at.String(),
			Title: title, LastError: present.LastLine(fault), Act: act, Command: command + " " + string(id),
		})
	}
	for b := range v.AllSeries() {
		if b.Problem != "" && !b.Stopped && v.HasOrigin(b) {
			add(b.Of, "The backups of "+string(b.Of)+" have a problem", b.Problem, b.ProblemAt, "Make a backup once the cause is fixed.", "dcos backup now")
		}
	}
	for r := range v.VolumeRestores() {
		if r.Problem == state.RestoreInDoubt {
			add(r.App.ID, "The restore of "+string(r.App.ID)+" has stopped", r.Problem, r.ProblemAt, "Decide what becomes of its volumes.", "dcos why")
		} else if r.Problem != "" {
			add(r.App.ID, "The restore of "+string(r.App.ID)+" fails", r.Problem, r.ProblemAt, "It is tried again. Fix the cause, or give it up by removing its pod.", "dcos why")
		}
	}
	return append(out, surveyAttention(v)...)
}

// WhyBackups returns sentences on the backups of a service or app, and on its restore.
func WhyBackups(s *endpoint.Server, v state.View, id dcos.AppID) (out []string) {
	if b := v.ActiveSeries(id); b != nil {
		if out = backups.Notes(b); b.Problem != "" {
			out = append(out, b.Problem)
		}
		if why := seriesRow(s, v, b).Why; why != "" {
			out = append(out, "a backup is due and waits: "+why)
		}
	}
	for r := range restoreRows(v) {
		if r.ID != string(id) {
			continue
		}
		if out = append(out, "it is being restored from backup "+r.Name+" in "+r.From); r.Problem != "" {
			out = append(out, "the restore fails: "+r.Problem)
		}
	}
	return out
}

// BackupMetrics adds the metrics of backups.
func BackupMetrics(x *endpoint.Exposition, v state.View, now dcos.Time) {
	for b := range v.AllSeries() {
		if b.Stopped || !v.HasOrigin(b) {
			continue
		}
		who, n := endpoint.Labels("service", string(b.Of)), len(b.Backups)
		x.Flag("dcos_backup_failing", "Whether the last backup has failed or was missed.", b.Problem != "", who)
		x.Add("dcos_backups", "Verified backups that are kept.", float64(n), who)
		x.Flag("dcos_backup_encrypted", "Whether the backups are encrypted.", b.Target.Key != "", who)
		if n > 0 {
			x.Add("dcos_backup_age_seconds", "Time since the newest backup was verified.", now.Sub(b.Backups[n-1].At).Seconds(), who)
			x.Add("dcos_backup_bytes", "Size of the newest backup in its target.", float64(b.Backups[n-1].Bytes), who)
			last := b.Backups[n-1]
			x.Add("dcos_backup_added_bytes", "What the newest backup has added to its target.", float64(last.Added), who)
			x.Add("dcos_backup_paused_seconds", "How long the newest backup has paused a task, by its way to one instant.", float64(last.PausedMillis)/1000,
				endpoint.Labels("service", string(b.Of), "instant", cmp.Or(string(last.Instant), "none")))
		}
	}
}
