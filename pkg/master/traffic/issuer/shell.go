package issuer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures an Issuer.
type Config struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Lead waits until this master leads. The context that it returns ends with the term.
	Lead func(context.Context) (context.Context, error)
	// Standings returns what the connected edges last reported.
	Standings func() map[dcos.NodeID]table.Standing
	// Seal and Open encrypt and decrypt keys.
	Seal, Open func([]byte) ([]byte, error)
	// Refuse returns the addresses that no CA and no host may have.
	Refuse func() []netip.AddrPort
	Log    *slog.Logger
}

const (
	// debounce collects a burst of changes for one turn.
	debounce       = 20 * time.Millisecond
	proposeTimeout = 30 * time.Second
	retryPause     = time.Second
	// longestSleep bounds a wait, since timers do not follow a clock that is set.
	longestSleep = time.Hour
	// maxPending is how many changes are kept during a proposal. Beyond that, reading the view
	// again is cheaper.
	maxPending = 10_000
)

// Issuer keeps the certificates of routes while this master leads.
type Issuer struct {
	c         Config
	look      func(ctx context.Context, host string, ch dcos.Challenge) (sighting, string)
	transport func(*dcos.Issuer) http.RoundTripper
	// reading is held while the CA's directory is read. The library does that under a
	// lock that no context ends.
	reading chan struct{}
}

// New returns an issuer that does nothing until Run.
func New(c Config) *Issuer {
	dial := outbound.Dialer(c.Refuse).DialContext
	return &Issuer{
		c: c, look: newLookout(dial).look, reading: make(chan struct{}, 1),
		transport: func(ca *dcos.Issuer) http.RoundTripper { return transportTo(ca, dial) },
	}
}

// Run works whenever this master leads. It returns nil when ctx ends.
func (s *Issuer) Run(ctx context.Context) error {
	for {
		term, err := s.c.Lead(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("wait for leadership: %w", err)
		}
		l := &loop{Issuer: s, core: newCore(), wake: make(chan struct{}, 1), cancels: map[string]context.CancelFunc{}}
		l.group.Go(func() { l.follow(term) }) // until the term ends, like the jobs
		l.run(term)
		l.group.Wait()
		sleep.For(ctx, debounce)
	}
}

func now() dcos.Time { return dcos.TimeOf(time.Now()) }

// loop runs the core during one term.
type loop struct {
	*Issuer
	core    *core
	group   sync.WaitGroup
	wake    chan struct{}
	cancels map[string]context.CancelFunc // of the running jobs
	// route leads to the CA of the agreement with the index routeOf.
	route   http.RoundTripper
	routeOf dcos.Index

	mu    sync.Mutex
	inbox inbox // guarded by mu
}

// inbox is what has happened since the last turn.
type inbox struct {
	view     state.View // includes the changes
	reset    bool
	changes  []state.Change
	outcomes []*outcome
}

func (l *loop) post(add func(*inbox)) {
	l.mu.Lock()
	add(&l.inbox)
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// follow posts the changes that matter. If the feed breaks, it starts again from a new view.
func (l *loop) follow(ctx context.Context) {
	for ; ctx.Err() == nil; sleep.For(ctx, retryPause) {
		v, err := l.c.Feed.Read(ctx) // has all that earlier leaders wrote
		if err != nil {
			continue
		}
		commits, err := l.c.Feed.Watch(ctx, v.Index())
		if err != nil {
			continue
		}
		l.post(func(in *inbox) { in.view, in.reset, in.changes = v, true, nil })
		for c, err := range commits {
			if err != nil {
				break
			}
			l.postChanges(c)
		}
	}
}

func (l *loop) postChanges(c state.Commit) {
	var changes []state.Change
	for _, ch := range c.Changes {
		if matters(ch) {
			changes = append(changes, state.Change{Table: ch.Table, Key: ch.Key})
		}
	}
	if len(changes) == 0 {
		return
	}
	l.post(func(in *inbox) {
		if in.view, in.changes = c.View, append(in.changes, changes...); len(in.changes) > maxPending {
			in.reset, in.changes = true, nil
		}
	})
}

func (l *loop) run(ctx context.Context) {
	var later <-chan time.Time
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		case <-later:
		}
		if sleep.For(ctx, debounce); ctx.Err() != nil {
			return
		}
		p, v := l.decide()
		l.startJobs(ctx, p)
		err := l.write(ctx, p, v)
		if err != nil && !failing && ctx.Err() == nil {
			l.c.Log.Warn("cannot record certificates yet", "err", err)
		}
		switch failing = err != nil; {
		case failing:
			later = time.After(retryPause)
		case p.wake != 0:
			later = time.After(min(p.wake.Sub(now()), longestSleep))
		default:
			later = nil
		}
	}
}

// decide empties the inbox into the core and gives it a turn.
func (l *loop) decide() (plan, state.View) {
	l.mu.Lock()
	in := l.inbox
	l.inbox = inbox{} // a view that is kept would pin old rows
	l.mu.Unlock()
	v := l.c.Feed.View() // has this loop's proposals, which the feed may not have brought yet
	if in.view != (state.View{}) && in.view.Index() > v.Index() {
		v = in.view
	}
	if in.reset {
		l.core.reset(v)
	} else {
		l.core.changed(v, in.changes)
	}
	for _, o := range in.outcomes {
		l.cancels[o.job.name]()
		delete(l.cancels, o.job.name)
		l.core.end(o)
	}
	return l.core.turn(v, now()), v
}

func (l *loop) startJobs(ctx context.Context, p plan) {
	for _, name := range p.cancel {
		l.cancels[name]()
	}
	for _, j := range p.start {
		if l.route == nil || l.routeOf != j.ca.Agreed {
			l.route, l.routeOf = l.transport(j.ca), j.ca.Agreed
		}
		ctx, cancel := context.WithTimeout(ctx, jobTimeout)
		l.cancels[j.name] = cancel
		route := l.route
		l.group.Go(func() {
			o := l.do(ctx, j, route)
			l.post(func(in *inbox) { in.outcomes = append(in.outcomes, o) })
		})
	}
}

// write proposes the rows of a plan.
func (l *loop) write(ctx context.Context, p plan, v state.View) error {
	var cmds []state.Command
	var errs []error
	if p.root {
		root, err := l.found(v)
		if errs = append(errs, err); err == nil {
			cmds = append(cmds, state.PutIssuer{Issuer: root})
		}
	}
	if p.issuer != nil {
		cmds = append(cmds, state.PutIssuer{Issuer: *p.issuer})
	}
	minted, err := l.mint(v, p.mint)
	errs = append(errs, err)
	if p.keep.Put = append(p.keep.Put, minted...); len(p.keep.Put)+len(p.keep.Forget) > 0 {
		cmds = append(cmds, p.keep)
	}
	if len(cmds) == 0 {
		return errors.Join(errs...)
	}
	res, err := l.propose(ctx, cmds...)
	errs = append(errs, err)
	for _, item := range res.Items {
		for _, err := range append([]error{item.Err}, item.Errs...) {
			if !errors.Is(err, dcos.ErrConflict) { // the change that came first leads to another turn
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

func (s *Issuer) propose(ctx context.Context, cmds ...state.Command) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return s.c.Proposer.Propose(ctx, state.Origin{}, cmds...)
}
