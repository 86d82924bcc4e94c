package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Only the leader knows whether a task still has requests. So the agent asks before it stops
// one by its own decision, unless the delay would harm others.

// sickTask has failed its health checks or is evicted, and waits for its stop. It is not in the
// checkpoint: the next agent checks it anew, or stops it.
type sickTask struct {
	task       *task
	why        string
	link, beat uint64        // that first named it
	within     time.Duration // the longest grace period of an eviction, or 0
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
	c.askAbout(now, sickTask{task: t, why: why})
}

// evictLater withdraws a task, and evicts it once the leader does not hold it. It reports false
// if there is nothing to wait for.
func (c *Core) evictLater(now time.Time, t *task, e guard.Eviction) bool {
	l := t.rec.Launch
	if !c.Online() || !c.link.tables || t.leaving() || t.rec.State != dcos.TaskRunning || len(l.Ports) == 0 {
		return false
	}
	if !c.asksAbout(t) {
		results := t.rec.Health.Results()
		results.NotReady = true
		t.rec.Health, t.rec.StopReason, t.rec.Message = dcos.NewHealth(results), dcos.ReasonEvicted, cut(e.Why)
		c.outdate(t)
		c.report(now, t)
		c.askAbout(now, sickTask{task: t, why: e.Why, within: e.Grace})
	}
	return true
}

func (c *Core) asksAbout(t *task) bool {
	return slices.ContainsFunc(c.sick, func(s sickTask) bool { return s.task == t })
}

func (c *Core) askAbout(now time.Time, s sickTask) {
	c.endChecks(s.task)
	s.link, s.beat = c.link.num, c.link.beat+1
	if c.sick = append(c.sick, s); c.link.answered == c.link.beat {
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
		} else if s.within > 0 && !s.task.ended() && !s.task.leaving() {
			c.evict(now, s.task, s.within, s.why)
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
