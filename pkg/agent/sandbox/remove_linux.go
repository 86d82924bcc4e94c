package sandbox

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// allocated returns the bytes that a file occupies on disk.
func allocated(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return st.Blocks * 512
	}
	return info.Size()
}

// allocatedToName returns the part of a file's bytes that falls to each of its hard links.
// The snapshots of databases are such links, and take no room.
func allocatedToName(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Nlink > 1 && !info.IsDir() {
		return allocated(info) / int64(st.Nlink)
	}
	return allocated(info)
}

func device(info fs.FileInfo) uint64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return st.Dev
	}
	return 0
}

// checkMounts returns an error if anything is mounted on or in a directory.
func checkMounts(dir string) error {
	if parent, err := filepath.EvalSymlinks(filepath.Dir(dir)); err == nil { // the data directory may be a link
		dir = filepath.Join(parent, filepath.Base(dir))
	}
	f, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 5 {
			continue
		}
		point := unescape(fields[4])
		if point == dir || strings.HasPrefix(point, dir+"/") {
			return fmt.Errorf("%w: %s is a mount: unmount it first", dcos.ErrConflict, point)
		}
	}
	return lines.Err()
}

// unescape decodes the octal escapes in mountinfo.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if n, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(n))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// RemoveTree removes a directory of any depth and its contents. It follows no links,
// and returns an error if something is mounted in the directory. It succeeds if the
// directory does not exist.
func RemoveTree(dir string) error {
	top, err := unix.Open(dir, unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	switch {
	case errors.Is(err, unix.ENOENT):
		return nil
	case errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP):
		return os.Remove(dir)
	case err != nil:
		return &os.PathError{Op: "remove", Path: dir, Err: err}
	}
	t := &tree{top: top, path: filepath.Clean(dir)}
	defer unix.Close(top)
	for {
		lifted := t.lifted
		if err := t.empty(top, t.path, 0); err != nil {
			return err
		}
		if t.lifted == lifted {
			break
		}
	}
	return os.Remove(dir)
}

// tree is a removal in progress. Directories deeper than maxDepth are moved to the top
// and removed in the next round, which limits the number of open descriptors.
type tree struct {
	top    int
	path   string
	lifted int
}

// empty removes the contents of a directory.
func (t *tree) empty(fd int, path string, depth int) error {
	// os.File takes over its descriptor, so it gets one of its own.
	again, err := unix.Openat(fd, ".", unix.O_DIRECTORY|unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &os.PathError{Op: "remove", Path: path, Err: err}
	}
	d := os.NewFile(uintptr(again), path)
	defer d.Close()
	for {
		names, err := d.Readdirnames(1000)
		for _, name := range names {
			if err := t.remove(fd, path, name, depth); err != nil {
				return err
			}
		}
		if err != nil || len(names) == 0 {
			return nil
		}
		if _, err := d.Seek(0, 0); err != nil {
			return err
		}
	}
}

// remove removes one entry of a directory.
func (t *tree) remove(fd int, path, name string, depth int) error {
	full := filepath.Join(path, name)
	err := unix.Unlinkat(fd, name, 0)
	if errors.Is(err, unix.EACCES) && unix.Fchmod(fd, 0o700) == nil { // a read-only directory, and no root
		err = unix.Unlinkat(fd, name, 0)
	}
	if err == nil || errors.Is(err, unix.ENOENT) {
		return nil
	}
	if !errors.Is(err, unix.EISDIR) && !errors.Is(err, unix.EPERM) {
		return &os.PathError{Op: "remove", Path: full, Err: err}
	}
	if depth == maxDepth {
		return t.lift(fd, name, full)
	}
	how := unix.OpenHow{Flags: unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_XDEV | unix.RESOLVE_NO_SYMLINKS}
	child, err := unix.Openat2(fd, name, &how)
	if errors.Is(err, unix.EXDEV) {
		return fmt.Errorf("remove %s: %w: it is a mount: unmount it first", full, dcos.ErrConflict)
	}
	if errors.Is(err, unix.EACCES) { // the owner may have removed his own access
		if cerr := unix.Fchmodat(fd, name, 0o700, 0); cerr == nil {
			child, err = unix.Openat2(fd, name, &how)
		}
	}
	if err != nil {
		return &os.PathError{Op: "remove", Path: full, Err: err}
	}
	err = t.empty(child, full, depth+1)
	unix.Close(child)
	if err != nil {
		return err
	}
	if err := unix.Unlinkat(fd, name, unix.AT_REMOVEDIR); err != nil && !errors.Is(err, unix.ENOENT) {
		return &os.PathError{Op: "remove", Path: full, Err: err}
	}
	return nil
}

// lift moves a directory to the top of the tree.
func (t *tree) lift(fd int, name, full string) error {
	for {
		t.lifted++
		err := unix.Renameat2(fd, name, t.top, fmt.Sprintf(".lifted-%d", t.lifted), unix.RENAME_NOREPLACE)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EEXIST) { // the task may have used the name
			return &os.PathError{Op: "remove", Path: full, Err: err}
		}
	}
}
