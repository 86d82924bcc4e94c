package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Begin opens a backup for parts. Names must sort by time. It removes what earlier backups that
// were never completed have left.
func (s *Series) Begin(ctx context.Context, name string) error {
	if err := checkName("backup", name); err != nil {
		return err
	}
	if err := s.claim(ctx); err != nil {
		return err
	}
	all, err := s.contents(ctx)
	if err != nil {
		return err
	}
	abandoned, _ := s.abandon(ctx, all, name) // no reason to go without a backup; Prune reports it
	if s.sealed != nil {
		if err := s.prepare(ctx, name, abandoned); err != nil {
			return err
		}
	}
	if s.begun(ctx, name) == nil {
		return nil
	}
	return s.objects.put(ctx, keyOf(name, begunFile), []byte(name))
}

// begun returns an error unless a backup is open for these parts.
func (s *Series) begun(ctx context.Context, name string, parts ...string) error {
	err := checkName("backup", name)
	for _, part := range parts {
		err = cmp.Or(err, checkName("part", part))
	}
	if err != nil {
		return err
	}
	switch content, err := s.objects.get(ctx, keyOf(name, begunFile)); {
	case errors.Is(err, dcos.ErrNotFound):
		return fmt.Errorf("%w: backup %s has not begun in the target as this machine sees it: mount the same shared directory on all machines, and let no other cluster use the folder", dcos.ErrConflict, name)
	case err == nil && string(content) != name:
		return s.checkKey(ctx)
	default:
		return s.blameKey(ctx, err)
	}
}

// Put adds a stream to a backup that has begun, in place of a part of the same name. logsFrom is
// the first log that the part needs, or "".
func (s *Series) Put(ctx context.Context, name, part string, r io.Reader, logsFrom string) error {
	return s.PutFrom(ctx, name, part, logsFrom, func(w io.Writer) error { _, err := io.Copy(w, r); return err })
}

// PutFrom is Put for what a function writes. If that fails, there is no part.
func (s *Series) PutFrom(ctx context.Context, name, part, logsFrom string, write func(io.Writer) error) error {
	p, err := newPart(part, logsFrom), s.begun(ctx, name, part)
	switch {
	case err != nil:
	case s.sealed != nil:
		err = s.putStream(ctx, p, write)
	default:
		err = s.putChunks(ctx, name, p, write)
	}
	if err != nil {
		return err
	}
	return s.putPart(ctx, name, p)
}

func newPart(name, logsFrom string) *Part {
	return &Part{Name: name, Try: rand.Text()[:8], LogsFrom: logsFrom}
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
	return s.putTrees(ctx, name, map[string]string{part: from}, logsFrom, nil)
}

func (s *Series) putPart(ctx context.Context, name string, p *Part) error {
	return s.putRecord(ctx, keyOf(name, "parts/"+p.Name), p)
}

func (s *Series) putChunks(ctx context.Context, name string, p *Part, write func(io.Writer) error) error {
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
	return nil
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

// Seal reads back what was stored for a backup, and completes it if that has its checksums.
func (s *Series) Seal(ctx context.Context, name, kind string) (*Manifest, error) {
	switch r, err := s.Restore(ctx, name); {
	case err == nil:
		return &r.Manifest, nil
	case !errors.Is(err, dcos.ErrNotFound):
		return nil, err
	}
	parts, err := list(ctx, s.objects, keyOf(name, "parts"))
	if err != nil {
		return nil, err
	}
	r := &Restore{Series: s, Manifest: Manifest{Format: format, Name: name, Kind: kind, Era: s.era}}
	for _, part := range slices.DeleteFunc(parts, unfinished) {
		var p Part
		if err := s.getRecord(ctx, keyOf(name, "parts/"+part), &p); err != nil {
			return nil, s.blameKey(ctx, err)
		}
		if p.LogsTo, err = s.lastLog(ctx, p.LogsFrom); err != nil {
			return nil, err
		}
		r.Parts = append(r.Parts, p)
	}
	if len(r.Parts) == 0 {
		return nil, fmt.Errorf("%w: nothing was put into backup %s: see the logs of its commands", dcos.ErrConflict, name)
	}
	check := r.Verify
	if s.sealed != nil {
		check = r.snapshot
	}
	if err := check(ctx); err != nil {
		return nil, err
	}
	if err := s.putRecord(ctx, keyOf(name, manifestFile), r.Manifest); err != nil {
		return nil, err
	}
	if err := s.begun(ctx, name); errors.Is(err, dcos.ErrConflict) { // a later backup has given this one up, and its data may be gone
		return nil, errors.Join(err, s.discard(ctx, name, nil))
	} else if err != nil {
		return nil, err
	}
	return &r.Manifest, s.getRecord(ctx, keyOf(name, manifestFile), &Manifest{})
}

// unfinished reports whether a key is that of a file which a directory had not renamed yet.
func unfinished(key string) bool { return strings.Contains(key, "~") }
