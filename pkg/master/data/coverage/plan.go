// Package coverage decides how the whole cluster is backed up: which series its plan starts, changes
// and stops, when the masters save their state, and which data is left out.
//
// All series get the newest recovery key, in a new folder. The package removes no backup, and touches
// no target.
package coverage

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/state"
)

const maxExcept = 1000

// Settings are what an operator asks of the cluster's backups. Fields that are zero keep their value.
type Settings struct {
	backups.Settings
	// Except are added to what needs no backup, and Include are taken off that list.
	Except, Include []dcos.AppID
}

// PolicyOf returns the policy that series inherit.
func PolicyOf(p *dcos.BackupPlan) backups.Policy {
	return backups.Policy{Schedule: p.Schedule, Keep: p.Keep, Rules: p.Rules}
}

// Set returns the plan with other settings. A new one names its folders by random.
func Set(v state.View, now dcos.Time, want Settings, random string) (dcos.BackupPlan, error) {
	p, policy := dcos.BackupPlan{Random: random}, backups.DefaultPolicy()
	if old, ok := v.BackupPlan(); ok {
		p, policy = *old, PolicyOf(old)
	}
	if v.Recovery().Rehearsal { // a real restore would take its state for the newest
		return p, fmt.Errorf("%w: this cluster is a rehearsal, and is not backed up: to keep it, restore it without --rehearsal", dcos.ErrConflict)
	}
	to := want.Target
	if to.URL == "" || to.URL == p.Target.URL {
		to = p.Target.With(to)
		to.Within = cmp.Or(want.Target.Within, to.Within)
	}
	if to.Secret != "" && path.Dir(string(to.Secret)) != "/" {
		return p, fmt.Errorf("%w: the secret %s is only for its group, and all backups need it: use one such as /%s", dcos.ErrInvalid, to.Secret, path.Base(string(to.Secret)))
	}
	policy, err := policy.With(want.Settings, now)
	if err := cmp.Or(backups.CheckPlace(v, to, "/"), err, except(&p, want)); err != nil {
		return p, err
	}
	if to != p.Target {
		p.Target, p.Saved = to, nil
	}
	p.Schedule, p.Keep, p.Rules, p.Asked = policy.Schedule, policy.Keep, policy.Rules, max(now, p.Tried+1)
	return p, nil
}

func except(p *dcos.BackupPlan, want Settings) error {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Except, want.Except))))
	if len(all) > maxExcept {
		return fmt.Errorf("%w: except: got %d ids, expected at most %d: name their groups", dcos.ErrInvalid, len(all), maxExcept)
	}
	for _, id := range want.Include {
		i, found := slices.BinarySearch(all, id)
		if !found {
			return fmt.Errorf("%w: %s is not among the exceptions: `dcos backup cluster show` lists them", dcos.ErrInvalid, id)
		}
		all = slices.Delete(all, i, i+1)
	}
	p.Except = all
	return nil
}

func excepted(p *dcos.BackupPlan, id dcos.AppID) bool {
	return slices.ContainsFunc(p.Except, id.Within)
}

// targetFor returns where the plan puts the series of a service or app. A team mounts only its own
// directory, and uses an access key of its own if it has one.
func targetFor(v state.View, p *dcos.BackupPlan, id dcos.AppID) dcos.BackupPlace {
	to, team := p.Target, v.TeamOf(id)
	if to.URL, to.Key = p.FolderFor(team), v.KeyForBackups().ID; team != nil {
		to.Within, to.Secret = "", cmp.Or(OwnSecret(v, p, team), to.Secret)
	}
	return to
}

// OwnSecret returns a team's secret that has the name of the plan's, or "".
func OwnSecret(v state.View, p *dcos.BackupPlan, team *dcos.Team) dcos.SecretID {
	if s, ok := v.Secret("/" + dcos.SecretID(team.Name) + p.Target.Secret); ok && p.Target.Secret != "" {
		return s.ID
	}
	return ""
}

// SetOne is backups.Set with the cluster's recovery key. A series follows the plan until it gets a
// target or a policy of its own.
func SetOne(v state.View, now dcos.Time, id dcos.AppID, want backups.Settings, random string) (dcos.BackupSeries, error) {
	old := v.ActiveSeries(id)
	inherits := old != nil && old.Inherits && want == backups.Settings{Before: want.Before, After: want.After, TrialStart: want.TrialStart}
	want.Target.Key = v.KeyForBackups().ID
	s, err := backups.Set(v, now, id, want, random)
	s.Inherits = inherits
	return s, err
}

// inherit returns the series that the plan wants for a service or app.
func inherit(v state.View, now dcos.Time, p *dcos.BackupPlan, id dcos.AppID, random string) (dcos.BackupSeries, error) {
	r := cmp.Or(p.Rules, &dcos.BackupRules{})
	s, err := backups.Set(v, now, id, backups.Settings{
		Target: targetFor(v, p, id), Schedule: cmp.Or(p.Schedule, backups.Never), Keep: int(p.Keep), Trials: cmp.Or(r.Trials, backups.Never),
		Days: new(int(r.Days)), Weeks: new(int(r.Weeks)), Months: new(int(r.Months)),
	}, random)
	s.Inherits, s.Target = true, targetFor(v, p, id)
	return s, err
}

// CheckDirectory refuses a target that is a directory, unless both tasks and masters may use it.
func CheckDirectory(target string, hostPaths, snapshotPaths []string) error {
	if path.IsAbs(target) && (!dcos.PathWithin(target, hostPaths) || !dcos.PathWithin(target, snapshotPaths)) {
		return fmt.Errorf("%w: tasks and masters may not use %s: add its mount point to the settings host_paths and snapshot_paths", dcos.ErrInvalid, target)
	}
	return nil
}
