package state

import (
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableBackups holds the series of backups, TableRestores the restores of apps' volumes.
const (
	TableBackups  Table = 75
	TableRestores Table = 76
)

const maxSeries = 10_000

var (
	backupRows  = plain[dcos.BackupSeries]{table: TableBackups, name: "backups", key: func(s *dcos.BackupSeries) string { return s.ID }}
	restoreRows = plain[dcos.VolumeRestore]{table: TableRestores, name: "restores", key: func(r *dcos.VolumeRestore) string { return string(r.App.ID) }}
)

var backupObject = object{
	rows: backupRows.kind(),
	commands: []*command{
		define(400, "put-backups", (*txn).putBackups, func(c PutBackups) string { return string(c.Series.Of) + ": " + c.By }).since(4),
	},
}

var restoreObject = object{
	rows: restoreRows.kind(),
	commands: []*command{
		define(401, "restore-volumes", (*txn).putRestore, func(c PutRestore) string {
			return fmt.Sprintf("%s: backup %s in %s", c.Restore.App.ID, c.Restore.Source.Name, c.Restore.Source.Place.URL)
		}).since(4),
	},
}

// PutBackups creates, changes or removes a series. It is refused unless the row still has the
// Revision of Series, 0 for a new one, and if two series of the same thing would go on.
type PutBackups struct {
	Series dcos.BackupSeries `cbor:"1,keyasint"`
	Remove bool              `cbor:"2,keyasint,omitempty"`
	// By is what an operator did, for the audit.
	By string `cbor:"3,keyasint,omitempty"`
}

// PutRestore is like PutBackups, for a restore.
type PutRestore struct {
	Restore dcos.VolumeRestore `cbor:"1,keyasint"`
	Remove  bool               `cbor:"2,keyasint,omitempty"`
}

func (PutBackups) isCommand() {}
func (PutRestore) isCommand() {}

// Series returns a series of backups.
func (v View) Series(id string) (*dcos.BackupSeries, bool) { return lookUp(v, backupRows.in(v.t), id) }

// AllSeries yields the series of backups in the order of their ids.
func (v View) AllSeries() iter.Seq[*dcos.BackupSeries] { return visible(v, backupRows.in(v.t).All()) }

// ActiveSeries returns the series to which a service or app is backed up, or nil.
func (v View) ActiveSeries(of dcos.AppID) *dcos.BackupSeries {
	for s := range v.AllSeries() {
		if s.Of == of && !s.Stopped && v.HasOrigin(s) {
			return s
		}
	}
	return nil
}

// HasOrigin reports whether what a series is of still exists. An app that was added again is the
// same one if it has got its old volumes back.
func (v View) HasOrigin(s *dcos.BackupSeries) bool {
	if s.App == nil {
		row, ok := v.Service(s.Of)
		return ok && uint64(row.CreatedAt) == s.Origin
	}
	row, ok := v.App(s.Of)
	return ok && !row.Deleting && !row.App.Managed() &&
		(uint64(row.Incarnation) == s.Origin || slices.ContainsFunc(v.Homes(s.Of), func(h Home) bool { return h.CreatedAt <= s.BegunAt }))
}

// VolumeRestore returns the restore that is to create an app.
func (v View) VolumeRestore(id dcos.AppID) (*dcos.VolumeRestore, bool) {
	return lookUp(v, restoreRows.in(v.t), string(id))
}

// VolumeRestores yields the restores of apps in the order of their ids.
func (v View) VolumeRestores() iter.Seq[*dcos.VolumeRestore] {
	return visible(v, restoreRows.in(v.t).All())
}

// Restores yields the apps and services that are being restored, each with its source.
func (v View) Restores() iter.Seq2[dcos.AppID, *dcos.BackupSource] {
	return func(yield func(dcos.AppID, *dcos.BackupSource) bool) {
		for r := range v.VolumeRestores() {
			if !yield(r.App.ID, &r.Source) {
				return
			}
		}
		seen := map[dcos.AppID]bool{}
		for r := range v.Refills() {
			if row, _ := v.App(r.App); !seen[r.App] && v.Refilling(r) && !row.App.IsTrial() {
				if seen[r.App] = true; !yield(r.App, &r.Source) {
					return
				}
			}
		}
		for s := range v.Services() {
			number := s.Deployed
			if number == 0 {
				number = s.Target
			}
			if c, ok := v.ServiceConfig(s.ID, number); ok && c.Restore != nil && !yield(s.ID, c.Restore) {
				return
			}
		}
	}
}

// addBackupUsers adds what needs a secret to reach its backups.
func (v View) addBackupUsers(out map[dcos.SecretID][]SecretUser) {
	for s := range v.AllSeries() {
		if id := s.Target.Secret; id != "" && !s.Stopped && v.HasOrigin(s) {
			out[id] = append(out[id], SecretUser{Kind: UserBackups, ID: string(s.Of), Hidden: !v.Sees(s.Of)})
		}
	}
}

func (x *txn) putBackups(c PutBackups) error {
	s, v := c.Series, View{x.t}
	old, exists := v.Series(s.ID)
	switch {
	case s.ID == "" || s.Keep == 0 || (s.App == nil) == (s.Package == nil):
		return fmt.Errorf("%w: the backups of %s need an id, a number to keep, and an app or a package", dcos.ErrInvalid, s.Of)
	case exists && old.Revision != s.Revision, !exists && s.Revision != 0,
		!s.Stopped && (!exists || old.Stopped) && v.ActiveSeries(s.Of) != nil:
		return fmt.Errorf("%w: the backups of %s have changed since: try again", dcos.ErrConflict, s.Of)
	case c.Remove:
		return backupRows.removeOrFail(x, s.ID, "backups")
	case !exists && backupRows.in(x.t).Len() >= maxSeries:
		return fmt.Errorf("%w: there are %d series of backups: remove old ones with `dcos backup forget`", dcos.ErrExhausted, maxSeries)
	}
	s.Revision++
	backupRows.put(x, &s)
	return nil
}

func (x *txn) putRestore(c PutRestore) error {
	r, v := c.Restore, View{x.t}
	if err := r.App.Check(); err != nil {
		return err
	}
	switch old, exists := v.VolumeRestore(r.App.ID); {
	case exists && old.Revision != r.Revision, !exists && r.Revision != 0:
		return fmt.Errorf("%w: another restore of %s is under way or has just ended: wait, or take another id", dcos.ErrConflict, r.App.ID)
	case c.Remove:
		return restoreRows.removeOrFail(x, string(r.App.ID), "restore")
	case !exists && len(v.Homes(r.App.ID)) > 0:
		return fmt.Errorf("%w: %s has volumes, and a restore overwrites nothing: take another id", dcos.ErrConflict, r.App.ID)
	}
	r.Revision++
	restoreRows.put(x, &r)
	return nil
}
