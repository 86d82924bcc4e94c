package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// onAssign updates what the node is to run.
func (c *Core) onAssign(now time.Time, m wire.Assign) {
	at := seen{m.Term, m.Seq}
	if !c.seen.before(at) {
		return // from an earlier leader, or a duplicate
	}
	if next := (seen{c.seen.Term, c.seen.Seq + 1}); !m.Full && at != next {
		return // the assignment before it was lost; beats show the gap to the master
	}
	restored := at.Term >= c.seen.Term+dcos.RestoreStep
	c.seen = at
	if c.rumor.greeted { // the hello to that master lacks this assignment
		c.doubt(now, "the present master still leads")
	}
	if !restored {
		c.record(record{Seen: &at})
	}
	if m.Full {
		c.wanted, c.hash = make(map[dcos.TaskID]dcos.Epoch, len(m.Keep)+len(m.Run)), 0
		for _, r := range m.Keep {
			c.want(r.ID, r.Epoch)
		}
	}
	for i := range m.Run {
		c.want(m.Run[i].Task, m.Run[i].Epoch)
	}
	for _, g := range m.Graces {
		if t := c.tasks[g.Task]; t != nil && !t.ended() && (t.rec.Stop == "" || g.Exact) {
			c.setGrace(now, t, g)
		}
	}
	for _, r := range m.Stop {
		c.unwant(r.ID)
		c.stopNamed(now, r)
	}
	if m.Full {
		c.stopUnwanted(now)
	}
	if restored {
		c.reportWanted(now)
		c.distrustHolders(now)
		c.record(record{Seen: &at}) // last, so that the reports are repeated after a crash
	}
	c.sizeNew(m.Sized)
	for i := range m.Run {
		if epoch, ok := c.wanted[m.Run[i].Task]; ok && epoch == m.Run[i].Epoch {
			c.take(now, m.Run[i])
		}
	}
	for _, x := range m.Executors {
		c.takeTasks(now, x)
	}
	c.setDoomed(now, m.Destroy)
	if c.hash != m.Hash {
		c.beat(now) // the beat shows the difference, and a full assignment follows
	}
}

// stopNamed stops a task that the master wants stopped. If the task never arrived here,
// it is reported as killed, because the master waits for its end.
func (c *Core) stopNamed(now time.Time, r wire.TaskRef) {
	t := c.tasks[r.ID]
	if t != nil && !r.State.Terminal() {
		c.answerFor(now, t, r.Epoch)
	}
	switch {
	case t != nil && !t.ended():
		c.stop(now, t, "stopped by the master")
	case r.State.Terminal() || c.outbox.holdsEnd(r.ID, r.Epoch):
	case t != nil:
		c.report(now, t)
	default:
		c.reportOf(now, dcos.Status{Task: r.ID, Epoch: r.Epoch, State: dcos.TaskKilled, Reason: dcos.ReasonKilled, Message: "stopped before its node received it"})
	}
}

// want adds a task to those that the master wants here.
func (c *Core) want(id dcos.TaskID, epoch dcos.Epoch) {
	c.unwant(id)
	c.wanted[id] = epoch
	c.hash += wire.TaskHash(id, epoch)
}

// unwant removes a task from those that the master wants here.
func (c *Core) unwant(id dcos.TaskID) {
	if epoch, ok := c.wanted[id]; ok {
		c.hash -= wire.TaskHash(id, epoch)
		delete(c.wanted, id)
	}
}

// stopUnwanted stops every task that a full assignment does not name.
func (c *Core) stopUnwanted(now time.Time) {
	for _, id := range sortedKeys(c.tasks) {
		t := c.tasks[id]
		if epoch, ok := c.wanted[id]; !ok || epoch != t.rec.Launch.Epoch {
			c.stop(now, t, "no longer wanted here")
		}
	}
}

// reportWanted reports every task again that has not ended. Masters that were restored
// to an older state do not know what earlier ones acknowledged, such as that a task
// runs and how healthy it is.
func (c *Core) reportWanted(now time.Time) {
	for _, t := range c.sorted() {
		if epoch, ok := c.wanted[t.id()]; ok && epoch == t.rec.Launch.Epoch && !t.ended() {
			c.report(now, t)
		}
	}
}

// stopAll stops every task of this node.
func (c *Core) stopAll(now time.Time, why string) {
	c.wanted, c.hash = make(map[dcos.TaskID]dcos.Epoch), 0
	for _, t := range c.sorted() {
		c.stop(now, t, why)
	}
}
