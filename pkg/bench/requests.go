package bench

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// loadClient sends requests of one kind repeatedly over a few persistent
// connections. It parses little, because it shares the machine with the master.
type loadClient struct {
	addr  string
	ca    []byte
	token string
	conns int
}

// loadResult counts the responses.
type loadResult struct {
	good  int64  // responses with status 2xx
	bad   int64  // other responses
	bytes int64  // size of all bodies
	first string // the first bad response
	took  time.Duration
}

// request is one request's method, path and body.
type request struct{ method, path, body string }

// run sends the requests that next returns until d has passed, and waits for the
// last responses.
func (a loadClient) run(ctx context.Context, d time.Duration, next func(n int64) request) (loadResult, error) {
	var out loadResult
	var n, good, bad, bytes atomic.Int64
	var mu sync.Mutex // guards out.first and errs
	var errs []error
	from := time.Now()
	var all sync.WaitGroup
	for range a.conns {
		all.Go(func() {
			err := a.runConnection(ctx, from.Add(d), func() request { return next(n.Add(1)) }, func(status int, body []byte) {
				bytes.Add(int64(len(body)))
				if status/100 == 2 {
					good.Add(1)
				} else if bad.Add(1) == 1 {
					mu.Lock()
					out.first = fmt.Sprintf("%d %.200s", status, body)
					mu.Unlock()
				}
			})
			if err != nil {
				mu.Lock()
				errs = append(errs, err)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	out.good, out.bad, out.bytes, out.took = good.Load(), bad.Load(), bytes.Load(), time.Since(from)
	return out, errors.Join(errs...)
}

// runConnection sends requests over one connection.
func (a loadClient) runConnection(ctx context.Context, until time.Time, next func() request, answered func(status int, body []byte)) error {
	c, err := a.dial(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	for first := true; first || time.Now().Before(until); first = false {
		status, body, err := c.do(next(), "Content-Type: application/json\r\n")
		if err != nil {
			return err
		}
		answered(status, body)
	}
	return nil
}

// connection is one connection of a loadClient.
type connection struct {
	to        loadClient
	conn      net.Conn
	in        *bufio.Reader
	out, body []byte
	stop      func() bool
}

// dial returns a connection that ends with the context at the latest.
func (a loadClient) dial(ctx context.Context) (*connection, error) {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(a.ca)
	conn, err := (&tls.Dialer{Config: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS13}}).DialContext(ctx, "tcp", a.addr)
	if err != nil {
		return nil, fmt.Errorf("request to %s: %w", a.addr, err)
	}
	return &connection{to: a, conn: conn, in: bufio.NewReaderSize(conn, 64<<10), stop: context.AfterFunc(ctx, func() { _ = conn.Close() })}, nil
}

func (c *connection) close() {
	c.stop()
	_ = c.conn.Close() // nothing is still to be sent
}

// send sends a request with some header lines, and returns when its answer begins.
func (c *connection) send(r request, headers string) (res *http.Response, err error) {
	c.out = fmt.Appendf(c.out[:0], "%s %s HTTP/1.1\r\nHost: x\r\nAuthorization: token=%s\r\n%sContent-Length: %d\r\n\r\n%s",
		r.method, r.path, c.to.token, headers, len(r.body), r.body)
	if _, err = c.conn.Write(c.out); err == nil {
		res, err = http.ReadResponse(c.in, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("request to %s: %w", c.to.addr, err)
	}
	return res, nil
}

// do is send, but returns the whole answer. Its body is valid until the next call.
func (c *connection) do(r request, headers string) (status int, body []byte, err error) {
	res, err := c.send(r, headers) //nolint:bodyclose // read to its end to reuse the connection
	if err != nil {
		return 0, nil, err
	}
	if c.body, err = readInto(c.body, res.Body); err != nil {
		return 0, nil, fmt.Errorf("request to %s: %w", c.to.addr, err)
	}
	return res.StatusCode, c.body, nil
}

// readInto reads everything into a buffer, which it reuses.
func readInto(b []byte, from io.ReadCloser) ([]byte, error) {
	defer from.Close() // it was read to its end
	b = b[:0]
	for {
		if len(b) == cap(b) {
			b = append(b, 0)[:len(b)]
		}
		n, err := from.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if errors.Is(err, io.EOF) {
			return b, nil
		}
		if err != nil {
			return b, err
		}
	}
}
