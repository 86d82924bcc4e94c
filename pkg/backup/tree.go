package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// walk visits an entry and all below it by name, and passes over what vanishes meanwhile. Unlike
// fs.WalkDir, it takes names that are not UTF-8.
func walk(root *os.Root, name string, visit func(string, fs.FileInfo) error) error {
	var below []string
	info, err := root.Lstat(name)
	if err == nil {
		err = visit(name, info)
	}
	if err == nil && info.IsDir() {
		below, err = namesIn(root, name)
	}
	if errors.Is(err, fs.ErrNotExist) && !errors.Is(err, dcos.ErrUnavailable) { // the latter is the store's
		return nil
	}
	for i := 0; i < len(below) && err == nil; i++ {
		err = walk(root, path.Join(name, below[i]), visit)
	}
	return err
}

func namesIn(root *os.Root, dir string) ([]string, error) {
	f, err := root.OpenFile(dir, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	slices.Sort(names)
	return names, err
}

// pack writes the directories, files and links of a tree as a tar archive. It reports whether any
// of them has changed between its copy and the end. If none has, the archive shows one moment.
func pack(dir string, w io.Writer) (changed, empty bool, _ error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false, false, err
	}
	defer root.Close()
	_ = syncTree(dir) // a write to a mapped page sets the file's time only if the page was clean
	p := packer{root, tar.NewWriter(w), map[[2]uint64]string{}}
	empty = true
	before, err := fingerprint(root, func(name string, info fs.FileInfo) error {
		empty = empty && (info.IsDir() || info.Size() == 0)
		return p.add(name, info)
	})
	if err != nil {
		return false, false, err
	}
	after, err := fingerprint(root, func(string, fs.FileInfo) error { return nil })
	return before != after, empty, cmp.Or(err, p.out.Close())
}

func fingerprint(root *os.Root, visit func(string, fs.FileInfo) error) (string, error) {
	sum := sha256.New()
	err := walk(root, ".", func(name string, info fs.FileInfo) error {
		fmt.Fprintln(sum, name, info.Size(), info.ModTime().UnixNano())
		return visit(name, info)
	})
	return string(sum.Sum(nil)), err
}

type packer struct {
	root   *os.Root
	out    *tar.Writer
	linked map[[2]uint64]string // the first name of each file that has several
}

func (p *packer) add(name string, info fs.FileInfo) (err error) {
	var link string
	var f *os.File
	switch info.Mode().Type() {
	case fs.ModeSymlink:
		if link, err = p.root.Readlink(name); err != nil {
			return err
		}
	case 0:
		if f, err = p.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0); err != nil {
			return err
		}
		defer f.Close()
		// Programs replace a file by renaming another, so the size must be that of the open one.
		if info, err = f.Stat(); err != nil || !info.Mode().IsRegular() {
			return err
		}
	case fs.ModeDir:
	default:
		return nil // sockets, pipes and devices hold no data
	}
	h, err := tar.FileInfoHeader(nameless{info}, link)
	if err != nil {
		return err
	}
	h.Name, h.Format = name, tar.FormatPAX
	id, several := identity(info)
	if first := p.linked[id]; several && first != "" {
		h.Typeflag, h.Linkname, h.Size = tar.TypeLink, first, 0
	}
	if h.Typeflag != tar.TypeReg {
		return p.out.WriteHeader(h)
	}
	if err := p.out.WriteHeader(h); err != nil {
		return err
	}
	if several {
		p.linked[id] = name
	}
	_, err = io.CopyN(p.out, io.MultiReader(f, zeros{}), h.Size) // it may have shrunk
	return err
}

// nameless keeps package tar from looking up users: owners are restored by number.
type nameless struct{ fs.FileInfo }

// Uname implements tar.FileInfoNames.
func (nameless) Uname() (string, error) { return "", nil }

// Gname implements tar.FileInfoNames.
func (nameless) Gname() (string, error) { return "", nil }

type zeros struct{}

// Read implements io.Reader.
func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// unpack is the reverse of pack. It writes nothing outside dir, and returns when all is on disk.
func unpack(r io.Reader, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	var open []*tar.Header // directories get their modes and times after their content
	for in := tar.NewReader(r); ; {
		h, err := in.Next()
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for ; len(open) > 0; open = open[:len(open)-1] {
			last := open[len(open)-1]
			if h != nil && (last.Name == "." || strings.HasPrefix(h.Name, last.Name+"/")) {
				break
			}
			if err := describe(root, last); err != nil {
				return err
			}
		}
		if h == nil {
			return syncTree(dir)
		}
		if err := create(root, h, in); err != nil {
			return err
		}
		if h.Typeflag == tar.TypeDir {
			open = append(open, h)
		}
	}
}

func create(root *os.Root, h *tar.Header, content io.Reader) (err error) {
	switch h.Typeflag {
	case tar.TypeDir:
		if h.Name == "." {
			return nil
		}
		return root.Mkdir(h.Name, 0o700)
	case tar.TypeLink:
		return root.Link(h.Linkname, h.Name)
	case tar.TypeSymlink:
		err = root.Symlink(h.Linkname, h.Name)
	case tar.TypeReg:
		var f *os.File
		if f, err = root.OpenFile(h.Name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			err = cmp.Or(writeSparse(f, content), f.Close())
		}
	default:
		err = fmt.Errorf("%w: %.100q in the backup is no file, link or directory", dcos.ErrInvalid, h.Name)
	}
	if err != nil {
		return err
	}
	return describe(root, h)
}

// describe sets the mode and time of an entry, and as root its owner.
func describe(root *os.Root, h *tar.Header) (err error) {
	if os.Geteuid() == 0 {
		err = root.Lchown(h.Name, h.Uid, h.Gid)
	}
	if err != nil || h.Typeflag == tar.TypeSymlink {
		return err
	}
	return cmp.Or(root.Chtimes(h.Name, h.ModTime, h.ModTime), root.Chmod(h.Name, h.FileInfo().Mode()))
}

// writeSparse leaves holes for zeros, or a sparse file might not fit its volume again.
func writeSparse(f *os.File, r io.Reader) error {
	n, err := io.Copy(&holes{f: f}, r)
	return cmp.Or(err, f.Truncate(n))
}

// holeSize is the unit in which file systems leave holes.
const holeSize = 4 << 10

type holes struct {
	f  *os.File
	at int64
}

// Write implements io.Writer.
func (h *holes) Write(p []byte) (int, error) {
	from := 0 // the first byte that is neither written nor skipped
	for i := 0; i < len(p); {
		end := min(len(p), i+holeSize-int((h.at+int64(i))%holeSize))
		if bytes.Count(p[i:end], []byte{0}) == end-i {
			if _, err := h.f.WriteAt(p[from:i], h.at+int64(from)); err != nil {
				return from, err
			}
			from = end
		}
		i = end
	}
	n, err := h.f.WriteAt(p[from:], h.at+int64(from))
	h.at += int64(from + n)
	return from + n, err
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
