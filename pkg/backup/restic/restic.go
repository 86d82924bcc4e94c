// Package restic reads and writes version 2 of restic's repository format:
//
//	config          the version
//	data/XX/ID      packs of blobs, which are pieces of files, and directories ("trees")
//	index/ID        which blob is where; the headers of the packs say the same
//	snapshots/ID    the top tree of a backup
//	condemned/ID    packs that no new backup may rely on; restic ignores this folder
//
// It takes no locks, and changes no file that is sound; Collect explains why that is safe. Reading
// never writes, and hands out no byte that it has not checked. The package knows neither the files
// that are saved, nor which backups stay.
package restic

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"runtime"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/restic/chunker"
	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Store is a folder whose files appear whole or not at all. One that is missing is dcos.ErrNotFound.
type Store interface {
	Put(ctx context.Context, name string, data []byte) error
	Get(ctx context.Context, name string) ([]byte, error)
	// ReadAt fills p, unless the file ends before.
	ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error)
	// List returns the sizes of the files below a folder, by their whole names.
	List(ctx context.Context, folder string) (map[string]int64, error)
	// Remove succeeds if the file does not exist.
	Remove(ctx context.Context, name string) error
}

// Cipher is restic's authenticated encryption. Both methods append to dst.
type Cipher interface {
	Seal(dst []byte, nonce [16]byte, text []byte) []byte
	Open(dst, sealed []byte) ([]byte, error)
}

// Key opens a repository.
type Key struct {
	Cipher
	// Secret decides all that restic leaves to chance, so that two machines write the same files.
	Secret []byte
}

const (
	// ConfigFile is the name of the file that Key.Config fills.
	ConfigFile = "config"

	dataFolder      = "data"
	indexFolder     = "index"
	snapshotsFolder = "snapshots"
	locksFolder     = "locks"
	condemnedFolder = "condemned"

	overhead   = 32      // bytes that sealing adds
	maxBlob    = 1 << 30 // bytes; a directory with 3 million entries
	compressed = 2       // the first byte of a file whose JSON is compressed
	requests   = 4       // to the store at a time
)

// ErrDamaged marks what is missing from a store that answers, or has changed in it.
var ErrDamaged = fmt.Errorf("%w: the backup is damaged", dcos.ErrInvalid)

// Damaged returns ErrDamaged for a file.
func Damaged(name, how string) error {
	return fmt.Errorf("%w: %s %s: use another backup", ErrDamaged, name, how)
}

// unreadable tells the faults of a file from those of the store.
func unreadable(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, dcos.ErrNotFound)
}

// ID is the SHA-256 of a file, or of the plain content of a blob.
type ID [sha256.Size]byte

// String implements fmt.Stringer.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, id[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	if len(text) != 2*len(id) {
		return hex.ErrLength
	}
	_, err := hex.Decode(id[:], text)
	return err
}

func nameOf(folder string, data []byte) string {
	return folder + "/" + ID(sha256.Sum256(data)).String()
}

// Encrypt appends a sealed text to dst.
func (k Key) Encrypt(dst, text []byte) []byte {
	var nonce [16]byte
	_, _ = rand.Read(nonce[:]) // it never fails
	return k.Seal(dst, nonce, text)
}

func (k Key) derive(purpose string) ID {
	mac := hmac.New(sha256.New, k.Secret)
	mac.Write([]byte(purpose))
	return ID(mac.Sum(nil))
}

// fixed seals a value so that it gives the same file each time.
func (k Key) fixed(v any) []byte {
	text, _ := json.Marshal(v) // of this package's types
	nonce := k.derive("nonce of " + string(text))
	return k.Seal(nil, [16]byte(nonce[:]), text)
}

// polynomial is secret, or the sizes of pieces would tell which known files a backup has.
func (k Key) polynomial() chunker.Pol {
	p, _ := chunker.DerivePolynomial(mathrand.NewChaCha8(k.derive("polynomial"))) // one in 27 of its million tries succeeds
	return p
}

// Config returns the content of ConfigFile, which only restic needs.
func (k Key) Config() []byte {
	return k.fixed(map[string]any{"version": 2, "id": k.derive("id"), "chunker_polynomial": k.polynomial()})
}

// Workers is how many goroutines should compute at a time. Its bound is that of their memory.
func Workers() int { return min(runtime.GOMAXPROCS(0), 8) }

var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		z, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(Workers()), zstd.WithEncoderCRC(false), zstd.WithWindowSize(512<<10))
		return z // the options are valid
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		z, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(Workers()), zstd.WithDecoderMaxMemory(maxBlob))
		return z
	})
)

func (r *Repo) putJSON(ctx context.Context, folder string, v any) (name string, _ error) {
	text, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	data := r.key.Encrypt(nil, encoder().EncodeAll(text, []byte{compressed}))
	name = nameOf(folder, data)
	return name, r.store.Put(ctx, name, data)
}

func (r *Repo) getJSON(ctx context.Context, name string, v any) error {
	data, err := r.store.Get(ctx, name)
	if err != nil {
		return err
	}
	text, err := r.key.Open(nil, data)
	if len(text) > 0 && text[0] == compressed {
		text, err = decoder().DecodeAll(text[1:], nil)
	}
	if err != nil || json.Unmarshal(text, v) != nil {
		return Damaged(name, "has the wrong checksum")
	}
	return nil
}

// eachJSON visits the files of a folder, with nil for a damaged one. It holds r.mu during a visit.
func eachJSON[T any](ctx context.Context, r *Repo, folder string, visit func(name string, v *T)) error {
	files, err := r.list(ctx, folder)
	if err != nil {
		return err
	}
	return each(ctx, requests, files, func(ctx context.Context, f file) error {
		v := new(T)
		switch err := r.getJSON(ctx, f.name, v); {
		case errors.Is(err, dcos.ErrNotFound):
			return nil
		case errors.Is(err, ErrDamaged):
			v = nil
		case err != nil:
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		visit(f.name, v)
		return nil
	})
}

// each works on n things at a time, until one fails.
func each[T any](ctx context.Context, n int, all []T, do func(context.Context, T) error) error {
	g, inner := errgroup.WithContext(ctx)
	g.SetLimit(n)
	for i := 0; i < len(all) && inner.Err() == nil; i++ {
		g.Go(func() error { return do(inner, all[i]) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// buffers recycles slices of similar sizes.
type buffers struct{ pool sync.Pool }

// get returns an empty slice with room for n bytes.
func (b *buffers) get(n int) []byte {
	if p, ok := b.pool.Get().(*[]byte); ok && cap(*p) >= n {
		return (*p)[:0]
	}
	return make([]byte, 0, n)
}

func (b *buffers) put(p []byte) { b.pool.Put(&p) }

var blobBuffers, batchBuffers, packBuffers buffers
