package sim

import (
	"bytes"
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/sim/invariants"
	"github.com/dcos-go/dcos/pkg/state"
)

// disasterEvery is the distance between the entries after which a cluster must be able to come back.
const disasterEvery = 97

var everything = coverage.Settings{Settings: backups.Settings{Target: dcos.BackupPlace{URL: "/backups"}, Schedule: backups.Never}}

// backUpAll returns the command that has the whole cluster backed up with one of some keys.
func backUpAll(v state.View, number byte) state.Command {
	key := crypt.RecoveryKey{number}
	plan := sure(coverage.Set(v, v.Time(), everything, "r"))
	return state.All{Commands: []state.Command{state.PutBackupPlan{Plan: plan}, state.AddRecoveryKey{ID: key.ID(), Sealed: key[:], Use: true}}}
}

// changeKey is what an operator does who keeps losing the recovery key.
func (w *world) changeKey(_ *master, v state.View) state.Command {
	if p, ok := v.BackupPlan(); w.calm && (!ok || p.Problem == "") {
		return nil
	} else if w.calm {
		return state.PutBackupPlan{Plan: sure(coverage.Set(v, v.Time(), everything, "r"))}
	}
	return backUpAll(v, byte(v.Index()))
}

// SaveState often fails.
func (o *outside) SaveState(_ context.Context, v state.View, p *dcos.BackupPlan, now dcos.Time) (*dcos.SavedState, error) {
	if o.w.bad(30) {
		return nil, errDisk
	}
	o.w.count("state backed up")
	return &dcos.SavedState{Name: backups.Name(now), At: now, Folders: coverage.Folders(v, p)}, nil
}

// uncovered says what the cluster's backups still lack.
func uncovered(v state.View) string {
	p, ok := v.BackupPlan()
	switch s := v.ActiveSeries(storeID); {
	case !ok:
	case p.Saved == nil:
		return "the state has no backup with the newest key"
	case len(v.Homes(storeID)) > 0 && (s == nil || s.Target.Key != v.KeyForBackups().ID):
		if _, exists := v.App(storeID); exists {
			return "the store is not backed up with the newest key"
		}
	}
	if due, _ := new(coverage.Planner).Compare(v, v.Time(), 1); ok && len(due) > 0 {
		return "the leader has yet to " + due[0].Words
	}
	return ""
}

// followsData reports whether a commit only records the copy of the state that follows a backup of data.
// The leader makes it when its own clock has reached that backup's time, which may be after the rest.
func followsData(c state.Commit) bool {
	old, _ := c.Changes[0].Old.(*dcos.BackupPlan)
	p, _ := c.Changes[0].New.(*dcos.BackupPlan)
	if len(c.Changes) > 1 || old == nil || old.Saved == nil || p == nil || p.Saved == nil {
		return false
	}
	for s := range c.View.AllSeries() {
		if n := len(s.Backups); n > 0 && old.Saved.At < s.Backups[n-1].At && s.Backups[n-1].At <= p.Saved.At {
			return true
		}
	}
	return false
}

var keysAfterDisaster = sync.OnceValue(func() *auth.ClusterKeys {
	return sure(auth.NewClusterKeys("restored", time.Unix(0, 0), &jitter{}))
})

// checkDisaster checks that a cluster could be rebuilt from a state, whatever is under way in it.
func (w *world) checkDisaster(v state.View) {
	if info, _ := v.Cluster(); v.Index()%disasterEvery != 0 || info.Level < state.Level {
		return
	}
	v, _, _ = v.Try(v.Time(), backUpAll(v, 0))
	next, err := recovery.Rebuild(v, recovery.Order{
		Recovery: dcos.Recovery{Rehearsal: v.Index()%2 == 0}, Target: everything.Target, Old: keysAfterDisaster(), New: keysAfterDisaster(), AdminHash: "$argon2id$",
		Find: func(state.View, dcos.BackupPlace, string) (recovery.Stored, error) { return recovery.Stored{}, nil },
	})
	var file bytes.Buffer
	if err = cmp.Or(err, invariants.Check(next), next.WriteSnapshot(&file)); err == nil {
		_, err = state.Restore(&file)
	}
	if err != nil {
		w.fail("the cluster cannot be rebuilt: %v", err)
	}
	if s := v.ActiveSeries(storeID); s != nil && len(s.Backups) > 0 && len(backups.Owed(next, storeID)) == 0 {
		w.fail("the store would come back without backup %s", lastBackup(s))
	}
}
