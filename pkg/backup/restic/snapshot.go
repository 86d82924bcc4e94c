package restic

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Snapshot shows a backup to restic.
type Snapshot struct {
	Time time.Time `json:"time"`
	Tree ID        `json:"tree"`
	Host string    `json:"hostname"`
}

type snapshotJSON struct {
	Snapshot
	Paths    []string `json:"paths"`
	Tags     []string `json:"tags"`
	Program  string   `json:"program_version"`
	Original string   `json:"original,omitempty"` // restic sets it in what it has changed or copied
}

const program = "dcos"

// backup returns the name of the snapshot's backup, or "" if somebody else has made it.
func (s *snapshotJSON) backup() string {
	if s.Program != program || s.Original != "" || len(s.Tags) != 1 {
		return ""
	}
	return s.Tags[0]
}

func (r *Repo) snapshotFile(backup string, s *Snapshot) (name string, data []byte) {
	data = r.key.fixed(snapshotJSON{Snapshot: *s, Paths: []string{"/"}, Tags: []string{backup}, Program: program})
	return nameOf(snapshotsFolder, data), data
}

// PutSnapshot writes the snapshot of a backup, unless it is there.
func (r *Repo) PutSnapshot(ctx context.Context, backup string, s *Snapshot) error {
	name, data := r.snapshotFile(backup, s)
	if err := r.getJSON(ctx, name, &snapshotJSON{}); !unreadable(err) {
		return err
	}
	return r.store.Put(ctx, name, data)
}

// lockLife is how long a lock counts. restic renews its own every few minutes.
const lockLife = 30 * time.Minute

// CheckLocks returns dcos.ErrConflict if restic has the repository to itself, or with shared, if
// it uses it at all.
func (r *Repo) CheckLocks(ctx context.Context, shared bool) (conflict error) {
	type lock struct {
		Time      time.Time
		Exclusive bool
		Hostname  string
	}
	err := eachJSON(ctx, r, locksFolder, func(_ string, l *lock) {
		if l != nil && (shared || l.Exclusive) && time.Since(l.Time).Abs() < lockLife {
			conflict = fmt.Errorf("%w: restic on %.64q has locked the backups: let it finish, or run `restic unlock`", dcos.ErrConflict, l.Hostname)
		}
	})
	return cmp.Or(err, conflict)
}
