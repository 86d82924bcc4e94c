package container

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Signal sends a signal to a task's process group, to include what a shell has
// started. Only an image's program that handles the signal gets it alone, as images
// expect. A task that has ended ignores it; without a run directory Signal
// returns dcos.ErrNotFound.
func (r *Runtime) Signal(id dcos.TaskID, signal int) error {
	if signal <= 0 || signal > 64 {
		return fmt.Errorf("signal %s: %w: signal %d", id, dcos.ErrInvalid, signal)
	}
	dir := r.taskDir(id)
	rec, err := r.record(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("signal %s: %w: it does not run on this node", id, dcos.ErrNotFound)
	}
	if err != nil {
		return fmt.Errorf("signal %s: %w", id, err)
	}
	defer r.thaw(id)
	if err := r.signal(dir, rec.Kind, unix.Signal(signal)); err != nil {
		return fmt.Errorf("signal %s: %w", id, err)
	}
	return nil
}

func (r *Runtime) signal(dir string, kind dcos.Kind, signal unix.Signal) error {
	lock, busy, err := tryLock(dir)
	if lock != nil {
		lock.Close()
	}
	if err != nil || !busy {
		return err // no shim, so the task has ended
	}
	p, err := readPids(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: it is still starting, try again", dcos.ErrUnavailable)
	}
	if err != nil {
		return err
	}
	// After a request to end, the shim waits for the whole process group until it is told this.
	if signal == unix.SIGKILL && kind != dcos.KindImage {
		_ = unix.Kill(p.shim, shimKilled)
	}
	task, err := unix.PidfdOpen(p.task, 0)
	if err != nil {
		return nil // it has ended
	}
	defer unix.Close(task)
	// Until it is reaped, the pid belongs to the task. The task is a child of the
	// shim, or of a helper that has not exited yet.
	if parent := parentOf(p.task); parent != p.shim && parentOf(parent) != p.shim {
		return nil
	}
	switch {
	case signal == unix.SIGKILL:
		err = unix.PidfdSendSignal(task, signal, nil, 0)
	case kind == dcos.KindImage:
		err = signalImage(p, task, signal)
	default:
		err = signalCommand(p, task, signal)
	}
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return err
	}
	return nil
}

// shimAsked tells a shim that its task was asked to end, shimKilled that the rest
// of it must be killed; shim_linux.c has the same numbers. Shims of older
// versions ignore them.
const shimAsked, shimKilled = unix.SIGUSR1, unix.SIGUSR2

// parentOf returns the pid of a process's parent, or 0 if the process has ended.
func parentOf(pid int) int {
	f := statOf(fmt.Sprint("/proc/", pid))
	if len(f) < 2 {
		return 0
	}
	parent, _ := strconv.Atoi(f[1])
	return parent
}

// Kill ends all processes of a task with SIGKILL: it kills the first one, and the
// shim kills the rest. It does not wait for them; use Wait.
func (r *Runtime) Kill(id dcos.TaskID) error { return r.Signal(id, int(unix.SIGKILL)) }

// killTimeout is how long Remove waits for the shim to end the task's processes
// before it kills the shim too.
const killTimeout = 20 * time.Second

// Remove kills a task and deletes everything that belongs to it: processes,
// mounts, control groups and files. It may be called at any time, and again after
// an error.
func (r *Runtime) Remove(ctx context.Context, id dcos.TaskID) error {
	r.thaw(id)
	dir := r.taskDir(id)
	rec, err := r.record(dir)
	if errors.Is(err, fs.ErrNotExist) {
		rec = record{Task: id, Kind: dcos.KindProcess} // a start that failed early
	} else if err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if rec.Kind == dcos.KindPod {
		if err := r.removeContainers(ctx, dir); err != nil {
			return err
		}
	}
	if err := r.stop(ctx, dir, rec); err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	if err := r.removeRemaining(ctx, dir, rec); err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	r.protect(dir)
	r.awaitAttached(ctx, id)
	if r.caps.CgroupVersion != 0 && r.bestEffort(r.groupName(dir)) {
		r.dropIdleGroup()
	}
	if err := r.unplug(filepath.Base(dir)); err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	if err := removeMemory(dir); err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	if err := sandbox.Discard(dir); err != nil {
		return fmt.Errorf("remove %s: %w", id, err)
	}
	return nil
}

// removeRemaining kills the processes that have survived the shim, and removes the
// task's control groups.
func (r *Runtime) removeRemaining(ctx context.Context, dir string, rec record) error {
	if rec.Kind == dcos.KindProcess || r.caps.CgroupVersion == 0 {
		return r.killRemaining(ctx, dir, rec)
	}
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return err
	}
	for _, file := range procsFiles(m) {
		group := filepath.Dir(file)
		if err := unix.Rmdir(group); err == nil || errors.Is(err, unix.ENOENT) {
			continue // the kernel removes only empty groups
		}
		if err := r.killRemaining(ctx, dir, rec); err != nil {
			return err
		}
		if err := removeGroups(group); err != nil {
			return err
		}
	}
	return nil
}

// stop kills the task and returns when its shim has ended or was killed too.
func (r *Runtime) stop(ctx context.Context, dir string, rec record) error {
	if rec.Boot != r.boot {
		return nil // its processes ended with the machine
	}
	bound, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	for delays := backoff.New(time.Millisecond, time.Second); ; {
		wait := delays.Next()
		err := r.signal(dir, rec.Kind, unix.SIGKILL)
		if err == nil {
			err = r.waitBriefly(bound, dir, 10*wait)
		} else if errors.Is(err, dcos.ErrUnavailable) { // the task is still starting
			sleep.For(bound, wait)
			err = bound.Err()
		} else {
			return err
		}
		if err == nil && r.idle(dir) {
			break
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if bound.Err() != nil {
			if p, perr := readPids(dir); perr == nil { // the lock is held, so the pid is the shim's
				_ = unix.Kill(p.shim, unix.SIGKILL)
			}
			break
		}
	}
	return nil
}

// waitBriefly waits for the shim to exit, but no longer than limit.
func (r *Runtime) waitBriefly(ctx context.Context, dir string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return r.waitShim(ctx, dir)
}

// idle reports whether no shim runs for a run directory.
func (r *Runtime) idle(dir string) bool {
	lock, busy, err := tryLock(dir)
	if lock != nil {
		lock.Close()
	}
	return err == nil && !busy
}
