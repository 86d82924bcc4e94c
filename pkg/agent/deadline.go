package agent

import (
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// A process has two limits on its time: how long it may run, and how long it may take to end.

// deadlineOf returns when a process that started at a time is overdue, or 0 for never.
func deadlineOf(l *dcos.Launch, started dcos.Time) dcos.Time {
	if l.MaxRunMillis <= 0 {
		return 0
	}
	return started + dcos.Time(min(l.MaxRunMillis, math.MaxInt64/int64(time.Millisecond)))
}

// deadline returns the next time at which a process of the task is overdue, and that process.
// It returns the zero time if there is none, or if the task is ending anyway.
func (t *task) deadline() (time.Time, *process) {
	at, p := t.rec.Deadline, &t.own
	for i := range t.containers {
		s := t.rec.Containers[i].State
		if next := deadlineOf(t.launchOf(&t.containers[i]), s.Since); s.State == dcos.TaskRunning && next != 0 && (at == 0 || next < at) {
			at, p = next, &t.containers[i]
		}
	}
	if at == 0 || t.rec.Stop != "" || t.rec.Verdict != nil {
		return time.Time{}, nil
	}
	return at.Std(), p
}

// watchTime begins to watch the deadlines of a task of which a process runs.
func (c *Core) watchTime(t *task) {
	if _, p := t.deadline(); p != nil {
		c.limited[t.id()] = t
	}
}

// endOverdue kills the processes whose time is up, without a grace period, as Mesos does.
func (c *Core) endOverdue(now time.Time) {
	for _, id := range sortedKeys(c.limited) {
		t := c.limited[id]
		at, p := t.deadline()
		if p == nil || at.After(now) {
			continue
		}
		why := fmt.Sprintf("still running after %v, its max_completion_time", time.Duration(t.launchOf(p).MaxRunMillis)*time.Millisecond)
		if p == &t.own {
			t.rec.StopReason = dcos.ReasonMaxTime
			c.stop(now, t, why)
			continue
		}
		t.rec.Containers[p.container].Overdue = true
		c.judge(t, p, verdict{State: dcos.TaskFailed, Reason: dcos.ReasonMaxTime, Message: why})
		c.advance(now, t)
	}
}

// setGrace sets the grace period of a task that is about to be stopped, or those of its
// containers. It shortens none, unless the periods are exact.
func (c *Core) setGrace(now time.Time, t *task, g wire.Grace) {
	l := copyOf(t.rec.Launch)
	periods := []*int64{&l.KillGraceMillis}
	if len(l.Containers) > 0 {
		periods = nil
		for i := range l.Containers {
			periods = append(periods, &l.Containers[i].Launch.KillGraceMillis)
		}
	}
	changed := false
	for i := range min(len(periods), len(g.Millis)) {
		if ms := int64(min(g.Millis[i], math.MaxInt64)); ms > *periods[i] || g.Exact && ms < *periods[i] {
			*periods[i], changed = ms, true
		}
	}
	if changed {
		t.rec.Launch = l
		c.putLaunch(t)
		c.hasten(now, t)
	}
}

// hasten lets the grace periods that have begun end no later than one that begins now.
func (c *Core) hasten(now time.Time, t *task) {
	if t.rec.Phase != phaseRunning || t.step != stepNone || t.wakeAt.IsZero() || t.rec.Stop == "" {
		return
	}
	if t.containers == nil {
		if at := now.Add(grace(t.rec.Launch)); at.Before(t.wakeAt) {
			c.wake(t, at)
		}
		return
	}
	for i := range t.containers {
		if p := &t.containers[i]; p.killAt.After(now.Add(grace(t.launchOf(p)))) {
			p.killAt = now.Add(grace(t.launchOf(p)))
		}
	}
	c.advance(now, t)
}

// grace returns the grace period of a launch.
func grace(l *dcos.Launch) time.Duration {
	const longest = 24 * time.Hour
	ms := max(l.KillGraceMillis, 0)
	if ms > longest.Milliseconds() {
		return longest
	}
	return time.Duration(ms) * time.Millisecond
}
