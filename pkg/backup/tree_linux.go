package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/backup/restic"
)

// identity returns what the names of a file have in common, and whether it has several.
func identity(info fs.FileInfo) (id [2]uint64, several bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return id, false
	}
	return [2]uint64{st.Dev, st.Ino}, st.Nlink > 1 && info.Mode().IsRegular()
}

// syncTree syncs a directory's whole file system, which is much faster than each small file.
func syncTree(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(unix.Syncfs(int(f.Fd())), f.Close())
}

func startFlush(f *os.File, offset, n int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, n, unix.SYNC_FILE_RANGE_WRITE) // the sync at the end is what counts
}

// attributes returns the extended attributes of a file, but for SELinux's label, which belongs to the machine.
func attributes(fd int) (all []restic.Attribute, _ error) {
	if n, err := unix.Flistxattr(fd, nil); n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	buf := make([]byte, 64<<10) // the kernel's limit for the list, and for a value
	n, err := unix.Flistxattr(fd, buf)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(strings.SplitSeq(string(buf[:n]), "\x00")) {
		if name == "" || name == "security.selinux" {
			continue
		}
		if n, err := unix.Fgetxattr(fd, name, buf); err == nil {
			all = append(all, restic.Attribute{Name: name, Value: slices.Clone(buf[:n])})
		} else if !errors.Is(err, unix.ENODATA) && !beyondReach(err) {
			return nil, err
		}
	}
	return all, nil
}

func setAttribute(f *os.File, name, value string) error {
	if err := unix.Fsetxattr(int(f.Fd()), name, []byte(value), 0); err != nil && !beyondReach(err) {
		return fmt.Errorf("set the attribute %.64q of %s: %w", name, f.Name(), err)
	}
	return nil
}

// beyondReach reports whether an attribute is not for this user or this file system.
func beyondReach(err error) bool {
	return errors.Is(err, unix.ENOTSUP) || errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EINVAL)
}
