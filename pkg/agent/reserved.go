package agent

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// A guaranteed task that dies for want of its node's memory is lost, and has no back-off. If that
// has happened to its instance starvedTimes within starvedWithin, the next one fails, so that a
// loop slows down and shows.
const (
	starvedTimes  = 2
	starvedWithin = 10 * time.Minute

	stopStarved      = "its node ran out of memory, and the kernel killed the task within its own limit"
	stopStarvedAgain = "its node ran out of memory again: look for other programs on the machine, or raise the agent's reserve_mem_mb"
	stopStarvedBurst = "its node ran out of memory, and tasks that may use more than their mem go first: raise mem to what it needs"
)

// starving is one such death.
type starving struct {
	instance string
	at       time.Time
}

// whyStarved records that a guaranteed task has died for want of its node's memory, and returns
// the words for that.
func (c *Core) whyStarved(now time.Time, t *task) string {
	p, l := &c.protection, t.rec.Launch
	if bursts(l) {
		return stopStarvedBurst
	}
	p.starved = slices.DeleteFunc(p.starved, func(s starving) bool { return now.Sub(s.at) > starvedWithin })
	before := 0
	for _, s := range p.starved {
		if s.instance == l.Instance {
			before++
		}
	}
	if p.starved = append(p.starved, starving{l.Instance, now}); before >= starvedTimes {
		return stopStarvedAgain
	}
	return stopStarved
}

// bursts reports whether the limits of a task allow more memory than it has asked for.
func bursts(l *dcos.Launch) bool {
	for i := range l.Containers {
		if bursts(&l.Containers[i].Launch) {
			return true
		}
	}
	return l.Limits != nil && (l.Limits.Mem == dcos.NoLimit || l.Limits.Mem > l.Need.Mem)
}

// onSized takes in what is reserved for right-sized tasks. A reservation rises even on a full node,
// but counts here only once the node has room for all: that memory was promised to others first.
func (c *Core) onSized(now time.Time, m wire.BeatAck) {
	p := &c.protection
	if m.Lease != 0 || len(m.Sized)+len(p.sized) == 0 {
		return
	}
	before := p.sized
	p.sized = make(map[dcos.TaskID]int64, len(m.Sized))
	for _, s := range m.Sized {
		p.sized[s.Task] = s.MemBytes
	}
	free := mebibytes(c.cfg.Node.Total.Mem)
	for _, r := range c.reservations() {
		free -= r.Mem
	}
	for id, had := range before {
		if t := c.tasks[id]; free < 0 && t != nil && !t.ended() {
			p.sized[id] = min(had, cmp.Or(p.sized[id], had))
		}
	}
	if !maps.Equal(before, p.sized) {
		c.look(now)
	}
}

// sizeNew takes in what is reserved for right-sized tasks that are new to the node.
func (c *Core) sizeNew(all []wire.Sized) {
	p := &c.protection
	for _, s := range all {
		if c.tasks[s.Task] != nil {
			continue
		}
		if p.sized == nil {
			p.sized = map[dcos.TaskID]int64{}
		}
		p.sized[s.Task] = s.MemBytes
	}
}

// giveScore lets an elastic task start in its place among the victims of the kernel: it may outgrow
// its reservation before the next Look.
func (c *Core) giveScore(t *task, s *dcos.Spec) {
	if c.protection.guard == nil || s.BestEffort || !c.reservationOf(t).Elastic {
		return
	}
	all := guard.Ranks(c.reservations())
	if i := slices.IndexFunc(all, func(r guard.Rank) bool { return r.Task == t.id() }); i >= 0 {
		s.Score, t.unranked = all[i].Score(0, mebibytes(c.cfg.Node.Total.Mem)), true
	}
}

// reservationOf is for a guaranteed task. One that has started with a score stays elastic for one
// Look, because the runtime takes a score away only from tasks that it has ranked.
func (c *Core) reservationOf(t *task) guard.Reservation {
	l := t.rec.Launch
	mem, sized := c.protection.sized[t.id()]
	return guard.Reservation{
		Task: t.id(), Mem: cmp.Or(l.Guess, mem, mebibytes(l.Need.Mem)), Elastic: sized || t.unranked || l.Guess > 0 || bursts(l), Guessed: l.Guess > 0,
	}
}

// reservations lists those of the guaranteed tasks, in no order.
func (c *Core) reservations() []guard.Reservation {
	out := make([]guard.Reservation, 0, c.live)
	for _, t := range c.tasks {
		if !t.ended() && !t.rec.Launch.BestEffort {
			out = append(out, c.reservationOf(t))
		}
	}
	return out
}

// rank returns the ranks for a Look: those of the tasks that have started. Until then a process sets
// its own.
func (c *Core) rank() []guard.Rank {
	all := slices.DeleteFunc(guard.Ranks(c.reservations()), func(r guard.Rank) bool { return c.tasks[r.Task].rec.Phase != phaseRunning })
	for _, r := range all {
		c.tasks[r.Task].unranked = false
	}
	return all
}
