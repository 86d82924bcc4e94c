package consensus

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// entryOverhead is the memory that an entry takes in addition to its data.
const entryOverhead = 64

// appends tracks the writes to the log.
type appends struct {
	seq      uint64
	pending  []pendingAppend // not answered yet, oldest first
	answered uint64          // tick of the last answer
	stalled  bool            // no answer for an election timeout
}

type pendingAppend struct {
	seq  uint64
	tick uint64
	msg  *pb.Message
}

// append emits an Append for raft's request, or finishes the request immediately
// if there is nothing to write and no earlier write to wait for.
func (c *Core) append(m *pb.Message) {
	a := Append{Entries: m.GetEntries(), Sync: len(m.GetResponses()) > 0}
	if m.Term != nil {
		a.Hard = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
		c.hard = a.Hard
	}
	if !raft.IsEmptySnap(m.GetSnapshot()) {
		a.Snapshot = m.GetSnapshot()
	}
	c.applies.conf.logged(a.Entries)
	if n := len(a.Entries); n > 0 {
		c.last = a.Entries[n-1].GetIndex()
	} else if a.Snapshot != nil {
		c.last = a.Snapshot.GetMetadata().GetIndex()
	}
	if a.Hard == nil && a.Snapshot == nil && len(a.Entries) == 0 && len(c.appends.pending) == 0 {
		c.finishAppend(m)
		return
	}
	c.appends.seq++
	a.Seq = c.appends.seq
	c.appends.pending = append(c.appends.pending, pendingAppend{seq: a.Seq, tick: c.ticks, msg: m})
	c.emit(a)
}

func (c *Core) appended(e Appended) {
	if e.Err != nil {
		c.stop(fmt.Errorf("consensus: write the raft log: %w", e.Err))
		return
	}
	c.appends.answered = c.ticks
	for len(c.appends.pending) > 0 && c.appends.pending[0].seq <= e.Seq {
		m := c.appends.pending[0].msg
		c.appends.pending = c.appends.pending[1:]
		c.appends.stalled = false
		c.finishAppend(m)
	}
	if k := &c.applies.conf; e.Seq >= k.seq && k.asked > k.durable {
		k.durable = k.asked
		c.announceConf()
		c.nextApply()
	}
}

// finishAppend adds durable entries to the log in memory and sends the messages
// that had to wait for them.
func (c *Core) finishAppend(m *pb.Message) {
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		c.install(s)
	}
	if err := c.mem.Append(m.GetEntries()); err != nil {
		panic(fmt.Sprintf("consensus: entries that are durable do not fit in memory: %v", err))
	}
	c.snaps.bytes += logSize(m.GetEntries())
	for _, r := range m.GetResponses() {
		if r.GetTo() == uint64(c.cfg.ID) {
			_ = c.raw.Step(r)
		} else {
			c.send(r)
		}
	}
}

// unanswered returns for how many ticks writes have been pending without any
// answer. Each answer restarts the count, because a write may have to wait for
// earlier ones: a slow disk is not a stalled one.
func (a *appends) unanswered(now uint64) uint64 {
	if len(a.pending) == 0 {
		return 0
	}
	return now - max(a.answered, a.pending[0].tick)
}

// checkStall detects a disk that does not respond. It counts ticks, so that
// neither a paused process nor a jump of the clock looks like a stall.
func (c *Core) checkStall() {
	ticks := c.appends.unanswered(c.ticks)
	if ticks >= hangTicks {
		c.stop(fmt.Errorf("consensus: the disk has not answered a write of the raft log for %v", hangTicks*c.cfg.Tick))
		return
	}
	if c.appends.stalled = ticks >= stallTicks; c.appends.stalled {
		c.refuse(func() error { return errStalled })
	}
}

var errStalled = unavailable("the disk of this master does not respond; try again, another master is about to lead")
