// Package logship forwards the output of tasks to the machine's journald or to
// a syslog receiver.
//
// It reads the log segments like any other reader, and saves its position in a
// file per task, so that a new start continues there. Every kept line is
// forwarded in order and once, except that lines may be repeated after the
// process was killed before it could save its position. If output is rotated
// away before a slow receiver accepts it, the size of the gap is forwarded
// instead. A slow receiver delays only the forwarding, never a task or the
// agent.
package logship

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Logs provides the logs of a node's tasks. *sandbox.Sandboxes implements it.
type Logs interface {
	ListWithContainers() ([]dcos.TaskID, error)
	Dir(id dcos.TaskID) string
	Open(id dcos.TaskID, stream string, offset int64) (*sandbox.Log, error)
}

var _ Logs = (*sandbox.Sandboxes)(nil)

// Config configures a Forwarder.
type Config struct {
	To   Receiver
	Dir  string // where positions are saved
	Host string // this machine's name, for remote receivers
	Logs Logs
	Log  *slog.Logger
	// Every is how often logs are checked. The default is once a second.
	Every time.Duration
}

// Forwarder forwards the output of tasks.
type Forwarder struct {
	Config
	to      *sender
	states  map[dcos.TaskID]*progress
	cleaned bool // positions of tasks removed before this start are deleted
	buffer  [64 << 10]byte
}

const (
	passBytes     = 4 << 20          // forwarded from one log before the next one
	partialPasses = 3                // how many passes an incomplete line waits for its end
	maxPause      = 30 * time.Second // between attempts to reach a failing receiver
)

var streams = [...]string{sandbox.Stdout, sandbox.Stderr}

// New returns a Forwarder and creates its directory if necessary.
func New(c Config) (*Forwarder, error) {
	if c.Every == 0 {
		c.Every = time.Second
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("forward logs: %w", err)
	}
	return &Forwarder{Config: c, to: &sender{to: c.To, host: c.Host}, states: map[dcos.TaskID]*progress{}}, nil
}

// Run forwards lines until ctx ends.
func (f *Forwarder) Run(ctx context.Context) error {
	defer f.to.close()
	for failures := 0; ; {
		more, err := f.pass(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && failures == 0:
			f.Log.Warn("the receiver does not accept the output of tasks, which stays in their logs", "receiver", f.To.String(), "err", err)
		case err == nil && failures > 0:
			f.Log.Info("the receiver accepts the output of tasks again", "receiver", f.To.String())
		}
		if err != nil {
			failures++
		} else if failures = 0; more {
			continue
		}
		if !sleep.For(ctx, backoff.Delay(f.Every, max(maxPause, f.Every), failures)) {
			return nil
		}
	}
}

// pass forwards the new output of all tasks. It returns true if some log has
// more than passBytes left.
func (f *Forwarder) pass(ctx context.Context) (more bool, err error) {
	ids, err := f.Logs.ListWithContainers()
	if err != nil {
		return false, err
	}
	present := make(map[dcos.TaskID]bool, len(ids))
	for _, id := range ids {
		present[id] = true
	}
	if err := f.forget(present); err != nil {
		return false, err
	}
	for _, id := range ids {
		p := f.states[id]
		if p == nil {
			p = openProgress(f.Dir, id)
			f.states[id] = p
		}
		for i, stream := range streams {
			if ctx.Err() != nil {
				return false, nil
			}
			unfinished, err := f.forward(ctx, id, stream, p, i)
			if err != nil {
				return false, err
			}
			more = more || unfinished
		}
	}
	return more, nil
}

// forget deletes the positions of tasks whose sandboxes are gone. On its first
// call, this includes tasks that were removed while nothing was forwarded.
func (f *Forwarder) forget(present map[dcos.TaskID]bool) error {
	gone := map[string]bool{}
	if !f.cleaned {
		names, err := os.ReadDir(f.Dir)
		if err != nil {
			return fmt.Errorf("forward logs: %w", err)
		}
		for _, n := range names {
			gone[n.Name()] = true
		}
		for id := range present {
			delete(gone, sandbox.DirName(id))
		}
	}
	for id := range f.states {
		if !present[id] {
			gone[sandbox.DirName(id)] = true
			delete(f.states, id)
		}
	}
	for name := range gone {
		if err := os.Remove(filepath.Join(f.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("forward logs: %w", err)
		}
	}
	f.cleaned = true
	return nil
}

// logState is the state of the newest segment of a log.
type logState struct {
	size    int64
	changed time.Time
	file    uint64
}

// statLog returns the state of a log. It is cheap, since most logs do not
// change within a second.
func statLog(path string) (logState, bool) {
	info, err := os.Lstat(path)
	if err != nil {
		return logState{}, false
	}
	s := logState{size: info.Size(), changed: info.ModTime()}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		s.file = st.Ino
	}
	return s, true
}

// progress is the position up to which the logs of a task were forwarded.
type progress struct {
	path    string
	at      [len(streams)]int64
	sent    [len(streams)]logState // when the whole log was last forwarded
	partial [len(streams)]int      // passes that have seen the same incomplete line
}

func openProgress(dir string, id dcos.TaskID) *progress {
	p := &progress{path: filepath.Join(dir, sandbox.DirName(id))}
	// Without a file the task is new, and its logs are forwarded from the start.
	if text, err := os.ReadFile(p.path); err == nil && len(text) == 8*len(p.at) {
		for i := range p.at {
			p.at[i] = max(0, int64(binary.LittleEndian.Uint64(text[8*i:])))
		}
	}
	return p
}

func (p *progress) save(stream int, at int64) error {
	if p.at[stream] == at {
		return nil
	}
	p.at[stream] = at
	var text []byte
	for _, n := range p.at {
		text = binary.LittleEndian.AppendUint64(text, uint64(n))
	}
	f, err := os.OpenFile(p.path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("forward logs: %w", err)
	}
	_, err = f.Write(text) // in place: after a power failure, lines are repeated at worst
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("forward logs: %w", err)
	}
	return nil
}

// forward forwards one log from the saved position. It returns true if
// passBytes were reached before the end of the log.
func (f *Forwarder) forward(ctx context.Context, id dcos.TaskID, stream string, p *progress, i int) (more bool, err error) {
	now, ok := statLog(filepath.Join(f.Logs.Dir(id), stream))
	if !ok || now == p.sent[i] {
		return false, nil
	}
	from := p.at[i]
	l, err := f.Logs.Open(id, stream, max(0, from-1))
	if err != nil {
		return false, nil // it was removed
	}
	defer l.Close()
	c, sent := sandbox.NewLineSplitter(max(0, from-1)), from
	send := func(line sandbox.Line) (bool, error) {
		err := f.to.send(ctx, id, stream, line)
		if err == nil {
			sent = line.Next
		}
		return false, err
	}
	for first := true; c.End() < from+passBytes; first = false {
		n, err := l.Read(f.buffer[:])
		if n == 0 {
			if !errors.Is(err, io.EOF) {
				f.Log.Debug("cannot read a log", "task", id, "stream", stream, "err", err)
			}
			return false, f.finish(c, p, i, now, send, &sent)
		}
		data, at := f.buffer[:n], l.Offset()-int64(n)
		if first && from > 0 && at == from-1 {
			// The byte before shows whether the data starts inside a line.
			c = sandbox.NewLineSplitter(from)
			if data[0] != '\n' {
				c.ContinueLine()
			}
			data, at = data[1:], from
		}
		if at != c.End() {
			if err := f.reportLoss(ctx, id, stream, sent, at); err != nil {
				return false, errors.Join(err, p.save(i, sent))
			}
			sent = at
			c = sandbox.NewLineSplitter(at)
		}
		c.AddMarks(l.Marks())
		if _, err := c.Feed(data, send); err != nil {
			return false, errors.Join(err, p.save(i, sent))
		}
		if err := p.save(i, sent); err != nil {
			return false, err
		}
	}
	return true, nil
}

// reportLoss forwards a note that a part of a log is gone.
func (f *Forwarder) reportLoss(ctx context.Context, id dcos.TaskID, stream string, from, to int64) error {
	text := fmt.Sprintf("[dcos: %d bytes of output were dropped before they could be forwarded]", to-from)
	return f.to.send(ctx, id, stream, sandbox.Line{At: from, Next: to, Text: []byte(text)})
}

// finish ends a pass over a log at its end. An incomplete line is forwarded
// after a few passes, because a prompt never ends.
func (f *Forwarder) finish(c *sandbox.LineSplitter, p *progress, i int, now logState, send sandbox.LineFunc, sent *int64) error {
	if c.Pending() > 0 {
		if p.partial[i]++; p.partial[i] < partialPasses {
			return nil
		}
		if _, err := c.Flush(send); err != nil {
			return err
		}
	}
	p.sent[i], p.partial[i] = now, 0
	return p.save(i, *sent)
}
