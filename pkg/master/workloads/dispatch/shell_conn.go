package dispatch

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Limits of one connection. An idle session costs no queue, no buffer and no
// writing goroutine, because there are thousands of them.
const (
	helloTimeout = 10 * time.Second
	writeTimeout = 10 * time.Second
	sendBuffer   = 512      // messages that wait to be written
	keepBuffer   = 64 << 10 // larger write buffers are not reused
	keepRead     = 512      // larger read buffers are not kept by an idle connection

	// Messages from agents take many times their size once decoded, so only a few
	// large ones are in memory at any time.
	largeMessage  = 128 << 10
	largeMessages = 2
	// nodeConns is the maximum number of connections of one node. It needs one,
	// and a second one while it reconnects.
	nodeConns = 8
)

// conn is the connection of one agent. Its methods may be called on nil.
type conn struct {
	node    dcos.NodeID
	raw     net.Conn
	writer  sync.WaitGroup // the writing goroutine, which exists while there is something to write
	mu      sync.Mutex
	queue   []wire.Msg // guarded by mu; messages to be written
	writing bool       // guarded by mu; the writer runs and will take the queue
	shut    bool       // guarded by mu; nothing more is queued, and the writer closes raw
}

// send queues a message. It disconnects an agent that does not read; the agent
// reconnects and gets a full assignment.
func (c *conn) send(m wire.Msg) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch x, droppable := m.(wire.ExecutorMessage); {
	case c.shut || droppable && !x.MayQueue(len(c.queue)):
	case len(c.queue) >= sendBuffer:
		// Closing TLS blocks while the peer does not read. Neither the core nor the
		// lock may wait for that.
		c.shut, c.queue = true, nil
		c.writer.Go(func() { c.raw.Close() })
	default:
		c.queue = append(c.queue, m)
		c.wake()
	}
}

// finish closes the connection after everything that is queued.
func (c *conn) finish() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.shut {
		c.shut = true
		c.wake() // closing may block
	}
}

// wake starts the writer unless it runs. mu must be held.
func (c *conn) wake() {
	if !c.writing {
		c.writing = true
		c.writer.Go(c.write) // until nothing is queued, or a write fails
	}
}

// take returns the messages to write and whether the connection ends after them.
// If there is neither, the writer must stop.
func (c *conn) take() (msgs []wire.Msg, last bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	msgs, c.queue = c.queue, nil
	c.writing = len(msgs) > 0 || c.shut
	return msgs, c.shut
}

// drop closes the connection immediately.
func (c *conn) drop() {
	c.mu.Lock()
	c.shut, c.queue = true, nil
	c.mu.Unlock()
	c.raw.Close()
}

func (d *Dispatcher) conn(sess uint64) *conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.conns[sess]
}

// closeAll closes all connections in parallel, since each may block for its TLS
// close_notify.
func (d *Dispatcher) closeAll() {
	d.mu.Lock()
	conns := slices.Collect(maps.Values(d.conns))
	d.mu.Unlock()
	var all sync.WaitGroup
	for _, c := range conns {
		all.Go(func() { c.raw.Close() })
	}
	all.Wait()
}

// Serve handles one connection of an agent until the session or ctx ends, and
// closes it. peer is the identity in the agent's certificate. The error is nil if
// either side closed the connection properly.
func (d *Dispatcher) Serve(ctx context.Context, raw net.Conn, peer dcos.Identity) error {
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	if !d.admit(peer.ID) {
		return fmt.Errorf("session of %s: %w: it has %d connections already", peer.ID, dcos.ErrUnavailable, nodeConns)
	}
	defer d.release(peer.ID)
	hello, err := d.readHello(ctx, raw)
	if err != nil {
		return fmt.Errorf("session of %s: %w", peer.ID, err)
	}
	c := &conn{node: dcos.NodeID(peer.ID), raw: raw}
	sess := d.lastID.Add(1)
	if !d.enter(sess, c) {
		return fmt.Errorf("session of %s: %w: this master is stopping", peer.ID, dcos.ErrUnavailable)
	}
	d.post(ctx, Opened{Sess: sess, Peer: peer, Hello: hello})
	err = d.read(ctx, sess, raw)
	d.leave(sess)
	how := EndingClosed
	switch link.EndingOf(err) {
	case link.Silent:
		how = EndingSilent
	case link.Broken:
		how = EndingBroken
	case link.Closed, link.Local:
	}
	d.post(ctx, Closed{Sess: sess, Ending: how})
	c.finish()
	raw.Close()
	c.writer.Wait()
	if how == EndingClosed {
		return nil
	}
	return fmt.Errorf("session of %s: %w", peer.ID, err)
}

func (d *Dispatcher) admit(node string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open[node] >= nodeConns {
		return false
	}
	d.open[node]++
	return true
}

func (d *Dispatcher) release(node string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open[node]--; d.open[node] == 0 {
		delete(d.open, node)
	}
}

// enter registers the connection. It returns false if Run has ended.
func (d *Dispatcher) enter(sess uint64, c *conn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	select {
	case <-d.done:
		return false
	default:
		d.conns[sess] = c
		return true
	}
}

func (d *Dispatcher) leave(sess uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.conns, sess)
}

func (d *Dispatcher) readHello(ctx context.Context, raw net.Conn) (wire.Hello, error) {
	if err := raw.SetReadDeadline(time.Now().Add(helloTimeout)); err != nil {
		return wire.Hello{}, err
	}
	var hello wire.Hello
	_, err := d.receive(ctx, raw, nil, func(m wire.Msg, _ bool) error {
		var ok bool
		if hello, ok = m.(wire.Hello); !ok {
			return fmt.Errorf("%w: the first message is %T, expected a hello", dcos.ErrInvalid, m)
		}
		return nil
	})
	if err != nil {
		return wire.Hello{}, fmt.Errorf("read hello: %w", err)
	}
	return hello, raw.SetReadDeadline(time.Time{})
}

// read passes messages to the core until the connection ends. It sets no
// deadline: the core checks the beats, and the kernel detects dead machines.
func (d *Dispatcher) read(ctx context.Context, sess uint64, raw net.Conn) error {
	var buf []byte
	for {
		b, err := d.receive(ctx, raw, buf, func(m wire.Msg, large bool) error { // TLS has read the whole of a record
			if large {
				d.postAndWait(ctx, Got{Sess: sess, Msg: m})
			} else {
				d.post(ctx, Got{Sess: sess, Msg: m})
			}
			return nil
		})
		if err != nil {
			return err
		}
		if buf = b; cap(buf) > keepRead {
			buf = nil
		}
	}
}

// receive reads a message and passes it to handle. Large messages wait for one of
// a few slots, which they hold while they are decoded and handled.
func (d *Dispatcher) receive(ctx context.Context, raw net.Conn, buf []byte, handle func(m wire.Msg, large bool) error) ([]byte, error) {
	buf, err := wire.ReadFrame(raw, buf)
	if err != nil {
		return buf, err
	}
	large := len(buf) > largeMessage
	if large {
		select {
		case d.large <- struct{}{}:
			defer func() { <-d.large }()
		case <-ctx.Done():
			return buf, ctx.Err()
		}
	}
	m, err := wire.Decode(buf)
	if err != nil {
		return buf, err
	}
	return buf, handle(m, large)
}

// buffers are the buffers of connections that are writing.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// write writes queued messages until there are none.
func (c *conn) write() {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	for {
		msgs, last := c.take()
		if len(msgs) == 0 && !last {
			return
		}
		if err := c.writeAll(buf, msgs); err != nil || last {
			c.drop()
			return
		}
	}
}

func (c *conn) writeAll(buf *[]byte, msgs []wire.Msg) (err error) {
	b := *buf
	defer func() {
		if cap(b) <= keepBuffer {
			*buf = b
		}
	}()
	for len(msgs) > 0 {
		b = b[:0]
		for len(msgs) > 0 && len(b) < keepBuffer {
			if b, err = wire.AppendFrame(b, msgs[0]); err != nil {
				return err
			}
			msgs[0], msgs = nil, msgs[1:]
		}
		if err := c.raw.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if _, err := c.raw.Write(b); err != nil {
			return err
		}
	}
	// A deadline left in place would wake the process for nothing.
	return c.raw.SetWriteDeadline(time.Time{})
}
