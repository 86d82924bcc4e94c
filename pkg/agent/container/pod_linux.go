package container

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// A pod is a task (dcos.KindPod) whose process does nothing. Its shim runs in the
// namespaces that the containers share, and the shims of the containers are
// started in them too; as with networks, nothing on disk holds the namespaces.
// The pod's control group limits all containers and has no processes itself. The
// containers' groups lie below it, just as their run directories lie below the
// pod's.

// inPod reports whether a task is a container of a pod.
func inPod(s dcos.Spec) bool { return s.Task.Row() != s.Task }

// planPod creates a pod's control group. The pod's process stays in the shims'
// group, because only groups without children can have processes.
func (r *Runtime) planPod(name string, s dcos.Spec) error {
	if r.caps.CgroupVersion == 0 {
		return nil
	}
	_, err := r.makeGroup(nil, name, s)
	return err
}

// linkPodNameFiles lets a container use the pod's nameFiles, if it has any.
func linkPodNameFiles(p *plan, dir string) error {
	files := filepath.Join(filepath.Dir(dir), namesDir)
	if _, err := os.Stat(files); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	p.names = filepath.Join(dir, namesDir) // the helper of an image looks there too
	return os.Symlink(files, p.names)
}

// withPod starts a container's shim in the namespaces of its pod.
func (r *Runtime) withPod(s dcos.Spec, start func() (int, error)) (int, error) {
	if s.Kind == dcos.KindProcess || r.rootless(s.Kind) {
		return start()
	}
	dir := r.taskDir(s.Task.Row())
	p, err := readPids(dir)
	if err != nil {
		return 0, fmt.Errorf("%w: the pod's shared namespaces do not exist: %w", dcos.ErrUnavailable, err)
	}
	namespaces, err := openNamespaces(fmt.Sprintf("/proc/%d", p.shim))
	if err != nil {
		return 0, fmt.Errorf("%w: the pod's shared namespaces are gone: %w", dcos.ErrUnavailable, err)
	}
	defer closeAll(namespaces)
	if r.idle(dir) { // the pid may have been reused
		return 0, fmt.Errorf("%w: the pod's shared namespaces are gone", dcos.ErrUnavailable)
	}
	return startIn(func() error { return enterNamespaces(namespaces) }, start)
}

// ownIPC moves this thread into a new IPC namespace for a pod. Tasks without a
// pod create their own.
func ownIPC() error {
	if err := unix.Unshare(unix.CLONE_NEWIPC); err != nil {
		return fmt.Errorf("create IPC namespace: %w", err)
	}
	return nil
}

// runDirs returns the run directories of all tasks and containers.
func (r *Runtime) runDirs() ([]string, error) {
	entries, err := os.ReadDir(r.dir)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, e := range entries {
		if !e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		dir := filepath.Join(r.dir, e.Name())
		below, err := sandbox.Containers(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // otherwise it was just removed
			return nil, err
		}
		all = append(append(all, dir), below...)
	}
	return all, nil
}

// removeContainers removes the containers of a pod. It kills all of them before
// it waits for the first.
func (r *Runtime) removeContainers(ctx context.Context, pod string) error {
	dirs, err := sandbox.Containers(pod)
	if err != nil {
		return err
	}
	var ids []dcos.TaskID
	for _, dir := range dirs {
		rec, err := r.record(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue // nothing ran in it; it is removed with the pod's directory
		}
		if err != nil {
			return err
		}
		ids = append(ids, rec.Task)
		if err := r.signal(dir, rec.Kind, unix.SIGKILL); err != nil && !errors.Is(err, dcos.ErrUnavailable) {
			return fmt.Errorf("kill %s: %w", rec.Task, err)
		}
	}
	for _, id := range ids {
		if err := r.Remove(ctx, id); err != nil {
			return err
		}
	}
	return nil
}
