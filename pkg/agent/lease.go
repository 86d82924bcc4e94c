package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// lease is the time until which fenced tasks may run here. A master extends it by
// naming a beat that it received while it led. The extension counts from when that beat
// was sent, so that no delay makes the lease longer than the master believes.
type lease struct {
	until time.Time
	beats []sentBeat // the last maxBeats, oldest first
	asked bool       // a beat was sent early because a task waits for the lease
}

type sentBeat struct {
	n  uint64
	at time.Time
}

// maxBeats is the number of beats that may still be answered.
const maxBeats = 16

// leaseLeft is the part of the lease that must remain when a task starts. The lease of
// a node without fenced tasks is not extended, and a task must not start on the rest of
// it, when a master could grant more. leaseLeft is longer than the time between two
// beats.
const leaseLeft = dcos.LeaseFor / 3

// stopLease is the stop reason of tasks whose lease ended.
var stopLease = "no master was reached for " + dcos.LeaseFor.String() + " (fence: lease)"

// holds reports whether fenced tasks may run at a time.
func (l *lease) holds(at time.Time) bool { return l.until.After(at) }

// short reports whether the rest of the lease is too short to start a task.
func (l *lease) short(now time.Time) bool { return !l.holds(now.Add(leaseLeft)) }

// sent records when a beat was sent.
func (l *lease) sent(n uint64, now time.Time) {
	if len(l.beats) == maxBeats {
		l.beats = append(l.beats[:0], l.beats[1:]...)
	}
	l.beats = append(l.beats, sentBeat{n, now})
}

// onLease extends the lease as granted by the answer to a beat.
func (c *Core) onLease(now time.Time, m wire.BeatAck) {
	l := &c.lease
	until := l.until
	for _, b := range l.beats {
		if b.n == m.Lease {
			until = b.at.Add(dcos.LeaseFor)
		}
	}
	if m.Lease == 0 || !until.After(l.until) {
		return
	}
	waited := l.short(now)
	l.until, l.asked = until, false
	if ids := c.underLease(); len(ids) > 0 {
		c.do(ExtendLease{Tasks: ids, Until: until})
	}
	if waited && !l.short(now) {
		for _, t := range c.sorted() {
			if c.fenced[t.id()] != nil {
				c.advance(now, t)
			}
		}
	}
}

// underLease returns the ids of the fenced processes that may run.
func (c *Core) underLease() []dcos.TaskID {
	var ids []dcos.TaskID
	for _, id := range sortedKeys(c.fenced) {
		if t := c.fenced[id]; mayRun(t) && !c.disowned(t) {
			ids = append(ids, t.processIDs()...)
		}
	}
	return ids
}

func (c *Core) anyUnderLease() bool {
	for _, t := range c.fenced {
		if mayRun(t) && t.rec.Stop != stopLease {
			return true
		}
	}
	return false
}

// mayRun reports whether the task runs, or will run because of the step under way.
func mayRun(t *task) bool {
	return t.rec.Phase == phaseRunning || t.rec.Phase == phaseTaken && (t.step == stepStart || t.step == stepAdopt)
}

// fence kills tasks whose lease has ended. It does so before anything else, because
// another node may soon start the same instance.
func (c *Core) fence(now time.Time) {
	if len(c.fenced) == 0 || c.lease.holds(now) {
		return
	}
	for _, id := range sortedKeys(c.fenced) {
		t := c.fenced[id]
		if !mayRun(t) || t.rec.Stop == stopLease {
			continue
		}
		for _, p := range t.processIDs() {
			c.do(Kill{Task: p})
		}
		c.do(Note{Text: "killed a fenced task", Task: id, Why: stopLease})
		t.rec.Stop = stopLease
		c.putTask(t)
		if t.step == stepNone || t.containers != nil && t.step.prepares() {
			c.wake(t, now.Add(killAgain))
		}
	}
}

// awaitLease reports whether a fenced task must wait for a lease, and asks for one.
func (c *Core) awaitLease(now time.Time, t *task) bool {
	if !t.rec.Launch.Fenced || !c.lease.short(now) {
		return false
	}
	if c.link.state == linkOpen && !c.lease.asked {
		c.lease.asked = true
		c.beat(now)
	}
	return true
}
