package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	backupsFolder = "backups"
	begunFile     = "begun"
	manifestFile  = "manifest.json"
	format        = 1
)

// Manifest describes a complete backup.
type Manifest struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	// Kind is the package that has made it, or "volumes".
	Kind  string `json:"kind"`
	Parts []Part `json:"parts"`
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
	// LogsFrom is the first log that it needs.
	LogsFrom string `json:"logsFrom,omitempty"`
}

// Bytes returns the size of the backup in the store.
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
		return damaged(key, "has the wrong checksum")
	}
	return nil
}

func damaged(key, how string) error {
	return fmt.Errorf("%w: the backup is damaged: %s %s: use another backup", dcos.ErrInvalid, key, how)
}

// Begin opens a backup for parts. Names must sort by time. It removes what earlier backups that
// were never completed have left.
func (s *Series) Begin(ctx context.Context, name string) error {
	if err := checkName("backup", name); err != nil {
		return err
	}
	all, err := s.contents(ctx)
	if err != nil {
		return err
	}
	for old, files := range all {
		if old >= name || slices.Contains(files, manifestFile) {
			continue
		}
		if _, err := s.objects.get(ctx, keyOf(old, manifestFile)); errors.Is(err, dcos.ErrNotFound) { // lists may lag
			_ = s.discard(ctx, old, files) // no reason to go without a backup; Prune reports it
		}
	}
	return s.objects.put(ctx, keyOf(name, begunFile), []byte(name))
}

// Put adds a stream to a backup that has begun, in place of a part of the same name. logsFrom is
// the first log that the part needs, or "".
func (s *Series) Put(ctx context.Context, name, part string, r io.Reader, logsFrom string) error {
	return s.PutFrom(ctx, name, part, logsFrom, func(w io.Writer) error { _, err := io.Copy(w, r); return err })
}

// PutFrom is Put for what a function writes. If that fails, there is no part.
func (s *Series) PutFrom(ctx context.Context, name, part, logsFrom string, write func(io.Writer) error) error {
	return s.put(ctx, name, &Part{Name: part, LogsFrom: logsFrom}, write)
}

// PutPath is Put for a file or a directory tree.
func (s *Series) PutPath(ctx context.Context, name, part, from, logsFrom string) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		return s.Put(ctx, name, part, f, logsFrom)
	}
	p := &Part{Name: part, LogsFrom: logsFrom, Tree: true}
	return s.put(ctx, name, p, func(w io.Writer) (err error) { p.Changed, p.Empty, err = pack(from, w); return err })
}

func (s *Series) put(ctx context.Context, name string, p *Part, write func(io.Writer) error) error {
	if err := cmp.Or(checkName("backup", name), checkName("part", p.Name)); err != nil {
		return err
	}
	switch _, err := s.objects.get(ctx, keyOf(name, begunFile)); {
	case errors.Is(err, dcos.ErrNotFound):
		return fmt.Errorf("%w: backup %s has not begun in the target as this machine sees it: mount the same shared directory on all machines", dcos.ErrConflict, name)
	case err != nil:
		return err
	}
	p.Try = rand.Text()[:8]
	c := &chunker{size: s.chunk, store: func(data []byte) error {
		p.Chunks, p.Bytes = append(p.Chunks, checksum(data)), p.Bytes+int64(len(data))
		return s.objects.put(ctx, keyOf(name, p.chunk(len(p.Chunks)-1)), data)
	}}
	if err := cmp.Or(compress(c, write), ctx.Err()); err != nil || c.flush() != nil {
		for n := range p.Chunks { // a full target gets its room back
			if s.objects.remove(ctx, keyOf(name, p.chunk(n))) != nil {
				break // the next Begin does it
			}
		}
		return cmp.Or(c.err, err)
	}
	return s.putRecord(ctx, keyOf(name, "parts/"+p.Name), p)
}

func compress(to io.Writer, write func(io.Writer) error) error {
	z, err := zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true))
	if err != nil {
		return err
	}
	if err := write(z); err != nil {
		return err
	}
	return z.Close()
}

// chunker cuts a stream into chunks.
type chunker struct {
	size  int
	store func([]byte) error
	buf   []byte
	err   error
}

// Write implements io.Writer.
func (c *chunker) Write(p []byte) (n int, _ error) {
	for n < len(p) && c.err == nil {
		more := min(len(p)-n, c.size-len(c.buf))
		if c.buf, n = append(c.buf, p[n:n+more]...), n+more; len(c.buf) == c.size {
			c.err = c.flush()
		}
	}
	return n, c.err
}

func (c *chunker) flush() error {
	if c.err == nil && len(c.buf) > 0 {
		c.err, c.buf = c.store(c.buf), c.buf[:0]
	}
	return c.err
}

// Seal reads all parts of a backup back, and completes it if they have their checksums.
func (s *Series) Seal(ctx context.Context, name, kind string) (*Manifest, error) {
	switch r, err := s.Restore(ctx, name); {
	case err == nil:
		return &r.Manifest, nil
	case !errors.Is(err, dcos.ErrNotFound):
		return nil, err
	}
	parts, err := s.objects.list(ctx, keyOf(name, "parts"))
	if err != nil {
		return nil, err
	}
	r := &Restore{Series: s, Manifest: Manifest{Format: format, Name: name, Kind: kind}}
	for _, part := range slices.DeleteFunc(parts, unfinished) {
		var p Part
		if err := s.getRecord(ctx, keyOf(name, "parts/"+part), &p); err != nil {
			return nil, err
		}
		r.Parts = append(r.Parts, p)
	}
	if len(r.Parts) == 0 {
		return nil, fmt.Errorf("%w: nothing was put into backup %s: see the logs of its commands", dcos.ErrConflict, name)
	}
	if err := r.Verify(ctx); err != nil {
		return nil, err
	}
	if err := s.putRecord(ctx, keyOf(name, manifestFile), r.Manifest); err != nil {
		return nil, err
	}
	return &r.Manifest, s.getRecord(ctx, keyOf(name, manifestFile), &Manifest{})
}

// unfinished reports whether a key is that of a file which a directory had not renamed yet.
func unfinished(key string) bool { return strings.Contains(key, "~") }
