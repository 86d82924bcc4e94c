package image

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	copyfs "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"
)

// A layer may contain tmp/x without an entry for tmp, which then keeps the mode
// and owner from the layer below. Layers are unpacked once for all images, and
// each image may have other layers below. So directories without an entry of
// their own (implied directories) are marked, as is the root of a layer that has
// any. If they make a difference in an image, the image gets another layer on
// top, which consists only of such directories.

// dirBytes is roughly the memory that an implied directory takes in addition to
// its name.
const dirBytes = 64

// note records which directories an entry creates or implies.
func (l *listing) note(h *tar.Header) {
	if l.dirs == nil {
		l.dirs = make(map[string]bool)
	}
	name := path.Clean("/" + h.Name)
	if h.Typeflag == tar.TypeDir {
		l.dirs[name] = true
	}
	for dir := path.Dir(name); dir != "/"; dir = path.Dir(dir) {
		if _, known := l.dirs[dir]; known {
			return
		}
		l.dirs[dir] = false
		l.memory -= len(dir) + dirBytes
	}
}

// mark marks the implied directories of the layer unpacked in root.
func (l *listing) mark(root string) error {
	found := false
	for name, explicit := range l.dirs {
		if explicit {
			continue
		}
		at, err := copyfs.RootPath(root, name) // as it was unpacked: the layer may have symbolic links on the way
		if err != nil {
			return err
		}
		for known := false; !known && at != root && !l.dirs[at[len(root):]]; _, known = l.dirs[at[len(root):]] {
			err := unix.Lsetxattr(at, impliedMark, []byte("y"), 0)
			if err != nil && !errors.Is(err, unix.ENOENT) {
				return fmt.Errorf("mark %s: %w", name, err)
			}
			found, at = true, filepath.Dir(at)
		}
	}
	if !found {
		return nil
	}
	return unix.Lsetxattr(root, impliedMark, []byte("y"), 0)
}

func marked(path, attr string) bool {
	n, err := unix.Lgetxattr(path, attr, make([]byte, 1))
	return err == nil && n == 1
}

// dirAttrs are the mode and owner of a directory.
type dirAttrs struct {
	mode     uint32
	uid, gid uint32
}

// implied returns the directories of an image whose attributes differ from those
// in the uppermost layer that has them, together with their parents. The layers
// come top first.
func (s *Store) implied(layers []string) (map[string]dirAttrs, error) {
	dirs := make(map[string]dirAttrs)
	for _, hex := range layers[:len(layers)-1] {
		root := s.layerPath(hex)
		if !marked(root, impliedMark) {
			continue
		}
		err := filepath.WalkDir(root, func(at string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() || at == root || !marked(at, impliedMark) {
				return err
			}
			name := at[len(root)+1:]
			if is, want, err := s.attrs(layers, name); err != nil || is == want {
				return err
			}
			for ; name != "."; name = path.Dir(name) {
				if _, want, err := s.attrs(layers, name); err != nil {
					return err
				} else if dirs[name] = want; want == (dirAttrs{}) {
					delete(dirs, name)
				}
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("directories of layer %s: %w", hex, err)
		}
	}
	return dirs, nil
}

// attrs returns the attributes of a directory in the uppermost layer that has it,
// and in the uppermost layer with an explicit entry for it, ignoring layers that
// are hidden by others.
func (s *Store) attrs(layers []string, name string) (is, want dirAttrs, err error) {
	for _, hex := range layers {
		at, hides, st := s.layerPath(hex), false, unix.Stat_t{}
		for part := range strings.SplitSeq(name, "/") {
			hides = hides || marked(at, opaqueMark)
			at = filepath.Join(at, part)
			if err = unix.Lstat(at, &st); err != nil {
				break
			}
			if st.Mode&unix.S_IFMT != unix.S_IFDIR {
				return is, want, nil
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return is, want, err
		}
		if err == nil {
			own := dirAttrs{st.Mode, st.Uid, st.Gid}
			if is == (dirAttrs{}) {
				is, want = own, own
			}
			if !marked(at, impliedMark) {
				return is, own, nil
			}
		}
		if hides {
			break
		}
	}
	return is, want, nil
}

// dirsLayerName returns the name of the layer that consists of dirs.
func dirsLayerName(dirs map[string]dirAttrs) string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		fmt.Fprintf(sum, "%q %+v\n", name, dirs[name])
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// makeDirs creates the layer that consists of dirs in root.
func makeDirs(root string, dirs map[string]dirAttrs) error {
	for _, name := range slices.Sorted(maps.Keys(dirs)) { // parents first
		at, l := filepath.Join(root, name), dirs[name]
		if err := os.Mkdir(at, 0o700); err != nil {
			return err
		}
		if err := errors.Join(unix.Lchown(at, int(l.uid), int(l.gid)), unix.Chmod(at, l.mode&^unix.S_IFMT)); err != nil {
			return fmt.Errorf("directory %s: %w", name, err)
		}
	}
	return nil
}
