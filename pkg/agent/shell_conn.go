package agent

import (
	"bufio"
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Limits of a connection.
const (
	writeTimeout = 10 * time.Second
	sendBuffer   = 1024     // messages that wait to be written
	keepBuffer   = 64 << 10 // a larger read buffer is not reused
)

// conn is one connection to a master, from the request to connect until its end. Only
// Run may call send and finish. A nil conn ignores both.
type conn struct {
	link uint64
	out  chan wire.Msg
	shut bool          // out is closed; used by Run only
	full chan struct{} // closed by send if the master does not read
	over chan struct{} // closed when the connection's goroutines have ended
}

func newConn(link uint64) *conn {
	return &conn{link: link, out: make(chan wire.Msg, sendBuffer), full: make(chan struct{}), over: make(chan struct{})}
}

// send queues a message. If too many are queued, it closes the connection: whatever
// must not be lost is in the outbox.
func (c *conn) send(m wire.Msg) {
	if c == nil || c.shut {
		return
	}
	if x, ok := m.(wire.ExecutorMessage); ok && !x.MayQueue(len(c.out)) {
		return
	}
	select {
	case c.out <- m:
	default:
		close(c.full)
		c.finish()
	}
}

// finish closes the connection after all queued messages.
func (c *conn) finish() {
	if c != nil && !c.shut {
		c.shut = true
		close(c.out)
	}
}

// ended reports whether the connection is closed or closing.
func (c *conn) ended() bool {
	select {
	case <-c.over:
		return true
	default:
		return c.shut
	}
}

// wait returns when the connection has ended, or after d.
func (c *conn) wait(d time.Duration) {
	if c == nil {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-c.over:
	case <-t.C:
	}
}

// carry passes the master's messages to put until the connection ends, and returns why
// it ended.
func (c *conn) carry(ctx context.Context, raw net.Conn, put func(Event)) error {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	var side sync.WaitGroup
	defer side.Wait()
	ended := make(chan struct{})
	defer close(ended)
	defer raw.Close()
	side.Go(func() { c.write(raw, ended) }) // until finish, a failed write, or the reader's end
	put(Connected{Link: c.link})
	r := bufio.NewReaderSize(raw, 16<<10)
	var buf []byte
	for {
		m, b, err := wire.ReadMsg(r, buf)
		if err != nil {
			return err
		}
		if buf = b; cap(buf) > keepBuffer {
			buf = nil
		}
		put(Received{Link: c.link, Msg: m})
	}
}

// write sends the queued messages and then closes the connection.
func (c *conn) write(raw net.Conn, ended <-chan struct{}) {
	defer raw.Close()
	for {
		select {
		case <-ended:
			return
		case <-c.full:
			return
		case m, ok := <-c.out:
			if !ok {
				return
			}
			err := raw.SetWriteDeadline(time.Now().Add(writeTimeout))
			if err = errors.Join(err, wire.WriteMsg(raw, m)); err != nil {
				return
			}
		}
	}
}
