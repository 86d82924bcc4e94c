// Package mover is an agent's part in moving volumes: it lets the one node that the leader names
// read a volume, and fetches the volumes that move to its own node.
//
// It works only while the leader repeats its orders, and keeps nothing but the copies. A copy that
// it has reported as complete changes only in a later round, even after a restart. It never
// changes a source, and does not decide when a task stops or which copy counts.
package mover

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/mirror"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

const (
	orderLasts   = time.Minute // long enough for an election
	greetTimeout = 10 * time.Second
)

// Mover is safe for concurrent use. Its exported fields must be set, and must not change.
type Mover struct {
	*sandbox.Volumes
	// Dial connects to the Serve of a node, and makes sure that it is that node.
	Dial func(ctx context.Context, node dcos.NodeID, addr string) (net.Conn, error)
	// Users reports whether a task that owns a volume, or borrows it, may still run.
	Users func(ctx context.Context, id dcos.VolumeID) (owned, borrowed bool, err error)

	mu        sync.Mutex
	grants    map[dcos.VolumeID]*grant // guarded by mu
	fetches   map[dcos.VolumeID]*fetch // guarded by mu: by the id of the copy
	destroyed sync.Map                 // ids that no delayed order may bring back
}

// lease ends its work unless the leader renews it.
type lease struct {
	ctx   context.Context
	end   context.CancelFunc
	timer *time.Timer
}

func newLease(ctx context.Context) lease {
	ctx, end := context.WithCancel(context.WithoutCancel(ctx))
	return lease{ctx, end, time.AfterFunc(orderLasts, end)}
}

// grant lets a node read a volume.
type grant struct {
	lease
	wire.VolumeCopy
	round uint64
	to    dcos.NodeID
}

var errStale = fmt.Errorf("%w: the move has gone on since this order", dcos.ErrConflict)

// Send lets the target of an order read its volumes, and nobody else.
func (m *Mover) Send(ctx context.Context, o wire.CopyOrder) (r wire.CopyReport, err error) {
	for _, c := range o.Volumes {
		if _, err := m.Find(c.Volume); err != nil { // not fatal: the copy may be all that is left
			return wire.CopyReport{Trouble: err.Error()}, nil
		}
		owned, borrowed, err := m.Users(ctx, c.Volume)
		if err := cmp.Or(err, m.allow(ctx, o, c)); err != nil {
			return r, err
		}
		if o.Last {
			_, _ = m.NoteSent(c.Volume), m.NoteMoved(c.Volume, o.Epoch) // a full disk is a reason to move, and must not prevent it
		}
		r.Owned, r.Borrowed = r.Owned || owned, r.Borrowed || borrowed
	}
	return r, nil
}

func (m *Mover) allow(ctx context.Context, o wire.CopyOrder, c wire.VolumeCopy) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	g := m.grants[c.Volume]
	switch {
	case g == nil:
	case g.round > o.Round:
		return errStale
	case g.to == o.To && g.VolumeCopy == c && g.ctx.Err() == nil:
		g.round = o.Round
		g.timer.Reset(orderLasts)
		return nil
	default:
		g.end()
	}
	if m.grants == nil {
		m.grants = make(map[dcos.VolumeID]*grant)
	}
	m.grants[c.Volume] = &grant{newLease(ctx), c, o.Round, o.To}
	return nil
}

// Serve answers a connection from a node that has proven who it is, and closes it. The node sends
// the quoted id of a volume in one line, and gets one byte if it may read it.
func (m *Mover) Serve(ctx context.Context, c net.Conn, peer dcos.NodeID) error {
	hangUp := func() { _ = c.Close() } // the peer's own checks tell whether it has got everything
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()
	silent := time.AfterFunc(greetTimeout, hangUp)
	line, err := bufio.NewReader(io.LimitReader(c, 8*dcos.MaxName)).ReadString('\n')
	if silent.Stop(); err != nil {
		return err
	}
	id, _ := strconv.Unquote(line[:len(line)-1]) // "" has no grant
	m.mu.Lock()
	g := m.grants[dcos.VolumeID(id)]
	m.mu.Unlock()
	if g == nil || g.to == "" || g.to != peer || g.ctx.Err() != nil {
		return fmt.Errorf("%w: volume %q is not being moved to node %s", dcos.ErrDenied, id, peer)
	}
	defer context.AfterFunc(g.ctx, hangUp)()
	dir, err := m.Find(g.Volume)
	if err != nil {
		return err
	}
	if _, err := c.Write([]byte{1}); err != nil {
		return err
	}
	if err := mirror.Serve(g.ctx, c, dir, g.Bytes); !errors.Is(err, mirror.ErrBroken) {
		return err
	}
	return nil
}

// Destroy ends all copying from and into a volume, and then destroys it.
func (m *Mover) Destroy(id dcos.VolumeID) error {
	m.destroyed.Store(id, true)
	time.AfterFunc(time.Hour, func() { m.destroyed.Delete(id) })
	m.mu.Lock()
	g, f := m.grants[id], m.fetches[id]
	delete(m.grants, id)
	m.mu.Unlock()
	if g != nil {
		g.end()
	}
	if f != nil {
		f.end()
		<-f.over
		_ = m.NoteSent(id) // for orders that come after a restart; a full disk must not keep the copy
	}
	return m.Volumes.Destroy(id)
}

// Stop ends all copying. No order may follow it.
func (m *Mover) Stop() {
	var ending []*fetch
	m.mu.Lock()
	for _, g := range m.grants {
		g.end()
	}
	for _, f := range m.fetches {
		f.end()
		ending = append(ending, f)
	}
	m.mu.Unlock()
	for _, f := range ending {
		<-f.over
	}
}
