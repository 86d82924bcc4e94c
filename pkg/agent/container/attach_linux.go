package container

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Files in a run directory.
const (
	// terminalFile is the socket through which the shim hands out the task's terminal, or its
	// standard input; see shim_tty_linux.c.
	terminalFile = "tty"
	// inputEndedFile tells the shim to close standard input.
	inputEndedFile = "input-ended"
)

// Attach connects a client to a task's terminal until the task ends, and returns
// the task's exit code. Terminal output goes to the task's log; s.Output is
// unused. A task without a terminal takes no input, unless it has
// dcos.SessionInput: Attach returns dcos.ErrInvalid if s.Input is set. Attach also works for tasks that an earlier
// agent started.
func (r *Runtime) Attach(ctx context.Context, id dcos.TaskID, s dcos.Streams) (int, error) {
	if s.Input != nil {
		defer s.Input.Close()
	}
	c := &console{}
	terminal, err := r.terminalOf(id)
	switch {
	case err == nil:
		if info, err := terminal.Stat(); err == nil && info.Mode().Type() != fs.ModeNamedPipe {
			c.terminal = terminal
		}
	case errors.Is(err, dcos.ErrNotFound):
		return 0, fmt.Errorf("attach to %s: %w", id, err)
	case !errors.Is(err, fs.ErrNotExist):
		return 0, fmt.Errorf("attach to %s: %w: its terminal: %w", id, dcos.ErrUnavailable, err)
	case s.Input != nil:
		return 0, fmt.Errorf("attach to %s: %w: it has no terminal and takes no input: set \"tty\": true in its app, or attach without input", id, dcos.ErrInvalid)
	}
	var rest sync.WaitGroup
	ended := make(chan struct{})
	r.attached.Store(ended, id)
	defer r.attached.Delete(ended)
	if s.Input != nil {
		rest.Go(func() { r.passInput(id, terminal, c.terminal != nil, s.Input) }) // until s.Input is closed below
	}
	rest.Go(func() {
		c.control(ended, s.Controls, func(signal int) { _ = r.Signal(id, signal) }) // the task may have ended
	})
	exit, err := r.Wait(ctx, id)
	close(ended)
	if s.Input != nil {
		s.Input.Close()
	}
	if terminal != nil {
		terminal.Close() // unblocks a write that the program never reads
	}
	rest.Wait()
	switch {
	case err != nil:
		return 0, err
	case exit.Unknown:
		return 0, fmt.Errorf("attach to %s: %w: it has ended, and its exit code was not recorded", id, dcos.ErrUnavailable)
	case exit.Signal > 0:
		return 128 + exit.Signal, nil
	}
	return exit.Code, nil
}

// passInput copies input to a task, and discards what the task no longer reads. A terminal
// outlives the input, and a pipe ends with it.
func (r *Runtime) passInput(id dcos.TaskID, to *os.File, terminal bool, from io.Reader) {
	var w io.Writer = to
	if terminal {
		w = keyboard{r, id, to}
	}
	if _, err := io.Copy(w, from); err != nil {
		_, _ = io.Copy(io.Discard, from)
		return
	}
	if terminal {
		return
	}
	to.Close()
	if err := os.WriteFile(filepath.Join(r.taskDir(id), inputEndedFile), nil, 0o600); err != nil {
		r.log.Warn("cannot end the input of a task", "task", id, "error", err)
	}
	if again, err := r.askShim(id); err == nil { // the shim looks for the file when it is asked
		again.Close()
	}
}

// keyboard writes to a task's terminal. The kernel drops the SIGINT of Ctrl-C for an image's
// first process if that does not handle it, so keyboard sends it as Signal does.
type keyboard struct {
	r        *Runtime
	task     dcos.TaskID
	terminal *os.File
}

// Write implements io.Writer.
func (k keyboard) Write(keys []byte) (int, error) {
	const ctrlC = 3
	dropped := bytes.IndexByte(keys, ctrlC) >= 0 && k.interruptsFirst() // before the keys change who is in front
	n, err := k.terminal.Write(keys)
	if dropped {
		_ = k.r.Signal(k.task, int(unix.SIGINT)) // it may have ended
	}
	return n, err
}

// interruptsFirst reports whether Ctrl-C now sends SIGINT to the task's first process, and
// that has no use for it.
func (k keyboard) interruptsFirst() (yes bool) {
	p, err := readPids(k.r.taskDir(k.task))
	if err != nil {
		return false
	}
	raw, err := k.terminal.SyscallConn() // Fd would switch the file to blocking mode
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails only if the terminal is closed
		mode, err := unix.IoctlGetTermios(int(fd), unix.TCGETS)
		front, _ := unix.IoctlGetUint32(int(fd), unix.TIOCGPGRP)
		yes = err == nil && mode.Lflag&unix.ISIG != 0 && int(front) == p.task
	})
	return yes && drops(p.task, unix.SIGINT)
}

// awaitAttached waits until those who are attached to a task that has ended have read its exit.
func (r *Runtime) awaitAttached(ctx context.Context, id dcos.TaskID) {
	for key, task := range r.attached.Range {
		if ended, ok := key.(chan struct{}); ok && task == id {
			select {
			case <-ended:
			case <-ctx.Done():
			}
		}
	}
}

// CanExec returns nil if Exec can run programs in the task, and otherwise the reason
// why not.
func (r *Runtime) CanExec(id dcos.TaskID) error {
	_, target, err := r.openTask(r.taskDir(id))
	if err != nil {
		return fmt.Errorf("task %.120q: %w", id, err)
	}
	return target.Close()
}

// terminalOf returns the master side of a task's terminal, or the pipe to its standard input
// while that has not ended. The shim shares its file status flags, so they must not change.
func (r *Runtime) terminalOf(id dcos.TaskID) (*os.File, error) {
	if _, err := os.Stat(filepath.Join(r.taskDir(id), inputEndedFile)); err == nil {
		return nil, fs.ErrNotExist
	}
	return r.askShim(id)
}

func (r *Runtime) askShim(id dcos.TaskID) (*os.File, error) {
	dir, err := os.Open(r.taskDir(id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: it does not run on this node", dcos.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	// Through /proc, because the address of a Unix socket must be short.
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "/proc/self/fd/" + strconv.Itoa(int(dir.Fd())) + "/" + terminalFile, Net: "unix"})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, err
	}
	fd, err := oneDescriptor(control[:n])
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "terminal"), nil
}
