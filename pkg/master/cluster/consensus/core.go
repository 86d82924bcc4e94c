package consensus

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Core makes the decisions of one member. It must be used by one goroutine. It
// is deterministic except for raft's election jitter, which reads
// crypto/rand.Reader.
type Core struct {
	cfg Config
	raw *raft.RawNode
	mem *raft.MemoryStorage // the durable log since the last snapshot
	out []Effect

	ticks   uint64
	started bool
	stopped bool

	term     uint64
	hard     *pb.HardState // the last one emitted
	leader   uint64
	leads    bool   // this member is the leader of term
	lostAt   uint64 // tick at which it last stopped leading
	last     uint64 // last index of raft's log, entries that are not durable yet included
	lastLead Lead   // the last Lead effect
	conf     *pb.ConfState

	campaignTerm uint64 // the term in which Woken starts a campaign; 0 for none
	campaigns    int    // since the leader was lost

	appends       appends
	applies       applies
	proposals     proposals
	waiters       []waiter
	reads         reads
	snaps         snaps
	transfer      *transfer
	low, full     map[uint64]bool   // see Space
	lastHeard     map[uint64]uint64 // tick of the last message from each member
	followers     map[dcos.MasterID]Follower
	withholdsVote bool   // and does not campaign; see Config.Prove
	leaderHeard   uint64 // tick of the last message from a leader
}

// NewCore returns a Core that continues from the log found on disk.
func NewCore(cfg Config, found Recovered) (*Core, error) {
	cfg = cfg.withDefaults()
	c := &Core{cfg: cfg, mem: raft.NewMemoryStorage(), low: map[uint64]bool{}, full: map[uint64]bool{}, lastHeard: map[uint64]uint64{}, snaps: snaps{after: map[uint64]uint64{}}, conf: &pb.ConfState{}}
	var applied uint64
	if meta := found.Snapshot.GetMetadata(); meta.GetIndex() > 0 {
		if err := c.mem.ApplySnapshot(found.Snapshot); err != nil {
			return nil, fmt.Errorf("consensus: load the snapshot: %w", err)
		}
		applied = meta.GetIndex()
		c.conf = pb.EnsureConfState(meta.GetConfState())
	}
	if found.Hard != nil {
		if err := c.mem.SetHardState(found.Hard); err != nil {
			return nil, fmt.Errorf("consensus: load the hard state: %w", err)
		}
		c.term = found.Hard.GetTerm()
		c.hard = found.Hard
		c.applies.conf.durable, c.applies.conf.atStart = found.Hard.GetCommit(), found.Hard.GetCommit()
	}
	if err := c.mem.Append(found.Entries); err != nil {
		return nil, fmt.Errorf("consensus: load the log: %w", err)
	}
	raw, err := raft.NewRawNode(&raft.Config{
		ID: uint64(cfg.ID), ElectionTick: electionTicks, HeartbeatTick: heartbeatTick,
		Storage: storage{c.mem, c}, Applied: applied, AsyncStorageWrites: true,
		MaxSizePerMsg: maxSizePerMsg, MaxCommittedSizePerReady: maxCommittedPerReady, MaxUncommittedEntriesSize: maxUncommitted,
		MaxInflightMsgs: maxInflightMsgs, MaxInflightBytes: maxInflightBytes,
		CheckQuorum: true, PreVote: true, ReadOnlyOption: raft.ReadOnlySafe,
		DisableProposalForwarding: true, StepDownOnRemoval: true, Logger: silent{},
	})
	if err != nil {
		return nil, fmt.Errorf("consensus: start raft: %w", err)
	}
	c.raw = raw
	c.last, _ = c.mem.LastIndex()
	c.applies.index, c.applies.term = applied, found.Snapshot.GetMetadata().GetTerm()
	c.snaps.index, c.snaps.size, c.snaps.bytes = applied, found.Size, logSize(found.Entries)
	c.applies.conf.logged(found.Entries)
	c.withholdsVote = cfg.Prove && !c.soleVoter()
	return c, nil
}

// Step handles one event and returns the effects to carry out. It never blocks,
// starts no goroutine and reads no clock.
func (c *Core) Step(now time.Time, e Event) []Effect {
	if c.stopped {
		return nil
	}
	if !c.started {
		c.started = true
		if c.soleVoter() {
			_ = c.raw.Campaign()
		}
	}
	switch e := e.(type) {
	case Tick:
		c.tick()
	case Received:
		c.received(e.From, e.Msg, false)
	case SnapshotReceived:
		c.received(e.From, e.Msg, true)
	case Appended:
		c.appended(e)
	case Applied:
		c.appliedEntries(e)
	case Proposed:
		c.proposed(e)
	case ReadAsked:
		c.readAsked(e.Ticket)
	case PeerLost:
		c.peerLost(uint64(e.ID))
	case Woken:
		c.woken()
	case SnapshotSaved:
		c.snapshotSaved(e)
	case SnapshotSent:
		c.snapshotSent(e)
	case Space:
		c.low[uint64(e.ID)], c.full[uint64(e.ID)] = e.Low, e.Full
		c.checkSpace()
	case AddLearner:
		c.change(e.Ticket, e.ID, addLearner)
	case Promote:
		c.change(e.Ticket, e.ID, promote)
	case Demote:
		c.change(e.Ticket, e.ID, demote)
	case Remove:
		c.change(e.Ticket, e.ID, remove)
	case Proven:
		c.withholdsVote = false
	case Transfer:
		c.transferTo(e.Ticket, uint64(e.To))
	}
	c.pump(now)
	out := c.out
	c.out = nil
	return out
}

// pump handles raft's output until there is none left.
func (c *Core) pump(now time.Time) {
	for again := true; again && !c.stopped; {
		for c.raw.HasReady() && !c.stopped {
			c.take(c.raw.Ready())
		}
		// Whether this member still leads, and where its log ends, is known only
		// after raft's output.
		c.flush(now)
		c.startRound()
		again = c.raw.HasReady()
	}
	if c.snaps.wanted {
		c.considerSnapshot()
	}
	c.reportLead()
}

func (c *Core) take(rd raft.Ready) {
	if !raft.IsEmptyHardState(rd.HardState) {
		c.term = rd.GetTerm()
	}
	if rd.SoftState != nil {
		c.setLeader(rd.Lead, rd.RaftState == raft.StateLeader)
	}
	for _, rs := range rd.ReadStates {
		c.readConfirmed(rs)
	}
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			c.append(m)
		case raft.LocalApplyThread:
			c.apply(m)
		default:
			c.send(m)
		}
	}
	c.nextApply()
}

// setLeader records who leads.
func (c *Core) setLeader(leader uint64, leads bool) {
	c.leader = leader
	if leader != 0 {
		c.campaignTerm = 0
	}
	if c.leads == leads {
		return
	}
	c.leads, c.followers = leads, nil
	if !leads {
		c.lostAt = c.ticks
		c.refuse(func() error { return c.notLeader() })
	} else {
		c.proposals.clock.begin(c.ticks)
	}
	c.finishTransfer()
}

func (c *Core) ready() bool { return c.leads && c.applies.term == c.term }

func (c *Core) reportLead() {
	now := Lead{Term: dcos.Term(c.term), Leader: dcos.MasterID(c.leader), Ready: c.ready()}
	if !c.stopped && now != c.lastLead {
		c.lastLead = now
		c.emit(now)
	}
}

func (c *Core) emit(f Effect) { c.out = append(c.out, f) }

func (c *Core) stop(why error) {
	c.stopped = true
	c.emit(Stop{why})
}

func (c *Core) resolve(t Ticket, err error) {
	if t != 0 {
		c.emit(Resolved{Ticket: t, Err: err})
	}
}

func (c *Core) notLeader() error {
	l := c.leader
	if c.leads {
		l = 0
	}
	return dcos.NotLeader{Leader: dcos.MasterID(l)}
}

func (c *Core) voter() bool { return slices.Contains(c.conf.GetVoters(), uint64(c.cfg.ID)) }

func (c *Core) soleVoter() bool { return len(c.conf.GetVoters()) == 1 && c.voter() }

func (c *Core) tick() {
	c.ticks++
	c.checkStall()
	if c.stopped {
		return
	}
	if c.withholdsVote && c.ticks-c.leaderHeard >= holdTicks {
		c.withholdsVote = false // there is no leader that could prove it
	}
	if !c.withholdsVote {
		c.raw.Tick()
	}
	c.expireWaiters()
	c.expireReads()
	c.expireTransfer()
	if c.ticks%electionTicks == 0 {
		c.checkSpace()
		c.updateFollowers()
	}
	c.retrySnapshot()
}

// idle reports whether ticks have nothing to do before the next event: this
// member is the whole group, leads it and waits for nothing.
func (c *Core) idle() bool {
	return c.ready() && c.soleVoter() && len(c.conf.GetLearners()) == 0 &&
		len(c.appends.pending) == 0 && len(c.applies.out) == 0 && len(c.waiters) == 0 &&
		len(c.reads.asked) == 0 && len(c.reads.confirmed) == 0 && c.snaps.err == nil && !c.snaps.wanted && c.transfer == nil
}

// send sends a message to another member. A member whose disk does not respond
// sends nothing: it could forget what it has promised, and its silence lets the
// others elect a leader.
func (c *Core) send(m *pb.Message) {
	snap := m.GetType() == pb.MsgSnap
	if c.appends.stalled || snap && c.ticks < c.snaps.after[m.GetTo()] {
		if snap {
			c.raw.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		}
		return
	}
	// A follower whose disk is low may use the reserve for its log, so that it can
	// still serve reads. Once most of the reserve is used, it gets no more entries
	// as long as the others are a majority. If they are not, the leader refuses
	// proposals, and the few entries that remain, such as the first one of a new
	// leader, are needed for reads.
	if m.GetType() == pb.MsgApp && len(m.GetEntries()) > 0 && c.full[m.GetTo()] && c.majorityHasSpace(c.full) {
		return
	}
	if commit := c.applies.conf.announceable(m.GetCommit()); c.leads && commit != m.GetCommit() {
		m = proto.CloneOf(m)
		m.Commit = &commit
	}
	if m.GetType() == pb.MsgPreVote { // see commitByVote; raft ignores entries in this message
		m = proto.CloneOf(m)
		m.Entries = []*pb.Entry{{Index: new(c.applies.index), Term: new(c.applies.term)}}
	}
	b, err := proto.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("consensus: a message of raft cannot be encoded: %v", err))
	}
	to := dcos.MasterID(m.GetTo())
	if snap {
		c.emit(SendSnapshot{To: to, Index: dcos.Index(m.GetSnapshot().GetMetadata().GetIndex()), Msg: b})
		return
	}
	c.emit(Send{To: to, Msg: b})
}

// received passes a message to raft if a correct member can have sent it: raft
// panics on others.
func (c *Core) received(from dcos.MasterID, b []byte, snapshot bool) {
	m := &pb.Message{}
	if err := proto.Unmarshal(b, m); err != nil {
		return
	}
	if m.GetFrom() != uint64(from) || m.GetTo() != uint64(c.cfg.ID) || !acceptable(m, snapshot) {
		return
	}
	if ty := m.GetType(); !c.leads || ty != pb.MsgPreVote && ty != pb.MsgVote { // a member that campaigns does not hear this leader
		c.lastHeard[uint64(from)] = c.ticks
	}
	switch m.GetType() {
	case pb.MsgHeartbeat, pb.MsgApp, pb.MsgSnap:
		c.leaderHeard = c.ticks
		if at := c.applies.conf.removed; at != 0 && m.GetCommit() >= at {
			c.stop(ErrRemoved)
			return
		}
	case pb.MsgVote, pb.MsgPreVote, pb.MsgTimeoutNow:
		if c.withholdsVote {
			return
		}
	case pb.MsgReadIndex:
		if c.leads && !c.ready() { // see startRound; the member asks again
			return
		}
	}
	last, _ := c.mem.LastIndex()
	if m.GetType() == pb.MsgHeartbeat && m.GetTerm() >= c.term && m.GetCommit() > last {
		c.stop(fmt.Errorf("%w: master %x knows that this one has acknowledged the log up to index %d, but the log ends at %d", ErrRolledBack, uint64(from), m.GetCommit(), last))
		return
	}
	if m.GetType() == pb.MsgPreVote && len(m.GetEntries()) == 1 {
		c.commitByVote(m.GetFrom(), m.GetTerm()-1, m.GetEntries()[0]) // it asks for the term after its own
	}
	_ = c.raw.Step(m)
}

// acceptable reports whether a correct member can have sent a message.
func acceptable(m *pb.Message, snapshot bool) bool {
	if m.GetTerm() == 0 && m.GetType() != pb.MsgReadIndex {
		return false
	}
	switch m.GetType() {
	case pb.MsgSnap:
		return snapshot && m.GetSnapshot().GetMetadata().GetIndex() > 0
	case pb.MsgApp:
		for i, e := range m.GetEntries() {
			if e == nil || e.GetIndex() != m.GetIndex()+uint64(i)+1 || e.GetTerm() > m.GetTerm() {
				return false
			}
		}
		return !snapshot
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		return !snapshot && len(m.GetEntries()) == 1
	case pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgTimeoutNow:
		return !snapshot
	}
	return false
}

// peerLost handles a broken connection to a member, whose process may be dead.
func (c *Core) peerLost(id uint64) {
	delete(c.lastHeard, id)
	if c.leads {
		c.raw.ReportUnreachable(id)
		return
	}
	if id == 0 || id != c.leader || !c.voter() || c.appends.stalled {
		return
	}
	_ = c.raw.ForgetLeader() // otherwise raft refuses to vote for an election timeout
	if c.withholdsVote {
		return
	}
	rank := 0
	for _, v := range c.conf.GetVoters() {
		if v != id && v < uint64(c.cfg.ID) {
			rank++
		}
	}
	c.campaignTerm, c.campaigns = c.term, 0
	c.emit(Wake{After: time.Duration(rank) * campaignStep})
}

// woken starts a campaign if there is no new leader since the last one was lost.
// Other members may not have noticed the loss yet or may withhold their vote, so
// it tries again until raft's own election timeout takes effect.
func (c *Core) woken() {
	leaderless := c.campaignTerm != 0 && c.campaignTerm == c.term && c.leader == 0
	if !leaderless || c.appends.stalled || !c.voter() || c.campaigns == maxCampaigns {
		c.campaignTerm = 0
		return
	}
	c.campaigns++
	_ = c.raw.Campaign()
	c.emit(Wake{After: campaignAgain})
}

// silent is a raft.Logger that discards everything except broken invariants, on
// which it panics.
type silent struct{}

// Debug does nothing.
func (silent) Debug(...any) {}

// Debugf does nothing.
func (silent) Debugf(string, ...any) {}

// Error does nothing.
func (silent) Error(...any) {}

// Errorf does nothing.
func (silent) Errorf(string, ...any) {}

// Info does nothing.
func (silent) Info(...any) {}

// Infof does nothing.
func (silent) Infof(string, ...any) {}

// Warning does nothing.
func (silent) Warning(...any) {}

// Warningf does nothing.
func (silent) Warningf(string, ...any) {}

// Fatal panics.
func (silent) Fatal(v ...any) { panic("consensus: raft: " + fmt.Sprint(v...)) }

// Fatalf panics.
func (silent) Fatalf(f string, v ...any) { panic("consensus: raft: " + fmt.Sprintf(f, v...)) }

// Panic panics.
func (silent) Panic(v ...any) { panic("consensus: raft: " + fmt.Sprint(v...)) }

// Panicf panics.
func (silent) Panicf(f string, v ...any) {
	panic("consensus: raft: " + fmt.Sprintf(f, v...))
}
