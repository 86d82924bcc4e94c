// Package client is the Go client for a cluster's API. It also defines the JSON
// types of the API, for the server as well.
//
// Errors wrap an error kind of pkg/dcos and carry the server's message. Every
// call ends with its context, and answers are limited in size. A Client holds no
// state except its connection pool, and never repeats a write by itself.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
)

// Config tells which cluster to talk to, and as which user.
type Config struct {
	URL string // https://host:port
	// Others are the URLs of other masters of the cluster. They are tried in turn
	// when no connection can be made.
	Others []string
	Token  string // bearer token; "" means not logged in
	// CA holds the PEM certificates to trust; nil means those of the system.
	// After a rotation of the cluster's keys, the client also trusts the CA that one of them has
	// named as its successor.
	CA []byte
	// Rotated, if set, is called with such a successor in PEM, so that it can be stored.
	Rotated func(ca []byte)
	// Insecure trusts any certificate. Use it only to fetch a cluster's CA
	// certificate for the first time.
	Insecure bool
	// UserAgent is sent with each request; "" means "dcos".
	UserAgent string
	// HTTP, if set, sends the requests; Others, CA and Insecure then have no
	// effect. It must not have a Timeout, which would end streams.
	HTTP *http.Client
}

// Client talks to one cluster. It is safe for concurrent use.
type Client struct {
	base   *url.URL
	token  string
	agent  string
	http   *http.Client
	own    *following    // nil if Config.HTTP was given
	dry    *DryRun       // set on clients that only check writes; see Try
	strict bool          // see Strict
	at     string        // set on clients that read an earlier state; see At
	warn   *func(string) // may be nil; see Warned
}

// Try makes a dry run of write: the server checks the write and reports what it
// would do, but changes nothing. write must use the client it is given; what
// its calls return is empty. Apps, pods, tasks and packages support dry runs.
func (c *Client) Try(write func(*Client) error) (DryRun, error) {
	try := *c
	try.dry = &DryRun{}
	err := write(&try)
	if err == nil && !try.dry.DryRun {
		err = fmt.Errorf("%w: the master does not support a dry run of this; it may have made the change", dcos.ErrUnknown)
	}
	return *try.dry, err
}

// tried returns the call to make and where to decode its answer, which differ
// for a dry run.
func (c *Client) tried(k call, into any) (call, any) {
	if c.dry == nil || k.method == http.MethodGet {
		return k, into
	}
	q := url.Values{"dryRun": {"1"}}
	maps.Copy(q, k.query)
	k.query = q
	return k, c.dry
}

// Maximum sizes of answers.
const (
	maxAnswer = 256 << 20
	maxFault  = 1 << 20 // of an error
)

// New returns a client. It does not connect.
func New(c Config) (*Client, error) {
	base, err := parseURL(c.URL)
	if err != nil {
		return nil, err
	}
	all := []*url.URL{base}
	for _, other := range c.Others {
		u, err := parseURL(other)
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
	base.Path, base.RawQuery, base.Fragment = strings.TrimSuffix(base.Path, "/"), "", ""
	out := &Client{base: base, token: c.Token, agent: c.UserAgent, http: c.HTTP}
	if out.agent == "" {
		out.agent = "dcos"
	}
	if out.http != nil {
		return out, nil
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.Insecure} //nolint:gosec // only when the user asks for it
	if c.CA != nil {
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(c.CA) {
			return nil, fmt.Errorf("%w: the CA for %s contains no PEM certificate", dcos.ErrInvalid, c.URL)
		}
	}
	transport := &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		OnProxyConnectResponse: proxy.Check,
		DialContext:            (&net.Dialer{Timeout: dialTimeout / time.Duration(len(all)), KeepAlive: 15 * time.Second}).DialContext,
		TLSClientConfig:        conf,
		TLSHandshakeTimeout:    10 * time.Second,
		ResponseHeaderTimeout:  90 * time.Second,
		ExpectContinueTimeout:  5 * time.Second,
		IdleConnTimeout:        30 * time.Second,
		MaxIdleConnsPerHost:    16,
	}
	out.own = &following{rotated: c.Rotated}
	out.own.now.Store(&trust{ca: c.CA, transport: transport})
	out.http = &http.Client{Transport: out.own}
	if len(all) > 1 {
		out.http.Transport = &masters{next: out.own, all: all}
	}
	return out, nil
}

// dialTimeout is the maximum time to connect, for all masters together.
const dialTimeout = 10 * time.Second

func parseURL(s string) (*url.URL, error) {
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, fmt.Errorf("%w: cluster URL %q, expected https://HOST[:PORT]", dcos.ErrInvalid, s)
	}
	return u, nil
}

// URL returns the cluster's address.
func (c *Client) URL() string { return c.base.String() }

// As returns a copy of the client that uses another token.
func (c *Client) As(token string) *Client {
	other := *c
	other.token = token
	return &other
}

// At returns a copy of the client that reads an earlier state. moment is a time
// such as 2026-01-31T12:00:00Z, or how long ago, such as -10m. The copy cannot
// write.
func (c *Client) At(moment string) *Client {
	other := *c
	other.at = moment
	return &other
}

// Warned returns a copy of the client that passes warnings of the cluster to
// tell: things that an accepted write asks for but does not get.
func (c *Client) Warned(tell func(text string)) *Client {
	other := *c
	other.warn = &tell
	return &other
}

// Strict returns a copy of the client whose definitions of apps and pods, and of the
// apps of packages, are refused if they have unknown fields or parts without effect.
// Otherwise those cause warnings; see Warned.
func (c *Client) Strict() *Client {
	other := *c
	other.strict = true
	return &other
}

// warnings passes on the warnings of an answer.
func (c *Client) warnings(h http.Header) {
	for _, line := range h.Values("Warning") {
		if text, err := strconv.Unquote(strings.TrimPrefix(line, "299 - ")); err == nil && c.warn != nil && *c.warn != nil {
			(*c.warn)(text)
		}
	}
}

// Close closes idle connections.
func (c *Client) Close() {
	if c.own != nil {
		c.own.now.Load().transport.CloseIdleConnections()
	}
}

// call is one request.
type call struct {
	method string
	path   string // ids in it are escaped
	query  url.Values
	body   any // []byte and sized are sent unchanged, other types as JSON, nil as no body
	header map[string]string
	also   int // a status that is an answer as well, 0 for none
}

// do sends a request and decodes the answer into the value that into points to.
// If into is nil the answer is dropped.
func (c *Client) do(ctx context.Context, k call, into any) error {
	_, err := c.full(ctx, k, into)
	return err
}

func (c *Client) full(ctx context.Context, k call, into any) (http.Header, error) {
	k, into = c.tried(k, into)
	res, err := c.send(ctx, k)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	c.warnings(res.Header)
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer+1))
	switch {
	case err != nil:
		return nil, k.lost(ctx, err)
	case len(body) > maxAnswer:
		return nil, fmt.Errorf("%s %s: %w: the answer is larger than %d bytes", k.method, k.path, dcos.ErrExhausted, maxAnswer)
	case into == nil || len(body) == 0:
		return res.Header, nil
	}
	if err := json.Unmarshal(body, into); err != nil {
		return nil, fmt.Errorf("%s %s: %w: this version does not understand the answer: %s", k.method, k.path, dcos.ErrUnavailable, input.Explain(body, err))
	}
	return res.Header, nil
}

// send returns the answer to a request, or an error if the server refuses it.
// The caller closes its body.
func (c *Client) send(ctx context.Context, k call) (*http.Response, error) {
	r, err := c.request(ctx, k)
	if err != nil {
		return nil, err
	}
	res, err := c.http.Do(r)
	if err != nil {
		return nil, k.lost(ctx, err)
	}
	if res.StatusCode < 300 || res.StatusCode == k.also {
		return res, nil
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxFault))
	if err != nil {
		return nil, k.lost(ctx, err)
	}
	return nil, newError(k, res, body)
}

func (c *Client) request(ctx context.Context, k call) (*http.Request, error) {
	var body io.Reader
	switch b := k.body.(type) {
	case nil:
	case sized:
		body = b
	case []byte:
		body = bytes.NewReader(b)
	default:
		doc, err := json.Marshal(b)
		if err != nil {
			return nil, fmt.Errorf("%w: encode request: %w", dcos.ErrInvalid, err)
		}
		body = bytes.NewReader(doc)
	}
	if c.at != "" {
		if k.method != http.MethodGet {
			return nil, fmt.Errorf("%w: an earlier state cannot be changed", dcos.ErrInvalid)
		}
		q := url.Values{"t": {c.at}}
		maps.Copy(q, k.query)
		k.query = q
	}
	if c.strict && k.method != http.MethodGet {
		q := url.Values{"strict": {"true"}}
		maps.Copy(q, k.query)
		k.query = q
	}
	target := c.base.String() + k.path
	if len(k.query) > 0 {
		target += "?" + k.query.Encode()
	}
	r, err := http.NewRequestWithContext(ctx, k.method, target, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dcos.ErrInvalid, err)
	}
	if b, ok := body.(sized); ok {
		r.ContentLength = b.size
	}
	r.Header.Set("Accept", "application/json")
	r.Header.Set("User-Agent", c.agent)
	r.Header.Set(HeaderVariables, "text")
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if c.token != "" {
		r.Header.Set("Authorization", "token="+c.token)
	}
	for name, value := range k.header {
		r.Header.Set(name, value)
	}
	return r, nil
}

// lost gives a connection error its kind. The outcome of a write that may have
// arrived is unknown.
func (k call) lost(ctx context.Context, err error) error {
	kind := dcos.ErrUnavailable
	if k.method != http.MethodGet && !unsent(err) {
		kind = dcos.ErrUnknown
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return fmt.Errorf("%s %s: %w: %w", k.method, k.path, kind, err)
}
