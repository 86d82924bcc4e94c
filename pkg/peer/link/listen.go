package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// The first byte that the listener sends. It tells the dialer immediately whether
// it was accepted; otherwise the dialer would learn it only from its first read,
// since in TLS 1.3 the client finishes its handshake before the server has seen
// the client's certificate.
const (
	answerAccepted = 1
	answerBusy     = 2 // too many connections wait to be accepted; try again
	answerDenied   = 3 // the certificate is valid, but not for this protocol
)

// Listener is a bound port. While Run runs, Accept returns its connections.
type Listener struct {
	cfg     Config
	tcp     net.Listener
	tls     *tls.Config
	queues  map[string]queue
	slots   chan struct{} // one value per handshake in flight
	backlog *backlog      // connections whose handshake has not started
	turns   *turns        // limits the handshakes that compute
	stalls  stalls        // handshakes that wait for their peer
	hosts   *hosts
	done    chan struct{} // closed when Run ends
	stats   counters
	open    issuers
}

// queue holds the connections of one protocol that wait for Accept. A place is
// reserved before the peer is told that it was accepted, and freed by Accept.
type queue struct {
	conns  chan *Conn
	places chan struct{}
}

type counters struct {
	accepted, failed, denied, busy, crowded, late atomic.Uint64
}

// Stats counts the outcomes of connections since the start.
type Stats struct {
	Accepted uint64
	Failed   uint64 // bad or missing handshake, foreign certificate, or timeout
	Denied   uint64 // valid certificate, but not for the protocol
	Busy     uint64 // too many connections waited for Accept
	Crowded  uint64 // too many connections from one host or in total
	Late     uint64 // waited too long for its handshake, or the peer was gone
}

// NewListener returns a Listener on tcp. Run serves and closes tcp.
func NewListener(tcp net.Listener, cfg Config) *Listener {
	cfg = cfg.withDefaults()
	l := &Listener{
		cfg: cfg, tcp: tcp, tls: splitTLS(cfg), queues: map[string]queue{},
		slots: make(chan struct{}, cfg.Handshakes), backlog: newBacklog(cfg.Waiting), turns: newTurns(cfg.Parallel),
		hosts: newHosts(cfg.PerHost), done: make(chan struct{}),
	}
	for proto := range speakers {
		l.queues[proto] = queue{make(chan *Conn, cfg.Queue), make(chan struct{}, cfg.Queue)}
	}
	return l
}

// Addr returns the bound address.
func (l *Listener) Addr() net.Addr { return l.tcp.Addr() }

// Stats returns the counts since the start.
func (l *Listener) Stats() Stats {
	return Stats{
		Accepted: l.stats.accepted.Load(), Failed: l.stats.failed.Load(), Denied: l.stats.denied.Load(),
		Busy: l.stats.busy.Load(), Crowded: l.stats.crowded.Load(), Late: l.stats.late.Load(),
	}
}

// Close frees the port of a listener that never runs.
func (l *Listener) Close() error { return l.tcp.Close() }

// Accept waits for the next connection of a protocol. The caller must close it.
// It returns net.ErrClosed once Run has ended.
func (l *Listener) Accept(ctx context.Context, proto string) (*Conn, error) {
	q, ok := l.queues[proto]
	if !ok {
		return nil, fmt.Errorf("%w: protocol %q", dcos.ErrInvalid, proto)
	}
	select {
	case c := <-q.conns:
		<-q.places
		return c, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-l.done:
		return nil, fmt.Errorf("accept %s: %w", proto, net.ErrClosed)
	}
}

// Run serves until ctx ends, and then returns nil. At the end it closes the
// connections that were not accepted.
func (l *Listener) Run(ctx context.Context) error {
	// Handshakes end with the accept loop, even if it fails.
	hctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// startAll, awaitHello and the handshakes. Each ends with hctx, its timeout
	// or its connection.
	var open sync.WaitGroup
	free := sync.OnceFunc(func() { l.tcp.Close() }) // a second Close would return before the port is free
	stop := context.AfterFunc(ctx, free)
	defer stop()
	open.Go(func() { l.startAll(hctx, &open) })
	err := l.acceptAll(ctx, &open)
	free()
	cancel()
	for _, p := range l.backlog.close() {
		l.drop(p)
	}
	open.Wait()
	close(l.done)
	for _, q := range l.queues {
		drain(q.conns)
	}
	return err
}

func drain(q chan *Conn) {
	for {
		select {
		case c := <-q:
			c.Close()
		default:
			return
		}
	}
}

// acceptAll accepts connections as soon as they arrive, because the time that
// they have waited matters and the kernel does not tell it.
func (l *Listener) acceptAll(ctx context.Context, open *sync.WaitGroup) error {
	pause := time.Duration(0)
	for {
		c, err := l.tcp.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				c.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept on %s: %w", l.tcp.Addr(), err)
		case err != nil: // out of file descriptors, or the connection is already broken
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			l.cfg.Log.Warn("connection not accepted", "error", err, "pause", pause)
			if !sleep.For(ctx, pause) {
				return nil
			}
			continue
		}
		pause = 0
		host := HostOf(c.RemoteAddr())
		if !l.hosts.enter(host) {
			l.stats.crowded.Add(1)
			c.Close()
			continue
		}
		p := &pending{raw: c, host: host, at: time.Now()}
		dropped := l.backlog.add(p)
		if dropped != nil {
			l.stats.crowded.Add(1)
			l.drop(dropped)
		}
		if dropped != p {
			open.Go(func() { l.awaitHello(p) })
		}
	}
}

// drop closes a connection whose handshake has not started.
func (l *Listener) drop(p *pending) {
	l.hosts.leave(p.host)
	p.raw.Close()
}

// awaitHello waits for the hello of a peer and queues the connection for its
// handshake. It ends immediately if the connection is closed, as when it is
// dropped.
func (l *Listener) awaitHello(p *pending) {
	p.raw.SetReadDeadline(p.at.Add(l.maxWait())) //nolint:errcheck // a dead connection fails at the read
	var err error
	if p.hello, err = readHello(p.raw); err != nil {
		if l.backlog.remove(p) {
			l.hosts.leave(p.host)
			l.refuse(&l.stats.failed, p.raw, dcos.Identity{}, "", err)
		}
		return
	}
	p.raw.SetReadDeadline(time.Time{}) //nolint:errcheck // as above
	l.backlog.enqueue(p)
}

// maxHello is how many bytes of a hello are awaited. Machines of the cluster send
// 1.5 kB.
const maxHello = 4 << 10

// readHello reads the first TLS record, or its first maxHello bytes. If it is not
// a handshake, it returns only the header, and the handshake fails.
func readHello(from io.Reader) ([]byte, error) {
	const header, isHandshake = 5, 22
	b := make([]byte, header)
	if _, err := io.ReadFull(from, b); err != nil {
		return nil, err
	}
	if b[0] != isHandshake {
		return b, nil
	}
	size := min(int(b[3])<<8|int(b[4]), maxHello)
	b = append(b, make([]byte, size)...)
	_, err := io.ReadFull(from, b[header:])
	return b, err
}

// startAll starts handshakes in the order of their hellos, as fast as they can be
// computed.
func (l *Listener) startAll(ctx context.Context, open *sync.WaitGroup) {
	for {
		select {
		case <-l.backlog.ready:
		case <-ctx.Done():
			return
		}
		if !l.acquireSlot(ctx) {
			return
		}
		l.turns.start()
		p, ok := l.backlog.next()
		if ok && l.tooLate(p) {
			l.stats.late.Add(1)
			l.drop(p) // the peer learns immediately that it must try again
			ok = false
		}
		if !ok {
			l.turns.release()
			<-l.slots
			continue
		}
		open.Go(func() { // takes over the turn
			defer func() { <-l.slots; l.hosts.leave(p.host) }()
			l.handshake(ctx, p)
		})
	}
}

// acquireSlot waits for a slot for a new handshake. While all are taken,
// handshakes that have waited long for their peer are closed, the longest first,
// so that abandoned handshakes keep nobody out.
func (l *Listener) acquireSlot(ctx context.Context) bool {
	select {
	case l.slots <- struct{}{}:
		return true
	default:
	}
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		select {
		case l.slots <- struct{}{}:
			return true
		case <-again.C:
			again.Reset(l.stalls.closeLongest(l.cfg.Timeout / 10))
		case <-ctx.Done():
			return false
		}
	}
}

// tooLate reports whether a handshake would be useless, because the peer is gone
// or will give up before it is finished. Under overload, serving such peers would
// serve nobody, since all of them would have to try again.
func (l *Listener) tooLate(p *pending) bool {
	return time.Since(p.at) > l.maxWait() || gone(p.raw)
}

// maxWait returns the maximum age of a connection when its handshake starts.
func (l *Listener) maxWait() time.Duration { return l.cfg.Timeout * 3 / 4 }

// handshake makes the handshake and puts the connection into the queue of its
// protocol, or closes it. The caller must hold a turn, which handshake releases.
func (l *Listener) handshake(ctx context.Context, p *pending) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	tune(p.raw)
	turn := &turnConn{Conn: p.raw, turns: l.turns, stalls: &l.stalls, hello: p.hello}
	p.hello = nil
	t := tls.Server(turn, l.tls)
	err := t.HandshakeContext(ctx)
	turn.end()
	if err != nil {
		l.refuse(&l.stats.failed, p.raw, dcos.Identity{}, "", err)
		return
	}
	s := t.ConnectionState()
	c := &Conn{Conn: t, Proto: s.NegotiatedProtocol, raw: p.raw}
	c.Peer, _ = PeerOf(s)
	if len(s.PeerCertificates) > 0 && !l.track(c, unique.Make(string(s.PeerCertificates[0].RawIssuer))) {
		l.refuse(&l.stats.failed, c, c.Peer, c.Proto, ErrCA)
		return
	}
	dropCertificates(s)
	t.SetDeadline(time.Now().Add(l.cfg.Timeout)) //nolint:errcheck // a dead connection fails at the write
	if err := l.admit(c); err != nil {
		t.Write([]byte{answerDenied}) //nolint:errcheck // it is closed in any case
		l.refuse(&l.stats.denied, c, c.Peer, c.Proto, err)
		return
	}
	q := l.queues[c.Proto]
	select {
	case q.places <- struct{}{}:
	default:
		t.Write([]byte{answerBusy}) //nolint:errcheck // it is closed in any case
		l.refuse(&l.stats.busy, c, c.Peer, c.Proto, errFull)
		return
	}
	if _, err := t.Write(welcome(c.Proto)); err != nil {
		<-q.places
		l.refuse(&l.stats.failed, c, c.Peer, c.Proto, err)
		return
	}
	t.SetDeadline(time.Time{}) //nolint:errcheck // a dead connection fails at its next use
	l.stats.accepted.Add(1)
	q.conns <- c // never blocks, since a place is reserved
}

// welcome returns what an accepted peer is told. A client of HTTP expects nothing.
func welcome(proto string) []byte {
	if proto == ProtoBoot {
		return nil
	}
	return []byte{answerAccepted}
}

// dropCertificates clears the certificates of a peer whose identity is known. The
// connection would keep them, at least 4 kB for each of thousands of agents.
// Nothing uses them again: without session resumption, each server connection
// parses its own.
func dropCertificates(s tls.ConnectionState) {
	for _, c := range s.PeerCertificates {
		*c = x509.Certificate{}
	}
}

func (l *Listener) admit(c *Conn) error {
	if err := maySpeak(c.Proto, c.Peer); err != nil {
		return err
	}
	if l.cfg.Admit != nil && c.Peer != (dcos.Identity{}) {
		return l.cfg.Admit(c.Proto, c.Peer)
	}
	return nil
}

// refuse closes a connection and counts it. Refused strangers are logged only for
// debugging, since they could fill the log.
func (l *Listener) refuse(n *atomic.Uint64, c net.Conn, peer dcos.Identity, proto string, err error) {
	n.Add(1)
	c.Close()
	if peer == (dcos.Identity{}) {
		l.cfg.Log.Debug("connection refused", "from", c.RemoteAddr().String(), "error", err)
		return
	}
	l.cfg.Log.Warn("peer refused", "from", c.RemoteAddr().String(), "peer", peer.String(), "protocol", proto, "error", err)
}

var errFull = errors.New("too many connections wait to be accepted")

// Serve calls serve in a goroutine of its own for each connection of a protocol. When ctx ends, which
// must end those calls, it waits for them and returns nil.
func (l *Listener) Serve(ctx context.Context, proto string, serve func(*Conn)) error {
	var open sync.WaitGroup
	defer open.Wait()
	for {
		c, err := l.Accept(ctx, proto)
		switch {
		case err == nil:
			open.Go(func() { serve(c) })
		case ctx.Err() != nil:
			return nil
		default:
			return err
		}
	}
}
