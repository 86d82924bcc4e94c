package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// archive takes the entries of a tree, each directory before its content, as a tar.Writer does.
type archive interface {
	WriteHeader(*tar.Header) error
	io.Writer
}

// attributePrefix begins the PAX records of extended attributes.
const attributePrefix = "SCHILY.xattr."

// unpack is the reverse of pack.
func unpack(r io.Reader, dir string) error {
	return build(dir, func(to archive) error {
		for in, buf := tar.NewReader(r), make([]byte, 128<<10); ; {
			h, err := in.Next()
			if errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return err
			}
			if err := to.WriteHeader(h); err != nil {
				return err
			}
			if _, err := io.CopyBuffer(to, in, buf); err != nil { //nolint:gosec // a restore is as large as its backup, and the volume bounds it
				return err
			}
		}
	})
}

// build makes the tree that a function describes. It writes nothing outside dir, and returns when all is on disk.
func build(dir string, write func(archive) error) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	b := &builder{root: root, owners: os.Geteuid() == 0}
	if err := cmp.Or(write(b), b.leave("")); err != nil {
		return err
	}
	return syncTree(dir)
}

// builder is the archive that makes files.
type builder struct {
	root   *os.Root
	owners bool
	open   []made // the way to the last entry; each gets its mode and time after its content
	holes  holes  // of the last entry, if that is a file
}

type made struct {
	*tar.Header
	f    *os.File
	dir  *os.Root // the directory itself, or that of the file
	name string   // in dir
}

// Write implements io.Writer.
func (b *builder) Write(p []byte) (int, error) { return b.holes.Write(p) }

// WriteHeader implements archive.
func (b *builder) WriteHeader(h *tar.Header) (err error) {
	if err := b.leave(h.Name); err != nil {
		return err
	}
	m := made{Header: h, dir: b.root, name: h.Name}
	if n := len(b.open); n > 0 {
		m.dir, m.name = b.open[n-1].dir, strings.TrimPrefix(h.Name, b.open[n-1].Name+"/")
	}
	switch h.Typeflag {
	case tar.TypeLink:
		return b.root.Link(h.Linkname, h.Name)
	case tar.TypeSymlink:
		if err := m.dir.Symlink(h.Linkname, m.name); err != nil || !b.owners {
			return err
		}
		return m.dir.Lchown(m.name, h.Uid, h.Gid)
	case tar.TypeDir:
		err = m.mkdir()
	case tar.TypeReg:
		m.f, err = m.dir.OpenFile(m.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL|syscall.O_NONBLOCK, 0o600)
		b.holes = holes{f: m.f}
	default:
		err = fmt.Errorf("%w: %.100q in the backup is no file, link or directory", dcos.ErrInvalid, h.Name)
	}
	if err == nil {
		b.open = append(b.open, m)
	}
	return err
}

func (m *made) mkdir() (err error) {
	if m.name != "." {
		if err := m.dir.Mkdir(m.name, 0o700); err != nil {
			return err
		}
	}
	if m.dir, err = m.dir.OpenRoot(m.name); err != nil {
		return err
	}
	m.name = "."
	if m.f, err = m.dir.Open("."); err != nil {
		m.dir.Close()
	}
	return err
}

// leave finishes the entries that are not above the next one, and with "" all of them.
func (b *builder) leave(next string) (err error) {
	for ; len(b.open) > 0; b.open = b.open[:len(b.open)-1] {
		switch m := b.open[len(b.open)-1]; {
		case m.Typeflag == tar.TypeReg:
			err = cmp.Or(b.holes.end(), b.describe(m), m.f.Close())
		case next != "" && (m.Name == "." || strings.HasPrefix(next, m.Name+"/")):
			return err
		default:
			err = cmp.Or(err, b.describe(m), m.f.Close(), m.dir.Close())
		}
	}
	return err
}

// describe sets the attributes, mode and time of an entry, and as root its owner.
func (b *builder) describe(m made) (err error) {
	if b.owners {
		err = m.f.Chown(m.Uid, m.Gid)
	}
	err = cmp.Or(err, m.dir.Chtimes(m.name, m.ModTime, m.ModTime))
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(m.PAXRecords))) { // an ACL may forbid setting the user's
		if name, ok := strings.CutPrefix(key, attributePrefix); ok {
			name, _ = url.QueryUnescape(name)
			err = cmp.Or(err, setAttribute(m.f, name, m.PAXRecords[key]))
		}
	}
	return cmp.Or(err, m.f.Chmod(m.FileInfo().Mode()))
}

const (
	// holeSize is the unit in which file systems leave holes.
	holeSize = 4 << 10
	// flushEvery so many bytes, the disk is set to work, rather than all at the end.
	flushEvery = 8 << 20
)

// holes writes a file without its zeros, or a sparse one might not fit its volume again.
type holes struct {
	f           *os.File
	at, flushed int64
	inHole      bool
}

var hole [holeSize]byte

// Write implements io.Writer.
func (h *holes) Write(p []byte) (int, error) {
	from := 0 // the first byte that is neither written nor skipped
	for i := 0; i < len(p); {
		end := min(len(p), i+holeSize-int((h.at+int64(i))%holeSize))
		if h.inHole = bytes.Equal(p[i:end], hole[:end-i]); h.inHole {
			if _, err := h.f.WriteAt(p[from:i], h.at+int64(from)); err != nil {
				return from, err
			}
			from = end
		}
		i = end
	}
	n, err := h.f.WriteAt(p[from:], h.at+int64(from))
	if h.at += int64(from + n); h.at >= h.flushed+flushEvery {
		startFlush(h.f, h.flushed, flushEvery)
		h.flushed += flushEvery
	}
	return from + n, err
}

func (h *holes) end() error {
	if !h.inHole {
		return nil
	}
	return h.f.Truncate(h.at)
}

// removeTree is os.RemoveAll, also for directories that are read-only.
func removeTree(name string) error {
	if os.RemoveAll(name) == nil {
		return nil
	}
	root, err := os.OpenRoot(name)
	if err != nil {
		return err
	}
	defer root.Close()
	err = walk(root, ".", func(dir string, info fs.FileInfo) error {
		if !info.IsDir() {
			return nil
		}
		return root.Chmod(dir, 0o700)
	})
	return cmp.Or(err, os.RemoveAll(name))
}
