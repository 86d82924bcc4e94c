package consensus

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// applies tracks entries from commit to apply.
type applies struct {
	msgs  []*pb.Message // raft's requests that are not answered
	queue []*pb.Entry   // committed, not emitted yet
	out   []*pb.Entry   // emitted in Apply, not answered yet
	index uint64        // applied
	term  uint64        // of the entry at index
	time  dcos.Time     // of the state machine
	conf  confCommits
}

// confCommits tracks up to which index it is durable on this member that changes
// of members are committed. Until then it must not act on such a change or let
// others act on it: after a power failure it would have forgotten the commit and
// wait for the vote of a removed member. Of two masters, the remaining one could
// never lead.
type confCommits struct {
	durable uint64 // up to this index
	asked   uint64 // up to this index once the append of seq is durable
	seq     uint64
	last    uint64 // index of the last change in the log, 0 if there is none
	atStart uint64 // durable when the member started
	removed uint64 // index of this member's removal, whose commit the others may not know
}

// logged records the last change of members among entries that go into the log.
func (k *confCommits) logged(entries []*pb.Entry) {
	if len(entries) > 0 && entries[0].GetIndex() <= k.last {
		k.last = 0 // overwritten
	}
	for _, e := range entries {
		if e.GetType() != pb.EntryNormal {
			k.last = e.GetIndex()
		}
	}
}

// announceable returns the part of a commit index that may be sent to the others:
// a member that learns of its removal stops for good.
func (k *confCommits) announceable(commit uint64) uint64 {
	if k.last > k.durable && commit >= k.last {
		return k.last - 1
	}
	return commit
}

// announceConf sends the others the commit index that announceable withheld. It
// must come before the change is applied, since removed members get no messages
// afterwards.
func (c *Core) announceConf() {
	if !c.leads {
		return
	}
	c.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if id != uint64(c.cfg.ID) && pr.Match >= c.applies.conf.durable {
			c.send(&pb.Message{
				Type: pb.MsgHeartbeat.Enum(), To: &id, From: new(uint64(c.cfg.ID)), Term: new(c.term),
				Commit: new(c.applies.conf.durable),
			})
		}
	})
}

// confDurable reports whether the commits of all changes of members in the queue
// are durable. If not, it writes the commit index.
func (c *Core) confDurable() bool {
	k, last := &c.applies.conf, uint64(0)
	for _, e := range c.applies.queue {
		if e.GetType() != pb.EntryNormal {
			last = e.GetIndex()
		}
	}
	if last <= k.durable {
		return true
	}
	if last > k.asked {
		c.appends.seq++
		k.asked, k.seq = last, c.appends.seq
		hard := &pb.HardState{Term: c.hard.Term, Vote: c.hard.Vote, Commit: new(max(last, c.hard.GetCommit()))}
		c.appends.pending = append(c.appends.pending, pendingAppend{seq: k.seq, tick: c.ticks, msg: &pb.Message{}})
		c.emit(Append{Seq: k.seq, Hard: hard, Sync: true})
	}
	return false
}

// waiter is an entry that this member has proposed and must answer for.
type waiter struct {
	index, term uint64
	tickets     []Ticket
}

func (c *Core) apply(m *pb.Message) {
	c.applies.msgs = append(c.applies.msgs, m)
	c.applies.queue = append(c.applies.queue, m.GetEntries()...)
}

// nextApply emits the committed entries, one batch at a time, so that a snapshot
// can be taken between two batches.
func (c *Core) nextApply() {
	a := &c.applies
	if len(a.out) > 0 || len(a.queue) == 0 || c.stopped || !c.confDurable() {
		return
	}
	a.out, a.queue = a.queue, nil
	entries := make([]Entry, len(a.out))
	for i, e := range a.out {
		entries[i] = Entry{Index: dcos.Index(e.GetIndex()), Term: dcos.Term(e.GetTerm())}
		if e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 {
			entries[i].Data = e.GetData()
		}
	}
	c.emit(Apply{Entries: entries})
}

func (c *Core) appliedEntries(e Applied) {
	a := &c.applies
	if e.Err != nil {
		c.stop(fmt.Errorf("consensus: apply the log: %w", e.Err))
		return
	}
	if len(a.out) == 0 || a.out[len(a.out)-1].GetIndex() != uint64(e.Index) {
		panic(fmt.Sprintf("consensus: unexpected answer: applied up to %d", e.Index))
	}
	out := a.out
	a.out = nil
	a.time = max(a.time, e.Time)
	// The index is higher if a snapshot was installed since the batch was emitted.
	if last := out[len(out)-1]; last.GetIndex() > a.index {
		for _, ent := range out {
			c.applyConf(ent)
		}
		c.answerWaiters(out, e.Results)
		a.index, a.term = last.GetIndex(), last.GetTerm()
	}
	c.answerApplied()
	c.readsApplied()
	c.considerSnapshot()
	c.nextApply()
}

// answerApplied tells raft which entries are applied.
func (c *Core) answerApplied() {
	a := &c.applies
	for len(a.msgs) > 0 {
		ents := a.msgs[0].GetEntries()
		if ents[len(ents)-1].GetIndex() > a.index {
			break
		}
		for _, r := range a.msgs[0].GetResponses() {
			_ = c.raw.Step(r)
		}
		a.msgs = a.msgs[1:]
	}
}

// answerWaiters answers the proposals of a batch.
func (c *Core) answerWaiters(batch []*pb.Entry, results [][]state.Result) {
	if len(c.waiters) == 0 {
		return
	}
	first := batch[0].GetIndex()
	last := batch[len(batch)-1].GetIndex()
	keep := c.waiters[:0]
	for _, w := range c.waiters {
		if w.index > last {
			keep = append(keep, w)
			continue
		}
		var res []state.Result
		mine := false
		if w.index >= first {
			i := w.index - first
			mine = batch[i].GetTerm() == w.term
			if i < uint64(len(results)) {
				res = results[i]
			}
		}
		for k, t := range w.tickets {
			if w.index < first { // its result was replaced by a snapshot
				c.resolve(t, Unknown{Index: dcos.Index(w.index)})
				continue
			}
			c.answer(t, w, mine, res, k)
		}
	}
	clear(c.waiters[len(keep):])
	c.waiters = keep
}

func (c *Core) answer(t Ticket, w waiter, mine bool, res []state.Result, k int) {
	r := Resolved{Ticket: t}
	switch {
	case t == 0: // not the last part of a proposal
		return
	case !mine: // another leader's entry was committed at this index
		r.Err = c.notLeader()
	case k < len(res):
		r.Result = res[k]
	default: // a change of members, or an entry without results
		r.Result.Index = dcos.Index(w.index)
	}
	c.emit(r)
}

// expireWaiters answers Unknown for the entries of a leadership that has ended:
// the next leader may still commit them.
func (c *Core) expireWaiters() {
	if c.leads || len(c.waiters) == 0 || c.ticks-c.lostAt < electionTicks {
		return
	}
	c.giveUp(^uint64(0))
}

// giveUp answers Unknown to all waiters up to an index.
func (c *Core) giveUp(upTo uint64) {
	keep := c.waiters[:0]
	for _, w := range c.waiters {
		if w.index > upTo {
			keep = append(keep, w)
			continue
		}
		for _, t := range w.tickets {
			c.resolve(t, Unknown{Index: dcos.Index(w.index)})
		}
	}
	c.waiters = keep
}

// applyConf applies a committed change of members.
func (c *Core) applyConf(e *pb.Entry) {
	var cc pb.ConfChangeI
	var err error
	switch e.GetType() {
	case pb.EntryConfChange:
		v := &pb.ConfChange{}
		err, cc = decode(e.GetData(), v), v
	case pb.EntryConfChangeV2:
		v := &pb.ConfChangeV2{}
		err, cc = decode(e.GetData(), v), v
	default:
		return
	}
	if err != nil {
		panic(fmt.Sprintf("consensus: committed change of members at %d cannot be decoded: %v", e.GetIndex(), err))
	}
	was := c.member(uint64(c.cfg.ID))
	c.conf = c.raw.ApplyConfChange(cc)
	switch {
	case !was || c.member(uint64(c.cfg.ID)):
	case c.leads || e.GetIndex() <= c.applies.conf.atStart:
		// The remaining members may not know durably that the change is committed.
		// They need this member's vote until a leader announces it.
		c.applies.conf.removed = e.GetIndex()
	default:
		c.stop(ErrRemoved)
	}
}
