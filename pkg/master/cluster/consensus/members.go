package consensus

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// caughtUp is how many entries a learner may be behind when it becomes a voter.
const caughtUp = 1000

func (c *Core) member(id uint64) bool {
	return slices.Contains(c.conf.GetVoters(), id) || slices.Contains(c.conf.GetLearners(), id)
}

// change is a kind of change of members.
type change uint8

const (
	addLearner change = iota
	promote
	demote
	remove
)

func (k change) raft() pb.ConfChangeType {
	switch k {
	case promote:
		return pb.ConfChangeAddNode
	case remove:
		return pb.ConfChangeRemoveNode
	}
	return pb.ConfChangeAddLearnerNode // demotes a voter
}

// change proposes a change of members. A change that would have no effect
// succeeds immediately.
func (c *Core) change(t Ticket, member dcos.MasterID, kind change) {
	if err := c.refusal(false); err != nil {
		c.resolve(t, err)
		return
	}
	id := uint64(member)
	done, err := c.checkChange(id, kind)
	switch {
	case err != nil || done:
		c.resolve(t, err)
	case kind >= demote && id == uint64(c.cfg.ID):
		c.handOver(t, c.successor(), true)
	default:
		cc := &pb.ConfChangeV2{Changes: []*pb.ConfChangeSingle{{Type: kind.raft().Enum(), NodeId: &id}}}
		data, err := proto.Marshal(cc)
		if err == nil {
			err = c.offer(&pb.Entry{Type: pb.EntryConfChangeV2.Enum(), Data: data}, []Ticket{t})
		}
		if err != nil {
			c.resolve(t, err)
		}
	}
}

func (c *Core) checkChange(id uint64, kind change) (done bool, err error) {
	voter, member := slices.Contains(c.conf.GetVoters(), id), c.member(id)
	switch kind {
	case addLearner:
		if id == 0 || raft.IsLocalMsgTarget(id) {
			return false, fmt.Errorf("%w: member id %x", dcos.ErrInvalid, id)
		}
		return member, nil
	case promote:
		if voter || !member {
			return voter, notMember(voter, id)
		}
		if behind, ok := c.entriesBehind(id); !ok || behind > caughtUp {
			return false, unavailable("master %x has not caught up with the log yet, try again in a moment", id)
		}
	case demote, remove:
		if !member {
			return false, notMember(false, id)
		}
		if !voter {
			return kind == demote, nil
		}
	}
	return false, c.keepsQuorum(id, kind)
}

// keepsQuorum returns an error if a change would leave the group without a
// majority of voters that respond.
func (c *Core) keepsQuorum(id uint64, kind change) error {
	after := slices.DeleteFunc(slices.Clone(c.conf.GetVoters()), func(v uint64) bool { return v == id })
	if kind == promote {
		after = append(after, id)
	}
	if len(after) == 0 {
		return fmt.Errorf("%w: master %x is the only voter", dcos.ErrConflict, id)
	}
	answer := 0
	for _, v := range after {
		if c.answers(v) {
			answer++
		}
	}
	if need := len(after)/2 + 1; answer < need {
		return fmt.Errorf("%w: afterwards %d masters would vote, of which only %d answer, and %d are needed: first start or remove those that do not answer",
			dcos.ErrConflict, len(after), answer, need)
	}
	return nil
}

// answers reports whether a member was heard recently, and no connection to it
// has broken since. A leader hears each member at every tick.
func (c *Core) answers(id uint64) bool {
	at, ok := c.lastHeard[id]
	return id == uint64(c.cfg.ID) || ok && c.ticks-at <= electionTicks/2
}

// commitByVote commits a change of members that a candidate has applied. Without
// it, nobody might ever lead: the member with the longest log refuses its vote,
// and by the members it knows, it is a learner or has no majority.
func (c *Core) commitByVote(candidate, candidateTerm uint64, applied *pb.Entry) {
	change := c.applies.conf.last
	if c.leads || change <= c.hard.GetCommit() || change > applied.GetIndex() {
		return
	}
	// Logs that share an entry share all earlier ones. A pending write may be
	// replacing that entry; the candidate will ask again.
	if term, err := c.mem.Term(applied.GetIndex()); err != nil || term != applied.GetTerm() || len(c.appends.pending) > 0 {
		return
	}
	// Raft takes a commit index only from a leader. The candidate's term shuts out
	// earlier leaders, whose logs may lack the entry.
	_ = c.raw.Step(&pb.Message{
		Type: pb.MsgHeartbeat.Enum(), From: &candidate, To: new(uint64(c.cfg.ID)),
		Term: new(max(c.term, candidateTerm)), Commit: &change,
	})
	_ = c.raw.ForgetLeader()
}

func notMember(ok bool, id uint64) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%w: master %x is not a member", dcos.ErrNotFound, id)
}

// entriesBehind returns how many entries a member is behind this one. It returns
// false if the member does not receive the log.
func (c *Core) entriesBehind(id uint64) (n uint64, ok bool) {
	var own, other uint64
	c.raw.WithProgress(func(m uint64, _ raft.ProgressType, pr tracker.Progress) {
		switch m {
		case uint64(c.cfg.ID):
			own = pr.Match
		case id:
			other, ok = pr.Match, pr.State == tracker.StateReplicate
		}
	})
	return own - min(own, other), ok
}
