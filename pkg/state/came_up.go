package state

import (
	"iter"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// recordLevel is the feature level from which apps have a TrackRecord.
const recordLevel = 5

const (
	// GoodRun is how long a task must run to have come up, whatever the tasks before it did.
	GoodRun = time.Minute
	// leastProof is the shortest run that says anything after a failure.
	leastProof = 3 * time.Second
)

// TrackRecord says which configurations of an app came up. A complete deployment does not
// tell: a process without checks runs for a moment even if it crashes.
type TrackRecord struct {
	// Failed holds the LastConfigChange of those that were replaced without having come up.
	Failed []dcos.Version `cbor:"1,keyasint,omitempty" since:"5"`
	// Good is the last replaced version that came up, and whose deployment was completed.
	Good dcos.Version `cbor:"2,keyasint,omitempty" since:"5"`
	// Lasted is the last configuration that had a good run before its tasks began to fail.
	Lasted dcos.Version `cbor:"3,keyasint,omitempty" since:"5"`
}

// Proof returns how long a task must run to be seen to work, after others have failed at an age.
func Proof(age time.Duration) time.Duration { return max(2*age, leastProof) }

// Failed reports whether a task has ended with an error, or was killed for its health.
func Failed(k *dcos.Task) bool {
	return k.State == dcos.TaskFailed || k.State == dcos.TaskError || k.State == dcos.TaskKilled && k.Reason == dcos.ReasonHealth
}

// Lifetime returns how long an ended task has run.
func Lifetime(k *dcos.Task) time.Duration {
	if k.StartedAt == 0 {
		return 0
	}
	return k.EndedAt.Sub(k.StartedAt)
}

// Ends yields the ended tasks of an app's current configuration that are still kept: first those
// that await their next attempt, then the others, newest first.
func (v View) Ends(row *AppRow) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		for _, tasks := range []iter.Seq[*dcos.Task]{v.Irregular(row.App.ID), v.EndedTasksOf(row.App.ID)} {
			for k := range tasks {
				if k.State.Terminal() && !v.Outdated(row, k) && !yield(k) {
					return
				}
			}
		}
	}
}

// deployed reports whether a deployment of an app's current configuration was completed.
func (v View) deployed(row *AppRow) bool {
	if d, ok := v.DeploymentOf(row.App.ID); ok {
		return d.Good == d.Target
	}
	return row.Unproven == nil
}

// cameUp reports whether an app's current configuration has been seen to work. One that was
// never asked to run has nothing against it.
func (v View) cameUp(row *AppRow) bool {
	if row.Record.Lasted == row.App.LastConfigChange || row.NextOrdinal == 0 {
		return true
	}
	var need, longest time.Duration
	var tried, ready bool
	for k := range v.Ends(row) {
		longest, tried, ready = max(longest, Lifetime(k)), true, ready || k.StartedAt != 0 && !k.Health.NotReady()
		if k.Goal == dcos.GoalRun && (Failed(k) || k.State == dcos.TaskFinished && !row.App.Once) {
			need = max(need, min(Proof(Lifetime(k)), GoodRun))
		}
	}
	if v.deployed(row) && longest >= need || need == 0 && row.App.Instances == 0 && (ready || !tried) {
		return true
	}
	for k := range v.TasksOf(row.App.ID) {
		if k.State == dcos.TaskRunning && !k.Health.NotReady() && v.Time().Sub(k.StartedAt) >= need && !v.Outdated(row, k) {
			return true
		}
	}
	return false
}

// NeverCameUp reports whether a version of an app is known not to have worked so far. No way back
// leads to such a version unless somebody names it.
func (v View) NeverCameUp(a *dcos.App) bool {
	row, ok := v.App(a.ID)
	if ok && a.LastConfigChange == row.App.LastConfigChange {
		return !v.cameUp(row)
	}
	return ok && slices.Contains(row.Record.Failed, a.LastConfigChange)
}

func (x *txn) keepsRecord(a *dcos.App) bool { return x.t.level() >= recordLevel && !a.Managed() }

// closedRecord returns the record that an app has once its configuration is replaced. condemned
// means that this has failed, whatever its tasks show. The app's deployment must still be there.
func (x *txn) closedRecord(row *AppRow, condemned bool) TrackRecord {
	v, r, config := View{x.t}, row.Record, row.App.LastConfigChange
	if !x.keepsRecord(row.App) {
		return r
	}
	r.Failed = nil
	for _, other := range row.Record.Failed[max(0, len(row.Record.Failed)-maxVersions):] {
		if other != config {
			r.Failed = append(r.Failed, other)
		}
	}
	if condemned || !v.cameUp(row) {
		r.Failed = append(r.Failed, config)
	} else if v.deployed(row) {
		r.Good = row.App.Version
	}
	return r
}

// noteLasted records a good run in a row, before failures push it out of the ended tasks. k has
// just ended.
func (x *txn) noteLasted(row *AppRow, k *dcos.Task) {
	v := View{x.t}
	if !x.keepsRecord(row.App) || row.Record.Lasted == row.App.LastConfigChange || !v.deployed(row) {
		return
	}
	lasted := func(k *dcos.Task) bool { return Lifetime(k) >= GoodRun && !v.Outdated(row, k) }
	if lasted(k) || slices.ContainsFunc(slices.Collect(v.EndedTasksOf(k.App)), lasted) {
		row.Record.Lasted = row.App.LastConfigChange
	}
}

// SuspectSecrets returns the secrets whose new values are all that has changed since an app last
// came up. A rollback keeps such a value, so it breaks every later start.
func (v View) SuspectSecrets(row *AppRow) []dcos.SecretID {
	returned := row.Return != nil && row.Return.Cause != dcos.ReturnCancelled
	if len(row.App.Secrets) == 0 || row.Deleting || !returned && (row.Backoff.Failures == 0 || v.cameUp(row)) {
		return nil
	}
	for good := range v.AppVersions(row.App.ID) {
		if !returned && v.NeverCameUp(good) {
			continue
		}
		return slices.DeleteFunc(row.App.RestartingSecrets(), func(id dcos.SecretID) bool {
			s, ok := v.Secret(id)
			return !ok || len(s.Versions) == 1 || row.RestartAt < s.Changed || s.Current().At <= good.LastConfigChange ||
				compareApps(good, row.App) == configDiffers
		})
	}
	return nil
}
