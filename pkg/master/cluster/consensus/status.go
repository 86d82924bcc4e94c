package consensus

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Status is what a member knows about itself and its group.
type Status struct {
	ID            dcos.MasterID
	Term          dcos.Term
	Leader        dcos.MasterID
	Ready         bool
	Applied       dcos.Index
	Snapshot      dcos.Index
	LogBytes      int64 // since the snapshot
	Stalled       bool
	WithholdsVote bool // see Config.Prove
	Low           bool // less than the reserve is free on its disk
	// LowDisks are the members known to be Low.
	LowDisks []dcos.MasterID
	// Refuses is why proposals are refused, or nil if they are accepted or there
	// is no leader. Only the leader knows every reason; others know about full
	// disks.
	Refuses   error
	Voters    []dcos.MasterID
	Learners  []dcos.MasterID
	Answering []dcos.MasterID // members that were heard recently, and this one
	// Followers are the other members. Only the leader has them. The map must not be
	// changed.
	Followers map[dcos.MasterID]Follower
}

// Status returns the current status. It must not be called during Step.
func (c *Core) Status() Status {
	s := Status{
		ID: c.cfg.ID, Term: dcos.Term(c.term), Leader: dcos.MasterID(c.leader), Ready: c.ready(), Applied: dcos.Index(c.applies.index),
		Snapshot: dcos.Index(c.snaps.index), LogBytes: c.snaps.bytes, Stalled: c.appends.stalled,
		WithholdsVote: c.withholdsVote, Low: c.low[uint64(c.cfg.ID)], Followers: c.followers,
	}
	switch {
	case c.leads:
		s.Refuses = c.refusal(false)
	case c.leader != 0 && !c.majorityHasSpace(c.low):
		s.Refuses = errMajorityFull
	}
	for _, v := range c.conf.GetVoters() {
		s.Voters = append(s.Voters, dcos.MasterID(v))
	}
	for _, v := range c.conf.GetLearners() {
		s.Learners = append(s.Learners, dcos.MasterID(v))
	}
	for _, list := range [][]uint64{c.conf.GetVoters(), c.conf.GetLearners()} {
		for _, v := range list {
			if c.answers(v) {
				s.Answering = append(s.Answering, dcos.MasterID(v))
			}
			if c.low[v] {
				s.LowDisks = append(s.LowDisks, dcos.MasterID(v))
			}
		}
	}
	return s
}

// Follower is the leader's view of another member.
type Follower struct {
	// Lag is how long the member has been silent or behind the log; 0 if it follows.
	Lag  time.Duration
	Low  bool   // less than the reserve is free on its disk
	goal uint64 // index that it must have at the next update
}

// updateFollowers runs once per election timeout. For a new leader the first run
// only sets the goals.
func (c *Core) updateFollowers() {
	if !c.leads {
		return
	}
	now := make(map[dcos.MasterID]Follower, len(c.followers)) // the old map is shared with Status
	c.raw.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if id == uint64(c.cfg.ID) {
			return
		}
		f, seen := c.followers[dcos.MasterID(id)]
		if seen && c.answers(id) && pr.Match >= f.goal {
			f = Follower{goal: c.last}
		} else {
			f.Lag += electionTicks * c.cfg.Tick
		}
		if !seen {
			f.goal = c.last
		}
		f.Low = c.low[id]
		now[dcos.MasterID(id)] = f
	})
	c.followers = now
}
