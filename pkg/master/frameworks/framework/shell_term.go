package framework

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// proposeTimeout is how long to wait for a proposal. After that its outcome is unknown.
	proposeTimeout = 30 * time.Second
	// feedBuffer is how many commits may wait for the loop.
	feedBuffer = 64
	// turnAfter is how many inputs that are already waiting share a turn.
	turnAfter = 256
)

// term is one stretch of leadership. Its streams end with it.
type term struct {
	s        *Server
	requests chan request
	over     chan struct{} // closed when the loop has ended
	begun    time.Time

	// The loop owns the rest.
	core    *Core // nil while no framework exists
	totals  *Counters
	streams map[StreamID]*Stream
	waiting map[Ticket]chan<- error
	work    sync.WaitGroup
}

// request is an input of the loop: an event, a function to run, or a failure that ends the term.
type request struct {
	event  Event
	ticket Ticket
	stream *Stream
	look   func(*term)
	fail   error
	answer chan<- error // has room for the answer
}

func newTerm(s *Server, totals *Counters) *term {
	return &term{
		s: s, requests: make(chan request, requestBuffer), over: make(chan struct{}), begun: time.Now(),
		totals: totals, streams: map[StreamID]*Stream{}, waiting: map[Ticket]chan<- error{},
	}
}

// now returns the time of day by a monotonic clock.
func (t *term) now() dcos.Time { return dcos.TimeOf(t.begun.Add(time.Since(t.begun))) }

// post waits until the loop has room for a request, or has ended.
func (t *term) post(r request) {
	select {
	case t.requests <- r:
	case <-t.over:
	}
}

// ask posts a request and waits for its answer.
func (t *term) ask(ctx context.Context, r request) error {
	answer := make(chan error, 1)
	r.answer = answer
	t.post(r)
	select {
	case err := <-answer:
		return err
	case <-t.over:
		return fmt.Errorf("%w: the leader has changed: subscribe again", dcos.ErrUnavailable)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", dcos.ErrUnknown, ctx.Err())
	}
}

// run serves until ctx ends or the outcome of a proposal is unknown.
func (t *term) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		close(t.over)
		for _, st := range t.streams {
			st.end(false)
		}
		t.work.Wait()
	}()
	v, err := t.s.cfg.Feed.Read(ctx)
	if err != nil {
		return fmt.Errorf("read the state: %w", err)
	}
	if anyFramework(v) {
		err = t.follow(ctx, request{})
	}
	// Frameworks come about only here, so without any the state need not be followed.
	for err == nil {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case r := <-t.requests:
			if r.ticket != 0 {
				err = t.follow(ctx, r)
			} else {
				err = t.take(r)
			}
		}
	}
	return err
}

// follow runs a core, beginning with a request, until no framework is left.
func (t *term) follow(ctx context.Context, first request) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	v := t.s.cfg.Feed.View()
	options := t.s.cfg.Options(newUUID())
	options.Totals = t.totals
	t.core = New(t.now(), v, options)
	defer func() {
		t.core = nil
		t.s.cfg.Share(&share.Room{})
	}()
	t.want()
	changes := make(chan Changed, feedBuffer)
	t.work.Go(func() { t.watch(ctx, v.Index(), changes) })
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for err := t.take(first); ; err = t.await(ctx, timer, changes) {
		if err != nil {
			return err
		}
		effects, wake := t.core.Turn(t.now())
		for _, e := range effects {
			t.perform(ctx, e)
		}
		if t.core.Idle() {
			return nil
		}
		if timer.Stop(); wake != 0 {
			timer.Reset(wake.Sub(t.now()))
		}
	}
}

// await gives the core the next input, and those that are waiting behind it.
func (t *term) await(ctx context.Context, timer *time.Timer, changes <-chan Changed) (err error) {
	for range turnAfter {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
		case c := <-changes:
			t.core.Handle(t.now(), c)
		case <-t.s.wanted:
			t.want()
		case m := <-t.s.messages:
			t.core.Handle(t.now(), m)
		case r := <-t.requests:
			err = t.take(r)
		}
		if err != nil || len(changes)+len(t.requests) == 0 {
			break
		}
	}
	return err
}

func (t *term) want() {
	if d := t.s.demand.Load(); d != nil {
		t.core.Handle(t.now(), Wanted{*d})
	}
}

func (t *term) take(r request) error {
	if r.look != nil {
		r.look(t)
		r.answer <- nil
	}
	if r.ticket != 0 {
		t.waiting[r.ticket] = r.answer
	}
	if r.stream != nil {
		t.streams[r.stream.ID] = r.stream
	}
	if c, ok := r.event.(Closed); ok {
		delete(t.streams, c.Stream)
	}
	if r.event != nil && t.core != nil {
		t.core.Handle(t.now(), r.event)
	}
	return r.fail
}

func (t *term) perform(ctx context.Context, effect Effect) {
	switch e := effect.(type) {
	case Answer:
		t.waiting[e.Ticket] <- e.Err
		delete(t.waiting, e.Ticket)
	case Send:
		if st := t.streams[e.Stream]; st != nil {
			st.add(e)
		}
	case Close:
		if st := t.streams[e.Stream]; st != nil {
			st.end(e.Discard)
		}
	case Propose:
		t.work.Go(func() { t.propose(ctx, e) })
	case ToExecutor:
		t.s.cfg.ToExecutor(e.Container, e.Data)
	case Share:
		t.s.cfg.Share(e.Room)
	case Note:
		t.s.cfg.Log.Info(e.Text, "framework", e.Framework)
	}
}

func (t *term) propose(ctx context.Context, p Propose) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	res, err := t.s.cfg.Proposer.Propose(ctx, state.Origin{Principal: p.Principal}, p.Commands...)
	if errors.Is(err, dcos.ErrUnknown) || errors.Is(err, dcos.NotLeader{}) || err != nil && ctx.Err() != nil {
		t.post(request{fail: err})
		return
	}
	t.post(request{event: Done{p.Ticket, t.s.cfg.Feed.View(), res, err}})
}

// watch sends the changes after an index until ctx ends. If the feed has dropped some, it sends a
// reset and goes on from there.
func (t *term) watch(ctx context.Context, from dcos.Index, to chan<- Changed) {
	send := func(c Changed) {
		select {
		case to <- c:
		case <-ctx.Done():
		}
	}
	for {
		if commits, err := t.s.cfg.Feed.Watch(ctx, from); err == nil {
			for c, err := range commits {
				if err != nil {
					break
				}
				send(Changed{View: c.View, Changes: c.Changes})
			}
		}
		if !sleep.For(ctx, retryPause) {
			return
		}
		v := t.s.cfg.Feed.View()
		send(Changed{View: v, Reset: true})
		from = v.Index()
	}
}
