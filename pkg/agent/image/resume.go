package image

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Broken transfers are resumed. A registry that delivers too little at a time is
// given up: the number of attempts per body is limited, and so is the number of
// attempts in a row that transfer less than minProgress.
const (
	maxResumes      = 50
	maxResumesInRow = 6
	minProgress     = 64 << 10
	stallAfter      = time.Minute
)

func pauseBetween(n int) time.Duration { return backoff.Delay(200*time.Millisecond, 10*time.Second, n) }

// resumed is a body that requests the rest of itself when the transfer breaks.
// Its reader verifies the digest, so bytes from another version of the blob are
// detected.
type resumed struct {
	g      *guard
	req    *http.Request
	mu     sync.Mutex
	body   io.ReadCloser // guarded by mu; only Read replaces it
	ended  bool          // guarded by mu; whether closed is closed
	etag   string
	at     int64 // read so far
	size   int64 // -1 if unknown
	since  int64 // where the last attempt began
	total  int
	inRow  int
	recent int64         // bytes since the last minProgress
	waited time.Duration // time spent reading them
	slow   bool          // reading them took longer than guard.stall
	closed chan struct{}
}

func newResumed(g *guard, r *http.Request, resp *http.Response) *resumed {
	b := &resumed{g: g, req: r, body: resp.Body, size: resp.ContentLength, closed: make(chan struct{})}
	if e := resp.Header.Get("ETag"); !strings.HasPrefix(e, "W/") {
		b.etag = e
	}
	return b
}

// Read implements io.Reader.
func (b *resumed) Read(p []byte) (int, error) {
	for {
		n, err := b.readOnce(p)
		b.at += int64(n)
		switch {
		case err == nil || n > 0:
			return n, nil
		case errors.Is(err, io.EOF) && (b.size < 0 || b.at >= b.size):
			return 0, io.EOF
		}
		if rerr := b.resume(err); rerr != nil {
			return 0, rerr
		}
	}
}

// readOnce reads, but waits no longer than guard.stall for a byte, nor for
// minProgress bytes.
func (b *resumed) readOnce(p []byte) (int, error) {
	if b.slow {
		b.slow = false
		return 0, errTooSlow
	}
	b.mu.Lock()
	body := b.body
	b.mu.Unlock()
	t := time.AfterFunc(b.g.stall, func() { _ = body.Close() })
	defer t.Stop()
	from := time.Now()
	n, err := body.Read(p)
	b.recent, b.waited = b.recent+int64(n), b.waited+time.Since(from)
	if b.slow = err == nil && b.recent < minProgress && b.waited > b.g.stall; b.slow || b.recent >= minProgress {
		b.recent, b.waited = 0, 0
	}
	return n, err
}

// resume requests the rest, repeatedly within the limits.
func (b *resumed) resume(cause error) error {
	if b.at-b.since >= minProgress {
		b.inRow = 0
	}
	b.since = b.at
	b.mu.Lock()
	_ = b.body.Close() // it is broken
	b.mu.Unlock()
	for {
		if b.total++; b.total > maxResumes {
			return fmt.Errorf("%w: the transfer broke %d times, last at byte %d: %w", dcos.ErrUnavailable, b.total, b.at, cause)
		}
		if b.inRow++; b.inRow > maxResumesInRow {
			return fmt.Errorf("%w: the transfer broke at byte %d: %w", dcos.ErrUnavailable, b.at, cause)
		}
		t := time.NewTimer(b.g.pause(b.inRow))
		select {
		case <-t.C:
		case <-b.req.Context().Done():
			t.Stop()
			return b.req.Context().Err()
		case <-b.closed:
			t.Stop()
			return errClosed
		}
		retry, err := b.requestRest()
		if retry {
			cause = err
			continue
		}
		return err
	}
}

// requestRest sends one request for the rest; retry reports whether another
// attempt may help.
func (b *resumed) requestRest() (retry bool, err error) {
	resp, err := b.g.send(b.restOf(b.req))
	if err == nil && (resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden) {
		_ = resp.Body.Close()
		resp, err = b.requestWithNewLogin()
	}
	if err != nil {
		return b.req.Context().Err() == nil, err
	}
	skip := b.at
	switch resp.StatusCode {
	case http.StatusPartialContent:
		if !strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", b.at)) {
			_ = resp.Body.Close()
			return false, fmt.Errorf("%w: requested the rest from byte %d, got %q", dcos.ErrUnavailable, b.at, resp.Header.Get("Content-Range"))
		}
		skip = 0
	case http.StatusOK: // no support for ranges: it starts from the beginning
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout, http.StatusInternalServerError:
		_ = resp.Body.Close()
		return true, fmt.Errorf("%w: requested the rest from byte %d, got %s", dcos.ErrUnavailable, b.at, resp.Status)
	default:
		_ = resp.Body.Close()
		return false, fmt.Errorf("%w: requested the rest from byte %d, got %s", dcos.ErrUnavailable, b.at, resp.Status)
	}
	if !b.replace(resp.Body) {
		return false, errClosed
	}
	if skip > 0 {
		if err := b.skip(skip); err != nil {
			_ = resp.Body.Close()
			return true, err
		}
	}
	return false, nil
}

// restOf returns a copy of a request for the part that is still missing.
func (b *resumed) restOf(original *http.Request) *http.Request {
	r := original.Clone(original.Context())
	r.Header.Set("Range", fmt.Sprintf("bytes=%d-", b.at))
	if b.etag != "" {
		r.Header.Set("If-Range", b.etag)
	}
	return r
}

// requestWithNewLogin repeats the original request for the rest with a new login,
// because a token or a signed URL has expired.
func (b *resumed) requestWithNewLogin() (*http.Response, error) {
	login, err := b.g.login(b.req.Context())
	if err != nil {
		return nil, err
	}
	first := b.req
	for first.Response != nil {
		first = first.Response.Request
	}
	r := b.restOf(first)
	r.Header.Del("Authorization") // the client would send it to other hosts too
	c := http.Client{Transport: login, CheckRedirect: func(to *http.Request, _ []*http.Request) error {
		if to.URL.Host != b.req.URL.Host { // only this host was checked
			return fmt.Errorf("%w: a transfer from %s was redirected to %s when it was resumed", dcos.ErrUnavailable, b.req.URL.Host, to.URL.Host)
		}
		return nil
	}}
	resp, err := c.Do(r)
	if u := (*url.Error)(nil); errors.As(err, &u) {
		err = u.Err // without the URL, which may be signed
	}
	if err == nil {
		b.req = resp.Request
	}
	return resp, err
}

// skip discards bytes that were read before.
func (b *resumed) skip(n int64) error {
	p := make([]byte, 64<<10)
	for n > 0 {
		got, err := b.readOnce(p[:min(int64(len(p)), n)])
		if n -= int64(got); err != nil && n > 0 {
			return err
		}
	}
	return nil
}

// Close ends the transfer. It may be called more than once, and while Read
// blocks.
func (b *resumed) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.ended = true
		close(b.closed)
	}
	return b.body.Close()
}

var (
	errClosed  = errors.New("the transfer was closed")
	errTooSlow = errors.New("the transfer is too slow")
)

// replace installs a new body and reports whether it did: it closes the body
// instead if the transfer was closed.
func (b *resumed) replace(body io.ReadCloser) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		_ = body.Close()
		return false
	}
	b.body, b.recent, b.waited, b.slow = body, 0, 0, false
	return true
}
