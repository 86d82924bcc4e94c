package balancer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// backend is a port of a task, with the idle connections to it.
type backend struct {
	ctx  context.Context // the balancer's
	task dcos.TaskID
	addr netip.AddrPort
	tls  *tls.Config // nil unless it speaks TLS
	udp  bool
	name uint64 // stands for the task in cookies and hashes

	patience traffic.Patience // requests do not use it

	active          atomic.Int64 // requests and streams
	tunnels         atomic.Int64 // those of active that are WebSockets, TCP connections or subscriptions
	withdrawn, down atomic.Bool
	reuses          atomic.Bool // it has answered twice on one connection
	hasty           atomic.Bool // it has closed the idle connection that was last looked at

	mu       sync.Mutex
	idle     []*link         // guarded by mu; the oldest first
	sweeping bool            // guarded by mu; a timer will close old ones
	http2    *http.Transport // guarded by mu; nil until it is needed
}

type backendKey struct {
	task dcos.TaskID
	addr netip.AddrPort
	tls  dcos.AppTLS
	udp  bool
}

// tunnel counts something active as a tunnel, until end is called.
func (be *backend) tunnel() (end func()) {
	be.tunnels.Add(1)
	return func() { be.tunnels.Add(-1) }
}

func (be *backend) requests() int64 { return be.active.Load() - be.tunnels.Load() }

func (be *backend) hasRequests() bool { return be.requests() > 0 }

// dialError says that nothing was sent.
type dialError struct{ error }

// Unwrap returns the reason.
func (e dialError) Unwrap() error { return e.error }

// isSilence reports whether an error means that a whole machine does not answer.
func isSilence(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// dial connects and sends a PROXY header, unless that is empty.
func (be *backend) dial(ctx context.Context, last bool, header []byte) (*net.TCPConn, error) {
	d := net.Dialer{Timeout: dialTimeout, KeepAlive: -1}
	if last {
		d.Timeout = lastDial
	}
	c, err := d.DialTCP(ctx, "tcp", netip.AddrPort{}, be.addr)
	if err != nil {
		return nil, dialError{err}
	}
	if len(header) > 0 {
		if _, err := c.Write(header); err != nil {
			c.Close()
			return nil, dialError{err}
		}
	}
	return c, nil
}

// markDown takes the backend out of the choice until it accepts a connection again.
func (be *backend) markDown() {
	switch {
	case !be.down.CompareAndSwap(false, true):
	case be.udp:
		time.AfterFunc(downFor, func() { be.down.Store(false) })
	default:
		be.closeIdle(0)
		time.AfterFunc(probeEvery, be.probe)
	}
}

func (be *backend) probe() {
	if !be.withdrawn.Load() {
		c, err := be.dial(be.ctx, false, nil)
		if err != nil {
			time.AfterFunc(probeEvery, be.probe)
			return
		}
		c.Close()
	}
	be.down.Store(false)
}

func (be *backend) withdraw() {
	be.withdrawn.Store(true)
	be.closeIdle(0)
}

// link is a connection to a backend for HTTP/1.1.
type link struct {
	tcp    *net.TCPConn
	duplex // tcp, or TLS on it
	raw    syscall.RawConn
	since  time.Time // it is idle
	reused bool
}

func (l *link) close() { l.tcp.Close() }

// ask writes a request. With await, it then waits until there is something to read, or until the deadline
// for reading: a Read at once would only cost a system call. The poller forgets what it knew before the
// function's first call, so that must do the writing.
func (l *link) ask(request []byte, await bool) (n int, err error) {
	written := false
	if await {
		_ = l.raw.Read(func(uintptr) (done bool) { // the next Read has the same error
			if done = written; !written {
				n, err = l.Write(request)
			}
			written = true
			return done || err != nil
		})
	}
	if !written {
		return l.Write(request)
	}
	return n, err
}

// connect returns an idle connection or a new one. One with a PROXY header belongs to its client.
// A request that is sent only once gets none that the task may be about to close.
func (be *backend) connect(ctx context.Context, last, once bool, header []byte) (*link, error) {
	for header == nil {
		l := be.take(once && !be.reuses.Load())
		if l == nil {
			break
		}
		switch idle := time.Since(l.since); {
		case !isQuiet(l.raw):
			be.hasty.Store(true)
		case idle < backendIdle && (idle < hastyIdle || !once || !be.hasty.Load()):
			return l, nil
		}
		l.close()
	}
	tcp, err := be.dial(ctx, last, header)
	if err != nil {
		return nil, err
	}
	l := &link{tcp: tcp}
	if l.duplex, err = be.secure(ctx, tcp, "http/1.1"); err != nil {
		return nil, err
	}
	l.raw, _ = tcp.SyscallConn() // fails only without a connection
	bearSilence(tcp, silenceTimeout)
	return l, nil
}

// take returns the newest idle connection. With aged, it must have been idle for proofIdle.
func (be *backend) take(aged bool) *link {
	be.mu.Lock()
	defer be.mu.Unlock()
	n := len(be.idle)
	for aged && n > 0 && time.Since(be.idle[n-1].since) < proofIdle {
		n--
	}
	if n == 0 {
		return nil
	}
	l := be.idle[n-1]
	be.idle = slices.Delete(be.idle, n-1, n)
	return l
}

// learn notes how a request on a reused connection has ended.
func (be *backend) learn(err error) {
	switch {
	case err == nil && !be.reuses.Load():
		be.reuses.Store(true)
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET):
		be.hasty.Store(true)
	}
}

// keep takes a connection back for the next request.
func (be *backend) keep(l *link) {
	be.mu.Lock()
	defer be.mu.Unlock()
	if be.withdrawn.Load() {
		l.close()
		return
	}
	l.since, l.reused = time.Now(), true
	be.idle = append(be.idle, l)
	if !be.sweeping {
		be.sweeping = true
		time.AfterFunc(backendIdle, be.sweep)
	}
}

func (be *backend) sweep() {
	be.closeIdle(backendIdle)
	be.mu.Lock()
	defer be.mu.Unlock()
	if be.sweeping = len(be.idle) > 0; be.sweeping {
		time.AfterFunc(backendIdle-time.Since(be.idle[0].since)+backendIdle/10, be.sweep)
	}
}

// closeIdle closes the connections that have been idle for at least age.
func (be *backend) closeIdle(age time.Duration) {
	be.mu.Lock()
	defer be.mu.Unlock()
	be.idle = slices.DeleteFunc(be.idle, func(l *link) bool {
		old := time.Since(l.since) >= age
		if old && age > 0 {
			be.hasty.Store(!isQuiet(l.raw))
		}
		if old {
			l.close()
		}
		return old
	})
	if be.http2 != nil && age == 0 {
		be.http2.CloseIdleConnections()
	}
}

// lastKey marks the context of a request that has no other backend to try.
type lastKey struct{}

// transport returns the client for HTTP/2. With a PROXY header it serves one request.
func (be *backend) transport(header []byte) *http.Transport {
	be.mu.Lock()
	defer be.mu.Unlock()
	if header == nil && be.http2 != nil {
		return be.http2
	}
	t := &http.Transport{
		Protocols: new(http.Protocols), DisableCompression: true, DisableKeepAlives: header != nil,
		IdleConnTimeout: backendIdle, MaxResponseHeaderBytes: maxAnswerHead,
	}
	t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, err := be.dial(ctx, ctx.Value(lastKey{}) == true, header)
		if err != nil {
			return nil, err
		}
		if bearSilence(c, silenceTimeout); be.tls != nil {
			return be.secure(ctx, c, "h2")
		}
		return c, nil
	}
	t.DialTLSContext = t.DialContext
	t.Protocols.SetHTTP2(be.tls != nil)
	t.Protocols.SetUnencryptedHTTP2(be.tls == nil)
	if header == nil {
		be.http2 = t
	}
	return t
}
