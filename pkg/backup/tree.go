package backup

import (
	"archive/tar"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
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

// pack writes the directories, files and links of a tree as a tar archive. The function that it
// returns tells whether any of them has changed since its copy. If none has, the archive shows one moment.
func pack(dir string, w io.Writer) (changed func() (bool, error), empty bool, _ error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, false, err
	}
	defer root.Close()
	_ = syncTree(dir) // a write to a mapped page sets the file's time only if the page was clean
	p := packer{root, tar.NewWriter(w), map[[2]uint64]string{}}
	empty = true
	before, err := fingerprint(root, func(name string, info fs.FileInfo) error {
		empty = empty && (info.IsDir() || info.Size() == 0)
		return p.add(name, info)
	})
	return func() (bool, error) {
		root, err := os.OpenRoot(dir)
		if err != nil {
			return false, err
		}
		defer root.Close()
		after, err := fingerprint(root, func(string, fs.FileInfo) error { return nil })
		return before != after, err
	}, empty, cmp.Or(err, p.out.Close())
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
