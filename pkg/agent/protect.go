package agent

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// While the node has best-effort tasks, the agent looks at them as a whole every
// lookEvery, and one by one every weighEvery. Otherwise it looks with each beat.
const (
	lookEvery  = 200 * time.Millisecond
	weighEvery = time.Second
)

type (
	// Look puts reins on the best-effort tasks, and then asks what all tasks use.
	Look struct {
		Reins guard.Reins
		Weigh bool // asks for guard.Reading.Tasks
		Ranks []guard.Rank
	}
	// Looked answers Look. Err is about the reins; the reading is valid anyway.
	Looked struct {
		Reading guard.Reading
		Err     error
	}
)

func (Look) isEffect()  {}
func (Looked) isEvent() {}

// protection is the state of protecting guaranteed tasks from best-effort ones.
type protection struct {
	guard     *guard.Guard // nil if the node does not measure
	known     bool         // there has been a reading
	looking   bool         // Look is under way
	reins     guard.Reins
	failed    bool      // the last reins could not be put on
	lookAt    time.Time // zero without best-effort tasks
	weighedAt time.Time

	sized   map[dcos.TaskID]int64 // the bytes that are reserved for right-sized tasks
	starved []starving            // within starvedWithin
}

func newProtection(window time.Duration) protection {
	if window <= 0 {
		return protection{}
	}
	return protection{guard: guard.New(window)}
}

// look asks for a reading, unless one is under way.
func (c *Core) look(now time.Time) {
	p := &c.protection
	if p.guard == nil || p.looking {
		return
	}
	weigh := !p.lookAt.IsZero() && now.Sub(p.weighedAt) >= weighEvery
	if weigh {
		p.weighedAt = now
	}
	p.looking, p.lookAt = true, time.Time{}
	c.do(Look{Reins: p.reins, Weigh: weigh, Ranks: c.rank()})
}

// due returns the time of the next look, or the zero time.
func (p *protection) due() time.Time {
	if p.looking {
		return time.Time{}
	}
	return p.lookAt
}

func (c *Core) lookDue(now time.Time) {
	if at := c.protection.due(); !at.IsZero() && !at.After(now) {
		c.look(now)
	}
}

// admit reports whether a new task may run. It ends a best-effort task that a master has
// sent before it knew of an eviction.
func (c *Core) admit(now time.Time, t *task) bool {
	g := c.protection.guard
	if g == nil || !t.rec.Launch.BestEffort {
		return true
	}
	if g.Paused(now) {
		c.end(now, t, dcos.TaskKilled, dcos.ReasonEvicted, "evicted before it started: its node has just had to evict other best-effort work, and takes none for a while", nil)
		return false
	}
	c.look(now)
	return true
}

// onLooked carries out the guard's verdict on a reading.
func (c *Core) onLooked(now time.Time, ev Looked) {
	p := &c.protection
	if ev.Err != nil && !p.failed {
		c.do(Note{Text: "the common limits of best-effort tasks could not be set; evictions go on without them", Why: ev.Err.Error()})
	}
	p.looking, p.known, p.failed = false, true, ev.Err != nil
	tasks, borrows := c.guarded(now)
	paused, hurried := p.guard.Paused(now), p.reins.Hurry
	v := p.guard.Judge(now, amountOf(c.cfg.Node.Total), tasks, ev.Reading)
	p.reins = v.Reins
	for _, e := range v.Evict {
		if t := c.tasks[e.Task]; !e.Patient || !c.evictLater(now, t, e) {
			c.evict(now, t, e.Grace, e.Why)
		}
	}
	c.stopOutgrown(now, ev.Reading.Outgrown)
	for _, g := range tasks {
		if t := c.tasks[g.ID]; t.rec.StopReason == dcos.ReasonEvicted && !c.asksAbout(t) {
			c.stop(now, t, t.rec.Message) // in case an earlier agent has only withdrawn it
		}
	}
	c.tellOfPause(now, paused)
	switch {
	case v.Weigh:
		p.lookAt, p.weighedAt = now, time.Time{}
	case v.Reins.Hurry && !hurried:
		p.lookAt = now
	case borrows:
		p.lookAt = now.Add(lookEvery)
	}
	c.lookDue(now)
}

// guarded lists the tasks for the guard, and reports whether any of them is
// best-effort.
func (c *Core) guarded(now time.Time) (all []guard.Task, borrows bool) {
	all = make([]guard.Task, 0, c.live)
	for id, t := range c.tasks {
		if t.ended() {
			continue
		}
		l := t.rec.Launch
		// A pod's containers may hold memory long before the last of them has started.
		runs := t.rec.State == dcos.TaskRunning || l.BestEffort && t.rec.Phase == phaseRunning
		if runs && t.seenAt.IsZero() {
			t.seenAt = now
		}
		borrows = borrows || l.BestEffort
		all = append(all, guard.Task{ID: id, Asked: amountOf(l.Need), BestEffort: l.BestEffort, Since: t.seenAt, Leaving: t.leaving()})
	}
	slices.SortFunc(all, func(a, b guard.Task) int { return cmp.Compare(a.ID, b.ID) })
	return all, borrows
}

func (t *task) leaving() bool { return t.rec.Stop != "" || t.rec.Verdict != nil }

func amountOf(s resource.Set) guard.Amount {
	return guard.Amount{CPU: int64(s.CPUs), Mem: mebibytes(s.Mem)}
}

// evict ends a best-effort task within a grace period, or within its own if that is
// shorter. A task that is leaving already keeps its reason.
func (c *Core) evict(now time.Time, t *task, within time.Duration, why string) {
	if t.rec.Stop == "" {
		if t.rec.Verdict == nil {
			t.rec.StopReason = dcos.ReasonEvicted
			c.do(Note{Text: "a best-effort task is evicted", Task: t.id(), Why: why})
		}
		c.stop(now, t, why)
	}
	if t.ended() {
		return
	}
	all := launches(t.rec.Launch)
	if len(all) > 1 {
		all = all[1:] // a pod's containers have their own
	}
	g := wire.Grace{Exact: true}
	for _, l := range all {
		g.Millis = append(g.Millis, uint64(min(grace(l), within).Milliseconds()))
	}
	c.setGrace(now, t, g)
}

// crowdedOut records that the kernel has ended a process of a task to make room for others.
// For a best-effort task that is an eviction. The caller handles the exit next.
func (c *Core) crowdedOut(now time.Time, t *task) {
	if t.ended() || t.leaving() {
		return
	}
	t.rec.Stop, t.rec.StopReason = guard.WhyCrowded, dcos.ReasonEvicted
	c.endChecks(t)
	switch l := t.rec.Launch; {
	case l.Guess > 0:
		t.rec.Stop, t.rec.StopReason = whyOutgrown(l), dcos.ReasonOutgrown
	case !l.BestEffort:
		t.rec.Stop, t.rec.StopReason = c.whyStarved(now, t), dcos.ReasonNodeMemory
	}
	if g := c.protection.guard; g != nil {
		paused := g.Paused(now)
		g.Evicted(now)
		c.tellOfPause(now, paused)
	}
}

// tellOfPause sends a beat at once if a pause has begun, so that the master sends no
// best-effort work in vain.
func (c *Core) tellOfPause(now time.Time, pausedBefore bool) {
	if !pausedBefore && c.protection.guard.Paused(now) && c.link.state == linkOpen {
		c.beat(now)
	}
}

// lendable returns what a beat says about best-effort work.
func (c *Core) lendable(now time.Time) wire.Lend {
	if !c.protection.known {
		return wire.Lend{}
	}
	a := c.protection.guard.Lendable(now)
	return wire.Lend{CPUMilli: a.CPU, MemBytes: a.Mem, Known: true}
}
