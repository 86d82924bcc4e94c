package image

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// errNoTLS reports a request that was not sent because it would have gone without
// TLS.
var errNoTLS = fmt.Errorf("%w: not sent without TLS", dcos.ErrDenied)

// guard is the transport for one registry. It refuses requests without TLS,
// except to loopback addresses and to mirrors configured with http://, limits
// manifests, retries, and resumes broken transfers.
type guard struct {
	inner   http.RoundTripper
	plain   []string                  // host:port of mirrors configured with http://
	stall   time.Duration             // give up a body after this time without a byte
	pause   func(n int) time.Duration // before the n-th attempt in a row to resume
	refused *refusals
	// The remaining fields describe the registry that requests go to.
	host  string
	as    Login
	named bool // by the operator, so it may redirect to private networks
	local bool // on a loopback address
	open  bool // configured with http://; redirects may go without TLS too, since an eavesdropper could redirect anywhere already
	// foreign tells that it is neither named nor local. What listens on loopback often asks for no login.
	foreign   bool
	isolation *Isolated    // nil unless the image is for a team
	inHouse   *atomic.Bool // it has answered at a socket that is closed to teams
	// login obtains a new token from the registry and returns a transport that
	// uses it.
	login func(context.Context) (http.RoundTripper, error)
}

func newGuard(inner http.RoundTripper) *guard {
	return &guard{inner: inner, stall: stallAfter, pause: pauseBetween, refused: &refusals{all: make(map[caller]refusal)}}
}

const (
	maxManifest  = 8 << 20
	maxRedirects = 10
)

// RoundTrip implements http.RoundTripper. It refuses a request before sending anything.
func (g *guard) RoundTrip(r *http.Request) (*http.Response, error) {
	if redirects(r) > maxRedirects {
		return nil, fmt.Errorf("%w: the registry redirects more than %d times, last to %s", dcos.ErrUnavailable, maxRedirects, r.URL.Host)
	}
	resp, err := g.send(r)
	switch {
	case err != nil:
	case path.Base(path.Dir(r.URL.Path)) == "manifests":
		body := resp.Body
		resp.Body = &bounded{ReadCloser: body, left: maxManifest, end: time.Now().Add(g.stall), late: time.AfterFunc(g.stall, func() { _ = body.Close() })}
	case r.Method == http.MethodGet && resp.StatusCode == http.StatusOK && r.Header.Get("Range") == "":
		resp.Body = newResumed(g, r, resp)
	}
	return resp, err
}

// send sends one request if it is allowed.
func (g *guard) send(r *http.Request) (*http.Response, error) {
	sent := g.asAddress(r)
	if sent.URL.Scheme != "https" && !g.open && !g.mayBePlain(sent.URL.Host) {
		return nil, fmt.Errorf("%w: give %s a certificate", errNoTLS, sent.URL.Host)
	}
	if g.foreign && loopback(sent.URL.Hostname()) {
		return nil, fmt.Errorf("%w: registry %s redirects to %s, which is the node itself", dcos.ErrDenied, g.host, sent.URL.Host)
	}
	sent, err := g.withinWalls(sent)
	if err != nil {
		return nil, err
	}
	resp, err := g.sendPatiently(sent)
	if err != nil {
		return nil, err
	}
	g.rewriteRedirects(resp.Header)
	resp.Request = r
	return resp, nil
}

// mayBePlain reports whether a registry may be used without TLS.
func (g *guard) mayBePlain(host string) bool {
	return loopback((&url.URL{Host: host}).Hostname()) || g.isPlain(host)
}

// isPlain reports whether a registry is configured with http://.
func (g *guard) isPlain(host string) bool {
	return slices.Contains(g.plain, host) || slices.Contains(g.plain, host+":80")
}

// nameOptions returns the options for parsing names of a registry's images. They
// allow plain HTTP only where mayBePlain does.
func (g *guard) nameOptions(host string) []name.Option {
	if g.mayBePlain(host) {
		return []name.Option{name.WeakValidation, name.Insecure}
	}
	return []name.Option{name.WeakValidation}
}

// redirects returns how often a request was redirected.
func redirects(r *http.Request) (n int) {
	for ; r != nil && r.Response != nil; r = r.Response.Request {
		n++
	}
	return n
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// bounded fails if a body is too long or takes too long.
type bounded struct {
	io.ReadCloser
	left int64
	end  time.Time
	late *time.Timer // closes the body at end
}

// Close implements io.Closer.
func (b *bounded) Close() error {
	b.late.Stop()
	return b.ReadCloser.Close()
}

func (b *bounded) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.left -= int64(n); b.left < 0 {
		return 0, fmt.Errorf("%w: manifest of more than %d bytes", dcos.ErrInvalid, maxManifest)
	}
	if err != nil && !errors.Is(err, io.EOF) && !time.Now().Before(b.end) {
		err = fmt.Errorf("%w: the manifest did not arrive in time: %w", dcos.ErrUnavailable, err)
	}
	return n, err
}
