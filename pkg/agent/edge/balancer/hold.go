package balancer

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// Limits of the requests and connections that wait for an app to wake up.
const (
	maxHeldOfApp = 1024
	maxHeld      = 8192
	// heldApart is the time between two of them once it has. A server that has just started
	// may have a short backlog.
	heldApart = time.Millisecond
)

var (
	errAsleep  = errors.New("no instance became ready in time")
	errCrowded = errors.New("too many requests wait for an instance")
)

// demand counts what clients want of a scaled app. It lasts from table to table.
type demand struct {
	arrived  atomic.Uint64
	waiting  atomic.Int64
	backends []*backend // of the last table; requests do not use it
}

// backlog is where requests wait.
type backlog struct {
	held    atomic.Int64
	served  atomic.Pointer[chan struct{}] // closed once the next table is in force
	waiting chan struct{}

	// Requests do not use these.
	demands map[dcos.AppID]*demand
	counted time.Time
}

// Waiting yields when a request has begun to wait for an app that no other waited for. The
// next Status names the app.
func (b *Balancer) Waiting() <-chan struct{} { return b.backlog.waiting }

// announce lets all who wait look at the pools again.
func (h *backlog) announce() {
	if old := h.served.Swap(new(make(chan struct{}))); old != nil {
		close(*old)
	}
}

// take adds the demand since the last call to a status.
func (h *backlog) take(st *table.EdgeStatus) {
	now := time.Now()
	st.Over, h.counted = max(now.Sub(h.counted), 1), now
	for app, d := range h.demands {
		waiting := uint64(d.waiting.Load())
		one := table.Demand{App: app, Arrived: d.arrived.Swap(0), Open: waiting, Waiting: waiting}
		for _, be := range d.backends {
			one.Open += uint64(be.active.Load())
		}
		if one.Arrived+one.Open > 0 {
			st.Demand = append(st.Demand, one)
		}
	}
}

// first makes the first pick of a request or connection. If its app sleeps, it waits for an
// instance until the route's timeout or the end of ctx.
func (c *choice) first(ctx context.Context, h *backlog) error {
	d := c.route.demand
	if d != nil {
		d.arrived.Add(1)
	}
	if c.pick() {
		return nil
	}
	if d == nil || !c.route.pool.Load().wakes {
		return errNoInstance
	}
	place := d.waiting.Add(1)
	defer d.waiting.Add(-1)
	if place == 1 {
		select {
		case h.waiting <- struct{}{}:
		default:
		}
	}
	if place > maxHeldOfApp {
		return errCrowded
	}
	defer h.held.Add(-1)
	if h.held.Add(1) > maxHeld && place > 1 { // a crowd for other apps must not keep this one asleep
		return errCrowded
	}
	ctx, cancel := context.WithTimeout(ctx, c.route.timeout)
	defer cancel()
	return c.wait(ctx, h, time.Duration(place-1)*heldApart)
}

// wait picks a backend, some time after there is one.
func (c *choice) wait(ctx context.Context, h *backlog, after time.Duration) error {
	for {
		next := *h.served.Load() // before the pool, so that no table is missed
		var turn <-chan time.Time
		switch p := c.route.pool.Load(); {
		case len(p.sides[stable])+len(p.sides[canary]) > 0:
			next, turn = nil, time.After(after)
		case !p.wakes:
			return errNoInstance
		}
		select {
		case <-ctx.Done():
			return errAsleep
		case <-next:
		case <-turn:
			if c.pick() {
				return nil
			}
		}
	}
}
