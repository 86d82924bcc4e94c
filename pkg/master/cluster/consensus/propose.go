package consensus

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// proposals holds the proposals that wait for an earlier append.
type proposals struct {
	queue []piece
	bytes int
	clock clock
}

// piece is a proposal, or a part of a large one.
type piece struct {
	ticket Ticket // 0 unless it is the last part
	data   []byte
}

// groupSlack is the space that an entry needs in addition to its proposals.
const groupSlack = 64

// clock returns the timestamps of entries. They never decrease. Within one
// leadership they follow the wall clock only as far as the number of ticks
// allows, so that timeouts do not all expire when the clock jumps ahead. If the
// wall clock is behind the last timestamp, because it was set back or an
// earlier leader's clock was ahead, they advance at half speed until it has
// caught up: timeouts must not wait until somebody corrects the clock.
type clock struct {
	last  dcos.Time
	tick  uint64    // of last, or of the start of leadership
	begun bool      // last is from this leadership
	bound dcos.Time // latest timestamp that the ticks allow
}

func (k *clock) begin(ticks uint64) { k.begun, k.tick = false, ticks }

// clockSlack is how far a timestamp may be ahead of the ticks.
const clockSlack = time.Second

func (k *clock) stamp(now time.Time, ticks uint64, tick time.Duration, applied dcos.Time) dcos.Time {
	at := dcos.TimeOf(now)
	passed := time.Duration(ticks-k.tick) * tick
	if k.begun {
		k.bound = k.bound.Add(2 * passed)
		at = min(at, k.bound)
	}
	if before := max(k.last, applied); before > 0 {
		at = max(at, before.Add(passed/2))
	}
	if !k.begun || k.bound > at.Add(clockSlack) {
		k.bound = at.Add(clockSlack)
	}
	k.bound = max(k.bound, at)
	k.last, k.tick, k.begun = at, ticks, true
	return at
}

func (c *Core) proposed(e Proposed) {
	if err := c.refusal(e.FreesSpace); err != nil {
		c.resolve(e.Ticket, err)
		return
	}
	size := 0
	for _, data := range e.Parts {
		size += len(data)
	}
	if c.proposals.bytes+size > maxUncommitted {
		c.resolve(e.Ticket, errTooMuch)
		return
	}
	c.proposals.bytes += size
	for i, data := range e.Parts {
		p := piece{data: data}
		if i == len(e.Parts)-1 {
			p.ticket = e.Ticket
		}
		c.proposals.queue = append(c.proposals.queue, p)
	}
}

// refusal returns why proposals are refused at the moment, or nil if they are
// accepted. Those that free space may use most of the disks' reserve.
func (c *Core) refusal(freesSpace bool) error {
	lacking := c.low
	if freesSpace {
		lacking = c.full
	}
	switch {
	case !c.leads:
		return c.notLeader()
	case c.appends.stalled:
		return errStalled
	case lacking[uint64(c.cfg.ID)]:
		return errLeaderFull
	case !c.majorityHasSpace(lacking):
		return errMajorityFull
	case c.snaps.behind(c.cfg.SnapshotBytes):
		return unavailable("this master cannot write snapshots (%v) and its log is too long; fix the cause first", c.snaps.err)
	}
	return nil
}

var (
	errTooMuch      = unavailable("too many changes are waiting to be written, try again in a moment")
	errLeaderFull   = unavailable("the disk of the leading master is almost full; free space on it")
	errMajorityFull = unavailable("the disks of a majority of the masters are almost full; free space on them")
)

// refuse answers all queued proposals with an error.
func (c *Core) refuse(why func() error) {
	for _, p := range c.proposals.queue {
		c.resolve(p.ticket, why())
	}
	c.proposals.queue, c.proposals.bytes = nil, 0
}

// flush proposes the queued proposals. It waits for pending appends, so that a
// slow disk gets few large writes.
func (c *Core) flush(now time.Time) {
	if len(c.proposals.queue) == 0 || len(c.appends.pending) > 0 || c.transfer != nil {
		return
	}
	if err := c.refusal(true); err != nil { // proposed has checked the space that each may use
		c.refuse(func() error { return err })
		return
	}
	queue := c.proposals.queue
	c.proposals.queue, c.proposals.bytes = nil, 0
	for len(queue) > 0 {
		n, size := 1, len(queue[0].data)
		for n < len(queue) && queue[n-1].ticket != 0 && size+len(queue[n].data)+groupSlack <= state.MaxEntry {
			size += len(queue[n].data)
			n++
		}
		c.propose(now, queue[:n])
		queue = queue[n:]
	}
}

// propose offers a group of proposals to raft as one entry.
func (c *Core) propose(now time.Time, group []piece) {
	tickets := make([]Ticket, len(group))
	datas := make([][]byte, len(group))
	for i, p := range group {
		tickets[i], datas[i] = p.ticket, p.data
	}
	at := c.proposals.clock.stamp(now, c.ticks, c.cfg.Tick, c.applies.time)
	e := &pb.Entry{Type: pb.EntryNormal.Enum(), Data: state.EncodeEntry(at, datas...)}
	if err := c.offer(e, tickets); err != nil {
		for _, t := range tickets {
			c.resolve(t, err)
		}
	}
}

// offer passes an entry to raft, which appends it to its log.
func (c *Core) offer(e *pb.Entry, tickets []Ticket) error {
	id := uint64(c.cfg.ID)
	m := &pb.Message{Type: pb.MsgProp.Enum(), From: &id, Entries: []*pb.Entry{e}}
	if err := c.raw.Step(m); err != nil {
		return errTooMuch
	}
	c.last++
	if m.GetEntries()[0] != e { // raft has replaced a change of members by an empty entry
		return unavailable("another change of the masters is in progress, try again in a moment")
	}
	c.waiters = append(c.waiters, waiter{index: c.last, term: c.term, tickets: tickets})
	return nil
}
