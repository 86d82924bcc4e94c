package container

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/opencontainers/cgroups"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Wait returns the exit of a task once all its processes have ended. Any number
// of goroutines may wait; none of them blocks a thread.
func (r *Runtime) Wait(ctx context.Context, id dcos.TaskID) (dcos.Exit, error) {
	dir := r.taskDir(id)
	for {
		st, err := r.Adopt(ctx, id)
		if err != nil {
			return dcos.Exit{}, err
		}
		if err := r.waitShim(ctx, dir); err != nil {
			return dcos.Exit{}, fmt.Errorf("wait for %s: %w", id, err)
		}
		if st.State != Alive {
			return st.Exit, nil
		}
		if exit, err := readExit(dir); err == nil {
			return exit, nil
		}
		// Another waiter may hold the lock of a dead shim while it cleans up.
		if !sleep.For(ctx, time.Millisecond) {
			return dcos.Exit{}, fmt.Errorf("wait for %s: %w", id, ctx.Err())
		}
	}
}

// waitShim returns when no shim runs for a run directory. It reaps the shim if
// that was a child of this process.
func (r *Runtime) waitShim(ctx context.Context, dir string) error {
	p, err := readPids(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	fd, err := unix.PidfdOpen(p.shim, unix.PIDFD_NONBLOCK)
	if err != nil {
		return nil // it has ended
	}
	f := os.NewFile(uintptr(fd), "shim")
	defer f.Close()
	lock, busy, err := tryLock(dir)
	if lock != nil {
		lock.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if busy { // the shim still holds the lock, so the pid was its own when opened
		if err := waitPidfd(ctx, f); err != nil {
			return err
		}
	}
	// After an agent restart the shim is not our child, and init reaps it.
	if n, err := unix.Wait4(p.shim, nil, unix.WNOHANG, nil); n != 0 || err != nil || busy {
		return nil
	}
	// The lock is released shortly before the shim can be reaped. Giving up with ctx
	// would leave a zombie.
	short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if waitPidfd(short, f) == nil {
		_, _ = unix.Wait4(p.shim, nil, unix.WNOHANG, nil)
	}
	return nil
}

// waitPidfd waits in the Go runtime's poller until the process has ended.
func waitPidfd(ctx context.Context, f *os.File) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = f.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	err = raw.Read(func(fd uintptr) bool {
		p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, perr := unix.Poll(p, 0)
		return perr == nil && n > 0
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// killRemaining kills processes that survive a killed shim. The shim's children
// die with it. Their descendants are in the control group or, for a plain
// process, have the task's id in their environment.
func (r *Runtime) killRemaining(ctx context.Context, dir string, rec record) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	if rec.Boot != r.boot {
		return nil
	}
	if rec.Kind == dcos.KindImage && !r.caps.Root {
		return destroyContainer(ctx, dir)
	}
	if rec.Kind == dcos.KindProcess || r.caps.CgroupVersion == 0 {
		return killMarked(ctx, rec.Task)
	}
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	if err != nil {
		return err
	}
	return killGroup(ctx, m)
}
