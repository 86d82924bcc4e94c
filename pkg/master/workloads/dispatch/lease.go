package dispatch

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// leases tracks the beats that wait for confirmation that this master leads. A
// beat is granted a lease only if a majority confirms the leader after the beat
// arrived. Then no other master led when the beat was sent, and a later leader
// can count dcos.LeaseFor from the start of its own term.
type leases struct {
	waiting  map[uint64]uint64 // newest beat of each session that needs another round
	inFlight map[uint64]uint64 // the beats of the current round
	round    uint64            // id of the current round; 0 means none
}

// requestLease requests a lease for a beat if its node has fenced tasks.
func (c *Core) requestLease(s *session, beat uint64) {
	if !s.fenced {
		return
	}
	c.leases.waiting[s.id] = beat
	c.confirm()
}

// confirm starts a round for all waiting beats, unless one is in progress.
func (c *Core) confirm() {
	l := &c.leases
	if l.round != 0 || len(l.waiting) == 0 {
		return
	}
	l.round, l.inFlight, l.waiting = c.id(), l.waiting, make(map[uint64]uint64)
	c.do(Confirm{ID: l.round, Term: c.term})
}

func (c *Core) onConfirmed(ev Confirmed) {
	l := &c.leases
	if !c.leads || ev.ID != l.round {
		return
	}
	beats := l.inFlight
	l.round, l.inFlight = 0, nil
	if ev.OK {
		for _, id := range sortedKeys(beats) {
			if s := c.sessions[id]; s != nil {
				c.send(s, wire.BeatAck{N: beats[id], BeatMillis: s.every.Milliseconds(), Lease: beats[id]})
			}
		}
	}
	c.confirm()
}

// isFenced reports whether a task may run only under a lease.
func (c *Core) isFenced(t *dcos.Task) bool {
	def, ok := c.view.AppVersion(t.App, t.Version)
	return ok && def.Fence != dcos.FenceNone
}

// disabledRecheck is the interval of checks on tasks whose unreachable strategy
// is disabled. Only an operator gives them up.
const disabledRecheck = time.Hour

// loseFenced gives up the fenced tasks of a lost node once their leases have
// certainly ended, by this master's clock and counted from the last contact that
// it knows of.
func (c *Core) loseFenced(now time.Time, n *node) {
	n.fenceAt = time.Time{}
	row := c.row(n.id)
	if row == nil || row.State != dcos.NodeLost || n.sess != nil || c.view.Index() < n.settledAt {
		return
	}
	ended := n.contact.Add(dcos.LeaseFor + dcos.LeaseMargin)
	var lost []dcos.TaskID
	for t := range c.view.TasksOn(n.id) {
		def, ok := c.view.AppVersion(t.App, t.Version)
		if t.Unreachable == 0 || !ok || def.Fence == dcos.FenceNone {
			continue
		}
		// The unreachable strategy counts in the state's time, a wall clock; the
		// lease does not. Each limit must be checked by its own clock.
		at := ended
		if u := def.Unreachable; t.Goal == dcos.GoalRun && !ended.After(now) {
			inactive := t.Unreachable + dcos.Time(u.InactiveSeconds*1000)
			if remaining := inactive.Sub(dcos.TimeOf(now)); u.Disabled {
				at = now.Add(disabledRecheck)
			} else if remaining > 0 {
				at = now.Add(remaining)
			}
		}
		switch {
		case !at.After(now):
			lost = append(lost, t.ID)
		case n.fenceAt.IsZero() || at.Before(n.fenceAt):
			n.fenceAt = at
		}
	}
	if len(lost) == 0 {
		return
	}
	// Propose again until the view shows the result; repeating it is harmless.
	n.fenceAt = now.Add(recheck)
	c.proposeAlone(n.id, state.LoseTasks{
		Node: n.id, Tasks: lost, Reason: dcos.ReasonAgentLost, Unreachable: true, Message: "its node is lost and its lease has ended",
	})
}
