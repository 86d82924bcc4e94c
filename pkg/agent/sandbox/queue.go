package sandbox

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// Limits of a queue: lines that wait for the disk, and the time for the last ones at the end.
const (
	queueLines = 4096
	queueEnd   = time.Second
)

// Queue returns a writer to w that never waits. end writes the rest and closes w, unless the disk hangs.
func Queue(w io.WriteCloser) (_ io.Writer, end func()) {
	b := &asyncWriter{to: w, lines: make(chan []byte, queueLines)}
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() { // ends after stop, unless the disk hangs
		defer close(ended)
		b.run(stop)
		_ = w.Close() // everything is already in the file
	}()
	return b, func() {
		close(stop)
		select {
		case <-ended:
		case <-time.After(queueEnd):
		}
	}
}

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
