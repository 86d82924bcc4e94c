package pool

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Config configures a Provisioner.
type Config struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Lead waits until this master leads. The context that it returns ends with the term.
	Lead func(context.Context) (context.Context, error)
	// Open returns the provider of a pool. It makes no request.
	Open func(cloud.Config) (cloud.Provider, error)
	// Secret returns the value of a stored secret.
	Secret func(state.View, dcos.SecretID) ([]byte, error)
	// UserData returns what the machine of a rental is started with.
	UserData func(state.View, *dcos.Pool, *dcos.Rental) (string, error)
	// Seen, if set, gets the view of each turn before its calls are made.
	Seen func(state.View)
	Log  *slog.Logger
}

const (
	// debounce is the least time between two turns for changes of the state.
	debounce       = 25 * time.Millisecond
	proposeTimeout = 30 * time.Second
	retryFeed      = 200 * time.Millisecond
)

// Provisioner runs a Core while this master leads.
type Provisioner struct{ c Config }

// NewProvisioner returns a provisioner that does nothing until Run.
func NewProvisioner(c Config) *Provisioner { return &Provisioner{c} }

// Run works whenever this master leads. It returns nil when ctx ends.
func (k *Provisioner) Run(ctx context.Context) error {
	for {
		term, err := k.c.Lead(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("wait for leadership: %w", err)
		}
		l := &loop{Provisioner: k, core: New(), changed: make(chan struct{}, 1), answers: make(chan Answer), sessions: map[string]*session{}}
		l.group.Go(func() { l.follow(term) }) // until the term ends, like the calls
		l.run(term)
		l.group.Wait()
		sleep.For(ctx, debounce)
	}
}

func now() dcos.Time { return dcos.TimeOf(time.Now()) }

// loop runs the core during one term.
type loop struct {
	*Provisioner
	core     *Core
	group    sync.WaitGroup
	changed  chan struct{}
	answers  chan Answer
	sessions map[string]*session // by pool
	failing  bool                // the last proposal has failed
}

// follow signals changes of the state while there are pools. The first signal comes only once
// this master has all that earlier leaders wrote.
func (l *loop) follow(ctx context.Context) {
	signal := func(v state.View) {
		if v.HasPools() {
			select {
			case l.changed <- struct{}{}:
			default:
			}
		}
	}
	for ; ctx.Err() == nil; sleep.For(ctx, retryFeed) {
		v, err := l.c.Feed.Read(ctx)
		if err != nil {
			continue
		}
		commits, err := l.c.Feed.Watch(ctx, v.Index())
		if err != nil {
			continue
		}
		signal(v)
		for c, err := range commits {
			if err != nil {
				break
			}
			signal(c.View)
		}
	}
}

func (l *loop) run(ctx context.Context) {
	var later <-chan time.Time
	for {
		select {
		case <-ctx.Done():
		case <-l.changed:
			sleep.For(ctx, debounce)
		case a := <-l.answers:
			l.core.Answer(now(), a)
		case <-later:
		}
		if ctx.Err() != nil {
			return
		}
		if wake := l.turns(ctx); wake == 0 {
			later = nil
		} else {
			later = time.After(min(wake.Sub(now()), longestSleep))
		}
	}
}

// turns runs the core until it has nothing to propose, and returns when it wants the next turn.
func (l *loop) turns(ctx context.Context) dcos.Time {
	for ctx.Err() == nil {
		l.collect()
		v := l.c.Feed.View()
		if l.c.Seen != nil {
			l.c.Seen(v)
		}
		p := l.core.Turn(now(), v)
		l.call(ctx, v, p.Calls)
		if len(p.Commands) == 0 {
			return p.Wake
		}
		l.propose(ctx, p)
	}
	return 0
}

// collect gives the core all answers that wait, so that they share a proposal.
func (l *loop) collect() {
	for {
		select {
		case a := <-l.answers:
			l.core.Answer(now(), a)
		default:
			return
		}
	}
}

func (l *loop) propose(term context.Context, p Plan) {
	ctx, cancel := context.WithTimeout(term, proposeTimeout)
	defer cancel()
	res, err := l.c.Proposer.Propose(ctx, state.Origin{}, p.Commands...)
	if err != nil && !l.failing && term.Err() == nil {
		l.c.Log.Warn("cannot record changes of pools yet", "err", err)
	}
	l.failing = err != nil
	for _, n := range l.core.Done(now(), res, err) {
		level := slog.LevelInfo
		if n.Trouble {
			level = slog.LevelWarn
		}
		l.c.Log.Log(term, level, n.Event, "pool", n.Pool, "machine", n.Machine, "why", n.Why)
	}
}

// call starts a goroutine for each call. It ends with the call's deadline or with the term.
func (l *loop) call(ctx context.Context, v state.View, calls []Call) {
	maps.DeleteFunc(l.sessions, func(name string, s *session) bool {
		p, ok := v.Pool(name)
		return !ok || p != s.pool || loginOf(v, p) != s.secret
	})
	for _, c := range calls {
		s := l.sessions[c.Pool.Name]
		if s == nil {
			s = &session{pool: c.Pool, secret: loginOf(v, c.Pool)}
			l.sessions[c.Pool.Name] = s
		}
		l.group.Go(func() {
			a := l.perform(ctx, v, s, c)
			select {
			case l.answers <- a:
			case <-ctx.Done():
			}
		})
	}
}
