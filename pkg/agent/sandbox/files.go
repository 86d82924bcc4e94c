package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Entry is a file or directory in a sandbox.
type Entry struct {
	Name     string
	Size     int64
	Mode     fs.FileMode
	Modified time.Time
	UID, GID uint32
	Links    uint64
}

// maxEntries is the highest number of entries in a listing.
const maxEntries = 10_000

// inside converts the path that a client passed, with or without a leading slash, to
// one that is relative to the sandbox.
func inside(name string) (string, error) {
	if strings.ContainsRune(name, 0) || len(name) > 4096 {
		return "", fmt.Errorf("%w: not a path", dcos.ErrInvalid)
	}
	name = path.Clean(strings.TrimLeft(name, "/"))
	if !filepath.IsLocal(name) {
		return "", fmt.Errorf("%w: path leaves the sandbox", dcos.ErrInvalid)
	}
	return name, nil
}

// firstEntries returns the first maxEntries of the wanted entries of a directory, by name.
func firstEntries(d *os.File, wanted func(name string) bool) (first []fs.DirEntry, _ error) {
	for {
		more, err := d.ReadDir(maxEntries)
		if errors.Is(err, io.EOF) {
			return first, nil
		} else if err != nil {
			return nil, err
		}
		first = append(first, slices.DeleteFunc(more, func(e fs.DirEntry) bool { return !wanted(e.Name()) })...)
		slices.SortFunc(first, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
		first = first[:min(len(first), maxEntries)]
	}
}

// ReadDir returns the entries of a directory in a sandbox whose names follow after, sorted,
// up to 10,000. It does not follow links, and leaves out the files that hold the times of
// logs.
func (s *Sandboxes) ReadDir(id dcos.TaskID, name, after string) ([]Entry, error) {
	clean, err := inside(name)
	if err != nil {
		return nil, fmt.Errorf("sandbox of %s: %w", id, err)
	}
	volumes := s.volumes(id)
	r, at, err := s.rootOf(id, clean, volumes)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	d, err := r.OpenFile(at, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NONBLOCK, 0) // opening a pipe must not block
	if err != nil {
		return nil, s.pathError(id, name, err)
	}
	defer d.Close()
	found, err := firstEntries(d, func(name string) bool { return name > after && (clean != "." || !isTimes(name)) })
	if err != nil {
		return nil, s.pathError(id, name, err)
	}
	var list []Entry
	for _, e := range found {
		info, err := e.Info()
		if dir := volumes[path.Join(clean, e.Name())]; dir != "" { // the volume hides the directory below it
			info, err = os.Lstat(dir)
		}
		if err != nil {
			continue // it was removed in the meantime
		}
		entry := Entry{Name: e.Name(), Size: info.Size(), Mode: info.Mode(), Modified: info.ModTime()}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			entry.UID, entry.GID, entry.Links = st.Uid, st.Gid, uint64(st.Nlink) //nolint:unconvert // the type differs between architectures
		}
		list = append(list, entry)
	}
	return list, nil
}

// OpenFile opens a regular file in a sandbox for reading. It follows links within the
// sandbox only, and refuses anything but regular files.
func (s *Sandboxes) OpenFile(id dcos.TaskID, name string) (*os.File, error) {
	clean, err := inside(name)
	if err != nil {
		return nil, fmt.Errorf("sandbox of %s: %w", id, err)
	}
	r, at, err := s.rootOf(id, clean, s.volumes(id))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	f, err := openFollowing(r, at)
	if err != nil {
		return nil, s.pathError(id, name, err)
	}
	return f, nil
}

// pathError adds a kind to an error about a path. Whatever os.Root refuses, such as a
// way out of the sandbox or a loop of links, is invalid input.
func (s *Sandboxes) pathError(id dcos.TaskID, name string, err error) error {
	kind := dcos.ErrInvalid
	switch {
	case errors.Is(err, dcos.ErrInvalid):
		return fmt.Errorf("sandbox of %s: %q: %w", id, name, err)
	case errors.Is(err, fs.ErrNotExist):
		kind = dcos.ErrNotFound
	case errors.Is(err, fs.ErrPermission):
		kind = dcos.ErrDenied
	}
	return fmt.Errorf("sandbox of %s: %q: %w: %w", id, name, kind, err)
}
