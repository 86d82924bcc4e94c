package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// MaxBody is the largest body of a request unless its route says otherwise.
const MaxBody = 1 << 20

// Endless is the Upload of a route whose body is a stream. Its handler must bound
// what it keeps in memory.
const Endless = 1 << 50

// bodyTimeout bounds how long a client may take to send a body. It is longer than
// any handler waits, because net/http cancels a request when the read deadline of
// its connection passes.
const bodyTimeout = time.Minute

// Authenticator identifies the principal of a request. It returns
// dcos.ErrUnauthenticated if the credential is missing or not valid.
type Authenticator interface {
	Authenticate(r *http.Request) (auth.Principal, error)
}

// Leader is this master's view of who leads.
type Leader interface {
	// Leads reports whether this master leads and may answer for the cluster.
	Leads() bool
	// Forward answers the request through the leading master. If it returns an
	// error, it has written nothing.
	Forward(w http.ResponseWriter, r *http.Request) error
}

// Config configures a Server. Leader is nil in an agent; Limits are optional.
type Config struct {
	Table  *Table
	Auth   Authenticator
	Leader Leader
	Log    *slog.Logger
	Limits Limits
	// Answered, if set, is told of each request to a route, except streams.
	Answered func(dialect string, acts bool, status int, took time.Duration)
}

// Server is the http.Handler of all routes of a table.
type Server struct {
	c     Config
	mux   *http.ServeMux
	gates *gates
}

// New returns a Server.
func New(c Config) *Server {
	s := &Server{c: c, mux: http.NewServeMux(), gates: newGates(c.Limits)}
	for i := range c.Table.rows {
		row := &c.Table.rows[i]
		s.mux.HandleFunc(row.mux(), func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, row) })
	}
	return s
}

type contextKey int

const (
	principalKey contextKey = iota
	forwardedKey
	streamKey
	loginKey
	shareKey
	recheckKey
)

// PrincipalOf returns the authenticated principal of a request, or the zero value
// on public routes.
func PrincipalOf(ctx context.Context) auth.Principal {
	p, _ := ctx.Value(principalKey).(auth.Principal)
	return p
}

// WithForwarded marks a request as forwarded by another master, so that it is not
// forwarded again. Only the listener for masters does this.
func WithForwarded(ctx context.Context) context.Context {
	return context.WithValue(ctx, forwardedKey, true)
}

// Forwarded reports whether another master has forwarded a request.
func Forwarded(ctx context.Context) bool {
	forwarded, _ := ctx.Value(forwardedKey).(bool)
	return forwarded
}

// ServeHTTP finds the route, checks its permission and runs its handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	start := time.Now()
	rec := &recorder{ResponseWriter: w}
	defer func() {
		if p := recover(); p != nil {
			if err, ok := p.(error); ok && errors.Is(err, http.ErrAbortHandler) {
				panic(p) // how handlers tell net/http to break the connection
			}
			s.c.Log.Error("handler panicked", "method", r.Method, "path", r.URL.Path, "panic", p, "stack", string(debug.Stack()))
			if !rec.wrote {
				WriteProblem(rec, r, errors.New("internal error"))
			}
		}
		if row := rec.row; s.c.Answered != nil && row != nil && !row.Stream {
			dialect, _, _ := strings.Cut(row.dialect.Name, " at ") // see Mount
			s.c.Answered(dialect, row.Acts() && !row.reads, cmp.Or(rec.status, http.StatusOK), time.Since(start))
		}
		s.c.Log.Debug("request", "method", r.Method, "path", r.URL.Path, "status", rec.status, "took", time.Since(start))
	}()
	w.Header().Set("X-Content-Type-Options", "nosniff")
	// Limit the time to send the body and to read the answer for every client,
	// authenticated or not: net/http reads the rest of the body even after an early
	// answer. The next request on the connection gets its own deadlines.
	answered := start.Add(writePatience + answerTimeout)
	var err error
	if r.ContentLength != 0 {
		answered = answered.Add(bodyTimeout)
		err = setReadDeadline(w, start.Add(bodyTimeout))
	}
	if err = errors.Join(err, setWriteDeadline(w, answered)); err != nil {
		WriteProblem(rec, r, err)
		return
	}
	cleanPath(r)
	// If this is not one of our handlers, it is the mux's own answer: not found,
	// method not allowed, or a redirect to a path that cleanPath would change back.
	h, pattern := s.mux.Handler(r)
	if _, ours := h.(http.HandlerFunc); pattern == "" || !ours {
		dropBody(rec, r)
		WriteProblem(rec, r, s.noRoute(rec, r))
		return
	}
	s.mux.ServeHTTP(rec, r)
}

func setWriteDeadline(w http.ResponseWriter, at time.Time) error {
	if err := http.NewResponseController(w).SetWriteDeadline(at); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return fmt.Errorf("set write deadline: %w", err)
	}
	return nil
}

func setReadDeadline(w http.ResponseWriter, at time.Time) error {
	if err := http.NewResponseController(w).SetReadDeadline(at); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return fmt.Errorf("set read deadline: %w", err)
	}
	return nil
}

// dropPatience is how long net/http may go on reading a body that nobody wants. A client that still
// sends when the connection closes may lose the answer.
const dropPatience = 10 * time.Second

// dropBody closes the connection soon after the answer, so that unauthenticated clients cannot keep
// it open.
func dropBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		w.Header().Set("Connection", "close")
		_ = setReadDeadline(w, time.Now().Add(dropPatience)) // otherwise that of every body holds
	}
}

// cleanPath merges repeated slashes, which the DC/OS command line sends, and
// removes a trailing one, so that the table needs one spelling per route. It works
// on the escaped path: encoded slashes and dots keep their meaning.
func cleanPath(r *http.Request) {
	p := r.URL.EscapedPath()
	if !strings.Contains(p, "//") && (len(p) == 1 || !strings.HasSuffix(p, "/")) {
		return
	}
	for strings.Contains(p, "//") {
		p = strings.ReplaceAll(p, "//", "/")
	}
	if len(p) > 1 {
		p = strings.TrimSuffix(p, "/")
	}
	if u, err := url.ParseRequestURI(p); err == nil {
		r.URL.Path, r.URL.RawPath = u.Path, u.RawPath
	}
}

// noRoute returns ErrMethod or ErrNoRoute. Only the mux can tell them apart.
func (s *Server) noRoute(w http.ResponseWriter, r *http.Request) error {
	h, _ := s.mux.Handler(r)
	probe := &recorder{ResponseWriter: discard{http.Header{}}}
	h.ServeHTTP(probe, r)
	if probe.status == http.StatusMethodNotAllowed {
		w.Header()["Allow"] = probe.Header()["Allow"]
		return fmt.Errorf("%w: %s %s", ErrMethod, r.Method, r.URL.Path)
	}
	return fmt.Errorf("%w: %s", ErrNoRoute, r.URL.Path)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request, row *entry) {
	noteRoute(w, row)
	err := s.run(w, r, row)
	if err == nil {
		return
	}
	row.dialect.WriteError(w, r, err)
	if status, _, _ := StatusOf(err); status == http.StatusInternalServerError {
		s.c.Log.Error("request failed", "method", r.Method, "path", r.URL.Path, "err", err)
	}
}

// run checks the principal, its permission and the size of the body, and answers.
func (s *Server) run(w http.ResponseWriter, r *http.Request, row *entry) error {
	var who auth.Principal
	limit := row.Upload
	if row.Access == Public {
		limit = maxPublicBody
	} else {
		var err error
		if who, err = s.authenticate(w, r); err != nil {
			dropBody(w, r)
			return err
		}
		ctx := r.Context()
		if row.Access == Permitted {
			if ctx, err = row.admit(ctx, who); err != nil {
				return err
			}
		}
		r = r.WithContext(context.WithValue(ctx, principalKey, who))
	}
	if err := checkDryRun(r, row.Route); err != nil {
		return err
	}
	if limit == 0 {
		limit = MaxBody
	}
	if r.ContentLength > limit {
		return fmt.Errorf("%w: %d bytes, expected at most %d", ErrTooLarge, r.ContentLength, limit)
	}
	r.Body = http.MaxBytesReader(w, r.Body, limit)
	drop, err := s.gates.body(r, row, who)
	if err != nil {
		return err
	}
	defer drop()
	if row.Calls != nil {
		if row, err = row.call(r, who); err != nil {
			return err
		}
		noteRoute(w, row)
		if row.Stream { // the limit of streams bounds their bodies
			drop()
		}
	}
	return s.answer(w, r, row, who)
}

// answer waits at the gate, and then lets the handler or the leader answer.
func (s *Server) answer(w http.ResponseWriter, r *http.Request, row *entry, who auth.Principal) error {
	// A master's own requests do not wait behind those of clients.
	if who.Kind != auth.KindNode {
		leave, err := s.gates.enter(r, row, who)
		if err != nil {
			return err
		}
		defer leave()
	}
	if row.Stream { // its client may stay silent for as long as it listens
		if err := errors.Join(setReadDeadline(w, time.Time{}), setWriteDeadline(w, time.Time{})); err != nil {
			return err
		}
		w = &paced{ResponseWriter: w}
		ctx, done := s.whileAllowed(r, who)
		defer done()
		r = r.WithContext(context.WithValue(ctx, streamKey, true))
	}
	// Applies until the next request: a slow reader leaves a stream's data in the
	// kernel's buffer for as long.
	if c, ok := ConnOf(r.Context()).(patient); ok {
		c.AllowSlowReader(patience(r.Context()))
	}
	needsLeader := row.AnsweredBy == LeaderOnly || row.AnsweredBy == LeaderUnlessStale && !r.URL.Query().Has("stale") && !AsksForPast(r) ||
		row.LeaderIf != nil && row.LeaderIf()
	if needsLeader && s.c.Leader != nil && !s.c.Leader.Leads() {
		if Forwarded(r.Context()) {
			return fmt.Errorf("forward %s %s a second time: %w", r.Method, r.URL.Path, dcos.NotLeader{})
		}
		if row.relay != nil {
			w = row.relay(w)
		}
		return s.c.Leader.Forward(w, r)
	}
	if who.Kind == auth.KindUser && (r.Method == http.MethodGet || row.reads || !row.Acts()) { // a write may end its own right
		first := r
		r = r.WithContext(context.WithValue(r.Context(), recheckKey, func() error { return s.recheck(first, who) }))
	}
	row.Handler(w, r)
	return nil
}

// recheck returns an error if the user of a request has since been removed, has got a new
// password or has lost a grant. A token may expire in the meantime.
func (s *Server) recheck(r *http.Request, who auth.Principal) error {
	now, err := s.c.Auth.Authenticate(r)
	if expired := new(auth.ExpiredError); errors.As(err, &expired) {
		now, err = expired.Now, nil
	}
	switch {
	case errors.Is(err, dcos.ErrUnauthenticated) && !errors.Is(err, auth.ErrExpired):
		return err
	case err == nil && !now.Holds(who.Grants):
		return fmt.Errorf("%w: the grants of %s have just changed: try again", dcos.ErrUnavailable, who.ID)
	}
	return nil
}

// recheckEvery is how soon a stream ends after its user has lost the right to it.
const recheckEvery = 10 * time.Second

// whileAllowed returns a context that ends with the request, or when recheck fails.
func (s *Server) whileAllowed(r *http.Request, who auth.Principal) (ctx context.Context, done context.CancelFunc) {
	ctx, done = context.WithCancel(r.Context())
	if who.Kind != auth.KindUser {
		return ctx, done
	}
	r = r.Clone(ctx) // the handler may remove the credentials before it forwards the request
	go func() {
		recheck := time.NewTicker(recheckEvery)
		defer recheck.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-recheck.C:
			}
			if s.recheck(r, who) != nil {
				done()
			}
		}
	}()
	return ctx, done
}

// paceLimit is how long a client may leave a stream's output unread. Somebody may
// be reading it in a pager.
const paceLimit = time.Hour

// paced sets a deadline for each write of a stream, unless its handler does.
type paced struct {
	http.ResponseWriter
	own bool
}

// Write waits up to paceLimit for the client to read.
func (p *paced) Write(b []byte) (int, error) {
	if !p.own {
		if err := setWriteDeadline(p.ResponseWriter, time.Now().Add(paceLimit)); err != nil {
			return 0, err
		}
	}
	return p.ResponseWriter.Write(b)
}

// SetWriteDeadline leaves deadlines to the handler from then on.
// http.ResponseController calls it.
func (p *paced) SetWriteDeadline(at time.Time) error {
	p.own = true
	return http.NewResponseController(p.ResponseWriter).SetWriteDeadline(at)
}

// Unwrap lets http.ResponseController reach flushing and the connection.
func (p *paced) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// discard is a ResponseWriter that keeps nothing.
type discard struct{ h http.Header }

// Header implements http.ResponseWriter.
func (d discard) Header() http.Header { return d.h }

// Write implements http.ResponseWriter.
func (d discard) Write(p []byte) (int, error) { return len(p), nil }

// WriteHeader implements http.ResponseWriter.
func (d discard) WriteHeader(int) {}

// recorder records the status, for the log, and whether an answer has begun.
type recorder struct {
	http.ResponseWriter
	status int
	wrote  bool
	row    *entry // nil until the route is known
}

func noteRoute(w http.ResponseWriter, row *entry) {
	if rec, ok := w.(*recorder); ok {
		rec.row = row
	}
}

// WriteHeader records the status.
func (r *recorder) WriteHeader(status int) {
	if !r.wrote {
		r.status, r.wrote = status, true
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write records that the answer has begun.
func (r *recorder) Write(p []byte) (int, error) {
	if !r.wrote {
		r.status, r.wrote = http.StatusOK, true
	}
	return r.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController reach flushing and deadlines.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
