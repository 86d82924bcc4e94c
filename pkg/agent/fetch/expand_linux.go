package fetch

import (
	"archive/tar"
	"archive/zip"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
	"github.com/ulikunitz/xz/lzma"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits for one archive.
const (
	maxName   = 4096
	maxDepth  = 128
	maxWindow = 128 << 20 // memory for zstd
	growTimes = 200
)

// expand unpacks an archive into a directory of the sandbox.
func (j *job) expand(ctx context.Context, f *os.File, k kind, method, rest, dir string) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	x := &unpacker{job: j, ctx: ctx, dir: dir, grow: j.Limits.GrowBytes + growTimes*info.Size()}
	if k == zipped {
		return archiveError(x.zip(f, info.Size()))
	}
	r, err := decompress(f, method)
	if err != nil {
		return archiveError(err)
	}
	if k == single {
		return archiveError(x.write(path.Base(rest), 0o644, time.Time{}, r))
	}
	return archiveError(x.tar(r))
}

// archiveError gives errors from the decoders a kind.
func archiveError(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*lzma.ErrDictSize](err); ok {
		return fmt.Errorf("unpack: %w", tooMuchMemory())
	}
	err = fullDisk(err)
	for _, kind := range kinds {
		if errors.Is(err, kind) {
			return fmt.Errorf("unpack: %w", err)
		}
	}
	return fmt.Errorf("%w: unpack: %w: it is damaged or not the kind of archive that its name says (\"extract\": false keeps it packed)", dcos.ErrInvalid, err)
}

func tooMuchMemory() error {
	return fmt.Errorf("%w: an archive needs more than %d MiB of memory (\"extract\": false keeps it packed)", dcos.ErrExhausted, maxMemory>>20)
}

func decompress(r io.Reader, method string) (io.Reader, error) {
	switch method {
	case "gz":
		return gzip.NewReader(r)
	case "bz2":
		return bzip2.NewReader(r), nil
	case "xz":
		return xz.ReaderConfig{DictCap: maxMemory}.NewReader(r)
	case "zst":
		return zstd.NewReader(r, zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderConcurrency(1)) // closed by the end of this process
	}
	return r, nil
}

// unpacker unpacks one archive into the sandbox.
type unpacker struct {
	*job
	ctx  context.Context
	dir  string
	grow int64 // bytes that it may still unpack to
}

// entry checks the name of an archive entry and returns its path in the sandbox.
// It refuses names that lead out of the archive's directory, even if writing them
// would be harmless.
func (x *unpacker) entry(name string) (string, error) {
	if x.ctx.Err() != nil {
		return "", context.Cause(x.ctx)
	}
	if x.Remaining.Entries--; x.Remaining.Entries < 0 {
		return "", fmt.Errorf("%w: the task's archives have more than %d files", dcos.ErrExhausted, x.Limits.Entries)
	}
	clean := path.Clean(strings.TrimRight(name, "/"))
	switch {
	case len(name) > maxName || strings.Count(clean, "/") > maxDepth:
		return "", fmt.Errorf("%w: a name of %d bytes and %d directories, expected at most %d and %d", dcos.ErrInvalid, len(name), strings.Count(clean, "/"), maxName, maxDepth)
	case name == "" || clean == ".":
		return ".", nil
	case strings.ContainsRune(name, 0) || strings.Contains(name, "\\") && !filepath.IsLocal(strings.ReplaceAll(name, "\\", "/")) || !filepath.IsLocal(clean):
		return "", fmt.Errorf("%w: the archive contains %.200q, which leads out of the sandbox", dcos.ErrInvalid, name)
	}
	full := path.Join(x.dir, clean)
	if dcos.LogPath(full) {
		return "", fmt.Errorf("%w: the archive contains %.200q, a file of the task's log", dcos.ErrInvalid, name)
	}
	return full, nil
}

func (x *unpacker) tar(r io.Reader) error {
	t := tar.NewReader(r)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name, err := x.entry(h.Name)
		if err != nil {
			return err
		}
		mode := h.FileInfo().Mode()
		switch h.Typeflag {
		case tar.TypeDir:
			err = x.mkdir(name)
		case tar.TypeReg:
			err = x.put(name, mode, h.ModTime, t)
		case tar.TypeSymlink:
			err = x.link(name, func() error { return x.symlink(h.Linkname, name) })
		case tar.TypeLink:
			var to string
			if to, err = x.entry(h.Linkname); err == nil {
				err = x.link(name, func() error { return x.root.Link(to, name) })
			}
		case tar.TypeXGlobalHeader:
		default:
			err = fmt.Errorf("%w: the archive contains %.200q, which is not a file, directory or link", dcos.ErrInvalid, h.Name)
		}
		if err != nil {
			return fmt.Errorf("%.200q: %w", h.Name, err)
		}
	}
}

func (x *unpacker) zip(f *os.File, size int64) error {
	z, err := zip.NewReader(f, size)
	if err != nil {
		return err
	}
	for _, e := range z.File {
		name, err := x.entry(e.Name)
		if err == nil {
			err = x.zipEntry(e, name)
		}
		if err != nil {
			return fmt.Errorf("%.200q: %w", e.Name, err)
		}
	}
	return nil
}

func (x *unpacker) zipEntry(e *zip.File, name string) error {
	mode := e.Mode()
	if mode.IsDir() {
		return x.mkdir(name)
	}
	r, err := e.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	switch mode.Type() {
	case 0:
		return x.put(name, mode, e.Modified, r)
	case fs.ModeSymlink:
		to, err := io.ReadAll(io.LimitReader(r, maxName+1))
		if err != nil {
			return err
		}
		return x.link(name, func() error { return x.symlink(string(to), name) })
	}
	return fmt.Errorf("%w: it is not a file, directory or link", dcos.ErrInvalid)
}

func (x *unpacker) mkdir(name string) error {
	if name == "." {
		return nil
	}
	return x.escapeError(x.root.MkdirAll(name, 0o755))
}

// escapeError turns the error with which os.Root stops an escape into ours.
func (x *unpacker) escapeError(err error) error {
	if err != nil && strings.Contains(err.Error(), "escapes") {
		return fmt.Errorf("%w: it leads out of the sandbox: %w", dcos.ErrInvalid, err)
	}
	return err
}

// link creates a link, replacing what has its name.
func (x *unpacker) link(name string, do func() error) error {
	if err := x.mkdir(path.Dir(name)); err != nil {
		return err
	}
	if err := x.root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return x.escapeError(err)
	}
	return x.escapeError(do())
}

// symlink creates a symbolic link if its text leads to a place in the sandbox.
// os.Root checks where it really leads, for every later entry.
func (x *unpacker) symlink(to, name string) error {
	if to == "" || len(to) > maxName || path.IsAbs(to) || !filepath.IsLocal(path.Join(path.Dir(name), to)) && path.Join(path.Dir(name), to) != "." {
		return fmt.Errorf("%w: a symbolic link to %.200q, which leads out of the sandbox", dcos.ErrInvalid, to)
	}
	return x.root.Symlink(to, name)
}

func (x *unpacker) put(name string, mode fs.FileMode, at time.Time, r io.Reader) error {
	if name == "." {
		return fmt.Errorf("%w: a file without a name", dcos.ErrInvalid)
	}
	if err := x.mkdir(path.Dir(name)); err != nil {
		return err
	}
	f, err := x.create(name)
	if err != nil {
		return x.escapeError(err)
	}
	defer f.Close()
	if _, err := io.Copy(&counted{w: f, left: &x.Remaining.Unpacked, j: x.job}, &growing{r: r, x: x}); err != nil {
		return err
	}
	// Drop setuid, setgid and sticky bits. The owner is the task's user anyway.
	if err := f.Chmod(mode.Perm()&0o777 | 0o600); err != nil {
		return err
	}
	if !at.IsZero() && at.Unix() > 0 {
		return x.root.Chtimes(name, at, at)
	}
	return nil
}

// write is put for a single compressed file.
func (x *unpacker) write(name string, mode fs.FileMode, at time.Time, r io.Reader) error {
	full, err := x.entry(name)
	if err != nil {
		return err
	}
	return x.put(full, mode, at, r)
}

// growing fails if data unpacks to far more than its compressed size.
type growing struct {
	r io.Reader
	x *unpacker
}

func (g *growing) Read(p []byte) (int, error) {
	if g.x.ctx.Err() != nil {
		return 0, context.Cause(g.x.ctx)
	}
	n, err := g.r.Read(p)
	if g.x.grow -= int64(n); g.x.grow < 0 {
		return 0, fmt.Errorf("%w: unpacked, it is more than %d times its compressed size", dcos.ErrExhausted, growTimes)
	}
	return n, err
}
