package consensus

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Frames on a connection of link.ProtoRaft consist of kind, length (32 bits,
// big endian) and payload. Only the side that dialed sends, except for the
// answer to a snapshot.
const (
	frameMsg     = 1 // a raft message
	frameSpace   = 2 // one byte: the space on the sender's disk, see below
	frameSnap    = 3 // index (64 bits) and message; chunks follow
	frameChunk   = 4 // of the snapshot file
	frameEnd     = 5 // of the snapshot file
	frameResult  = 6 // answer to a snapshot: empty, or why it was refused
	frameHeader  = 5
	maxFrame     = 8 << 20
	snapChunk    = 256 << 10
	maxSnapError = 1 << 10
)

// The values of frameSpace; see Space. Early builds take every value except
// spaceEnough for spaceLow.
const (
	spaceEnough = 0
	spaceLow    = 1
	spaceFull   = 2
)

// Limits and timeouts of the connections to one member.
const (
	peerQueueLen   = 4096
	peerQueueBytes = 64 << 20
	peerWrite      = 10 * time.Second // per flush
	peerIdle       = time.Minute      // between two frames of a snapshot
	minBackoff     = 50 * time.Millisecond
	maxBackoff     = 2 * time.Second
)

// Links is a Transport over authenticated connections, such as those of package
// link with ProtoRaft. It keeps one connection to each member to which it
// sends, and dials another one for each snapshot.
type Links struct {
	// Dial connects to a member. While the member cannot be reached, Dial is
	// called again with a backoff of up to two seconds.
	Dial func(ctx context.Context, to dcos.MasterID) (net.Conn, error)
	Log  *slog.Logger // nil for none

	mu    sync.Mutex
	ctx   context.Context // of Run; nil before it; guarded by mu, as all below
	h     Handler
	peers map[dcos.MasterID]*peer
	space byte
	wg    sync.WaitGroup
}

// peer sends messages to one member.
type peer struct {
	l  *Links
	id dcos.MasterID

	mu    sync.Mutex
	queue [][]byte // messages; guarded by mu
	bytes int      // guarded by mu
	space bool     // send a frameSpace; guarded by mu
	wake  chan struct{}
}

// Run implements Transport.
func (l *Links) Run(ctx context.Context, h Handler) error {
	l.mu.Lock()
	l.ctx, l.h, l.peers = ctx, h, map[dcos.MasterID]*peer{}
	l.mu.Unlock()
	<-ctx.Done()
	l.mu.Lock()
	l.ctx = nil // start no more goroutines
	l.mu.Unlock()
	l.wg.Wait()
	return nil
}

func (l *Links) logger() *slog.Logger {
	if l.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return l.Log
}

// start runs f in a goroutine; f must return when its context ends. If Run is not
// running, start does nothing and returns false.
func (l *Links) start(f func(context.Context, Handler)) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx == nil {
		return false
	}
	ctx, h := l.ctx, l.h
	l.wg.Go(func() { f(ctx, h) })
	return true
}

func (l *Links) peer(id dcos.MasterID) *peer {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx == nil {
		return nil
	}
	p := l.peers[id]
	if p == nil {
		p = &peer{l: l, id: id, wake: make(chan struct{}, 1)}
		l.peers[id] = p
		ctx, h := l.ctx, l.h
		l.wg.Go(func() { p.run(ctx, h) }) // until ctx ends
	}
	return p
}

// Send implements Transport.
func (l *Links) Send(to dcos.MasterID, msg []byte) {
	p := l.peer(to)
	if p == nil || len(msg) > maxFrame {
		return
	}
	p.mu.Lock()
	if len(p.queue) < peerQueueLen && p.bytes+len(msg) <= peerQueueBytes {
		p.queue = append(p.queue, msg)
		p.bytes += len(msg)
	}
	p.mu.Unlock()
	p.signal()
}

func (p *peer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// SetSpace implements Transport.
func (l *Links) SetSpace(low, full bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch l.space = spaceEnough; {
	case full:
		l.space = spaceFull
	case low:
		l.space = spaceLow
	}
	for _, p := range l.peers {
		p.mu.Lock()
		p.space = true
		p.mu.Unlock()
		p.signal()
	}
}

func (l *Links) ownSpace() byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.space
}

func (p *peer) take() (queue [][]byte, space bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	queue, space = p.queue, p.space
	p.queue, p.bytes, p.space = nil, 0, false
	return queue, space
}

// run connects when there are messages and sends them. Messages for a member
// that cannot be reached are dropped.
func (p *peer) run(ctx context.Context, h Handler) {
	backoff, short := minBackoff, false
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		c, err := p.l.Dial(ctx, p.id)
		if err != nil {
			p.take()
			p.l.logger().Debug("master not reached", "master", fmt.Sprintf("%x", uint64(p.id)), "error", err)
			sleep.For(ctx, backoff)
			backoff = min(2*backoff, maxBackoff)
			continue
		}
		opened := time.Now()
		p.send(ctx, c)
		lasted := time.Since(opened)
		if ctx.Err() != nil {
			return
		}
		p.l.logger().Info("connection to master lost", "master", fmt.Sprintf("%x", uint64(p.id)))
		h.Lost(p.id)
		p.signal() // the queue may not be empty
		// One short connection may mean a restart. If there is another one, the member
		// accepts connections only to close them: back off.
		if short {
			sleep.For(ctx, backoff)
			backoff = min(2*backoff, maxBackoff)
		}
		if short = lasted < maxBackoff; !short {
			backoff = minBackoff
		}
	}
}

// send writes queued messages to a connection until it breaks or ctx ends.
func (p *peer) send(ctx context.Context, c net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer func() { _ = c.Close() }()
	watcher.Go(func() { // until the connection ends: the other side never sends
		_, _ = io.ReadFull(c, make([]byte, 1))
		cancel()
	})
	w := bufio.NewWriterSize(c, 64<<10)
	first := true
	for {
		queue, space := p.take()
		if first || space {
			queue = append([][]byte{nil}, queue...) // nil means frameSpace
			first = false
		}
		if err := p.write(c, w, queue); err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
	}
}

func (p *peer) write(c net.Conn, w *bufio.Writer, queue [][]byte) error {
	if err := c.SetWriteDeadline(time.Now().Add(peerWrite)); err != nil {
		return err
	}
	for _, msg := range queue {
		kind := byte(frameMsg)
		if msg == nil {
			kind, msg = frameSpace, []byte{p.l.ownSpace()}
		}
		if err := writeFrame(w, kind, msg); err != nil {
			return err
		}
	}
	return w.Flush()
}

func writeFrame(w io.Writer, kind byte, payload ...[]byte) error {
	n := 0
	for _, b := range payload {
		n += len(b)
	}
	head := append([]byte{kind}, 0, 0, 0, 0)
	binary.BigEndian.PutUint32(head[1:], uint32(n))
	if _, err := w.Write(head); err != nil {
		return err
	}
	for _, b := range payload {
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	return nil
}

var errFrame = errors.New("invalid frame")

// readFrame reads one frame with a payload of at most limit bytes. Memory for a
// large payload is allocated as it arrives, not by its announced length.
func readFrame(r io.Reader, limit int) (kind byte, payload []byte, err error) {
	var head [frameHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head[1:])
	if head[0] < frameMsg || head[0] > frameResult || int64(n) > int64(limit) {
		return 0, nil, errFrame
	}
	if n <= snapChunk {
		payload = make([]byte, n)
		if _, err = io.ReadFull(r, payload); err != nil {
			return 0, nil, noEOF(err)
		}
		return head[0], payload, nil
	}
	payload, err = io.ReadAll(io.LimitReader(r, int64(n)))
	if err == nil && len(payload) < int(n) {
		err = io.ErrUnexpectedEOF
	}
	return head[0], payload, err
}

func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// SendSnapshot implements Transport.
func (l *Links) SendSnapshot(ctx context.Context, to dcos.MasterID, index dcos.Index, msg []byte, file io.Reader) error {
	c, err := l.Dial(ctx, to)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := c.SetDeadline(time.Now().Add(peerIdle)); err != nil {
		return err
	}
	if err := writeFrame(c, frameSnap, binary.BigEndian.AppendUint64(nil, uint64(index)), msg); err != nil {
		return err
	}
	chunk := make([]byte, snapChunk)
	for {
		n, rerr := io.ReadFull(file, chunk)
		if n > 0 {
			if err := c.SetDeadline(time.Now().Add(peerIdle)); err != nil {
				return err
			}
			if err := writeFrame(c, frameChunk, chunk[:n]); err != nil {
				return err
			}
		}
		if errors.Is(rerr, io.EOF) || errors.Is(rerr, io.ErrUnexpectedEOF) {
			break
		}
		if rerr != nil {
			return rerr
		}
	}
	if err := writeFrame(c, frameEnd); err != nil {
		return err
	}
	kind, why, err := readFrame(c, maxSnapError)
	switch {
	case err != nil:
		return fmt.Errorf("no answer: %w", noEOF(err))
	case kind != frameResult:
		return errFrame
	case len(why) > 0:
		return fmt.Errorf("refused: %s", why)
	}
	return nil
}

// Serve handles a connection that another member has dialed until it ends, and
// closes it. If Run is not running, it closes the connection immediately.
func (l *Links) Serve(c net.Conn, from dcos.MasterID) {
	done := make(chan struct{})
	started := l.start(func(ctx context.Context, h Handler) { // until the connection or ctx ends
		defer close(done)
		defer context.AfterFunc(ctx, func() { _ = c.Close() })()
		used := serve(c, from, h)
		if used && ctx.Err() == nil {
			l.logger().Info("connection from master lost", "master", fmt.Sprintf("%x", uint64(from)))
			h.Lost(from)
		}
	})
	if started {
		<-done
	}
	_ = c.Close()
}

// serve reads frames until the connection ends. It reports whether there were
// messages: only then the end of the connection may mean that the member is
// lost.
func serve(c net.Conn, from dcos.MasterID, h Handler) (used bool) {
	r := bufio.NewReaderSize(c, 64<<10)
	for {
		kind, payload, err := readFrame(r, maxFrame)
		if err != nil {
			return used
		}
		switch {
		case kind == frameMsg:
			used = true
			h.Received(from, payload)
		case kind == frameSpace && len(payload) == 1:
			h.Space(from, payload[0] != spaceEnough, payload[0] == spaceFull)
		case kind == frameSnap && len(payload) > 8:
			body := &chunks{c: c, r: r}
			err := h.Snapshot(from, dcos.Index(binary.BigEndian.Uint64(payload)), payload[8:], body)
			why := ""
			if err != nil {
				why = err.Error()[:min(len(err.Error()), maxSnapError)]
			}
			_ = c.SetDeadline(time.Now().Add(peerWrite))
			_ = writeFrame(c, frameResult, []byte(why))
			return used
		default:
			return used
		}
	}
}

// chunks reads a snapshot file from its frames.
type chunks struct {
	c    net.Conn
	r    io.Reader
	rest []byte
	done bool
}

func (k *chunks) Read(p []byte) (int, error) {
	for len(k.rest) == 0 {
		if k.done {
			return 0, io.EOF
		}
		if err := k.c.SetReadDeadline(time.Now().Add(peerIdle)); err != nil {
			return 0, err
		}
		kind, payload, err := readFrame(k.r, snapChunk)
		switch {
		case err != nil:
			return 0, noEOF(err)
		case kind == frameEnd:
			k.done = true
		case kind == frameChunk:
			k.rest = payload
		default:
			return 0, errFrame
		}
	}
	n := copy(p, k.rest)
	k.rest = k.rest[n:]
	return n, nil
}
