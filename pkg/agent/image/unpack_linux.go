package image

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"strings"
	"sync"

	"github.com/containerd/containerd/v2/pkg/archive"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// budget is the unpacked size that the layers of one image may still take
// together.
type budget struct {
	mu   sync.Mutex
	left int64 // guarded by mu
}

func (b *budget) take(n int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.left -= n; b.left < 0 {
		return fmt.Errorf("%w: the unpacked image is too large", dcos.ErrExhausted)
	}
	return nil
}

// growTimes limits the size of a large layer as a multiple of its compressed size.
// The free space is checked every checkEvery bytes while a layer is unpacked.
const (
	growTimes  = 200
	checkEvery = 64 << 20
)

// counted hashes what is read and fails above a limit.
type counted struct {
	r     io.Reader
	sum   hash.Hash
	b     *budget
	total int64
	limit int64 // for a layer of its compressed size
	check int64 // the total at which to check the free space again
	space func() error
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.sum.Write(p[:n])
	c.total += int64(n)
	if c.total > c.limit {
		return 0, fmt.Errorf("%w: unpacked, it is more than %d times its compressed size", dcos.ErrExhausted, growTimes)
	}
	if c.total >= c.check {
		c.check = c.total + checkEvery
		if err := c.space(); err != nil {
			return 0, err
		}
	}
	if berr := c.b.take(int64(n)); berr != nil {
		return 0, berr
	}
	return n, err
}

// unpack writes a layer's files and then checks that they match the diff id in
// the image's configuration.
func (s *Store) unpack(ctx context.Context, root string, stream io.Reader, diff string, sent int64, b *budget) error {
	in := &counted{r: stream, sum: sha256.New(), b: b, limit: s.conf.Limits.GrowBytes + growTimes*sent, space: s.spaceLeft}
	l := &listing{root: root, files: s.conf.Limits.Files, left: s.conf.Limits.UnpackedBytes, memory: maxRemembered}
	_, err := archive.Apply(ctx, root, in, archive.WithConvertWhiteout(convertWhiteout), archive.WithFilter(l.take))
	if err == nil {
		_, err = io.Copy(io.Discard, in) // the digest is checked at the end of the stream
	}
	if err == nil {
		err = l.mark(root)
	}
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, dcos.ErrExhausted) || errors.Is(err, dcos.ErrInvalid):
		return err
	case errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("%w: unpack: %w: free some space or prune images", dcos.ErrExhausted, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("unpack: %w", err)
	default:
		return fmt.Errorf("%w: unpack: %w: try again; if that does not help, push the image again", dcos.ErrUnavailable, err)
	}
	if got := fmt.Sprintf("%x", in.sum.Sum(nil)); got != diff {
		return fmt.Errorf("%w: its content has digest sha256:%s, but the image says sha256:%s: push the image again", dcos.ErrInvalid, got, diff)
	}
	return nil
}

// Limits for one name in a layer.
const maxPath, maxDepth = 4096, 256

// Until a layer ends, the unpacker keeps every name and the full headers of
// directories in memory. maxRemembered limits that; headerBytes is roughly what a
// header takes in addition to its strings.
const (
	maxRemembered = 256 << 20
	headerBytes   = 512
)

// listing checks the entries of one layer.
type listing struct {
	root   string
	files  int
	left   int64
	memory int
	dirs   map[string]bool // by path from the layer's root; true if it has its own entry
}

// take limits the number, names and sizes of files; a sparse file is larger than
// its bytes in the stream. It leaves out what only the host may create: device
// nodes, and attributes that redirect overlayfs.
func (l *listing) take(h *tar.Header) (bool, error) {
	if l.files--; l.files < 0 {
		return false, fmt.Errorf("%w: a layer has too many files", dcos.ErrExhausted)
	}
	if l.left -= max(h.Size, 0); l.left < 0 {
		return false, fmt.Errorf("%w: the unpacked image is too large", dcos.ErrExhausted)
	}
	if len(h.Name) > maxPath || len(h.Linkname) > maxPath || strings.ContainsRune(h.Name, 0) {
		return false, fmt.Errorf("%w: a file name of %d bytes, expected at most %d", dcos.ErrInvalid, max(len(h.Name), len(h.Linkname)), maxPath)
	}
	if depth := strings.Count(h.Name, "/"); depth > maxDepth {
		return false, fmt.Errorf("%w: a file %d directories deep, expected at most %d", dcos.ErrInvalid, depth, maxDepth)
	}
	if h.Uid < 0 || h.Gid < 0 || h.Uid > 1<<31-1 || h.Gid > 1<<31-1 {
		return false, fmt.Errorf("%w: %q belongs to user %d and group %d", dcos.ErrInvalid, h.Name, h.Uid, h.Gid)
	}
	l.note(h)
	if err := l.remember(h); err != nil {
		return false, err
	}
	ownWithoutRoot(h)
	deferred, err := l.deferLink(h)
	return !deferred && h.Typeflag != tar.TypeChar && h.Typeflag != tar.TypeBlock, err
}

// remember reduces a header to what unpacking needs. It copies the strings,
// because each would keep the whole extended header in memory, up to 1 MiB.
func (l *listing) remember(h *tar.Header) error {
	l.memory -= len(h.Name) + len(h.Linkname)
	if h.Typeflag == tar.TypeDir {
		l.memory -= headerBytes
	}
	attrs := make(map[string]string)
	for key, value := range h.PAXRecords {
		attr, ok := strings.CutPrefix(key, "SCHILY.xattr.")
		if ok && (attr == "security.capability" || strings.HasPrefix(attr, "user.") && !strings.HasPrefix(attr, "user.overlay.")) {
			attrs[strings.Clone(key)] = strings.Clone(value)
			l.memory -= len(key) + len(value)
		}
	}
	if l.memory < 0 {
		return fmt.Errorf("%w: the names and attributes of a layer's files take more than %d MiB of memory: split the layer", dcos.ErrExhausted, maxRemembered>>20)
	}
	*h = tar.Header{
		Typeflag: h.Typeflag, Name: strings.Clone(h.Name), Linkname: strings.Clone(h.Linkname), Size: h.Size, Mode: h.Mode,
		Uid: h.Uid, Gid: h.Gid, ModTime: h.ModTime, AccessTime: h.AccessTime, PAXRecords: attrs,
	}
	return nil
}
