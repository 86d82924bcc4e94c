package container

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	copyfs "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// volumesDir is the directory in a sandbox that holds the volumes of the task's
// image (VOLUME), each in a directory named after its path. Root owns it, so the
// task cannot change the names in it.
const volumesDir = ".volumes"

// maxNameBytes is the longest file name that Linux file systems accept.
const maxNameBytes = 255

// imageOwn reports whether a bind is a volume of the image, which has no source yet.
func imageOwn(b dcos.Bind) bool { return b.FromImage && b.Dir == "" }

// imageVolumes creates the image's volumes afresh and returns a detached mount of
// each, by target. A volume starts with what the image at root has at its path,
// owners and modes included.
func imageVolumes(root, sandbox string, binds []dcos.Bind) (_ map[string]*os.File, err error) {
	mounts := make(map[string]*os.File)
	var top *os.File
	defer func() {
		if top != nil {
			top.Close()
		}
		if err != nil {
			for _, m := range mounts {
				m.Close()
			}
		}
	}()
	for _, b := range binds {
		if !imageOwn(b) {
			continue
		}
		if top == nil {
			if top, err = openVolumesDir(sandbox); err != nil {
				return nil, fmt.Errorf("volumes of the image: %w", err)
			}
		}
		if mounts[b.Target], err = imageVolume(top, root, b.Target); err != nil {
			delete(mounts, b.Target)
			return nil, fmt.Errorf("volume %s of the image: %w", b.Target, err)
		}
	}
	if top != nil {
		err = os.Chmod(handlePath(top), 0o755) //nolint:gosec // a directory
	}
	return mounts, err
}

// openVolumesDir creates and opens a sandbox's volumesDir. Only root has access
// while it is being filled.
func openVolumesDir(box string) (*os.File, error) {
	root, err := os.OpenRoot(box)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if err := root.Mkdir(volumesDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	dir, err := os.Open(box)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	top, err := sandbox.OpenPath(int(dir.Fd()), volumesDir, unix.RESOLVE_BENEATH|unix.RESOLVE_NO_SYMLINKS|unix.RESOLVE_NO_MAGICLINKS)
	if err != nil {
		return nil, fmt.Errorf("%w: %s in the sandbox is a symbolic link or cannot be opened: %w", dcos.ErrInvalid, volumesDir, err)
	}
	if err = unix.Fchownat(int(top.Fd()), "", 0, 0, unix.AT_EMPTY_PATH); err == nil {
		err = os.Chmod(handlePath(top), 0o700) //nolint:gosec // a directory
	}
	if err != nil {
		top.Close()
		return nil, err
	}
	return top, nil
}

func imageVolume(top *os.File, root, target string) (*os.File, error) {
	name := url.PathEscape(strings.TrimPrefix(target, "/"))
	if len(name) > maxNameBytes {
		return nil, fmt.Errorf("%w: its path is too long", dcos.ErrInvalid)
	}
	path := filepath.Join(handlePath(top), name)
	if err := os.RemoveAll(path); err != nil { // from an interrupted start
		return nil, err
	}
	if err := os.Mkdir(path, 0o755); err != nil {
		return nil, err
	}
	if err := copyOut(root, target, path); err != nil {
		return nil, err
	}
	made, err := sandbox.OpenPath(int(top.Fd()), name, unix.RESOLVE_BENEATH|unix.RESOLVE_NO_SYMLINKS|unix.RESOLVE_NO_MAGICLINKS)
	if err != nil {
		return nil, err
	}
	defer made.Close()
	return detach(made, false)
}

// openInImage opens a path with O_PATH. Symbolic links are resolved inside the image, as in a container.
func openInImage(root, target string) (*os.File, error) {
	dir, err := os.Open(root)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return sandbox.OpenPath(int(dir.Fd()), target, unix.RESOLVE_IN_ROOT|unix.RESOLVE_NO_MAGICLINKS)
}

// copyOut copies what the image has at target.
func copyOut(root, target, to string) error {
	from, err := openInImage(root, target)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the volume starts empty
	}
	if err != nil {
		return fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	defer from.Close()
	if info, err := from.Stat(); err != nil {
		return err
	} else if !info.IsDir() {
		return fmt.Errorf("%w: it is not a directory in the image", dcos.ErrInvalid)
	}
	err = copyfs.CopyDir(to, handlePath(from), copyfs.WithAllowXAttrErrors())
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		err = fmt.Errorf("%w: the disk is full: free some space or add a disk: %w", dcos.ErrExhausted, err)
	}
	return err
}

// handlePath returns a path that leads to an open file.
func handlePath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }
