package scheduler

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// Leadership tells the scheduler when this master leads.
type Leadership interface {
	// Lead waits until this master leads and has applied an entry of its own
	// term. The returned context ends when leadership is lost or ctx ends. Lead
	// returns ctx's error if that ends first.
	Lead(ctx context.Context) (context.Context, error)
}

const (
	// debounce is how long after a turn the changes of a burst are collected for the
	// next one. A change that comes later does not wait.
	debounce = 2 * time.Millisecond
	// maxPending is how many changes are kept while a batch is in flight. If
	// there are more, starting again from a view is cheaper.
	maxPending = 200_000
	// feedBuffer is how many commits may wait for the loop.
	feedBuffer = 64
	// proposeTimeout is how long to wait for a batch. After that its outcome is
	// unknown.
	proposeTimeout = 30 * time.Second
	// retryFeed is the pause before a broken feed is opened again.
	retryFeed = 100 * time.Millisecond
)

// Scheduler runs a Core while this master leads.
type Scheduler struct {
	// Turned, if it is set before Run, is told how long each turn has taken.
	Turned func(took time.Duration)

	proposer state.Proposer
	feed     state.Feed
	lead     Leadership
	log      *slog.Logger
	served   chan []table.Use
	rooms    rooms
}

// NewScheduler returns a scheduler. It does nothing until Run is called.
func NewScheduler(p state.Proposer, f state.Feed, l Leadership, log *slog.Logger) *Scheduler {
	return &Scheduler{proposer: p, feed: f, lead: l, log: log, served: make(chan []table.Use, reportBuffer), rooms: rooms{ready: make(chan struct{}, 1)}}
}

// Run schedules whenever this master leads. It returns nil when ctx ends.
func (s *Scheduler) Run(ctx context.Context) error {
	return control.EachTerm(ctx, s.lead.Lead, func(term context.Context) {
		s.log.Info("scheduler started: this master leads")
		for term.Err() == nil {
			err := s.watchState(term)
			if term.Err() != nil {
				break
			}
			s.log.Warn("scheduler starts again from the current state", "cause", err)
			sleep.For(term, retryFeed)
		}
		s.log.Info("scheduler stopped: this master no longer leads")
	})
}

// errBehind ends a follow that has too many changes to catch up with.
var errBehind = errors.New("too many changes at once")

// watchState reads the state and schedules until the context ends or the feed breaks.
func (s *Scheduler) watchState(ctx context.Context) error {
	s.catchUp(ctx)
	// This is a linearizable read, so the view has everything that was acknowledged
	// under earlier leaders.
	v, err := s.feed.Read(ctx)
	if err != nil {
		return fmt.Errorf("read the state: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g, ctx := errgroup.WithContext(ctx) // if one goroutine ends, all do
	commits, err := s.feed.Watch(ctx, v.Index())
	if err != nil {
		return fmt.Errorf("watch the state: %w", err)
	}
	s.dropReports()
	l := &loop{s: s, core: New(), begun: time.Now(), view: v, commits: make(chan state.Commit, feedBuffer), done: make(chan outcome, 1), group: g}
	s.rooms.pass(l.core, true)
	g.Go(func() error { return pump(ctx, commits, l.commits) })
	g.Go(func() error { return s.keepTime(ctx) })
	g.Go(func() error { return l.run(ctx) })
	return g.Wait()
}

// pump sends commits to the loop until the feed or the context ends.
func pump(ctx context.Context, from iter.Seq2[state.Commit, error], to chan<- state.Commit) error {
	for c, err := range from {
		if err != nil {
			return fmt.Errorf("watch the state: %w", err)
		}
		select {
		case to <- c:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return errors.New("the feed of changes has ended")
}

type outcome struct {
	res state.Result
	err error
}

// loop runs the core during one follow.
type loop struct {
	s       *Scheduler
	core    *Core
	begun   time.Time
	view    state.View
	pending []state.Change
	commits chan state.Commit
	done    chan outcome // of the batch in flight
	group   *errgroup.Group
}

func (l *loop) run(ctx context.Context) error {
	timer := time.NewTimer(0) // for the first turn
	defer timer.Stop()
	next := time.Now() // when the timer fires, zero if it is stopped
	var turned time.Time
	wakeBy := func(at time.Time) {
		if next.IsZero() || at.Before(next) {
			next = at
			timer.Reset(time.Until(at))
		}
	}
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case c := <-l.commits:
			l.see(c.View)
			l.pending = append(l.pending, c.Changes...)
			if len(l.pending) > maxPending {
				return errBehind
			}
			wakeBy(turned.Add(debounce))
		case use := <-l.s.served:
			l.core.Served(l.now(), l.view, use)
			wakeBy(time.Now().Add(debounce))
		case <-l.s.rooms.ready:
			l.s.rooms.pass(l.core, false)
			wakeBy(time.Now().Add(debounce))
		case o := <-l.done:
			if o.err != nil {
				l.s.log.Warn("scheduler's batch failed", "cause", o.err)
			}
			if !outcomeKnown(o.err) {
				return o.err // start again from a new view
			}
			l.core.Done(l.now(), o.res, o.err)
			// This master has applied the batch. The feed may be behind, and it
			// skips a batch that changed nothing.
			l.see(l.s.feed.View())
			l.answer()
			wakeBy(time.Now())
		case <-timer.C:
			next = time.Time{}
			if at := l.turn(ctx); at != 0 {
				wakeBy(time.Now().Add(at.Sub(l.now())))
			}
			turned = time.Now()
		}
	}
}

// now returns the time of day by a monotonic clock.
func (l *loop) now() dcos.Time { return dcos.TimeOf(l.begun.Add(time.Since(l.begun))) }

// see replaces the view if the new one is newer.
func (l *loop) see(v state.View) {
	if v.Index() > l.view.Index() {
		l.view = v
	}
}

// turn runs the core once and proposes its batch.
func (l *loop) turn(ctx context.Context) (wake dcos.Time) {
	begin := time.Now()
	cmds, wake := l.core.Turn(l.now(), l.view, l.pending)
	if l.s.Turned != nil {
		l.s.Turned(time.Since(begin))
	}
	l.pending = l.pending[:0]
	if len(cmds) == 0 {
		l.answer()
		return wake
	}
	// This goroutine ends with the outcome of the batch, at the latest when the
	// timeout or the context ends.
	l.group.Go(func() error {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		res, err := l.s.proposer.Propose(ctx, state.Origin{}, cmds...)
		l.done <- outcome{res, err} // never blocks: at most one batch is in flight
		return nil
	})
	return 0 // the outcome leads to the next turn
}
