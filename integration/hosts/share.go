package hosts

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Share shows a directory of the machine at the same path on a running host, until the host
// stops. Hosts that get the same one have a common file system, as with NFS.
func (h *Host) Share(dir string) error {
	if _, err := h.Enter("mkdir", "-p", dir); err != nil {
		return err
	}
	tree, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return fmt.Errorf("share %s: %w", dir, err)
	}
	defer unix.Close(tree)
	ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/mnt", h.PID1()))
	if err != nil {
		return fmt.Errorf("share %s: %w", dir, err)
	}
	defer ns.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		err := unix.Unshare(unix.CLONE_FS)
		if err == nil {
			err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNS)
		}
		if err == nil {
			err = unix.MoveMount(tree, "", unix.AT_FDCWD, dir, unix.MOVE_MOUNT_F_EMPTY_PATH)
		}
		done <- err
	}()
	if err := <-done; err != nil {
		return fmt.Errorf("share %s with %s: %w", dir, h.opt.Name, err)
	}
	return nil
}
