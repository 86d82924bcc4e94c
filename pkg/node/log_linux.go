package node

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/logship"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
)

// Limits of a process' own log: bytes on disk, lines that wait for the disk, and
// the time for the last lines at the end.
const (
	ownLogBytes = 16 << 20
	ownLogQueue = 4096
	ownLogEnd   = time.Second
)

// asyncWriter writes log lines in the background, so that a disk that hangs
// does not block a master that has to step down because of it. It drops lines
// when its queue is full, and writes how many were lost.
type asyncWriter struct {
	to      io.Writer
	lines   chan []byte
	dropped atomic.Int64
}

// Write implements io.Writer. It never waits and never fails.
func (b *asyncWriter) Write(p []byte) (int, error) {
	select {
	case b.lines <- bytes.Clone(p):
	default:
		b.dropped.Add(1)
	}
	return len(p), nil
}

// run writes queued lines until end is closed and the queue is empty.
func (b *asyncWriter) run(end <-chan struct{}) {
	for {
		select {
		case line := <-b.lines:
			b.put(line)
		case <-end:
			for {
				select {
				case line := <-b.lines:
					b.put(line)
				default:
					return
				}
			}
		}
	}
}

func (b *asyncWriter) put(line []byte) {
	if n := b.dropped.Swap(0); n > 0 {
		fmt.Fprintf(b.to, "[dcos: %d lines were lost here: the disk was too slow]\n", n)
	}
	_, _ = b.to.Write(line) // it never fails
}

// openOwnLog also writes everything that is logged below the data directory,
// where the API can read it. The process runs even if this fails.
func (p *process) openOwnLog() (end func()) {
	boxes, err := sandbox.New(filepath.Join(p.c.DataDir, "log"))
	var w *sandbox.Writer
	if err == nil {
		w, err = boxes.NewWriter(agents.OwnLog, sandbox.Stderr, ownLogBytes)
	}
	if err != nil {
		p.log.Warn("cannot write a log below the data directory", "err", err)
		return func() {}
	}
	before := p.log
	var level slog.Level
	_ = level.UnmarshalText([]byte(p.c.LogLevel)) // validated before; the zero level is info
	b := &asyncWriter{to: w, lines: make(chan []byte, ownLogQueue)}
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() { // ends after stop, unless the disk hangs
		defer close(ended)
		b.run(stop)
		_ = w.Close() // everything is already in the file
	}()
	p.ownLogs, p.log = boxes, slog.New(slog.NewMultiHandler(before.Handler(), slog.NewTextHandler(b, &slog.HandlerOptions{Level: level})))
	return func() {
		p.log = before
		close(stop)
		timeout := time.NewTimer(ownLogEnd)
		defer timeout.Stop()
		select {
		case <-ended:
		case <-timeout.C:
		}
	}
}

// ownLog returns the log of this process for the API, or nil if there is none.
func (p *process) ownLog() endpoint.Logs {
	if p.ownLogs == nil {
		return nil
	}
	return p.ownLogs
}

// forwarding returns the part that forwards the logs of tasks, if it is
// configured.
func (a *localAgent) forwarding() ([]part, error) {
	kind, addr, _ := a.c.LogReceiver()
	if kind == "" {
		return nil, nil
	}
	f, err := logship.New(logship.Config{
		To: logship.To(kind, addr), Dir: filepath.Join(a.files.dir, "forwarded"), Host: a.hostname, Logs: a.sandboxes, Log: a.log,
	})
	if err != nil {
		return nil, err
	}
	return []part{{"log forwarding", f.Run}}, nil
}
