package container

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/opencontainers/cgroups"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// A helper among the shims freezes a task, and thaws it when its time is up or its input ends. So
// the task goes on even if the agent is killed or hangs. If the helper is killed, the agent thaws.
const (
	freezeWord = "shim-freeze"
	// frozenLink, in the run directory of an app's task or a pod, points to the freezer during a pause.
	frozenLink = "frozen"
	// freezeTimeout bounds the wait for processes that are busy in the kernel, while the others stand still.
	freezeTimeout = 10 * time.Second
)

// freezer is the file that freezes a control group with all groups below it.
type freezer string

const freezerV1, freezerV2 = "freezer.state", "cgroup.freeze"

func (f freezer) write(v1, v2 string) error {
	dir, name := filepath.Split(string(f))
	if name == freezerV1 {
		return cgroups.WriteFile(dir, name, v1)
	}
	return cgroups.WriteFile(dir, name, v2)
}

func (f freezer) thaw() { _ = f.write("THAWED", "0") } // the group may be gone

// freeze reports whether all processes have stopped before ctx ended.
func (f freezer) freeze(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, freezeTimeout)
	defer cancel()
	for delays := backoff.New(100*time.Microsecond, 10*time.Millisecond); f.write("FROZEN", "1") == nil; {
		dir := filepath.Dir(string(f))
		v1, _ := cgroups.ReadFile(dir, freezerV1) // one of the two exists
		v2, _ := cgroups.ReadFile(dir, "cgroup.events")
		if v1 == "FROZEN\n" || strings.Contains(v2, "frozen 1") {
			return true
		}
		if !sleep.For(ctx, delays.Next()) {
			break
		}
	}
	return false
}

// runFreezer is the helper. It reads until which Uptime it may freeze, and writes a byte when it
// has. It returns 0 if its input has ended in time.
func runFreezer(f freezer) int {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGPIPE)
	var until time.Duration
	if _, err := fmt.Fscanln(os.Stdin, &until); err != nil {
		return 1
	}
	ctx, cancel := context.WithTimeout(context.Background(), until-Uptime())
	defer cancel()
	go func() { // until the process ends
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	defer f.thaw()
	if !f.freeze(ctx) {
		return 1
	}
	fmt.Fprintln(os.Stdout)
	if <-ctx.Done(); errors.Is(ctx.Err(), context.Canceled) {
		return 0
	}
	return 1
}

// Freeze stops all processes of an app's task or a pod, including those of Exec, and calls during.
// They go on when that returns, and before it after limit, at the end of their lease, or when the
// task gets a signal; held is false then. Freeze returns errors.ErrUnsupported for plain processes.
// Calls for one task must not overlap.
func (r *Runtime) Freeze(id dcos.TaskID, limit time.Duration, during func()) (held bool, err error) {
	dir := r.taskDir(id)
	f, err := r.freezerOf(dir)
	if err == nil {
		r.thaw(id)
		err = os.Symlink(string(f), filepath.Join(dir, frozenLink))
	}
	if err == nil {
		until := Uptime() + limit
		if lease, ok := leaseIn(dir); ok { // under cgroup version 1 the shim could not kill
			until = min(until, lease)
		}
		held, err = r.withFreezer(f, until, during)
		held = r.thaw(id) && held
	}
	if err != nil {
		return false, fmt.Errorf("pause %s: %w", id, err)
	}
	return held, nil
}

func (r *Runtime) withFreezer(f freezer, until time.Duration, during func()) (held bool, err error) {
	helper := &exec.Cmd{Path: r.exe, Args: []string{"dcos", freezeWord, string(f)}, Env: []string{}, Dir: "/", SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	in, err := helper.StdinPipe()
	if err != nil {
		return false, err
	}
	defer in.Close()
	out, err := helper.StdoutPipe()
	if err == nil {
		err = helper.Start()
	}
	if err != nil {
		return false, err
	}
	if err = r.Shelter(helper.Process.Pid); err == nil {
		fmt.Fprintln(in, int64(until))
		if n, _ := out.Read(make([]byte, 1)); n == 0 {
			err = fmt.Errorf("%w: its processes did not stop in time: check whether they wait for a disk", dcos.ErrUnavailable)
		}
	}
	ended := make(chan bool)
	go func() {
		err := helper.Wait()
		f.thaw()
		ended <- err == nil
	}()
	if err == nil {
		during()
	}
	in.Close()
	return <-ended, err
}

func (r *Runtime) freezerOf(dir string) (freezer, error) {
	none := fmt.Errorf("%w: it has no control group that can be frozen: run the agent as root, with containers", errors.ErrUnsupported)
	containers, err := sandbox.Containers(dir)
	if err != nil {
		return "", err
	}
	for _, d := range append(containers, dir) {
		if rec, _ := r.record(d); rec.Kind == dcos.KindProcess || r.caps.CgroupVersion == 0 {
			return "", none
		}
	}
	m, err := r.group(r.groupName(dir), &cgroups.Resources{SkipDevices: true})
	switch {
	case err != nil:
		return "", err
	case r.caps.CgroupVersion == 2:
		return freezer(filepath.Join(m.Path(""), freezerV2)), nil
	case m.Path("freezer") == "":
		return "", none
	}
	return freezer(filepath.Join(m.Path("freezer"), freezerV1)), nil
}

// thaw ends the pause of a task or of its pod, and reports whether there was one.
func (r *Runtime) thaw(id dcos.TaskID) bool {
	link := r.RunFile(id.Row(), frozenLink)
	r.thawing.Lock()
	defer r.thawing.Unlock()
	f, err := os.Readlink(link)
	if err != nil {
		return false
	}
	freezer(f).thaw()
	return os.Remove(link) == nil
}

// RunFile returns the path for a file that no task can reach, and that Remove deletes.
func (r *Runtime) RunFile(id dcos.TaskID, name string) string {
	return filepath.Join(r.taskDir(id), name)
}
