// Package blob keeps files under their SHA-256 digests, and passes them between machines.
//
// A blob gets its name only when it is whole and matches it. One that no longer matches when it is
// read is removed, so that a repair finds it missing. Images and permissions are up
// to the caller.
package blob

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
)

// Store is a directory of blobs, which the first write creates. It is safe for concurrent use.
type Store struct {
	Dir     string
	Reserve uint64 // bytes that writes leave free on the disk
	Cache   bool   // its blobs need not survive a power cut

	mu sync.Mutex // also held while a blob gets its name, or is judged by its age
	// renewed tells when an order last named each file. Touching the files would make backups read them again.
	renewed map[string]time.Time // guarded by mu
}

// Digest returns the digest of some bytes.
func Digest(b []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(b)) }

func digestOf(h hash.Hash) string { return fmt.Sprintf("sha256:%x", h.Sum(nil)) }

// path returns "", which no file has, if the digest is malformed.
func (s *Store) path(digest string) string {
	if !dcos.ValidDigest(digest) {
		return ""
	}
	return filepath.Join(s.Dir, strings.TrimPrefix(digest, "sha256:"))
}

// Order names the blobs that a machine is to keep. Their age starts again.
type Order struct {
	Digests []string
	// Expire, unless it is 0, is the age at which other blobs and unfinished writes are removed.
	Expire time.Duration
}

// Keep carries out an order, and returns those of its blobs that are missing.
func (s *Store) Keep(_ context.Context, o Order) (missing []string, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.renewed == nil {
		s.renewed = map[string]time.Time{}
	}
	for _, digest := range o.Digests {
		s.renewed[s.path(digest)] = now
		if _, err := os.Stat(s.path(digest)); errors.Is(err, fs.ErrNotExist) {
			missing = append(missing, digest)
		} else if err != nil {
			return nil, err
		}
	}
	if o.Expire == 0 {
		return missing, nil
	}
	maps.DeleteFunc(s.renewed, func(_ string, at time.Time) bool { return now.Sub(at) >= o.Expire })
	files, _ := os.ReadDir(s.Dir) // it need not exist
	for _, f := range files {
		name := filepath.Join(s.Dir, f.Name())
		if info, err := f.Info(); err == nil && s.renewed[name].IsZero() && now.Sub(info.ModTime()) >= o.Expire {
			_ = os.Remove(name) // the next order tries again
		}
	}
	return missing, nil
}

// Reader reads a blob. If it is read from its start and is damaged, its last bytes are withheld.
type Reader struct {
	Size   int64
	f      *os.File
	digest string
	sum    hash.Hash // nil unless reading began at the start
	at     int64
}

// Open returns dcos.ErrNotFound if the blob is not here.
func (s *Store) Open(digest string) (*Reader, error) {
	f, err := os.Open(s.path(digest))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: blob %.80s", dcos.ErrNotFound, digest)
	} else if err != nil {
		return nil, err
	}
	r := &Reader{f: f, digest: digest, sum: sha256.New()}
	info, err := f.Stat()
	if err == nil {
		r.Size = info.Size()
		err = r.check() // nobody reads an empty file
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

// Get is Open, as a Remote has it.
func (s *Store) Get(_ context.Context, digest string) (io.ReadCloser, error) { return s.Open(digest) }

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	n, err := r.f.Read(p)
	if r.at += int64(n); r.sum != nil && n > 0 {
		r.sum.Write(p[:n])
		if err := r.check(); err != nil {
			return 0, err
		}
	}
	return n, err
}

func (r *Reader) check() error {
	if r.at < r.Size || digestOf(r.sum) == r.digest {
		return nil
	}
	return errors.Join(fmt.Errorf("%w: blob %s was damaged", dcos.ErrNotFound, r.digest), os.Remove(r.f.Name()))
}

// Seek implements io.Seeker.
func (r *Reader) Seek(offset int64, whence int) (_ int64, err error) {
	r.at, err = r.f.Seek(offset, whence)
	if r.sum = nil; r.at == 0 {
		r.sum = sha256.New()
	}
	return r.at, err
}

// Close implements io.Closer.
func (r *Reader) Close() error { return r.f.Close() }

const (
	// MaxSize is the size of the largest blob.
	MaxSize    = 16 << 30
	checkEvery = 8 << 20 // bytes between two looks at the free space
)

// Writer writes a blob. Discard must be called, also after Commit.
type Writer struct {
	Size  int64
	s     *Store
	f     *os.File
	sum   hash.Hash
	check int64 // the size at which to look at the free space again
}

// Create begins a blob.
func (s *Store) Create() (*Writer, error) {
	if err := s.Fits(0); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(s.Dir, "new-")
	if err != nil {
		return nil, err
	}
	return &Writer{s: s, f: f, sum: sha256.New(), check: checkEvery}, nil
}

// Fits returns dcos.ErrExhausted unless that many bytes can be added.
func (s *Store) Fits(size int64) error {
	if err := journal.MakeDir(s.Dir, 0o700); err != nil {
		return err
	}
	if n, err := free(s.Dir); err != nil || n >= s.Reserve+uint64(max(size, 0)) {
		return err
	}
	return fmt.Errorf("%w: the disk of %s must keep %d MiB free: make room there, or remove images", dcos.ErrExhausted, s.Dir, s.Reserve>>20)
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	if w.Size+int64(len(p)) > MaxSize {
		return 0, fmt.Errorf("%w: a layer has at most %d GiB", dcos.ErrInvalid, MaxSize>>30)
	}
	if w.Size >= w.check {
		if err := w.s.Fits(0); err != nil {
			return 0, err
		}
		w.check = w.Size + checkEvery
	}
	n, err := w.f.Write(p)
	w.sum.Write(p[:n])
	w.Size += int64(n)
	return n, err
}

// ErrDigest is the error for bytes that do not match their digest.
var ErrDigest = fmt.Errorf("%w: wrong digest", dcos.ErrInvalid)

// Commit stores what was written, if it has that digest.
func (w *Writer) Commit(digest string) error {
	if got := digestOf(w.sum); got != digest {
		return fmt.Errorf("%w: the %d bytes that came have %s, not %.80s", ErrDigest, w.Size, got, digest)
	}
	if !w.s.Cache {
		if err := w.f.Sync(); err != nil {
			return err
		}
	}
	w.s.mu.Lock()
	err := os.Rename(w.f.Name(), w.s.path(digest))
	w.s.mu.Unlock()
	if err != nil || w.s.Cache {
		return err
	}
	return journal.SyncDir(w.s.Dir)
}

// Discard drops what was not committed.
func (w *Writer) Discard() {
	_, _ = w.f.Close(), os.Remove(w.f.Name()) // what stays expires
}

// Put stores a blob.
func (s *Store) Put(_ context.Context, digest string, from io.Reader) error {
	w, err := s.Create()
	if err != nil {
		return err
	}
	defer w.Discard()
	if _, err := io.Copy(w, from); err != nil {
		return err
	}
	return w.Commit(digest)
}
