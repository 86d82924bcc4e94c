package data

import (
	"cmp"
	"fmt"
	"time"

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
		if len(out) > 0 && out[len(out)-1].Title == title { // of another instance
			return
		}
		out = append(out, client.Attention{
			Severity: "warn", Kind: problem.Backup, Of: "service", Count: 1, IDs: []string{string(id)}, Since: at.String(),
			Title: title, LastError: present.LastLine(fault), Act: act, Command: command + " " + string(id),
		})
	}
	for b := range v.AllSeries() {
		if b.Problem != "" && !b.Stopped && v.HasOrigin(b) {
			add(b.Of, "The backups of "+string(b.Of)+" have a problem", b.Problem, b.ProblemAt, "Make a backup once the cause is fixed.", "dcos backup now")
		}
		if last := backups.Trials(b).Last; last.Failure != "" && !b.Stopped && v.HasOrigin(b) {
			act := "Try again once the cause is fixed."
			if last.NotStarted == "" {
				act += " If the app cannot be healthy without a network, set --trial-start=false."
			}
			add(b.Of, "A trial restore of "+string(b.Of)+" has failed", last.Failure, last.At, act, "dcos backup try")
		}
	}
	for r := range v.Refills() {
		if r.Problem != "" && v.Refilling(r) && !backups.IsTrial(v, r.App) {
			act := "It is tried again. Fix the cause, or give it up with dcos backup cancel."
			if r.Replaces == "" {
				act += fmt.Sprintf(" To take another backup, run dcos backup restore %s NAME --as %[1]s.", r.App)
			}
			add(r.App, "The restore of "+string(r.App)+" fails", r.Problem, r.ProblemAt, act, "dcos why")
		} else if words := lossOf(v, r); words != "" && v.Time().Sub(r.FilledAt) < lossShownFor {
			add(r.App, string(r.App)+" has gone on from a backup", words, r.FilledAt, "If the machine returns, save what you need from the old volume. Then destroy that.", "dcos why")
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

// lossShownFor is how long it needs attention that an instance has gone on from a backup.
const lossShownFor = 24 * time.Hour

// lossOf says what an instance has lost that has gone on from a backup, or returns "".
func lossOf(v state.View, r *dcos.Refill) string {
	old, ok := v.HomeAt(r.Replaces)
	if !ok || r.FilledAt == 0 {
		return ""
	}
	return fmt.Sprintf("an instance went on from backup %s, without the changes of the last %s before its machine was lost; those stay in volume %s", r.Source.Name, backups.Loss(r), old.Volumes[0].ID)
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
		if t := trialsRow(v, b, s.State.Time()); t.Doing != "" || t.Failure != "" {
			out = append(out, cmp.Or(t.Doing, "the trial of backup "+t.Backup+" has failed: "+t.Failure))
		}
	}
	for _, r := range v.RefillsOf(id) {
		if words := lossOf(v, r); words != "" {
			out = append(out, words)
		} else if r.FilledAt == 0 && !v.Refilling(r) {
			out = append(out, fmt.Sprintf("a further instance gets the data of number %d in backup %s, unless you run `dcos backup cancel %s`", r.Number, r.Source.Name, id))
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
		if last := backups.Trials(b).Last; last.Backup != "" {
			x.Flag("dcos_backup_trial_failing", "Whether the last trial restore has failed.", last.Failure != "", who)
			x.Add("dcos_backup_trial_age_seconds", "Time since the last trial restore has ended.", now.Sub(last.At).Seconds(), who)
		}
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
