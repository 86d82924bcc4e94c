package consensus

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// transfer is a transfer of leadership in progress.
type transfer struct {
	ticket    Ticket
	tick      uint64
	to        uint64
	forChange bool // requested to demote or remove this member, which the next leader must do
}

// successor returns the voter that should lead next: the one with the longest
// log among those that answer and have enough space on their disks. If this
// member has used most of its reserve, those that have not are good enough. It
// returns 0 if there is none.
func (c *Core) successor() uint64 {
	lacking := c.low
	if c.full[uint64(c.cfg.ID)] {
		lacking = c.full
	}
	var best, match uint64
	c.raw.WithProgress(func(id uint64, typ raft.ProgressType, pr tracker.Progress) {
		if id == uint64(c.cfg.ID) || typ == raft.ProgressTypeLearner || !c.answers(id) || lacking[id] {
			return
		}
		if best == 0 || pr.Match > match {
			best, match = id, pr.Match
		}
	})
	return best
}

func (c *Core) transferTo(t Ticket, to uint64) {
	switch {
	case !c.leads:
		c.resolve(t, c.notLeader())
	case to == uint64(c.cfg.ID):
		c.resolve(t, nil)
	case to != 0 && !slices.Contains(c.conf.GetVoters(), to):
		c.resolve(t, fmt.Errorf("%w: master %x does not vote", dcos.ErrNotFound, to))
	case to == 0:
		c.handOver(t, c.successor(), false)
	case c.low[to]:
		c.resolve(t, fmt.Errorf("%w: the disk of master %x is almost full, so it would hand over leadership again: free space there first", dcos.ErrConflict, to))
	default:
		c.handOver(t, to, false)
	}
}

func (c *Core) handOver(t Ticket, to uint64, forChange bool) {
	switch {
	case to == 0:
		c.resolve(t, unavailable("no other master can lead at the moment"))
	case c.transfer != nil:
		c.resolve(t, unavailable("leadership is already being handed over"))
	default:
		c.transfer = &transfer{ticket: t, tick: c.ticks, to: to, forChange: forChange}
		c.raw.TransferLeader(to)
	}
}

// finishTransfer answers a transfer after leadership has changed.
func (c *Core) finishTransfer() {
	if c.transfer == nil || c.leads {
		return
	}
	t := c.transfer
	c.transfer = nil
	if t.forChange {
		c.resolve(t.ticket, dcos.NotLeader{Leader: dcos.MasterID(t.to)})
		return
	}
	c.resolve(t.ticket, nil)
}

// expireTransfer fails a transfer after an election timeout, when raft gives up
// too.
func (c *Core) expireTransfer() {
	if c.transfer == nil || c.ticks-c.transfer.tick <= electionTicks {
		return
	}
	c.resolve(c.transfer.ticket, unavailable("master %x did not become the leader in time", c.transfer.to))
	c.transfer = nil
}

// checkSpace hands leadership to a member with more space if this one's disk is
// almost full. While there is no such member, proposals are refused.
func (c *Core) checkSpace() {
	if !c.leads || !c.low[uint64(c.cfg.ID)] || c.transfer != nil {
		return
	}
	if to := c.successor(); to != 0 {
		c.handOver(0, to, false)
	}
}

// majorityHasSpace reports whether a majority of the voters is not in lacking,
// the members without space.
func (c *Core) majorityHasSpace(lacking map[uint64]bool) bool {
	n := 0
	for _, v := range c.conf.GetVoters() {
		if !lacking[v] {
			n++
		}
	}
	return n > len(c.conf.GetVoters())/2
}
