package blob

import "syscall"

// free leaves out the blocks that only root may use, since tasks may share the disk.
func free(dir string) (uint64, error) {
	var disk syscall.Statfs_t
	err := syscall.Statfs(dir, &disk)
	return disk.Bavail * uint64(disk.Bsize), err
}
