package agent

import (
	"container/heap"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// checkHeap orders the tasks that have checks by the time of their next check.
type checkHeap []*task

// stopUnhealthy is the prefix of the stop reason of tasks that failed their health
// checks.
const stopUnhealthy = "unhealthy: "

// Len implements heap.Interface.
func (h checkHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h checkHeap) Less(i, j int) bool {
	if !h[i].checkAt.Equal(h[j].checkAt) {
		return h[i].checkAt.Before(h[j].checkAt)
	}
	return h[i].id() < h[j].id()
}

// Swap implements heap.Interface.
func (h checkHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].checkSlot, h[j].checkSlot = i+1, j+1
}

// Push implements heap.Interface.
func (h *checkHeap) Push(x any) {
	t, _ := x.(*task)
	*h = append(*h, t)
	t.checkSlot = len(*h)
}

// Pop implements heap.Interface.
func (h *checkHeap) Pop() any {
	old := *h
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	t.checkSlot = 0
	return t
}

// checksOf returns the checks of a task: those of its app, and that of its image if the
// app has no health check.
func checksOf(t *task) []dcos.Check {
	checks := t.rec.Launch.Checks
	if t.rec.ImageCheck == nil {
		return checks
	}
	for i := range checks {
		if checks[i].Purpose == dcos.ForHealth {
			return checks
		}
	}
	return append([]dcos.Check{*t.rec.ImageCheck}, checks...)
}

// leastImageGrace is how long an image's check may fail before its first success. Docker kills no
// unhealthy container, so images give start periods that are too short for a first start.
const leastImageGrace = 5 * time.Minute

// imageCheck returns the check of an image as traffic.LabelImageCheck wants it, or nil.
func imageCheck(l *dcos.Launch, h *dcos.ImageHealth) *dcos.Check {
	c := h.Check()
	switched, settings, _ := strings.Cut(l.Env[labelPrefix+traffic.LabelImageCheck], " ")
	if c == nil || switched == "off" {
		return nil
	} else if switched != "on" {
		return c
	}
	times := map[string]*int64{"interval": &c.IntervalMillis, "timeout": &c.TimeoutMillis, "start_period": &c.GraceMillis}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		if d, _ := time.ParseDuration(value); d > 0 && times[name] != nil {
			*times[name] = max(d, time.Second).Milliseconds()
		} else if n, _ := strconv.Atoi(value); n > 0 && name == "retries" {
			c.MaxFailures = uint32(min(n, dcos.MaxCheckFailures))
		}
	}
	c.Purpose, c.Eager, c.DelayMillis, c.GraceMillis = dcos.ForHealth, true, 0, max(c.GraceMillis, leastImageGrace.Milliseconds())
	return c
}

// beginChecks begins to check a running task. resumed means that an earlier run of the
// agent did so.
func (c *Core) beginChecks(now time.Time, t *task, resumed bool) {
	checks := checksOf(t)
	if len(checks) == 0 || t.rec.Stop != "" || t.health != nil {
		return
	}
	if resumed {
		t.health = health.Resume(checks, t.rec.Health, now, phaseOf(t.id()))
	} else {
		t.health = health.New(checks, now, phaseOf(t.id()))
		t.rec.Health = t.health.Health()
	}
	c.armChecks(t)
}

// phaseOf returns a number derived from the task id, which spreads the checks of many
// tasks.
func phaseOf(id dcos.TaskID) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(id) {
		h = (h ^ uint64(id[i])) * 1099511628211
	}
	return h ^ h>>29
}

// endChecks stops checking a task.
func (c *Core) endChecks(t *task) {
	t.health = nil
	if t.checkSlot > 0 {
		heap.Remove(&c.checks, t.checkSlot-1)
	}
}

// armChecks updates the task's place in the heap.
func (c *Core) armChecks(t *task) {
	at := t.health.Due()
	switch {
	case at.IsZero() && t.checkSlot > 0:
		heap.Remove(&c.checks, t.checkSlot-1)
	case at.IsZero():
	case t.checkSlot > 0:
		t.checkAt = at
		heap.Fix(&c.checks, t.checkSlot-1)
	default:
		t.checkAt = at
		heap.Push(&c.checks, t)
	}
}

// checksDue begins the checks that are due.
func (c *Core) checksDue(now time.Time) {
	for len(c.checks) > 0 && !c.checks[0].checkAt.After(now) {
		t := c.checks[0]
		for _, r := range t.health.Begin(now) {
			c.probe(now, t, r)
		}
		c.reportHealth(now, t)
		c.armChecks(t)
		if t.checkSlot > 0 && !t.checkAt.After(now) {
			// Everything that is due was done.
			t.checkAt = now.Add(time.Millisecond)
			heap.Fix(&c.checks, t.checkSlot-1)
		}
	}
}

func (c *Core) onChecked(now time.Time, ev Checked) {
	t, _ := c.find(ev.Task)
	if t == nil || t.health == nil {
		return
	}
	if kill := t.health.Done(now, ev.Index, ev.N, ev.Outcome); kill != "" {
		c.stopSick(now, t, stopUnhealthy+kill)
		return
	}
	c.reportHealth(now, t)
	c.armChecks(t)
}

// reportHealth reports a change of the task's health.
func (c *Core) reportHealth(now time.Time, t *task) {
	r, ok := t.health.Report(now)
	if !ok {
		return
	}
	t.rec.Health, t.rec.Reason, t.rec.Message = r.Health, r.Reason, cut(r.Message)
	c.outdate(t)
	c.report(now, t)
}
