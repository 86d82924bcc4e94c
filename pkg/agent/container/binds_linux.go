package container

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Bind mounts work on file descriptors. The agent opens each source, checks what
// it really is, and creates a detached mount of it. The shim inherits these
// mounts and attaches them in the task's own mount namespace. No path is resolved
// twice, so nobody can slip in a symbolic link between check and use.

// firstBind is the descriptor of the first mount in a shim; shim_linux.c has the
// same number.
const firstBind = 6

// openBinds returns a detached mount for each bind of a task, in order. Binds of
// image volumes are left to the helper.
func (r *Runtime) openBinds(s dcos.Spec) (_ []*os.File, err error) {
	var mounts []*os.File
	defer func() {
		if err != nil {
			closeAll(mounts)
		}
	}()
	for _, b := range s.Binds {
		if imageOwn(b) {
			continue
		}
		source, err := r.openSource(s, b)
		if err != nil {
			return nil, fmt.Errorf("volume at %s: %w", b.Target, err)
		}
		mount, err := detach(source, b.ReadOnly)
		source.Close()
		if err != nil {
			return nil, fmt.Errorf("volume at %s: %w", b.Target, err)
		}
		if r.memory != "" && strings.HasPrefix(b.Dir, r.memory) || b.ReadOnly && strings.HasPrefix(b.Dir, r.dir+"/") {
			// /run and /var often forbid programs. Where that is locked, files can still be read.
			_ = unix.MountSetattr(int(mount.Fd()), "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_clr: unix.MOUNT_ATTR_NOEXEC})
		}
		mounts = append(mounts, mount)
	}
	return mounts, nil
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// openSource opens the source of a bind with O_PATH.
func (r *Runtime) openSource(s dcos.Spec, b dcos.Bind) (*os.File, error) {
	switch {
	case b.Link:
		return openLink(b.Dir)
	case b.Network:
		return openNetwork(b)
	case b.Dir != "" && b.SandboxPath != "":
		return openInSandbox(b.Dir, b.SandboxPath)
	case b.Dir != "":
		return sandbox.OpenPath(unix.AT_FDCWD, b.Dir, unix.RESOLVE_NO_MAGICLINKS)
	case b.SandboxPath != "":
		return openInSandbox(s.Sandbox, b.SandboxPath)
	case b.HostPath != "":
		return r.openHostPath(b.HostPath, s.Process.Isolated)
	}
	return nil, fmt.Errorf("%w: it has no source", dcos.ErrInvalid)
}

// openNetwork opens a network volume. A task that has the volume above it could lay a link in its place.
func openNetwork(b dcos.Bind) (*os.File, error) {
	dir, err := sandbox.OpenPath(unix.AT_FDCWD, b.Dir, unix.RESOLVE_NO_SYMLINKS)
	if err != nil || b.SandboxPath == "" {
		return dir, err
	}
	defer dir.Close()
	return openInSandbox(handlePath(dir), b.SandboxPath)
}

// giveIfNew gives the task's user a network or joint volume that is root's, closed to others, and empty.
func giveIfNew(mount *os.File, b dcos.Bind, who identity) {
	var st unix.Stat_t
	if !b.Network && !b.Joint || b.ReadOnly || who.uid == 0 || unix.Fstat(int(mount.Fd()), &st) != nil || st.Uid != 0 || st.Mode&0o022 != 0 {
		return
	}
	dir, err := os.OpenFile(handlePath(mount), unix.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	defer dir.Close()
	if names, err := dir.Readdirnames(2); errors.Is(err, io.EOF) || slices.Equal(names, []string{"lost+found"}) {
		_ = dir.Chown(who.uid, who.gid) // the server may not allow it
	}
}

// openHostPath opens a host path if it is allowed, both as written and after
// resolving symbolic links. A team's must have none: it could lay one out of the path that it was granted.
func (r *Runtime) openHostPath(name string, isolated bool) (*os.File, error) {
	if !dcos.PathWithin(path.Clean(name), r.hostPaths) {
		return nil, notAllowed(name, "")
	}
	f, err := sandbox.OpenPath(unix.AT_FDCWD, name, unix.RESOLVE_NO_MAGICLINKS)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: host path %s does not exist on this node: create it or mount it", dcos.ErrInvalid, name)
	}
	if err != nil {
		return nil, err
	}
	resolved, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(int(f.Fd())))
	if err == nil && !dcos.PathWithin(resolved, r.hostPaths) {
		err = notAllowed(name, resolved)
	}
	if err == nil && isolated && resolved != path.Clean(name) {
		err = fmt.Errorf("%w: host path %s leads through a symbolic link, which the tasks of teams do not follow: name its target", dcos.ErrInvalid, name)
	}
	for _, dir := range r.hide {
		if err == nil {
			dir, err = filepath.EvalSymlinks(dir) // without symbolic links, like resolved
		}
		if err == nil && (dcos.PathWithin(resolved, []string{dir}) || dcos.PathWithin(dir, []string{resolved})) {
			err = fmt.Errorf("%w: host path %s would expose the agent's own files in %s", dcos.ErrInvalid, name, dir)
		}
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func notAllowed(name, resolved string) error {
	if resolved != "" && resolved != name {
		name += ", which leads to " + resolved + ","
	}
	return fmt.Errorf("%w: tasks may not use host path %s on this node: its operator can allow it in host_paths", dcos.ErrInvalid, name)
}

// openInSandbox opens a path below a sandbox or volume, whose contents are untrusted.
// Missing directories are created for its owner.
func openInSandbox(box, name string) (*os.File, error) {
	root, err := os.OpenRoot(box)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if err := mkdirOwned(root, name); err != nil {
		return nil, fmt.Errorf("%w: %s in the sandbox: %w", dcos.ErrInvalid, name, err)
	}
	dir, err := os.Open(box)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	f, err := sandbox.OpenPath(int(dir.Fd()), name, unix.RESOLVE_BENEATH|unix.RESOLVE_NO_SYMLINKS|unix.RESOLVE_NO_MAGICLINKS)
	if err != nil {
		return nil, fmt.Errorf("%w: %s in the sandbox, or a directory above it, is a symbolic link or cannot be opened: %w", dcos.ErrInvalid, name, err)
	}
	return f, nil
}

// mkdirOwned creates a directory and its parents, each owned by the owner of
// root.
func mkdirOwned(root *os.Root, name string) error {
	top, err := root.Stat(".")
	if err != nil {
		return err
	}
	at := ""
	for part := range strings.SplitSeq(path.Clean(name), "/") {
		at = path.Join(at, part)
		if _, err := root.Lstat(at); err == nil { // NFS may refuse the mkdir before it looks
			continue
		}
		err := root.Mkdir(at, 0o755)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return err
		}
		if uid, gid, ok := ownerOf(top); ok && os.Geteuid() == 0 {
			if err := root.Lchown(at, uid, gid); err != nil {
				return err
			}
		}
	}
	return nil
}

func ownerOf(info fs.FileInfo) (uid, gid int, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(st.Uid), int(st.Gid), true
}

// detach returns a detached mount of an open file or directory. It ignores
// set-user-ID bits and device files.
func detach(source *os.File, readOnly bool) (*os.File, error) {
	fd, err := unix.OpenTree(int(source.Fd()), "", unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_EMPTY_PATH|unix.AT_RECURSIVE)
	if err != nil {
		return nil, fmt.Errorf("mount of %s: %w", source.Name(), err)
	}
	f := os.NewFile(uintptr(fd), source.Name())
	attr := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_NOSUID | unix.MOUNT_ATTR_NODEV, Propagation: unix.MS_SLAVE}
	if readOnly {
		attr.Attr_set |= unix.MOUNT_ATTR_RDONLY
	}
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH|unix.AT_RECURSIVE, &attr); err != nil {
		f.Close()
		return nil, fmt.Errorf("mount of %s: %w", source.Name(), err)
	}
	return f, nil
}

// giveVolumes gives a command in a pod the writable volumes that were made for root, as stage does
// for an image: a pod has no user of its own.
func giveVolumes(s dcos.Spec, mounts []*os.File, who identity) error {
	for i, b := range s.Binds {
		giveIfNew(mounts[i], b, who)
		if !inPod(s) || who.uid == 0 || b.Dir == "" || b.ReadOnly || b.Borrowed || b.Link {
			continue
		}
		var st unix.Stat_t
		fd := int(mounts[i].Fd())
		err := unix.Fstat(fd, &st)
		if err == nil && st.Uid == 0 && st.Mode&unix.S_IWOTH == 0 {
			err = unix.Fchownat(fd, "", who.uid, who.gid, unix.AT_EMPTY_PATH)
		}
		if err != nil {
			return fmt.Errorf("volume at %s: %w", b.Target, err)
		}
	}
	return nil
}

// planBinds adds the operations that attach a command's mounts. Targets are created
// in the sandbox or in the volume above them; others must exist on the host, whose
// files the command sees.
func planBinds(p *plan, s dcos.Spec, mounts []*os.File) error {
	for i, b := range s.Binds {
		base, rel := "/", strings.TrimPrefix(path.Clean(b.Target), "/")
		if !path.IsAbs(b.Target) {
			base = s.Sandbox
		}
		if dir, below := holderOf(s, mounts, i); dir != "" {
			if err := makeTarget(dir, below, mounts[i]); err != nil {
				return fmt.Errorf("volume at %s: %w", b.Target, err)
			}
		} else if b.Target == liveDir { // the task has its own /dev
			p.mountPoint("/dev", liveDir, true)
		} else if _, err := os.Stat(b.Target); err != nil {
			return fmt.Errorf("%w: volume at %s: a command sees the host's files, and %s does not exist: create it on the node, or use a relative path, which lies in the sandbox", dcos.ErrInvalid, b.Target, b.Target)
		} else if target := path.Clean(b.Target); strings.HasPrefix(target, runDir+"/") { // the task has its own /run
			info, err := mounts[i].Stat()
			if err != nil {
				return fmt.Errorf("volume at %s: %w", b.Target, err)
			}
			p.mountPoint(runDir, target, info.IsDir())
		}
		p.add("attach", rel, base, strconv.Itoa(firstBind+i))
	}
	return nil
}

// holderOf returns the directory that holds the target of bind i, and the target's
// path in it. That is an earlier mount or the sandbox; dir is "" if it is neither.
func holderOf(s dcos.Spec, mounts []*os.File, i int) (dir, below string) {
	target := path.Clean(s.Binds[i].Target)
	for j, above := range slices.Backward(s.Binds[:i]) {
		if below, ok := strings.CutPrefix(target, path.Clean(above.Target)+"/"); ok {
			return "/proc/self/fd/" + strconv.Itoa(int(mounts[j].Fd())), below
		}
	}
	if path.IsAbs(target) {
		return "", ""
	}
	return s.Sandbox, target
}

// makeTarget creates a mount point below a directory: a directory for a directory,
// a file for a file.
func makeTarget(dir, rel string, mount *os.File) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := mount.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return mkdirOwned(root, rel)
	}
	if dir := path.Dir(rel); dir != "." {
		if err := mkdirOwned(root, dir); err != nil {
			return err
		}
	}
	f, err := root.OpenFile(rel, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return nil // the mount covers whatever it is
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// linkBinds creates symbolic links in the sandbox for plain processes, which
// cannot have mounts. Nothing is enforced for such tasks anyway.
func (r *Runtime) linkBinds(s dcos.Spec) error {
	root, err := os.OpenRoot(s.Sandbox)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, b := range s.Binds {
		if path.IsAbs(b.Target) || b.ReadOnly {
			return fmt.Errorf("%w: volume at %s: tasks are plain processes on this node: give the volume a relative path and make it writable, or run the agent as root", dcos.ErrInvalid, b.Target)
		}
		source, err := r.openSource(s, b)
		if err != nil {
			return fmt.Errorf("volume at %s: %w", b.Target, err)
		}
		to, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(int(source.Fd())))
		source.Close()
		if err == nil && path.Dir(b.Target) != "." {
			err = mkdirOwned(root, path.Dir(b.Target))
		}
		if err == nil {
			_ = root.Remove(b.Target) // from an earlier start
			err = root.Symlink(to, b.Target)
		}
		if err != nil {
			return fmt.Errorf("volume at %s: %w", b.Target, err)
		}
	}
	return nil
}

// stageDir, in the run directory, is where the helper attaches mounts.
// libcontainer resolves their paths again, so they must not lie in a directory
// that a task can write to.
const stageDir = "mnt"

// stageBinds attaches the inherited mounts, and those of the volumes of the image
// at root, where libcontainer will find them, and returns their paths. Volumes
// are chowned to the task's user. For a link, libcontainer finds an empty file; its
// mount is returned by its target.
func stageBinds(h helperPlan, root string, who identity) (places []string, links map[string]*os.File, err error) {
	binds := h.Spec.Binds
	if len(binds) == 0 {
		return nil, nil, nil
	}
	base := filepath.Join(h.Dir, stageDir)
	if err := os.MkdirAll(base, 0o700); err != nil {
		return nil, nil, err
	}
	own, err := imageVolumes(root, h.Spec.Sandbox, binds)
	if err != nil {
		return nil, nil, err
	}
	others, err := h.openBinds()
	if err != nil {
		return nil, nil, err
	}
	places, links = make([]string, len(binds)), make(map[string]*os.File)
	for i, b := range binds {
		mount := own[b.Target]
		if mount == nil {
			mount, others = others[0], others[1:]
		}
		places[i] = filepath.Join(base, strconv.Itoa(i))
		if b.Link {
			unix.CloseOnExec(int(mount.Fd()))
			links[b.Target], err = mount, os.WriteFile(places[i], nil, 0o600)
		} else {
			err = stage(mount, places[i], b, who)
			mount.Close()
		}
		if err != nil {
			return nil, nil, fmt.Errorf("volume at %s: %w", b.Target, err)
		}
	}
	return places, links, fillVolumes(root, binds, who)
}

// openBinds returns the result of Runtime.openBinds in the helper. It is inherited, unless
// the agent has no root and so cannot create mounts.
func (h helperPlan) openBinds() (mounts []*os.File, err error) {
	if h.Caps.Rootless {
		return (&Runtime{dir: h.Dir, hide: h.Hide, hostPaths: h.HostPaths}).openBinds(h.Spec)
	}
	for _, b := range h.Spec.Binds {
		if !imageOwn(b) {
			mounts = append(mounts, os.NewFile(uintptr(firstBind+len(mounts)), b.Target))
		}
	}
	return mounts, nil
}

// stage attaches one mount. It gives the task's user a writable volume, and a
// writable sandbox path that was created for root because the sandbox was.
func stage(mount *os.File, place string, b dcos.Bind, who identity) error {
	giveIfNew(mount, b, who)
	fd := int(mount.Fd())
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	var err error
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		err = os.MkdirAll(place, 0o700)
	} else {
		err = os.WriteFile(place, nil, 0o600)
	}
	give := !b.ReadOnly && !b.Borrowed && (b.Dir != "" || b.SandboxPath != "" && st.Uid == 0)
	if err == nil && give && (int(st.Uid) != who.uid || int(st.Gid) != who.gid) {
		err = unix.Fchownat(fd, "", who.uid, who.gid, unix.AT_EMPTY_PATH)
	}
	if err != nil {
		return err
	}
	return unix.MoveMount(fd, "", unix.AT_FDCWD, place, unix.MOVE_MOUNT_F_EMPTY_PATH)
}
