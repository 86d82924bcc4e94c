package framework

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config holds the dependencies of a Server. All are required.
type Config struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Lead waits until this master leads and has applied an entry of its own term. The
	// context that it returns ends with that leadership.
	Lead func(ctx context.Context) (context.Context, error)
	// Options returns the options of a Core with the given ID.
	Options func(id string) Options
	// ToExecutor and Share perform the effects of these names. They must not block.
	ToExecutor func(container dcos.TaskID, data []byte)
	Share      func(*share.Room)
	Log        *slog.Logger
}

const (
	// startWait is how long a call waits for Run to notice that this master leads.
	startWait = 2 * time.Second
	// retryPause is the pause before the state is read again after a failure.
	retryPause = 100 * time.Millisecond
	// requestBuffer is how many calls and reports wait for the loop, messageBuffer how many
	// messages of executors.
	requestBuffer = 1024
	messageBuffer = 64
)

// Server runs a Core while this master leads and frameworks exist. Its methods return
// dcos.NotLeader or dcos.ErrUnavailable on other masters.
type Server struct {
	cfg      Config
	tickets  atomic.Uint64
	messages chan FromExecutor
	demand   atomic.Pointer[share.Demand] // the newest
	wanted   chan struct{}                // signals a new demand

	mu      sync.Mutex
	current *term         // guarded by mu; nil while this master does not lead
	began   chan struct{} // guarded by mu; closed and replaced when a term begins
}

// NewServer returns a server that does nothing until Run, which may be called once.
func NewServer(cfg Config) *Server {
	return &Server{cfg: cfg, messages: make(chan FromExecutor, messageBuffer), wanted: make(chan struct{}, 1), began: make(chan struct{})}
}

// Run serves frameworks whenever this master leads. It returns nil when ctx ends. End it before
// the HTTP server, or frameworks without a failover timeout are taken to have left.
func (s *Server) Run(ctx context.Context) error {
	var totals Counters
	return control.EachTerm(ctx, s.cfg.Lead, func(leading context.Context) {
		t := newTerm(s, &totals)
		s.setTerm(t)
		err := t.run(leading)
		s.setTerm(nil)
		if leading.Err() == nil {
			s.cfg.Log.Warn("frameworks must subscribe again", "cause", err)
		}
	})
}

func (s *Server) setTerm(t *term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current = t; t != nil {
		close(s.began)
		s.began = make(chan struct{})
	}
}

// term returns the present term. It waits a moment for one.
func (s *Server) term(ctx context.Context) (*term, error) {
	for {
		s.mu.Lock()
		t, began := s.current, s.began
		s.mu.Unlock()
		if t != nil {
			return t, nil
		}
		select {
		case <-began:
		case <-time.After(startWait):
			return nil, dcos.NotLeader{}
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", dcos.ErrUnavailable, ctx.Err())
		}
	}
}

// Subscribe opens a stream, which the caller must close. A subscription that is refused for what
// it says gets a stream too, with an ERROR as its only event.
func (s *Server) Subscribe(ctx context.Context, who auth.Principal, call *schedulerpb.Call_Subscribe, relayed bool) (*Stream, error) {
	t, err := s.term(ctx)
	if err != nil {
		return nil, err
	}
	st := &Stream{ID: StreamID(newUUID()), term: t, ready: make(chan struct{}, 1), over: make(chan struct{})}
	ticket := Ticket(s.tickets.Add(1))
	if err := t.ask(ctx, request{ticket: ticket, stream: st, event: Subscribed{ticket, st.ID, who, call, relayed}}); err != nil {
		st.Close()
		return nil, err
	}
	return st, nil
}

// Call returns once a call has its place in the order of the framework's calls. TEARDOWN and
// UPDATE_FRAMEWORK return once they are committed.
func (s *Server) Call(ctx context.Context, who auth.Principal, stream StreamID, call *schedulerpb.Call) error {
	t, err := s.term(ctx)
	if err != nil {
		return err
	}
	ticket := Ticket(s.tickets.Add(1))
	return t.ask(ctx, request{ticket: ticket, event: Called{ticket, stream, who, call}})
}

// FromExecutor passes on a message of the executor in a container. It never blocks: a message
// that finds too many others waiting is dropped.
func (s *Server) FromExecutor(container dcos.TaskID, data []byte) {
	select {
	case s.messages <- FromExecutor{container, data}:
	default:
	}
}

// Want passes on what the built-in scheduler waits for. It never blocks.
func (s *Server) Want(d share.Demand) {
	s.demand.Store(&d)
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

// Snapshot returns what only the leader knows about frameworks.
// The context bounds only the wait for this master to lead.
func (s *Server) Snapshot(ctx context.Context) (Snapshot, error) {
	var out Snapshot
	if err := s.look(ctx, func(t *term) {
		if out.Totals = *t.totals; t.core != nil {
			out = t.core.Snapshot()
		}
	}); err != nil {
		return Snapshot{}, err
	}
	return out, nil
}

// Inspect lets f read the allocator, and holds up all frameworks meanwhile. While no framework
// exists there is no allocator, and f is not called.
func (s *Server) Inspect(ctx context.Context, f func(*offer.Core)) error {
	return s.look(ctx, func(t *term) {
		if t.core != nil {
			f(t.core.Offers())
		}
	})
}

// WhyOffers says in sentences why a framework is not offered more, and what it does with its offers.
func (s *Server) WhyOffers(ctx context.Context, id dcos.FrameworkID) ([]string, error) {
	var why []string
	if err := s.look(ctx, func(t *term) {
		if t.core != nil {
			why = t.core.Offers().Why(t.now(), id)
		}
	}); err != nil {
		return nil, err
	}
	return why, nil
}

// look runs f on the loop. Once it has returned, f does not run any more.
func (s *Server) look(ctx context.Context, f func(*term)) error {
	t, err := s.term(ctx)
	if err != nil {
		return err
	}
	return t.ask(context.WithoutCancel(ctx), request{look: f})
}

// newUUID returns a random UUID as text.
func newUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
