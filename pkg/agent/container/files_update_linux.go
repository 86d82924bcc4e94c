package container

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// A mounted file can be rewritten, but not replaced, and readers would see half of a
// value. So a file that changes in place is a symbolic link into liveDir, where one rename
// replaces it. The link is mounted like any file: it replaces nothing in an image or a
// volume, and the task cannot remove it.

// liveDir is where a task with such files sees all its secret files.
const liveDir = "/dev/secrets"

// UpdateFiles replaces the text of those files of a task that change in place. files are
// all that it was started with, in the same order. Whoever opens one reads the whole old
// text or the whole new one. A task that was not started is left alone.
func (r *Runtime) UpdateFiles(id dcos.TaskID, files []dcos.LaunchFile) error {
	memory := filepath.Join(r.taskDir(id), memoryLink)
	for i, f := range files {
		if !f.InPlace {
			continue
		}
		if err := updateFile(memory, strconv.Itoa(i), f); err != nil {
			return fmt.Errorf("update file %s of %s: %w", f.Path, id, err)
		}
	}
	return nil
}

func updateFile(memory, name string, f dcos.LaunchFile) error {
	at, next := filepath.Join(memory, filesDir, name), filepath.Join(memory, "next")
	info, err := os.Lstat(at)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(at); err == nil && bytes.Equal(old, f.Text) {
		return nil // programs that watch the file would load it again
	}
	if err := os.Remove(next); err != nil && !errors.Is(err, fs.ErrNotExist) { // from an interrupted update
		return err
	}
	if err := writeFile(next, f); err != nil {
		return err
	}
	if uid, gid, ok := ownerOf(info); ok {
		if err := os.Chown(next, uid, gid); err != nil {
			return err
		}
	}
	if err := keepFormer(memory, at); err != nil {
		return err
	}
	return os.Rename(next, at)
}

// openLink opens a symbolic link itself, with O_PATH.
func openLink(name string) (*os.File, error) {
	return os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0)
}

// attachLinks attaches detached mounts of links, by their targets, in a container whose
// program does not run yet. libcontainer would follow them.
func attachLinks(pid int, links map[string]*os.File) error {
	if len(links) == 0 {
		return nil
	}
	done := make(chan error)
	go func() { // until the answer is received
		runtime.LockOSThread() // the thread ends with this goroutine, in the container's namespace
		done <- attachLinksOnThread(pid, links)
	}()
	return <-done
}

func attachLinksOnThread(pid int, links map[string]*os.File) error {
	ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/mnt", pid))
	if err != nil {
		return err
	}
	defer ns.Close()
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return fmt.Errorf("enter the container: %w", err)
	}
	if err := enterNamespaces([]*os.File{ns}); err != nil {
		return err
	}
	for target, link := range links {
		at, err := sandbox.OpenPath(unix.AT_FDCWD, targetInImage(target), unix.RESOLVE_NO_MAGICLINKS)
		if err == nil {
			err = unix.MoveMount(int(link.Fd()), "", int(at.Fd()), "", unix.MOVE_MOUNT_F_EMPTY_PATH|unix.MOVE_MOUNT_T_EMPTY_PATH)
			at.Close()
		}
		if err != nil {
			return fmt.Errorf("file %s: %w", target, err)
		}
	}
	return nil
}
