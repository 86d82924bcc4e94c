package appproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

const (
	connectWithin = 3 * time.Second
	// answerWithin is how long an app may take to begin its answer, or to read more of a
	// request. unbufferedWithin is the same for an app without buffering.
	answerWithin     = time.Minute
	unbufferedWithin = 10 * time.Minute
	// maxBuffered is the largest body of unknown length that is read before the app is asked.
	maxBuffered = 1 << 20
)

func newTransport(patience time.Duration) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			c, err := (&net.Dialer{Timeout: connectWithin}).DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return pacedConn{c, patience}, nil
		},
		TLSClientConfig:        &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // no CA knows the address of a task
		TLSHandshakeTimeout:    10 * time.Second,
		ResponseHeaderTimeout:  patience,
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost:    8,
		IdleConnTimeout:        time.Second, // before the app closes it under a request
		DisableCompression:     true,
	}
}

// pacedConn fails if the other end stops reading.
type pacedConn struct {
	net.Conn
	patience time.Duration
}

// Write waits for the other end up to the connection's patience.
func (c pacedConn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.patience)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// exchange is one request to an app, and its answer.
type exchange struct {
	*visit
	app       app
	in        *http.Request
	out       http.Header // of the answer to the client
	transport *http.Transport
	targets   []target
	asked     target      // the last one
	switched  atomic.Bool // to another protocol
	busy      *busy
	jars      *jars
	guest     guest // if the visit has a pass
}

// forward answers through a ready task of the app.
func (p *Proxy) forward(w http.ResponseWriter, r *http.Request, v *visit, a app) error {
	x := &exchange{visit: v, app: a, in: r, out: w.Header(), transport: p.patient, targets: a.targets(v.view), jars: &p.jars, busy: &p.busy}
	defer p.busy.open.Delete(x)
	if len(x.targets) == 0 {
		return fmt.Errorf("%w: app %s has no ready task: `dcos why %s` says why", dcos.ErrUnavailable, a.ID, a.ID)
	}
	if v.pass != "" {
		u, ok := v.view.User(api.PrincipalOf(r.Context()).ID)
		if !ok {
			return errPass
		}
		x.guest = guestOf(r, v, u)
	}
	if a.buffer {
		x.transport = p.brief
		if err := buffer(r); err != nil {
			return x.explain(err)
		}
	}
	var failed error
	w.Header().Del("X-Content-Type-Options") // the answer brings it
	(&httputil.ReverseProxy{
		Rewrite: x.request, Transport: x, ModifyResponse: x.answer,
		FlushInterval: -1, // after every write, for streams
		ErrorLog:      slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		ErrorHandler:  func(_ http.ResponseWriter, _ *http.Request, err error) { failed = x.explain(err) },
	}).ServeHTTP(finalOnly{w}, r)
	return failed
}

// buffer gives a short body of unknown length its length: not every server reads chunks.
func buffer(r *http.Request) error {
	if r.ContentLength >= 0 {
		return nil
	}
	b, err := io.ReadAll(io.LimitReader(r.Body, maxBuffered+1))
	if err != nil {
		return fmt.Errorf("%w: read the body: %w", dcos.ErrInvalid, err)
	}
	if len(b) <= maxBuffered {
		r.ContentLength, r.TransferEncoding = int64(len(b)), nil
	}
	r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(b), r.Body))
	return nil
}

// request makes the request that the app gets.
func (x *exchange) request(r *httputil.ProxyRequest) {
	path := x.rest
	if !x.app.rewrite {
		path = x.prefix() + path
	}
	plain, _ := url.PathUnescape(path) // no error: claim has tried
	r.Out.URL = &url.URL{Scheme: x.app.scheme, Path: plain, RawPath: path, RawQuery: x.query}
	r.SetXForwarded()
	r.Out.Header["X-Real-Ip"] = r.Out.Header["X-Forwarded-For"] // apps from behind Admin Router believe it
	x.withoutLogin(r.Out)
}

// RoundTrip sends a request to the first target that takes a connection.
func (x *exchange) RoundTrip(r *http.Request) (res *http.Response, err error) {
	for _, x.asked = range x.targets {
		x.busy.note(x)
		try := r.Clone(r.Context())
		try.URL.Host = x.asked.String()
		traffic.Respell(try.Header)
		if r.Body != nil {
			try.Body = io.NopCloser(r.Body) // for the next try; the proxy closes it
		}
		if res, err = x.transport.RoundTrip(try); !unreached(err) {
			break
		}
	}
	x.switched.Store(err == nil && res.StatusCode == http.StatusSwitchingProtocols)
	return res, err
}

func unreached(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// explain returns the error of a request that got no answer, in the user's words.
func (x *exchange) explain(err error) error {
	var tooLarge *http.MaxBytesError
	var slow net.Error
	kind, id := dcos.ErrUnavailable, x.app.ID
	if x.in.Method != http.MethodGet && x.in.Method != http.MethodHead {
		kind = dcos.ErrUnknown
	}
	switch {
	case errors.As(err, &tooLarge):
		return fmt.Errorf("%w: expected at most %d bytes", api.ErrTooLarge, tooLarge.Limit)
	case errors.Is(err, dcos.ErrDenied), errors.Is(err, dcos.ErrInvalid):
		return err
	case unreached(err):
		return fmt.Errorf("%w: this master cannot connect to app %s: check that its port %d listens, and has a host port that masters may reach: %w", dcos.ErrUnavailable, id, x.app.port, err)
	case errors.As(err, &slow) && slow.Timeout():
		return fmt.Errorf("%w: app %s at %s has not answered in time: see `dcos task log %s`", kind, id, x.asked, id)
	}
	return fmt.Errorf("%w: app %s at %s gave no answer in %s: check its label %s and its log: %w", kind, id, x.asked, x.app.scheme, schemeLabel, err)
}

// finalOnly drops informational answers, whose headers nobody has checked.
type finalOnly struct{ http.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (f finalOnly) WriteHeader(status int) {
	if status >= http.StatusOK {
		f.ResponseWriter.WriteHeader(status)
	}
}

// Unwrap lets http.ResponseController reach flushing and the connection.
func (f finalOnly) Unwrap() http.ResponseWriter { return f.ResponseWriter }
