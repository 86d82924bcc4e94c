package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	backupsFolder = "backups"
	begunFile     = "begun"
	manifestFile  = "manifest.json"
	aloneFile     = "alone"
	format        = 1
)

// Manifest describes a complete backup.
type Manifest struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	// Kind is the package that has made it, or "volumes".
	Kind  string `json:"kind"`
	Parts []Part `json:"parts"`
	// Era is the dcos.BackupSeries.Era of the masters that have made it.
	Era uint64 `json:"era,omitempty"`
	// Snapshot has the parts of an encrypted backup. Packs had them when it was sealed.
	Snapshot *restic.Snapshot `json:"snapshot,omitempty"`
	Packs    []restic.ID      `json:"packs,omitempty"`
}

// Part is one stream or directory tree in a backup.
type Part struct {
	Name string `json:"name"`
	// Try is random, so that an attempt that was given up overwrites nothing of the next.
	Try    string   `json:"try"`
	Chunks []string `json:"chunks"` // their SHA-256
	Bytes  int64    `json:"bytes"`  // compressed
	// Tree means that the stream is a tar archive, and Changed that its files changed meanwhile.
	Tree    bool `json:"tree,omitempty"`
	Changed bool `json:"changed,omitempty"`
	// Empty means that the tree has nothing but directories and empty files.
	Empty bool `json:"empty,omitempty"`
	// LogsFrom is the first log that it needs. Those up to LogsTo make it consistent, if that is known.
	LogsFrom string `json:"logsFrom,omitempty"`
	LogsTo   string `json:"logsTo,omitempty"`
	// Instant says how a tree was made to show one moment, and Paused how long its task stood still for that.
	Instant dcos.Instant  `json:"instant,omitempty"`
	Paused  time.Duration `json:"paused,omitempty"`

	// Root is a tree with only this part. Like the following, it is for encrypted backups.
	Root restic.ID `json:"root,omitzero"`
	// Added is the bytes that were sent for it, and for the parts that were saved with it.
	Added int64 `json:"added,omitempty"`
	// Settled is in Unix nanoseconds. A file with an earlier ctime is unchanged while it keeps that.
	Settled int64 `json:"settled,omitempty"`
}

// Bytes returns the stored size of all that the backup needs.
func (m *Manifest) Bytes() (n int64) {
	for _, p := range m.Parts {
		n += p.Bytes
	}
	return n
}

// Changed reports whether files changed while they were copied.
func (m *Manifest) Changed() bool {
	return slices.ContainsFunc(m.Parts, func(p Part) bool { return p.Changed })
}

// Added returns the bytes that were sent for the backup's parts.
func (m *Manifest) Added() (n int64) {
	if m.Snapshot == nil {
		return m.Bytes()
	}
	for _, p := range m.Parts {
		n += p.Added
	}
	return n
}

// Instant returns the weakest kind among the parts, and the longest pause.
func (m *Manifest) Instant() (kind dcos.Instant, paused time.Duration) {
	weakestFirst := []dcos.Instant{"", dcos.InstantPaused, dcos.InstantReflink, dcos.InstantIdle}
	for i, p := range m.Parts {
		if paused = max(paused, p.Paused); i == 0 || slices.Index(weakestFirst, p.Instant) < slices.Index(weakestFirst, kind) {
			kind = p.Instant
		}
	}
	return kind, paused
}

func (p *Part) chunk(n int) string { return fmt.Sprintf("data/%s.%s.%07d", p.Name, p.Try, n) }

func keyOf(backup, file string) string { return path.Join(backupsFolder, backup, file) }

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// record is JSON with a checksum of its own.
type record struct {
	SHA256  string          `json:"sha256"`
	Content json.RawMessage `json:"content"`
}

func (s *Series) putRecord(ctx context.Context, key string, v any) error {
	content, err := json.Marshal(v)
	if err != nil {
		return err
	}
	data, err := json.Marshal(record{checksum(content), content})
	if err != nil {
		return err
	}
	return s.objects.put(ctx, key, data)
}

func (s *Series) getRecord(ctx context.Context, key string, v any) error {
	data, err := s.objects.get(ctx, key)
	if err != nil {
		return err
	}
	var r record
	if json.Unmarshal(data, &r) != nil || checksum(r.Content) != r.SHA256 || json.Unmarshal(r.Content, v) != nil {
		return restic.Damaged(key, "has the wrong checksum")
	}
	return nil
}
