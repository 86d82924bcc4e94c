package dispatch

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// absence is the time from the end of a node's session until the node returns or
// is lost.
type absence struct {
	why     string    // there is no session
	lostAt  time.Time // when the node is lost even if its machine answers
	lostWhy string    // why the node is lost; "" while undecided

	round       uint64 // id of the current round of probes; 0 means none
	roundEnd    time.Time
	nextAt      time.Time // of the next round
	asked       []uint64  // sessions that were asked to probe and have not answered
	selfPending bool      // this master's own probe has not ended
	selfSilent  bool      // this master's own probe got no answer
}

// endAbsence ends a node's absence and drops its current round of probes.
func (c *Core) endAbsence(n *node) {
	if n.absent != nil {
		delete(c.probes, n.absent.round)
		n.absent = nil
	}
}

// beginAbsence starts to probe a node that has no session.
func (c *Core) beginAbsence(now time.Time, n *node, why string) {
	row := c.row(n.id)
	n.judgeAt = time.Time{}
	if row == nil || row.State == dcos.NodeLost {
		c.arm(n)
		return
	}
	c.endAbsence(n)
	n.absent = &absence{why: why, lostAt: now.Add(absenceLimit)}
	c.do(Note{Node: n.id, Text: "node has no session: " + why})
	c.probe(now, n)
	c.reconcile(now, n)
}

// probe starts a round of probes by this master and up to probeMembers other
// agents.
func (c *Core) probe(now time.Time, n *node) {
	a := n.absent
	row := c.row(n.id)
	if row == nil {
		c.endAbsence(n) // the node was removed
		return
	}
	a.round, a.roundEnd, a.nextAt = c.id(), now.Add(probeWait), time.Time{}
	a.selfPending, a.selfSilent, a.asked = true, false, nil
	c.probes[a.round] = n.id
	c.do(Probe{ID: a.round, Node: n.id, Addr: row.Addr})
	for i := range min(probeMembers, len(c.open)) {
		// Any agents will do. The round's id spreads the requests over them.
		at := (int(a.round%uint64(len(c.open))) + i) % len(c.open)
		s := c.nodes[c.open[at]].sess
		a.asked = append(a.asked, s.id)
		c.send(s, wire.ProbeAsk{ID: a.round, Target: row.Addr})
	}
}

// onProbed handles the result of this master's own probe.
func (c *Core) onProbed(now time.Time, ev Probed) {
	n := c.nodes[c.probes[ev.ID]]
	if n == nil || n.absent == nil || n.absent.round != ev.ID || !n.absent.selfPending {
		return
	}
	n.absent.selfPending, n.absent.selfSilent = false, !ev.Alive && !ev.Unknown
	c.answered(now, n, ev.Alive)
}

// onAnswer handles the result of another agent's probe.
func (c *Core) onAnswer(now time.Time, from *node, m wire.ProbeAnswer) {
	n := c.nodes[c.probes[m.ID]]
	if n == nil || n.absent == nil || n.absent.round != m.ID {
		return
	}
	for i, sess := range n.absent.asked {
		if sess == from.sess.id {
			n.absent.asked = append(n.absent.asked[:i], n.absent.asked[i+1:]...)
			c.answered(now, n, m.Alive)
			return
		}
	}
}

// answered counts one answer. A round ends with the first answer that the machine
// is up, or with the last answer.
func (c *Core) answered(now time.Time, n *node, alive bool) {
	if a := n.absent; alive || !a.selfPending && len(a.asked) == 0 {
		c.judge(now, n, alive)
	}
}

// judge ends a round of probes.
func (c *Core) judge(now time.Time, n *node, alive bool) {
	a := n.absent
	delete(c.probes, a.round)
	a.round, a.roundEnd = 0, time.Time{}
	switch {
	case alive:
		a.nextAt = now.Add(probeInterval)
	case a.selfSilent:
		a.lostWhy = "its machine does not answer"
	default: // inconclusive: other agents alone cannot declare a node lost
		a.nextAt = now.Add(probeRetry)
	}
	c.reconcile(now, n)
}

// tick handles everything that is due for a node.
func (c *Core) tick(now time.Time, n *node) {
	if due(n.reviewAt, now) {
		n.reviewAt = time.Time{}
		c.stopSettling(n)
	}
	if due(n.recheckAt, now) {
		n.recheckAt = time.Time{}
	}
	c.loseFenced(now, n)
	c.welcome(now, n)
	if due(n.judgeAt, now) {
		n.judgeAt = time.Time{}
		if n.sess == nil && n.absent == nil {
			c.beginAbsence(now, n, "its agent has not connected to the new leader")
		}
	}
	if s := n.sess; s != nil && s.open {
		c.checkBeats(now, n)
	}
	if a := n.absent; a != nil && a.lostWhy == "" {
		switch {
		case due(a.lostAt, now):
			delete(c.probes, a.round)
			a.round, a.roundEnd, a.nextAt = 0, time.Time{}, time.Time{}
			a.lostWhy = "its agent did not return within a minute"
		case due(a.roundEnd, now):
			c.judge(now, n, false)
		case due(a.nextAt, now):
			c.probe(now, n)
		}
	}
	c.reconcile(now, n)
}

// stopSettling stops waiting for a change that may never come, since a command
// that finds everything as wanted changes nothing. Proposing it again is
// harmless.
func (c *Core) stopSettling(n *node) {
	if c.view.Index() >= n.settledAt {
		return
	}
	n.settledAt = 0
	if s := n.sess; s != nil && !s.open {
		s.opensAt = 0
	}
}

func due(at, now time.Time) bool { return !at.IsZero() && !at.After(now) }

// checkBeats marks a node without recent beats as suspect, and ends its session
// after closeAfter beats.
func (c *Core) checkBeats(now time.Time, n *node) {
	s := n.sess
	quiet := now.Sub(s.heard)
	switch {
	case quiet >= closeAfter*s.every:
		c.do(CloseSession{Sess: s.id, Why: "beats are missing"})
		c.lost(now, n, EndingSilent)
	case quiet >= suspectAfter*s.every:
		n.suspect = true
	}
}

// arm sets the node's timer to the next time it must be checked, and forgets a
// node that waits for nothing.
func (c *Core) arm(n *node) {
	var next time.Time
	add := func(at time.Time) {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	add(n.judgeAt)
	add(n.reviewAt)
	add(n.recheckAt)
	add(n.fenceAt)
	if s := n.sess; s != nil && s.open {
		if n.suspect {
			add(s.heard.Add(closeAfter * s.every))
		} else {
			add(c.roundUp(s.heard.Add(suspectAfter * s.every)))
		}
	}
	if a := n.absent; a != nil && a.lostWhy == "" {
		add(a.lostAt)
		add(a.roundEnd)
		add(a.nextAt)
	}
	switch {
	case next.IsZero():
		n.wakeAt = time.Time{}
		if n.sess == nil && !n.busy && n.inFlight == 0 && (n.absent == nil || n.absent.lostWhy != "" && c.rowLost(n)) {
			delete(c.nodes, n.id)
		}
	case n.wakeAt.IsZero() || next.Before(n.wakeAt):
		n.wakeAt = next
		c.timers.add(next, n.id)
	}
}

// roundUp rounds a time up to the next wakeStep, so that thousands of sessions do
// not wake the process one by one.
func (c *Core) roundUp(at time.Time) time.Time {
	late := at.Sub(c.since) % wakeStep
	if late <= 0 {
		return at
	}
	return at.Add(wakeStep - late)
}

// rowLost reports whether the node is lost in the state, or not there at all.
func (c *Core) rowLost(n *node) bool {
	row := c.row(n.id)
	return row == nil || row.State == dcos.NodeLost
}
