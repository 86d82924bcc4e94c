package blob

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Stall is how long a transfer may stand still.
const Stall = time.Minute

const maxDocument = 64 << 20

// Routes returns the other end of a Remote. It checks nobody: only masters may reach it.
func (s *Store) Routes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("POST /keep", Answer(s.Keep))
	mux.HandleFunc("GET /blobs/{digest}", func(w http.ResponseWriter, r *http.Request) { s.Send(w, r, r.PathValue("digest")) })
	mux.HandleFunc("PUT /blobs/{digest}", func(w http.ResponseWriter, r *http.Request) {
		if err := s.Put(r.Context(), r.PathValue("digest"), r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	return mux
}

// Send answers a request with a blob.
func (s *Store) Send(w http.ResponseWriter, r *http.Request, digest string) {
	from, err := s.Open(digest)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer from.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, from)
}

// Answer returns the other end of Remote.Call.
func Answer[In, Out any](f func(context.Context, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out Out
		err := json.NewDecoder(io.LimitReader(r.Body, maxDocument)).Decode(&in)
		if err == nil {
			out, err = f(r.Context(), in)
		}
		if err == nil {
			err = json.NewEncoder(w).Encode(out)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// Remote is another machine, as the function that connects to it.
type Remote func(context.Context) (net.Conn, error)

// RoundTrip implements http.RoundTripper, whatever host the request names. Each request has a
// connection of its own, which breaks when it stalls.
func (dial Remote) RoundTrip(r *http.Request) (*http.Response, error) {
	return (&http.Transport{DialContext: dial.connect, DialTLSContext: dial.connect, DisableKeepAlives: true, DisableCompression: true}).RoundTrip(r)
}

func (dial Remote) connect(ctx context.Context, _, _ string) (net.Conn, error) {
	c, err := dial(ctx)
	if err != nil {
		return nil, err
	}
	return watched{c}, nil
}

// Watch returns a connection that breaks when it stalls.
func Watch(c net.Conn) net.Conn { return watched{c} }

// watched moves both deadlines with each use, since an answer is awaited while a request is sent.
type watched struct{ net.Conn }

// Read implements net.Conn.
func (c watched) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(Stall)) // it fails if the read will
	return c.Conn.Read(p)
}

// Write implements net.Conn.
func (c watched) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(Stall)) // it fails if the write will
	return c.Conn.Write(p)
}

// Do sends a request, and returns the body of a good answer.
func (dial Remote) Do(ctx context.Context, method, path string, body io.Reader) (io.ReadCloser, error) {
	return do(ctx, dial, method, path, body)
}

func do(ctx context.Context, to http.RoundTripper, method, path string, body io.Reader) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://peer"+path, body)
	if err != nil {
		return nil, err
	}
	res, err := to.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSilent, err)
	} else if res.StatusCode == http.StatusOK {
		return res.Body, nil
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(res.Body, 1000)) // as much as came
	return nil, errors.New(string(bytes.TrimSpace(text)))
}

// ErrSilent is the error for a machine that gave no answer.
var ErrSilent = errors.New("no answer")

// Call sends a document, and decodes the answer.
func (dial Remote) Call(ctx context.Context, path string, in, out any) error {
	return call(ctx, dial, path, in, out)
}

func call(ctx context.Context, to http.RoundTripper, path string, in, out any) error {
	doc, err := json.Marshal(in)
	if err != nil {
		return err
	}
	body, err := do(ctx, to, http.MethodPost, path, bytes.NewReader(doc))
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(io.LimitReader(body, maxDocument)).Decode(out)
}

// Session is for many small calls to one machine, where a handshake for each would cost more than the call.
type Session struct{ transport *http.Transport }

// Session returns one that keeps up to n connections.
func (dial Remote) Session(n int) Session {
	return Session{&http.Transport{DialContext: dial.connect, MaxIdleConnsPerHost: n, DisableCompression: true}}
}

// Call is like that of a Remote.
func (s Session) Call(ctx context.Context, path string, in, out any) error {
	return call(ctx, s.transport, path, in, out)
}

// Close ends the connections, also those that are still being made. No call may be under way.
func (s Session) Close() { s.transport.CloseIdleConnections() }

// Keep is that of the machine's Store.
func (dial Remote) Keep(ctx context.Context, o Order) (missing []string, _ error) {
	err := dial.Call(ctx, "/keep", o, &missing)
	return missing, err
}

// Get is that of the machine's Store.
func (dial Remote) Get(ctx context.Context, digest string) (io.ReadCloser, error) {
	return dial.Do(ctx, http.MethodGet, "/blobs/"+digest, nil)
}

// Put is that of the machine's Store.
func (dial Remote) Put(ctx context.Context, digest string, from io.Reader) error {
	body, err := dial.Do(ctx, http.MethodPut, "/blobs/"+digest, io.NopCloser(from))
	if err != nil {
		return err
	}
	return body.Close()
}

// Layer is a blob in one repository. Whoever may pull from that may have it.
type Layer struct{ Repository, Digest string }

// Query returns the layer and one more parameter as the query of a request to the leader.
func (l Layer) Query(key, value string) string {
	return "?" + url.Values{"repository": {l.Repository}, "digest": {l.Digest}, key: {value}}.Encode()
}

// Source is the leader's answer to an agent that needs a layer. Without a node, it is the registry.
type Source struct {
	Node   dcos.NodeID
	Addr   string
	Ticket string // for which that node hands the layer over
}
