package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/dcos-go/dcos/pkg/backup/restic"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Restore reads a complete backup.
type Restore struct {
	Manifest
	Series *Series
	// At is the time up to which logs are to be replayed; zero if none was given.
	At time.Time
}

// Restore opens a backup. It returns dcos.ErrNotFound unless the backup is complete.
func (s *Series) Restore(ctx context.Context, name string) (*Restore, error) {
	if err := checkName("backup", name); err != nil {
		return nil, err
	}
	r, key := &Restore{Series: s}, keyOf(name, manifestFile)
	switch err := s.getRecord(ctx, key, &r.Manifest); {
	case errors.Is(err, dcos.ErrNotFound):
		return nil, fmt.Errorf("%w: backup %s does not exist or was never completed: `dcos backup check` lists those in a target", dcos.ErrNotFound, name)
	case err != nil:
		return nil, s.blameKey(ctx, err)
	case r.Format != format:
		return nil, fmt.Errorf("%w: backup %s has the format %d: upgrade dcos", dcos.ErrInvalid, name, r.Format)
	case r.Name != name || (r.Snapshot == nil) != (s.sealed == nil) || slices.ContainsFunc(r.Parts, func(p Part) bool { return !validName().MatchString(p.Name) || !validName().MatchString(p.Try) }):
		return nil, restic.Damaged(key, "describes something else")
	}
	return r, nil
}

// Found is a backup in a store.
type Found struct {
	// URL is that of its series.
	URL, Name string
	Complete  bool
}

// Find returns the backups of all series at or below a place, sorted.
func Find(ctx context.Context, p Place) (all []Found, _ error) {
	s, err := Open(p)
	if err != nil {
		return nil, err
	}
	keys, err := list(ctx, s.objects, "")
	for _, key := range keys {
		dir, file := path.Dir("/"+key), path.Base(key)
		series, ok := strings.CutSuffix(path.Dir(dir), "/"+backupsFolder)
		if !ok || file != begunFile && file != manifestFile {
			continue
		}
		f := Found{URL: strings.TrimSuffix(p.URL, "/") + series, Name: path.Base(dir)}
		if len(all) == 0 || all[len(all)-1] != f {
			all = append(all, f)
		}
		all[len(all)-1].Complete = file == manifestFile
	}
	return all, err
}

// Verify reads all parts, and the stored logs from the first that they need, and checks their checksums.
func (r *Restore) Verify(ctx context.Context) error {
	intact := r.Snapshot != nil && r.verifyPacks(ctx) == nil // if not, the damage may be to other backups
	for _, p := range r.Parts {
		if !intact {
			if err := r.Read(ctx, p.Name, io.Discard); err != nil {
				return err
			}
		}
		if err := r.Series.verifyLogs(ctx, p.LogsFrom); err != nil {
			return err
		}
	}
	return nil
}

func (m *Manifest) part(name string) (*Part, error) {
	var names []string
	for i, p := range m.Parts {
		if names = append(names, p.Name); p.Name == name {
			return &m.Parts[i], nil
		}
	}
	return nil, fmt.Errorf("%w: backup %s has no part %s, only %.300s", dcos.ErrNotFound, m.Name, name, strings.Join(names, ", "))
}

// Read writes a part, a tree as a tar archive. After an error, w has got a correct beginning.
func (r *Restore) Read(ctx context.Context, part string, w io.Writer) error {
	switch p, err := r.part(part); {
	case err != nil:
		return err
	case r.Snapshot == nil:
		return r.readChunks(ctx, p, func(in io.Reader) error { _, err := io.Copy(w, in); return err })
	case !p.Tree:
		return r.readNodes(ctx, part, func(string, *restic.Node) error { return nil }, w)
	}
	out := tar.NewWriter(w)
	if err := r.readTree(ctx, part, out); err != nil {
		return err
	}
	return out.Close()
}

func (r *Restore) readChunks(ctx context.Context, p *Part, use func(io.Reader) error) error {
	c := &chunks{count: len(p.Chunks), load: func(n int) ([]byte, error) { return r.chunk(ctx, p, n) }}
	err := expand(c, use)
	return cmp.Or(c.err, err)
}

// Salvage writes those files at the top of a tree that are intact into a directory. It is for
// files that are of use one by one.
func (r *Restore) Salvage(ctx context.Context, part, dir string) error {
	if r.Snapshot == nil {
		return r.Fill(ctx, part, dir)
	}
	repo, err := r.Series.repo(ctx)
	if err != nil {
		return err
	}
	top, err := findNode(ctx, repo, r.Snapshot.Tree, part)
	if err != nil {
		return err
	}
	return repo.Nodes(ctx, top.Subtree, func(n *restic.Node) error {
		if n.Type != restic.File {
			return nil
		}
		f, err := os.OpenFile(filepath.Join(dir, n.Name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		err = cmp.Or(repo.Read(ctx, n, func(string, *restic.Node) error { return nil }, f), f.Sync(), f.Close())
		if errors.Is(err, dcos.ErrInvalid) {
			return os.Remove(f.Name())
		}
		return err
	})
}

func (r *Restore) makeTree(ctx context.Context, p *Part, dir string) error {
	if r.Snapshot == nil {
		return r.readChunks(ctx, p, func(in io.Reader) error { return unpack(in, dir) })
	}
	return build(dir, func(to archive) error { return r.readTree(ctx, p.Name, to) })
}

func (r *Restore) makeFile(ctx context.Context, p *Part, name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	out := &holes{f: f}
	return cmp.Or(r.Read(ctx, p.Name, out), out.end(), f.Sync(), f.Close())
}

func (r *Restore) chunk(ctx context.Context, p *Part, n int) ([]byte, error) {
	key := keyOf(r.Name, p.chunk(n))
	switch data, err := r.Series.objects.get(ctx, key); {
	case errors.Is(err, dcos.ErrNotFound):
		return nil, restic.Damaged(key, "is missing")
	case err != nil:
		return nil, err
	case checksum(data) != p.Chunks[n]:
		return nil, restic.Damaged(key, "has the wrong checksum")
	default:
		return data, nil
	}
}

func expand(from io.Reader, use func(io.Reader) error) error {
	z, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(32<<20), zstd.WithDecoderMaxMemory(maxObject))
	if err != nil {
		return err
	}
	defer z.Close()
	return use(z)
}

// chunks joins chunks to a stream.
type chunks struct {
	count, next int
	load        func(n int) ([]byte, error)
	buf         []byte
	err         error
}

// Read implements io.Reader.
func (c *chunks) Read(p []byte) (int, error) {
	for ; len(c.buf) == 0; c.next++ {
		if c.err != nil || c.next == c.count {
			return 0, cmp.Or(c.err, io.EOF)
		}
		c.buf, c.err = c.load(c.next)
	}
	n := copy(p, c.buf)
	c.buf = c.buf[n:]
	return n, nil
}

// Get makes a file or a tree of a part. It appears at to only when it is whole and on disk.
// Nothing but an empty directory may be there.
func (r *Restore) Get(ctx context.Context, part, to string) error {
	to = filepath.Clean(to)
	if there, err := os.ReadDir(to); len(there) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s exists, and a restore overwrites nothing", dcos.ErrConflict, to)
	}
	partial := filepath.Join(filepath.Dir(to), "."+filepath.Base(to)+".partial")
	if err := cmp.Or(journal.MakeDir(filepath.Dir(to), 0o750), removeTree(partial)); err != nil {
		return err
	}
	p, err := r.part(part)
	switch {
	case err != nil:
	case p.Tree:
		err = r.makeTree(ctx, p, partial)
	default:
		err = r.makeFile(ctx, p, partial)
	}
	if err == nil {
		if err = os.Remove(to); err == nil || errors.Is(err, fs.ErrNotExist) {
			err = os.Rename(partial, to)
		}
	}
	if err != nil {
		return errors.Join(err, removeTree(partial))
	}
	return syncDir(filepath.Dir(to))
}

// Fill unpacks a tree into a new volume, which cannot be renamed. It deletes whatever an earlier
// attempt has left there, so nothing else may use the volume before Fill has succeeded.
func (r *Restore) Fill(ctx context.Context, part, volume string) error {
	p, err := r.part(part)
	if err != nil {
		return err
	}
	left, err := os.ReadDir(volume)
	for _, e := range left {
		err = cmp.Or(err, removeTree(filepath.Join(volume, e.Name())))
	}
	if err != nil {
		return err
	}
	return r.makeTree(ctx, p, volume)
}

// Try restores each part below a directory and removes it again. Then it checks the logs.
func (r *Restore) Try(ctx context.Context, dir string) error {
	to := filepath.Join(dir, ".dcos-trial")
	for _, p := range r.Parts {
		if err := cmp.Or(removeTree(to), r.Get(ctx, p.Name, to), removeTree(to), r.Series.verifyLogs(ctx, p.LogsFrom)); err != nil {
			return fmt.Errorf("part %s: %w", p.Name, err)
		}
	}
	return r.CheckGaps(ctx)
}
