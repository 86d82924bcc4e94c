package dispatch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// onReport queues statuses for the next flush.
func (c *Core) onReport(now time.Time, n *node, m wire.Report) {
	if n.queued == nil {
		n.queued = make(map[uint64]bool)
	}
	cluster, _ := c.view.Cluster()
	for _, st := range m.Statuses {
		if cluster.Level < 2 {
			st.Digests, st.Health, st.IP, st.Containers = nil, 0, "", nil // masters of the first release cannot read these
		}
		st.Remains = c.view.StoredRemains(&st)
		if n.queued[st.Seq] || len(n.pending) >= maxPending || !c.allows(now, n, &st) {
			continue // the agent sends unacknowledged statuses again
		}
		n.queued[st.Seq] = true
		n.pending = append(n.pending, st)
	}
	c.scheduleFlush(now, n, flushEvery)
}

// allows reports whether a status may be proposed now. Statuses that advance a
// task always may, since there are few. All others, such as changes of health, an
// agent could send without end, and each one is an entry in the log of every
// master. They are limited to a rate that normal agents never reach. Executors
// may reach it, so their updates are counted apart from the health of apps.
func (c *Core) allows(now time.Time, n *node, st *dcos.Status) bool {
	if c.advances(n.id, st) {
		return true
	}
	used := &n.updatesAt
	if st.Update != nil {
		used = &n.reportsAt
	}
	if used.After(now) {
		return false
	}
	if full := now.Add(-updateBurst * updateEvery); used.Before(full) {
		*used = full
	}
	*used = used.Add(updateEvery)
	return true
}

func (c *Core) scheduleFlush(now time.Time, n *node, in time.Duration) {
	if n.inFlight > 0 || len(n.pending) == 0 {
		return
	}
	c.waiting[n.id] = n
	if at := now.Add(in); c.flushAt.IsZero() || at.Before(c.flushAt) {
		c.flushAt = at
	}
}

// flushStatuses proposes pending statuses, one batch per node and several nodes
// per proposal.
func (c *Core) flushStatuses() {
	var parts []part
	count, size := 0, 0
	for _, id := range sortedKeys(c.waiting) {
		n := c.waiting[id]
		delete(c.waiting, id)
		if n.sess == nil || n.inFlight > 0 || len(n.pending) == 0 {
			continue
		}
		p, bytes := nextBatch(n)
		if count > 0 && (count+p.n > batchTotal || size+bytes > batchBytes) {
			c.propose(parts)
			parts, count, size = nil, 0, 0
		}
		n.inFlight = p.n
		parts = append(parts, p)
		if reports := c.executorReports(n.id, n.pending[:p.n]); len(reports) > 0 {
			parts = append(parts, part{node: n.id, kind: partUpdates, cmd: state.ExecutorReports{Node: n.id, Reports: reports}})
		}
		count += p.n
		size += bytes
	}
	if len(parts) > 0 {
		c.propose(parts)
	}
}

// nextBatch folds the first pending statuses of a node into a command, sorted by
// number, and estimates its size. Of each task it keeps the newest status and the
// newest that reports it running. Updates of executors count, but are left out.
func nextBatch(n *node) (part, int) {
	p := part{node: n.id, kind: partStatuses, sess: n.sess.id}
	size, newest, ran := 0, make(map[dcos.TaskID]uint64), make(map[dcos.TaskID]uint64)
	for p.n < len(n.pending) && p.n < batchNode && (p.n == 0 || size < batchBytes) {
		st := &n.pending[p.n]
		size += statusBytes + len(st.Task) + len(st.Reason) + len(st.Message) + len(strings.Join(st.Digests, "")) + len(st.IP) + len(st.Containers)*containerBytes
		size += st.Remains.Bytes()
		if u := st.Update; u != nil {
			size += len(u.Task) + len(u.Status)
		} else {
			newest[st.Task] = max(newest[st.Task], st.Seq)
		}
		if st.State == dcos.TaskRunning {
			ran[st.Task] = max(ran[st.Task], st.Seq)
		}
		p.seqs = append(p.seqs, st.Seq)
		p.n++
	}
	cmd := state.TaskStatuses{Node: n.id}
	for _, st := range n.pending[:p.n] {
		if st.Update == nil && (newest[st.Task] == st.Seq || ran[st.Task] == st.Seq) {
			cmd.Statuses = append(cmd.Statuses, st)
		}
	}
	slices.SortStableFunc(cmd.Statuses, func(a, b dcos.Status) int { return cmp.Compare(a.Seq, b.Seq) })
	p.cmd = cmd
	return p, size
}

// statusesDone acknowledges a batch that is in the state, including stale
// statuses that the state refused. A batch that failed or whose outcome is
// unknown is proposed again; repeating it is harmless.
func (c *Core) statusesDone(now time.Time, n *node, p part, err error) {
	if err != nil {
		n.inFlight = 0
		if n.sess == nil || n.sess.id != p.sess {
			c.dropPending(n, p.n) // the agent sends them again in its new session
		}
		c.scheduleFlush(now, n, retryAfter)
		return
	}
	n.inFlight = 0
	c.dropPending(n, p.n)
	if s := n.sess; s != nil && s.open && s.id == p.sess {
		c.send(s, wire.Ack{Seqs: p.seqs})
	}
	c.scheduleFlush(now, n, flushEvery)
}

// recordEnds records the tasks whose end is in the state but not in the view yet.
// The agent forgets them once they are acknowledged. If it reconnects before the
// view has caught up, they must not be launched again.
func (c *Core) recordEnds(n *node, cmd state.Command, refused []error, at dcos.Index) {
	if c.view.Index() >= n.endedAt {
		n.ended = nil
	}
	for i, st := range cmd.(state.TaskStatuses).Statuses {
		if st.State.Terminal() && (refused == nil || refused[i] == nil) {
			n.ended, n.endedAt = append(n.ended, st.Task), at
		}
	}
}

func (c *Core) dropPending(n *node, k int) {
	for _, st := range n.pending[:k] {
		delete(n.queued, st.Seq)
	}
	if n.pending = append(n.pending[:0], n.pending[k:]...); len(n.pending) == 0 {
		n.pending, n.queued = nil, nil // saves memory with thousands of idle nodes
	}
}
