package health

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
)

// Commands runs programs beside a task.
type Commands interface {
	// Run runs a program in the task's namespaces and control group, as its user
	// and with its environment. When ctx ends, it kills the program and all
	// processes that this has started. It returns at most limit bytes of the
	// output. It returns dcos.ErrInvalid if the program can never run; other
	// errors say nothing about the task.
	Run(ctx context.Context, id dcos.TaskID, argv []string, limit int) (code int, output []byte, err error)
}

// Prober makes probes. Its fields must not change after the first one.
type Prober struct {
	// Address is the address at which others reach the tasks of this node.
	Address string
	// Commands runs the commands of checks. If it is nil, they are not supported.
	Commands Commands
	// Network returns the file of a task's network namespace, or "" if the task
	// uses the host's. If Network is nil, all tasks do.
	Network func(id dcos.TaskID) (string, error)
	// Overlay returns a task's address on the overlay, which then takes the place of
	// Address, or "". If Overlay is nil, no task has one.
	Overlay func(id dcos.TaskID) string
}

// The limits of what a probe reads.
const (
	maxHeaders = 64 << 10
	maxOutput  = 4 << 10
	maxAnswer  = 1 << 10 // of a gRPC answer
)

// Check makes one probe. It returns when ctx ends at the latest.
func (p *Prober) Check(ctx context.Context, id dcos.TaskID, c dcos.Check) Outcome {
	begun := time.Now()
	o := p.check(ctx, id, c)
	if !o.OK && !o.Void && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		o.Why = fmt.Sprintf("no answer within %v", time.Since(begun).Round(10*time.Millisecond))
		if c.Probe == dcos.ProbeCommand {
			o.Why = fmt.Sprintf("the command did not end within %v and was killed", time.Since(begun).Round(10*time.Millisecond))
		}
	}
	return o
}

func (p *Prober) check(ctx context.Context, id dcos.TaskID, c dcos.Check) Outcome {
	if c.Probe == dcos.ProbeCommand {
		return p.command(ctx, id, c)
	}
	if c.Port == 0 {
		return Outcome{Why: "the task has no such port"}
	}
	if c.UDP {
		return p.bound(ctx, id, c.Port)
	}
	target, dial, err := p.target(id, &c)
	if err != nil {
		return Outcome{Void: true, Why: err.Error()}
	}
	return connect(ctx, target, dial, &c)
}

// connect makes a probe that needs a connection. The outcome is void if this node
// lacked the resources to connect.
func connect(ctx context.Context, target string, dial dialer, c *dcos.Check) Outcome {
	var short atomic.Bool
	o := ask(ctx, target, func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if scarce(err) {
			short.Store(true)
		}
		return conn, err
	}, c)
	o.Void = o.Void || !o.OK && short.Load()
	return o
}

// scarce reports whether something failed because this node ran out of memory or
// file descriptors.
func scarce(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.ENOBUFS)
}

func ask(ctx context.Context, target string, dial dialer, c *dcos.Check) Outcome {
	switch c.Probe {
	case dcos.ProbeTCP:
		conn, err := dial(ctx, "tcp", target)
		if err != nil {
			return Outcome{Why: plain(err)}
		}
		_ = conn.Close() // connecting was the whole check
		return Outcome{OK: true, Code: 1}
	case dcos.ProbeGRPC, dcos.ProbeGRPCS:
		return grpcCheck(ctx, target, dial, c)
	case dcos.ProbeHTTP, dcos.ProbeHTTPS:
		return httpCheck(ctx, target, dial, c)
	}
	return Outcome{Void: true, Why: fmt.Sprintf("probe %d is unknown to this version", c.Probe)}
}

type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// target returns the address of a check and how to connect to it. It is always an
// address of this node, the task or the loopback, and never a name, so that nobody can direct
// a probe elsewhere.
func (p *Prober) target(id dcos.TaskID, c *dcos.Check) (string, dialer, error) {
	d := net.Dialer{Timeout: Timeout(c), KeepAlive: -1}
	host := p.Address
	if p.Overlay != nil {
		host = cmp.Or(p.Overlay(id), host)
	}
	dial := d.DialContext
	if c.Local {
		host = "127.0.0.1"
		if c.IPv6 {
			host = "::1"
		}
		if p.Network != nil {
			ns, err := p.Network(id)
			if err != nil {
				return "", nil, fmt.Errorf("the task's network: %w", err)
			}
			if ns != "" {
				dial = inside(ns, dial)
			}
		}
	}
	return net.JoinHostPort(host, strconv.Itoa(int(c.Port))), dial, nil
}

// plain formats an error without the address, which the description of the check has
// already.
func plain(err error) string {
	var op *net.OpError
	if errors.As(err, &op) && op.Err != nil {
		return op.Op + ": " + op.Err.Error()
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err.Error()
	}
	return err.Error()
}

// conns tracks the connections of one probe, so that they end with it. An HTTP
// transport may keep connections, and may even open one after the request was given
// up.
type conns struct {
	mu   sync.Mutex
	all  []net.Conn // guarded by mu
	over bool       // guarded by mu
}

func (c *conns) through(dial dialer) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.over {
			_ = conn.Close() // it was never used
			return nil, net.ErrClosed
		}
		c.all = append(c.all, conn)
		return conn, nil
	}
}

func (c *conns) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
	for _, conn := range c.all {
		_ = conn.Close() // the probe has its answer
	}
}

// client returns a transport for one request, and a function that closes its
// connections.
func client(dial dialer) (*http.Transport, func()) {
	var c conns
	t := &http.Transport{
		DialContext: c.through(dial), DisableKeepAlives: true, MaxResponseHeaderBytes: maxHeaders, DisableCompression: true,
		TLSClientConfig: tlsConfig(),
	}
	return t, func() { t.CloseIdleConnections(); c.end() }
}

// newRequest returns the GET request of a check.
func newRequest(ctx context.Context, target string, c *dcos.Check) (*http.Request, error) {
	scheme := "http"
	if c.Probe == dcos.ProbeHTTPS {
		scheme = "https"
	}
	path := c.Path
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+target+path, http.NoBody)
	if err != nil {
		return nil, errors.New("invalid path: " + plain(err))
	}
	req.Header.Set("User-Agent", "dcos-health-check")
	req.Header.Set("Accept", "*/*")
	req.Close = true
	return req, nil
}

// httpCheck makes a GET request and judges the status code. It does not follow
// redirects and does not read the body.
func httpCheck(ctx context.Context, target string, dial dialer, c *dcos.Check) Outcome {
	req, err := newRequest(ctx, target, c)
	if err != nil {
		return Outcome{Why: err.Error()}
	}
	code, err := askStatus(ctx, req, target, dial, nil)
	switch {
	case code == 0:
		return Outcome{Why: plain(err)}
	case code < 200 && c.Ignore1xx:
		return Outcome{Void: true, Code: code}
	case c.Purpose == dcos.ForReadiness:
		return Outcome{OK: slices.Contains(c.Codes, uint16(code)), Code: code, Why: fmt.Sprintf("status %d", code)}
	}
	return Outcome{OK: code >= 200 && code < 400, Code: code, Why: fmt.Sprintf("status %d", code)}
}

// maxEarly is how many answers with a status from 100 to 199 are read before the
// final one.
const maxEarly = 10

// askStatus sends a request and returns the status code of the answer. If only early
// answers came, it returns the last of these. It does not use http.Transport, which
// logs what a misbehaving server sends. body, if set, gets the final answer and must
// limit what it reads of it.
func askStatus(ctx context.Context, req *http.Request, target string, dial dialer, body func(*http.Response) error) (code int, err error) {
	conn, err := dial(ctx, "tcp", target)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if req.URL.Scheme == "https" {
		secure := tls.Client(conn, tlsConfig())
		if err := secure.HandshakeContext(ctx); err != nil {
			return 0, err
		}
		conn = secure
	}
	if err := req.Write(conn); err != nil {
		return 0, err
	}
	limited := &io.LimitedReader{R: conn, N: maxHeaders}
	in := bufio.NewReader(limited)
	for range maxEarly {
		res, err := http.ReadResponse(in, req) //nolint:bodyclose // it ends with the connection
		if err != nil {
			return code, err
		}
		if code = res.StatusCode; code >= 200 || code == http.StatusSwitchingProtocols {
			if body != nil {
				limited.N = 2 * maxPage // with room for the sizes of chunks
				err = body(res)
			}
			return code, err
		}
	}
	return code, nil
}

// tlsConfig returns a configuration that accepts any certificate: a task cannot have
// a valid one for an address that changes whenever it moves.
func tlsConfig() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS10} //nolint:gosec // see above
}

// command runs the check's command. If it fails, the outcome includes the last line
// of its output.
func (p *Prober) command(ctx context.Context, id dcos.TaskID, c dcos.Check) Outcome {
	if p.Commands == nil {
		return Outcome{Void: true, Why: "this node cannot run commands for checks"}
	}
	code, out, err := p.Commands.Run(ctx, id, c.Command(), maxOutput)
	switch {
	case ctx.Err() != nil:
		return Outcome{Why: "did not end in time"}
	case errors.Is(err, dcos.ErrInvalid) && !scarce(err):
		return Outcome{Why: problem.Words(err, dcos.ErrInvalid), Code: 127}
	case err != nil:
		return Outcome{Void: true, Why: err.Error()}
	case code == 0:
		return Outcome{OK: true}
	}
	why := fmt.Sprintf("exit code %d", code)
	if line := lastLine(out); line != "" {
		why += ": " + line
	}
	return Outcome{Code: code, Why: why}
}

func lastLine(out []byte) string {
	text := strings.TrimSpace(strings.ToValidUTF8(string(out), "\uFFFD"))
	text = strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' {
			return ' '
		}
		return r
	}, text[strings.LastIndexByte(text, '\n')+1:])
	return english.Cut(text, 200)
}

// readMost reads up to limit bytes.
func readMost(r io.Reader, limit int64) ([]byte, error) { return io.ReadAll(io.LimitReader(r, limit)) }
