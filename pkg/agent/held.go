package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Only the leader knows whether a task still has requests. So the agent asks before it stops
// one by its own decision, unless the delay would harm others.

// sickTask has failed its health checks, and waits for its stop. It is not in the checkpoint:
// the next agent checks it anew.
type sickTask struct {
	task       *task
	why        string
	link, beat uint64 // that first named it
}

// stopSick stops a task that has failed its health checks, once the leader does not hold it.
func (c *Core) stopSick(now time.Time, t *task, why string) {
	asks := c.Online() && c.link.tables
	if asks && !t.rec.Health.NotReady() {
		c.reportHealth(now, t) // which withdraws it
	} else if r, ok := t.health.Report(now); ok {
		t.rec.Health = r.Health // reported with the end
	}
	if !asks {
		c.stop(now, t, why)
		return
	}
	c.endChecks(t)
	if c.sick = append(c.sick, sickTask{t, why, c.link.num, c.link.beat + 1}); c.link.answered == c.link.beat {
		c.beat(now) // many unanswered ones would end the session
	}
}

func (c *Core) sickIDs() (ids []dcos.TaskID) {
	for _, s := range c.sick {
		ids = append(ids, s.task.id())
	}
	return ids
}

// releaseSick stops the sick tasks that an answer has let go, or for which none will come.
func (c *Core) releaseSick(now time.Time, m wire.BeatAck) {
	all := c.sick
	c.sick = nil
	for _, s := range all {
		if c.Online() && c.link.num == s.link && (m.N < s.beat || slices.Contains(m.Held, s.task.id())) {
			c.sick = append(c.sick, s)
		} else {
			c.stop(now, s.task, s.why)
		}
	}
}

// onHeld follows what the leader says about tasks with clients. They put off the moment at which
// a shutdown stops everything, as long as every task can still have its grace period.
func (c *Core) onHeld(now time.Time, m wire.BeatAck) {
	if m.Lease != 0 {
		return
	}
	c.releaseSick(now, m)
	s := &c.shutdown
	if len(m.Held) == 0 || s.stopAt.IsZero() {
		return
	}
	needed := longestHandOver
	for _, t := range c.tasks {
		if mayRun(t) {
			for _, l := range launches(t.rec.Launch) {
				needed = max(needed, grace(l))
			}
		}
	}
	if at := now.Add(min(longestHandOver, s.killAt.Sub(now)-needed)); at.After(s.stopAt) {
		s.stopAt = at
	}
}
