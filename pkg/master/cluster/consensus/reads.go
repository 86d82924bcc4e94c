package consensus

import (
	"encoding/binary"

	"go.etcd.io/raft/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// reads tracks linearizable reads. A read is asked, then confirmed by a
// majority in a numbered round, and answered once its index is applied. Only
// one round is in progress at a time; it serves all reads that were asked
// before it started. The confirmation of a round also confirms all earlier
// ones.
type reads struct {
	asked     []read
	confirmed []read // wait for their index to be applied
	round     uint64
	pending   bool   // round is not confirmed yet
	sent      uint64 // tick at which round started
}

type read struct {
	ticket  Ticket
	expires uint64 // tick
	round   uint64 // first round that serves it; 0 if none has started yet
	index   uint64
}

func (c *Core) readAsked(t Ticket) {
	c.reads.asked = append(c.reads.asked, read{ticket: t, expires: c.ticks + c.cfg.ReadTicks})
}

// startRound starts a round if reads wait for one and there is a leader. A
// leader waits until it is ready: raft answers a sole voter from its commit
// index without checking that this is from its own term.
func (c *Core) startRound() {
	r := &c.reads
	if r.pending || len(r.asked) == 0 || c.leader == 0 || (c.leads && !c.ready()) || (c.appends.stalled && !c.soleVoter()) {
		return
	}
	r.round++
	r.pending, r.sent = true, c.ticks
	for i := range r.asked {
		if r.asked[i].round == 0 {
			r.asked[i].round = r.round
		}
	}
	ctx := binary.BigEndian.AppendUint64(nil, c.cfg.Nonce)
	ctx = binary.BigEndian.AppendUint64(ctx, uint64(c.cfg.ID))
	c.raw.ReadIndex(binary.BigEndian.AppendUint64(ctx, r.round))
}

func (c *Core) readConfirmed(rs raft.ReadState) {
	b := rs.RequestCtx
	if len(b) != 24 || binary.BigEndian.Uint64(b) != c.cfg.Nonce || binary.BigEndian.Uint64(b[8:]) != uint64(c.cfg.ID) {
		return
	}
	r := &c.reads
	round := binary.BigEndian.Uint64(b[16:])
	keep := r.asked[:0]
	for _, q := range r.asked {
		if q.round == 0 || q.round > round {
			keep = append(keep, q)
			continue
		}
		q.index = rs.Index
		r.confirmed = append(r.confirmed, q)
	}
	r.asked = keep
	if round == r.round {
		r.pending = false
	}
	c.readsApplied()
}

func (c *Core) readsApplied() {
	r := &c.reads
	keep := r.confirmed[:0]
	for _, q := range r.confirmed {
		if q.index > c.applies.index {
			keep = append(keep, q)
			continue
		}
		c.emit(ReadOK{Ticket: q.ticket, Index: dcos.Index(q.index)})
	}
	r.confirmed = keep
}

// expireReads allows a new round if the answer to the current one seems lost, and
// fails reads that have waited too long.
func (c *Core) expireReads() {
	r := &c.reads
	if r.pending && c.ticks-r.sent >= retryReadTicks {
		r.pending = false
	}
	r.asked = c.dropExpired(r.asked, "no majority of the masters confirmed the read in time, try again or ask for a stale read")
	r.confirmed = c.dropExpired(r.confirmed, "this master does not follow the log, its disk may be full: ask another master, or ask for a stale read")
	if len(r.asked) == 0 {
		r.pending = false
	}
}

func (c *Core) dropExpired(list []read, why string) []read {
	keep := list[:0]
	for _, q := range list {
		if c.ticks < q.expires {
			keep = append(keep, q)
			continue
		}
		if c.leader == 0 {
			c.resolve(q.ticket, dcos.NotLeader{})
			continue
		}
		c.resolve(q.ticket, unavailable("%s", why))
	}
	return keep
}
