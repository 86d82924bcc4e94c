package mover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/mirror"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

const (
	// A copy has caught up after a pass that is this short, or hardly shorter than the one before.
	shortPass = time.Second
	// keepUpEvery is the pause between the passes of a copy that waits for its task to stop.
	keepUpEvery = 15 * time.Second
	retryAfter  = time.Second
)

// fetch copies one volume to this node, in a goroutine that lasts as long as its lease.
type fetch struct {
	lease
	wire.VolumeCopy
	m     *Mover
	wake  chan struct{} // receives when the round changes
	over  chan struct{}
	bytes atomic.Int64

	mu     sync.Mutex
	order  wire.CopyOrder  // guarded by mu
	report wire.CopyReport // guarded by mu: about the round of order

	// Only the goroutine uses these.
	target *mirror.Target // nil without a connection
	hangUp func()
	took   time.Duration // the last pass on this connection
}

// Fetch begins or continues to copy the volumes of an order to this node, and says at once how far
// that has come.
func (m *Mover) Fetch(ctx context.Context, o wire.CopyOrder) (wire.CopyReport, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fetches == nil {
		m.fetches = make(map[dcos.VolumeID]*fetch)
	}
	all := wire.CopyReport{Done: len(o.Volumes) > 0}
	for _, c := range o.Volumes {
		if _, gone := m.destroyed.Load(c.Copy); gone { // restored masters may still drive its move
			return wire.CopyReport{Trouble: "the copy was destroyed", Fatal: true}, nil
		}
		f := m.fetches[c.Copy]
		if f == nil {
			f = &fetch{lease: newLease(ctx), VolumeCopy: c, m: m, order: o, wake: make(chan struct{}, 1), over: make(chan struct{})}
			m.fetches[c.Copy] = f
			go f.run()
		}
		r, err := f.renew(o)
		if err != nil {
			return wire.CopyReport{}, err
		}
		all.Ahead = all.Ahead || r.Ahead
		if all.Done, all.Bytes = all.Done && r.Done, all.Bytes+f.bytes.Load(); !all.Fatal {
			all.Trouble, all.Fatal = cmp.Or(r.Trouble, all.Trouble), r.Fatal
		}
	}
	return all, nil
}

func (f *fetch) renew(o wire.CopyOrder) (wire.CopyReport, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case o.Round < f.order.Round:
		return wire.CopyReport{}, errStale
	case o.Round > f.order.Round:
		f.report = wire.CopyReport{}
		select {
		case f.wake <- struct{}{}:
		default:
		}
	}
	f.order = o
	f.timer.Reset(orderLasts)
	return f.report, nil
}

// note records a report, unless the next round has begun.
func (f *fetch) note(round uint64, r wire.CopyReport) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if round == f.order.Round && f.ctx.Err() == nil {
		f.report = r
	}
}

func (f *fetch) run() {
	defer close(f.over)
	for f.ctx.Err() == nil {
		f.mu.Lock()
		o := f.order
		f.mu.Unlock()
		done, err := f.pass(o)
		r := wire.CopyReport{Done: done}
		if err != nil {
			ahead := errors.Is(err, dcos.ErrConflict)
			r = wire.CopyReport{Trouble: err.Error(), Fatal: !errors.Is(err, dcos.ErrUnavailable) && !ahead, Ahead: ahead}
			f.disconnect()
		}
		f.note(o.Round, r)
		var again <-chan time.Time
		switch {
		case r.Fatal || r.Done && o.Last:
		case err != nil:
			again = time.After(retryAfter)
		case done:
			again = time.After(keepUpEvery)
		default:
			continue
		}
		select {
		case <-again:
		case <-f.wake:
		case <-f.ctx.Done():
		}
	}
	f.disconnect()
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	delete(f.m.fetches, f.Copy)
}

// pass copies what has changed, and reports whether the round's work is done.
func (f *fetch) pass(o wire.CopyOrder) (done bool, err error) {
	if f.target == nil { // the epoch is below that of any task, so a volume that one has had is refused
		if _, err := f.m.AttachOn(f.Disk, f.Copy, 0, f.Bytes, ""); err != nil {
			return false, err
		}
	}
	sealed, err := f.m.Sealed(f.Copy)
	switch {
	case err != nil:
		return false, err
	case sealed > o.Round:
		return false, errStale
	case sealed == o.Round:
		return true, nil
	}
	if f.target == nil {
		if err := f.connect(o); err != nil {
			return false, err
		}
		f.note(o.Round, wire.CopyReport{})
	}
	if sealed != 0 { // restored masters must not take it for complete while it changes
		if err := f.m.Seal(f.Copy, 0, ""); err != nil {
			return false, err
		}
	}
	began, before := time.Now(), f.took
	if err := f.target.Pass(f.ctx, o.Last); err != nil {
		return false, err
	}
	if f.took = time.Since(began); o.Last {
		f.disconnect()
		if err := f.m.NoteMoved(f.Copy, o.Epoch); err != nil {
			return false, err
		}
		return true, f.m.Seal(f.Copy, o.Round, o.Instance)
	}
	return f.took < shortPass || before > 0 && f.took > before*3/4, nil
}

func (f *fetch) connect(o wire.CopyOrder) error {
	dir, err := f.m.Find(f.Copy)
	if err != nil {
		return err
	}
	c, err := f.m.Dial(f.ctx, o.From, o.Addr)
	if err != nil {
		return fmt.Errorf("%w: cannot reach the source at %s, a port that must be open between agents: %w", dcos.ErrUnavailable, o.Addr, err)
	}
	ctx, hangUp := context.WithCancel(f.ctx)
	context.AfterFunc(ctx, func() { _ = c.Close() }) // nothing that was sent matters any more
	if err := greet(c, f.Volume); err != nil {
		hangUp()
		return fmt.Errorf("%w: the source does not hand out the volume yet: %w", dcos.ErrUnavailable, err)
	}
	f.bytes.Store(0)
	f.target, f.hangUp, f.took = mirror.NewTarget(c, dir, f.Bytes, &f.bytes), hangUp, 0
	return nil
}

func greet(c net.Conn, id dcos.VolumeID) error {
	if err := c.SetDeadline(time.Now().Add(greetTimeout)); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(c, "%q\n", id); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 1))
	return cmp.Or(err, c.SetDeadline(time.Time{}))
}

func (f *fetch) disconnect() {
	if f.target != nil {
		f.hangUp()
		f.target = nil
	}
}
