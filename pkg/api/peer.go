package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// Dialer connects to another machine's API over the mTLS port.
type Dialer func(ctx context.Context) (net.Conn, error)

// Peer forwards requests to one other machine over a pool of connections.
type Peer struct {
	proxy     *httputil.ReverseProxy
	transport *http.Transport
}

type errKey struct{}

// ownHeader marks a request that a machine makes for itself and not for a client.
// It is removed from forwarded requests.
const ownHeader = "X-Dcos-Own"

// userHeader tells an agent, which knows no users, for whom a master forwards a
// request. ForUser replaces what a client sent.
const userHeader = "X-Dcos-User"

// ForUser adds the principal's id to a request that is forwarded to an agent.
func ForUser(r *http.Request) { r.Header.Set(userHeader, PrincipalOf(r.Context()).ID) }

// UserOf returns the user for whom a master forwarded the request. Trust it only
// on a listener that accepts nobody but masters.
func UserOf(r *http.Request) string { return r.Header.Get(userHeader) }

// IsOwn reports whether the other machine made the request for itself. Trust it
// only on a listener that has authenticated that machine.
func IsOwn(r *http.Request) bool { return r.Header.Get(ownHeader) != "" }

// NewPeer returns a Peer that connects through dial.
func NewPeer(dial Dialer) *Peer {
	t := &http.Transport{
		DialContext:           func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		MaxIdleConns:          64,
		MaxIdleConnsPerHost:   64,
		MaxConnsPerHost:       1024,
		IdleConnTimeout:       30 * time.Second,
		ResponseHeaderTimeout: 60 * time.Second,
		DisableCompression:    true,
	}
	p := &Peer{transport: t}
	p.proxy = &httputil.ReverseProxy{
		Transport:     t,
		FlushInterval: -1, // flush after every write, for streams
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "peer"
			r.Out.Host = r.In.Host
			r.SetXForwarded()
			// The proxy removes headers that the client lists in Connection.
			// Credentials, and what one node tells another, must arrive: copy them again.
			for name, values := range r.In.Header {
				if name == "Authorization" || name == "Cookie" || strings.HasPrefix(name, "X-Dcos-") {
					r.Out.Header[name] = values
				}
			}
			r.Out.Header.Del(ownHeader)
		},
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // Pass returns the error
		ErrorHandler: func(_ http.ResponseWriter, r *http.Request, err error) {
			if slot, ok := r.Context().Value(errKey{}).(*error); ok {
				*slot = err
			}
		},
	}
	return p
}

// patient is a connection that breaks when the other end reads nothing for a
// while. AllowSlowReader sets how long that may take; 0 restores the default.
type patient interface{ AllowSlowReader(d time.Duration) }

var _ patient = (*link.Conn)(nil) // it is found by type assertion

// patience returns how long the other end may leave a request's data unread.
func patience(ctx context.Context) time.Duration {
	if stream, _ := ctx.Value(streamKey).(bool); stream {
		return paceLimit
	}
	return 0
}

// withPatience applies patience to the connection that the request will use.
func withPatience(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		if c, ok := got.Conn.(patient); ok {
			c.AllowSlowReader(patience(ctx))
		}
	}})
}

// Pass forwards the request and answers with the other machine's response. If it
// returns an error, it has written nothing. dcos.ErrUnknown means that the other
// machine may have acted on the request.
func (p *Peer) Pass(w http.ResponseWriter, r *http.Request) error {
	var failed error
	p.proxy.ServeHTTP(w, r.WithContext(withPatience(context.WithValue(r.Context(), errKey{}, &failed))))
	var dialing *net.OpError
	var tooLarge *http.MaxBytesError
	switch {
	case failed == nil:
		return nil
	case errors.As(failed, &tooLarge):
		return fmt.Errorf("%w: expected at most %d bytes", ErrTooLarge, tooLarge.Limit)
	case errors.Is(failed, dcos.ErrUnavailable), errors.Is(failed, dcos.ErrDenied), errors.As(failed, &dialing) && dialing.Op == "dial", r.Method == http.MethodGet:
		return fmt.Errorf("forward %s %s: %w: %w", r.Method, r.URL.Path, dcos.ErrUnavailable, failed)
	}
	return fmt.Errorf("forward %s %s: %w: %w", r.Method, r.URL.Path, dcos.ErrUnknown, failed)
}

// Close closes idle connections.
func (p *Peer) Close() { p.transport.CloseIdleConnections() }

// Accepter returns the next connection of one protocol, such as those of a
// link.Listener.
type Accepter func(ctx context.Context) (net.Conn, error)

// PeerListener returns a net.Listener over an Accepter, for http.Server.
func PeerListener(ctx context.Context, accept Accepter, addr net.Addr) net.Listener {
	ctx, cancel := context.WithCancel(ctx)
	return &peerListener{ctx, cancel, accept, addr}
}

type peerListener struct {
	ctx    context.Context //nolint:containedctx // net.Listener's Accept has no argument for it
	cancel context.CancelFunc
	accept Accepter
	addr   net.Addr
}

// Accept waits for the next connection.
func (l *peerListener) Accept() (net.Conn, error) {
	c, err := l.accept(l.ctx)
	if err != nil && l.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	return c, err
}

// Close makes Accept return net.ErrClosed.
func (l *peerListener) Close() error { l.cancel(); return nil }

// Addr returns the port's address.
func (l *peerListener) Addr() net.Addr { return l.addr }

type connKey struct{}

// ConnOf returns the connection on which Serve received a request, as its
// listener returned it, or nil outside Serve.
func ConnOf(ctx context.Context) net.Conn {
	c, _ := ctx.Value(connKey{}).(net.Conn)
	return c
}

// Serve runs an HTTP server on a listener until ctx ends, then gives requests
// three seconds to finish. With forwarded, every request counts as forwarded by a
// master.
func Serve(ctx context.Context, l net.Listener, h http.Handler, forwarded bool, log *slog.Logger) error {
	if forwarded {
		inner := h
		h = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			inner.ServeHTTP(w, r.WithContext(WithForwarded(r.Context())))
		})
	}
	return serve(ctx, l, h, 2*time.Minute, log)
}

// ServePatiently is Serve for clients that fail if their connection is closed between
// two requests, as Mesos' do. An idle connection stays until l needs its place.
func ServePatiently(ctx context.Context, l *Conns, h http.Handler, log *slog.Logger) error {
	return serve(ctx, l, h, -1, log)
}

func serve(ctx context.Context, l net.Listener, h http.Handler, idle time.Duration, log *slog.Logger) error {
	base, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	srv := &http.Server{
		Handler:           h,
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		ReadHeaderTimeout: 5 * time.Second, // limits TLS handshakes too
		ReadTimeout:       0,               // Server sets a deadline for each body; streams have none
		IdleTimeout:       idle,
		MaxHeaderBytes:    64 << 10,
		ConnState:         noteState,
		BaseContext:       func(net.Listener) context.Context { return base },
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	done := make(chan error, 1)
	go func() { done <- srv.Serve(l) }() // until Shutdown or Close below
	select {
	case err := <-done:
		return fmt.Errorf("serve HTTP on %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	stop() // ends streams
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	if err := srv.Shutdown(grace); err != nil {
		_ = srv.Close() // the remaining requests have had their time
	}
	<-done //nolint:errcheck // always http.ErrServerClosed
	return nil
}

// RoundTrip sends a request of this machine itself. Only the URL's path and query
// matter. It implements http.RoundTripper.
func (p *Peer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Scheme, r.URL.Host = "http", "peer"
	r.Header.Set(ownHeader, "1")
	return p.transport.RoundTrip(r)
}
