package image

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	copyfs "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// A layer may have a hard link to a file of a layer below it, and each image may
// have other layers below. So such a link is unpacked as an empty file that is
// marked with its target, and the layer's root is marked too. In an image, the
// layer is followed by another one, with the real files in place of the marked ones.

// deferLink writes a marked file for a hard link whose target is not in the layer. It
// reports whether the entry is such a link.
func (l *listing) deferLink(h *tar.Header) (bool, error) {
	name, target := path.Clean("/"+h.Name), path.Clean("/"+h.Linkname)
	if h.Typeflag != tar.TypeLink || name == "/" || strings.HasPrefix(path.Base(name), ".wh.") { // that deletes a file
		return false, nil
	}
	at, err := l.place(target)
	if err == nil {
		_, err = os.Lstat(at)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if at, err = l.place(name); err != nil {
		return true, err
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.RemoveAll(at)); err != nil {
		return true, err
	}
	if err := unix.Mknod(at, unix.S_IFREG|0o600, 0); err != nil {
		return true, err
	}
	return true, errors.Join(unix.Lsetxattr(at, linkMark, []byte(target), 0), unix.Lsetxattr(l.root, linkMark, []byte("y"), 0))
}

// place returns where a clean, absolute name of the layer is unpacked.
func (l *listing) place(name string) (string, error) {
	dir, err := copyfs.RootPath(l.root, path.Dir(name))
	return filepath.Join(dir, path.Base(name)), err
}

// withLinks returns the layers of an image, top first, with those that complete hard
// links. It calls pin for each of these before it relies on it.
func (s *Store) withLinks(layers []string, pin func(hex string)) ([]string, error) {
	var all []string
	for _, hex := range slices.Backward(layers) {
		below := all
		if all = slices.Concat([]string{hex}, below); !marked(s.layerPath(hex), linkMark) {
			continue
		}
		name := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, "links", all)))
		pin(name)
		if err := s.makeLayer(name, func(root string) error { return s.linkFiles(root, hex, below) }); err != nil {
			return nil, fmt.Errorf("layer sha256:%s: %w", hex, err)
		}
		all = slices.Insert(all, 0, name)
	}
	return all, nil
}

// linkFiles links the targets of a layer's marked files into root.
func (s *Store) linkFiles(root, hex string, below []string) error {
	from, l, target := s.layerPath(hex), &listing{}, make([]byte, maxPath+1)
	err := filepath.WalkDir(from, func(at string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		n, err := unix.Lgetxattr(at, linkMark, target)
		if errors.Is(err, unix.ENODATA) {
			return nil
		} else if err != nil {
			return err
		}
		name := at[len(from):]
		file := s.findFile(below, string(target[:n]))
		if file == "" {
			return fmt.Errorf("%w: %q is a hard link to %q, which is not a file of the image: build the image again", dcos.ErrInvalid, name, target[:n])
		}
		l.note(&tar.Header{Name: name})
		if err := os.MkdirAll(filepath.Dir(root+name), 0o755); err != nil { //nolint:gosec // root is new, and its directories are those of the walk, so none is a link
			return err
		}
		return os.Link(file, root+name) //nolint:gosec // as above
	})
	if err != nil {
		return err
	}
	return l.mark(root) // its directories keep the modes and owners that they have below
}

// maxSymlinks is how many symbolic links a path may lead through, as in the kernel.
const maxSymlinks = 40

// findFile returns where the file is that layers, top first, show at a path. It returns
// "" if they show nothing there, or a directory.
func (s *Store) findFile(layers []string, name string) string {
	for range maxSymlinks {
		parts := strings.Split(name[1:], "/")
		at, used := s.firstFile(layers, parts)
		if at == "" || used == len(parts) {
			return at
		}
		to, err := os.Readlink(at)
		if err != nil {
			return ""
		}
		if !path.IsAbs(to) {
			to = path.Join(path.Join(parts[:used-1]...), to)
		}
		name = path.Join("/", to, path.Join(parts[used:]...))
	}
	return ""
}

// firstFile follows the parts of a path through layers as overlayfs does, up to the
// first that is not a directory. It returns where that is, and the number of parts used.
func (s *Store) firstFile(layers, parts []string) (at string, used int) {
	var dirs []string
	for _, hex := range layers {
		dirs = append(dirs, s.layerPath(hex))
	}
	for i, part := range parts {
		var next []string
		for _, dir := range dirs {
			at := filepath.Join(dir, part)
			info, err := os.Lstat(at)
			if err != nil {
				continue
			}
			if info.IsDir() {
				next = append(next, at)
			} else if len(next) == 0 && info.Mode()&fs.ModeCharDevice == 0 { // a device stands for a deleted file
				return at, i + 1
			}
			if !info.IsDir() || marked(at, opaqueMark) {
				break
			}
		}
		dirs = next
	}
	return "", 0
}
