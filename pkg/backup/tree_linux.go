package backup

import (
	"cmp"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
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
