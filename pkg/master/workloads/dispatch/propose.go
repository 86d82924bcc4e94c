package dispatch

import (
	"errors"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// part is one command of a proposal, with what is needed to handle its result.
type part struct {
	node dcos.NodeID
	kind partKind
	cmd  state.Command
	sess uint64   // of partRegister and partStatuses
	n    int      // of partStatuses: how many pending statuses it covers
	seqs []uint64 // of partStatuses: their numbers, including folded ones
}

type partKind uint8

const (
	partRegister partKind = iota + 1 // makes the node's row match its hello
	partState                        // SetNodeState, or PutNode for an open session
	partOther                        // repeated, if still needed, by whoever proposed it
	partStatuses                     // TaskStatuses
	partUpdates                      // ExecutorReports, which are acknowledged with the partStatuses before them
)

// nodeQueue holds commands about the state of nodes. Thousands come at the same
// time when a cluster starts or a new leader judges its nodes. They are proposed
// immediately while few proposals are in flight, and share proposals otherwise.
type nodeQueue struct {
	waiting  []part          // at most one per node, which is busy
	inFlight map[uint64]bool // ids of proposals
}

// enqueue queues a command about the state of a node.
func (c *Core) enqueue(n *node, p part) {
	n.busy = true
	c.nodeQueue.waiting = append(c.nodeQueue.waiting, p)
}

// flushNodes proposes what is queued while fewer than maxNodeProposals are in
// flight.
func (c *Core) flushNodes(now time.Time) {
	q := &c.nodeQueue
	for len(q.waiting) > 0 && len(q.inFlight) < maxNodeProposals {
		var parts []part
		size := 0
		for len(q.waiting) > 0 && len(parts) < nodesPerProposal {
			p := q.waiting[0]
			n := c.nodes[p.node]
			bytes := sizeOf(p.cmd)
			if len(parts) > 0 && (size+bytes > batchBytes || n != nil && n.alone) {
				break
			}
			q.waiting[0], q.waiting = part{}, q.waiting[1:]
			if n == nil {
				continue
			}
			if p.kind == partRegister && (n.sess == nil || n.sess.id != p.sess) {
				n.busy = false // its session ended while it was queued
				c.reconcile(now, n)
				continue
			}
			parts = append(parts, p)
			size += bytes
			if n.alone {
				break
			}
		}
		if len(parts) > 0 {
			q.inFlight[c.propose(parts)] = true
		}
	}
	if len(q.waiting) == 0 {
		q.waiting = nil
	}
}

// sizeOf estimates the size of a command about a node's state in bytes.
func sizeOf(cmd state.Command) int {
	if put, ok := cmd.(state.PutNode); ok {
		return nodeBaseBytes + nodeBytes(put.Node) + len(put.Keep)*statusBytes
	}
	return nodeBaseBytes
}

// propose sends the commands of parts as one proposal and returns its id.
func (c *Core) propose(parts []part) uint64 {
	id := c.id()
	cmds := make([]state.Command, len(parts))
	for i, p := range parts {
		cmds[i] = p.cmd
	}
	c.proposals[id] = parts
	c.do(Propose{ID: id, Commands: cmds})
	return id
}

// proposeAlone proposes one command. Whoever needs it proposes it again if it fails.
func (c *Core) proposeAlone(n dcos.NodeID, cmd state.Command) {
	c.propose([]part{{node: n, kind: partOther, cmd: cmd}})
}

func (c *Core) onDone(now time.Time, ev Done) {
	parts, ok := c.proposals[ev.ID]
	if !ok {
		return // from an earlier leadership
	}
	delete(c.proposals, ev.ID)
	several := c.nodeQueue.inFlight[ev.ID] && len(parts) > 1
	delete(c.nodeQueue.inFlight, ev.ID)
	for i, p := range parts {
		err := ev.Err
		if err == nil && i < len(ev.Result.Items) {
			err = ev.Result.Items[i].Err
		}
		n := c.nodes[p.node]
		if n == nil || p.kind == partUpdates {
			continue
		}
		if p.kind == partStatuses {
			if err == nil && c.view.Index() < ev.Result.Index {
				c.recordEnds(n, p.cmd, ev.Result.Items[i].Errs, ev.Result.Index)
			}
			c.statusesDone(now, n, p, ev.Err)
			continue
		}
		if p.kind == partRegister || p.kind == partState {
			n.busy = false
			n.alone = several && errors.Is(ev.Err, dcos.ErrInvalid)
		}
		if err == nil {
			n.settledAt = max(n.settledAt, ev.Result.Index)
		}
		if c.view.Index() < n.settledAt {
			n.reviewAt = now.Add(recheck) // in case the commit does not change the node
		}
		switch {
		case errors.Is(err, dcos.ErrInvalid) && p.kind == partRegister && !n.alone:
			c.registerFailed(now, n, p, err)
		case errors.Is(err, dcos.ErrDenied) && p.kind == partRegister && c.endRemoved(n):
			continue // only the state can tell a returned machine from one whose rental the view lacks yet
		case ev.Err != nil:
			n.recheckAt = now.Add(retryAfter)
		case err != nil:
			n.recheckAt = now.Add(recheck)
		case p.kind == partRegister:
			c.registered(n, p, ev.Result.Index)
		case suspects(p.cmd):
			n.noSuspectUntil = now.Add(suspectEvery)
		}
		c.welcome(now, n)
		c.reconcile(now, n)
		c.arm(n)
	}
}

// registered records that the node's row matches the hello of its session.
func (c *Core) registered(n *node, p part, at dcos.Index) {
	if s := n.sess; s != nil && s.id == p.sess && !s.open {
		s.opensAt = max(at, 1)
	}
}

// registerFailed ends a session whose node the state can never accept. A row from
// an earlier session must not keep the node active, so the node counts as absent.
func (c *Core) registerFailed(now time.Time, n *node, p part, err error) {
	if s := n.sess; s != nil && s.id == p.sess {
		c.refuse(s.id, n.id, err.Error(), retryHopeless)
		c.forget(n)
		c.beginAbsence(now, n, "its agent was refused")
	}
}
