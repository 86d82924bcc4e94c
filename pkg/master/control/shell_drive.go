package control

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// debounce collects a burst of changes for one step.
	debounce       = 20 * time.Millisecond
	proposeTimeout = 30 * time.Second
	confirmTimeout = 3 * time.Second
	retryFeed      = 200 * time.Millisecond
	// maxEvents is how many answers and commits may wait for a turn.
	maxEvents = 256
)

// lateEnd is how long cancelled orders may take before that is logged.
const lateEnd = 10 * time.Second

// driver runs one loop.
type driver struct {
	*Runtime
	c      Controller
	group  sync.WaitGroup
	events chan func() // are called by the driver's goroutine, which owns the fields below
	slots  chan struct{}

	loop    *Loop
	timer   *time.Timer
	wake    time.Time  // when the timer fires; zero if it is stopped
	watched state.View // has the changes that the loop holds
	cancels map[any]context.CancelFunc
	status  Status
}

func now() dcos.Time { return dcos.TimeOf(time.Now()) }

func (r *Runtime) drive(ctx context.Context, c Controller) {
	d := &driver{
		Runtime: r, c: c, events: make(chan func(), maxEvents), slots: make(chan struct{}, cmp.Or(c.AtOnce, math.MaxInt32)),
		loop: Begin(c, now()), timer: time.NewTimer(c.Every), wake: time.Now().Add(c.Every),
		cancels: map[any]context.CancelFunc{}, status: Status{Name: c.Name},
	}
	if c.Watch != nil {
		d.timer.Stop()
		d.wake = time.Time{}
		d.group.Go(func() { d.follow(ctx) })
	}
	for r.running.Store(c.Name, d.status); d.await(ctx); r.running.Store(c.Name, d.status) {
		d.turn(ctx)
	}
	d.timer.Stop()
	late := time.AfterFunc(lateEnd, func() {
		r.Log.Warn("an order of a controller does not end; until it does, this master cannot start its controllers again", "controller", c.Name)
	})
	d.group.Wait()
	late.Stop()
	r.running.Delete(c.Name)
	if c.End != nil {
		c.End()
	}
}

// await waits until the loop is ready, and reports whether ctx goes on.
func (d *driver) await(ctx context.Context) bool {
	for !d.loop.Ready() && ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case f := <-d.events:
			f()
		case <-d.c.Bell:
			d.loop.Call(d.c.Urgent)
		case <-d.timer.C:
			d.loop.Due()
			d.wake = time.Time{}
			d.wakeIn(coarse.Round(d.c.Every))
		}
	}
	for range len(d.events) { // so that they share a turn
		(<-d.events)()
	}
	return ctx.Err() == nil
}

func (d *driver) wakeIn(wait time.Duration) {
	if at := time.Now().Add(wait); wait != 0 && (d.wake.IsZero() || at.Before(d.wake)) {
		d.wake = at
		d.timer.Reset(wait)
	}
}

func (d *driver) post(ctx context.Context, f func()) {
	select {
	case d.events <- f:
	case <-ctx.Done():
	}
}

func (d *driver) turn(ctx context.Context) {
	v, began := d.Feed.View(), time.Now()
	if d.watched != (state.View{}) && d.watched.Index() > v.Index() {
		v = d.watched
	} else {
		d.watched = state.View{} // it would pin old rows
	}
	p := d.loop.Turn(v, now())
	d.status.Turns++
	d.status.Took += time.Since(began)
	d.log(p)
	d.wakeIn(p.Wake)
	for _, key := range p.Cancels {
		if cancel := d.cancels[key]; cancel != nil {
			cancel()
		}
	}
	for _, o := range p.Orders {
		d.start(ctx, o)
	}
	d.status.Orders = len(d.cancels)
	for _, one := range p.Proposals {
		limited, cancel := context.WithTimeout(ctx, cmp.Or(one.Within, proposeTimeout))
		res, err := d.Proposer.Propose(limited, state.Origin{}, one.Commands...)
		cancel()
		d.loop.Done(one, res, err)
	}
}

func (d *driver) log(p Plan) {
	for _, n := range p.Notes {
		if n.Warning {
			d.Log.Warn(n.Text, n.Args...)
		} else {
			d.Log.Info(n.Text, n.Args...)
		}
	}
	if p.Err == nil {
		return
	}
	if p.Err.Error() != d.status.Failure { // a lasting error, such as a full disk, is logged once
		d.Log.Warn("a controller has failed, and will try again", "controller", d.c.Name, "err", p.Err)
	}
	d.status.Failures++
	d.status.Failure, d.status.FailedAt = p.Err.Error(), time.Now()
}

func (d *driver) start(term context.Context, o Order) {
	ctx, cancel := context.WithCancel(term)
	d.cancels[o.Key] = cancel
	d.group.Go(func() {
		defer cancel()
		var result Step
		d.slots <- struct{}{}
		if term.Err() == nil && (!o.Confirm || d.confirmed(ctx)) {
			result = o.Do(ctx, d.Feed.View())
		}
		<-d.slots
		d.post(term, func() {
			delete(d.cancels, o.Key)
			d.loop.Answer(o.Key, result)
		})
	})
}

func (d *driver) confirmed(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	_, err := d.Feed.Read(ctx)
	return err == nil && d.Leads()
}

// follow passes on the commits that the controller watches. If the feed breaks, it starts again
// from a new view.
func (d *driver) follow(ctx context.Context) {
	changed := func(v state.View, changes []state.Change, reset bool) {
		d.post(ctx, func() {
			d.watched = v
			d.loop.Changed(changes, reset)
			d.wakeIn(debounce)
		})
	}
	for ; ctx.Err() == nil; sleep.For(ctx, retryFeed) {
		v, err := d.Feed.Read(ctx)
		if err != nil {
			continue
		}
		commits, err := d.Feed.Watch(ctx, v.Index())
		if err != nil {
			continue
		}
		changed(v, nil, true)
		for c, err := range commits {
			if err != nil {
				break
			}
			if changes, due := d.c.Watch(c); due {
				changed(c.View, changes, false)
			}
		}
	}
}
