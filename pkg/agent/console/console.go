// Package console manages interactive sessions in running tasks: programs that users
// start beside a task, and connections to a task's own terminal.
//
// It limits the number of sessions on a node and their idle time, and logs who started
// what in which task. A session ends with its client, its task or its idle time,
// whichever is first. A client that does not read blocks only its own session, and a task that
// was started for it. The data
// of a session is neither inspected nor stored. The package does not decide who may
// start a session, and does not know how it reaches this machine.
package console

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Runtime runs programs beside tasks and attaches to tasks. container.Runtime
// implements it.
type Runtime interface {
	Exec(ctx context.Context, id dcos.TaskID, p dcos.Program) (code int, err error)
	// Attach passes input to a task until the task ends.
	Attach(ctx context.Context, id dcos.TaskID, s dcos.Streams) (code int, err error)
	// CanExec returns nil if a task runs here, or else the reason why not.
	CanExec(id dcos.TaskID) error
}

// Logs gives access to what tasks write. *sandbox.Sandboxes implements it.
type Logs interface {
	Watch(ctx context.Context, id dcos.TaskID, stream string) (*sandbox.Log, error)
	Resume(ctx context.Context, id dcos.TaskID, stream string, offset int64) (*sandbox.Log, error)
}

// Limits limit the sessions of a node; 0 means the default.
type Limits struct {
	PerTask, PerNode int           // defaults 16 and 128
	Idle             time.Duration // without data in either direction; default 4 hours
}

// Config configures Sessions.
type Config struct {
	Runtime Runtime
	Logs    Logs
	Limits  Limits
	Log     *slog.Logger // records who started which session
}

// Sessions are the sessions of one node.
type Sessions struct {
	c      Config
	mu     sync.Mutex
	byTask map[dcos.TaskID]int // guarded by mu; entries are removed at 0
	total  int                 // guarded by mu
}

// New returns Sessions without any session.
func New(c Config) *Sessions {
	for _, l := range []struct {
		n  *int
		or int
	}{{&c.Limits.PerTask, 16}, {&c.Limits.PerNode, 128}} {
		if *l.n == 0 {
			*l.n = l.or
		}
	}
	if c.Limits.Idle == 0 {
		c.Limits.Idle = 4 * time.Hour
	}
	return &Sessions{c: c, byTask: map[dcos.TaskID]int{}}
}

// Exec runs a program beside a task for a user and returns its exit code. If ctx ends,
// so does the program.
func (s *Sessions) Exec(ctx context.Context, user string, task dcos.TaskID, p dcos.Program) (int, error) {
	return s.session(ctx, task, &p.Streams, func(ctx context.Context) (int, error) {
		s.c.Log.Info("program beside a task", "user", user, "task", task, "program", programName(p.Argv), "as", p.User, "terminal", p.Terminal != nil)
		return s.c.Runtime.Exec(ctx, task, p)
	})
}

// CanExec returns nil if a task runs here, or else the reason why not.
func (s *Sessions) CanExec(task dcos.TaskID) error { return s.c.Runtime.CanExec(task) }

// Attach copies what a task writes from now on to a user, and the user's input to the
// task, until the task ends. It returns the task's exit code. The task does not wait for a
// slow user, who misses output that rotation removes from the log.
//
// With streams.From it misses nothing, or returns dcos.ErrNotFound. The task may then have ended
// already, in which case the code is 0.
func (s *Sessions) Attach(ctx context.Context, user string, task dcos.TaskID, streams dcos.Streams) (int, error) {
	return s.session(ctx, task, &streams, func(ctx context.Context) (code int, err error) {
		s.c.Log.Info("attached to a task", "user", user, "task", task, "input", streams.Input != nil)
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		// The logs outlive ctx: they are read to their end after the task has ended.
		reading, stop := context.WithCancel(context.WithoutCancel(ctx))
		var outputs sync.WaitGroup
		defer func() {
			stop()
			if outputs.Wait(); ctx.Err() != nil {
				err = context.Cause(ctx)
			}
		}()
		for name, to := range map[string]io.Writer{sandbox.Stdout: streams.Output, sandbox.Stderr: streams.Errors} {
			l, err := s.open(reading, task, name, streams.From)
			if err != nil {
				return 0, err
			}
			outputs.Go(func() { // until the task has ended or the user does not read
				defer l.Close()
				if _, err := io.Copy(to, l); err != nil {
					cancel(err)
				}
			})
		}
		code, err = s.c.Runtime.Attach(ctx, task, streams)
		if err != nil && streams.From != nil && s.c.Runtime.CanExec(task) != nil {
			return 0, nil
		}
		return code, err
	})
}

func (s *Sessions) open(ctx context.Context, task dcos.TaskID, stream string, from *dcos.Offsets) (io.ReadCloser, error) {
	if from == nil {
		return s.c.Logs.Watch(ctx, task, stream)
	}
	at := from.Output
	if stream == sandbox.Stderr {
		at = from.Errors
	}
	l, err := s.c.Logs.Resume(ctx, task, stream, at)
	return wholeLog{l, stream}, err
}

// wholeLog fails instead of passing over a gap.
type wholeLog struct {
	*sandbox.Log
	stream string
}

// Read implements io.Reader.
func (l wholeLog) Read(p []byte) (int, error) {
	at := l.Offset()
	n, err := l.Log.Read(p)
	if lost := l.Offset() - int64(n) - at; lost > 0 {
		return 0, fmt.Errorf("%w: %d bytes of %s were dropped before they were read: the node keeps only task_log_bytes of it", dcos.ErrNotFound, lost, l.stream)
	}
	return n, err
}

// session runs a session within the limits. It ends the session when it has been idle for
// too long.
func (s *Sessions) session(ctx context.Context, task dcos.TaskID, streams *dcos.Streams, run func(context.Context) (int, error)) (int, error) {
	if err := s.enter(task); err != nil {
		return 0, err
	}
	defer s.leave(task)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(s.c.Limits.Idle, func() {
		cancel(fmt.Errorf("%w: nothing was read or written for %s", dcos.ErrExhausted, s.c.Limits.Idle))
	})
	defer idle.Stop()
	busy := func() { idle.Reset(s.c.Limits.Idle) }
	if streams.Input != nil {
		streams.Input = busyInput{streams.Input, busy}
	}
	for _, w := range []*io.Writer{&streams.Output, &streams.Errors} {
		if *w != nil {
			*w = busyOutput{*w, busy}
		}
	}
	return run(ctx)
}

func (s *Sessions) enter(task dcos.TaskID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.byTask[task] >= s.c.Limits.PerTask:
		return fmt.Errorf("%w: task %s has %d sessions already: end one of them", dcos.ErrExhausted, task, s.byTask[task])
	case s.total >= s.c.Limits.PerNode:
		return fmt.Errorf("%w: this node has %d sessions already: end one of them", dcos.ErrExhausted, s.total)
	}
	// Agents do not know teams, so each top-level group leaves a quarter of what the others leave.
	group, held := dcos.GroupRole(task.App()), 0
	for other, n := range s.byTask {
		if dcos.GroupRole(other.App()) == group {
			held += n
		}
	}
	if group != "" && held >= 3*(s.c.Limits.PerNode-s.total) {
		return fmt.Errorf("%w: tasks in /%s have %d sessions on this node, which is their share: end one of them", dcos.ErrExhausted, group, held)
	}
	s.total++
	s.byTask[task]++
	return nil
}

func (s *Sessions) leave(task dcos.TaskID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
	if s.byTask[task]--; s.byTask[task] == 0 {
		delete(s.byTask, task)
	}
}

type busyInput struct {
	io.ReadCloser
	busy func()
}

// Read restarts the session's idle time.
func (b busyInput) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.busy()
	return n, err
}

type busyOutput struct {
	io.Writer
	busy func()
}

// Write restarts the session's idle time.
func (b busyOutput) Write(p []byte) (int, error) {
	n, err := b.Writer.Write(p)
	b.busy()
	return n, err
}

// maxShown is the longest program name in the log, in bytes.
const maxShown = 100

// programName returns the part of a command line that is logged. Arguments may contain
// passwords, even in the first element: users quote a whole command as one word.
func programName(argv []string) string {
	words := strings.Fields(strings.Join(argv[:min(1, len(argv))], ""))
	if len(words) == 0 {
		return ""
	}
	return words[0][:min(maxShown, len(words[0]))]
}
