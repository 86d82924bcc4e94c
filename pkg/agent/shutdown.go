package agent

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// ShutDown reports that the machine shuts down. Tasks that still run after Limit are killed.
type ShutDown struct{ Limit time.Duration }

func (ShutDown) isEvent() {}

// stopShutdown is the stop reason of the tasks that no master has stopped in time.
const stopShutdown = "its machine was shut down"

// How long a shutdown waits at most.
const (
	longestMove     = 20 * time.Second // for tasks to move
	longestHandOver = 30 * time.Second // for work that ends by itself, including longestMove
	longestTurn     = 60 * time.Second // for the masters to stop the others, including longestHandOver
	unheardFor      = 5 * time.Second  // for a master that is out of reach
)

// HandOverTime returns how much of a shutdown's limit is spent on sending work and clients
// elsewhere.
func HandOverTime(limit time.Duration) time.Duration { return min(limit/4, longestHandOver) }

// shutdown is the agent's part in the end of its machine. The masters first move the tasks,
// and then stop those that are left, since only they know when clients have let go of a
// task. The agent stops what they have not. Nothing of this is in the checkpoint: an agent
// that starts again works as usual, and its beats say so.
type shutdown struct {
	stage wire.Shutdown
	// When the masters are asked to stop the tasks, when the agent stops those that are not
	// inTurn, when it stops all, and when it kills them. Each is zero once it has passed.
	askAt, interruptAt, stopAt, killAt time.Time

	inTurn []dcos.TaskID // see wire.BeatAck
	heard  time.Time     // when there last was a session
	idleAt time.Time     // since when nothing runs
	over   bool
}

func (c *Core) onShutDown(now time.Time, ev ShutDown) {
	if c.shutdown.stage != wire.ShutdownNone {
		return
	}
	c.shutdown = shutdown{
		askAt: now.Add(min(ev.Limit/6, longestMove)), interruptAt: now.Add(HandOverTime(ev.Limit)),
		stopAt: now.Add(min(ev.Limit/3, longestTurn)), killAt: now.Add(ev.Limit), heard: now,
	}
	c.announce(now, wire.ShutdownMove)
}

// announce enters a stage of the shutdown, and tells the master without waiting for a beat.
func (c *Core) announce(now time.Time, stage wire.Shutdown) {
	if c.shutdown.stage = stage; c.Online() {
		c.beat(now)
	}
}

// advanceShutdown does what is due in a shutdown, if there is one.
func (c *Core) advanceShutdown(now time.Time) {
	s := &c.shutdown
	if s.stage == wire.ShutdownNone || s.over {
		return
	}
	if c.Online() {
		s.heard = now
	}
	passed := func(at *time.Time, early bool) bool {
		if at.IsZero() || at.After(now) && !early {
			return false
		}
		*at = time.Time{}
		return true
	}
	alone := now.Sub(s.heard) >= unheardFor
	if passed(&s.askAt, alone || c.idle()) {
		c.announce(now, wire.ShutdownStop)
	}
	if all := passed(&s.stopAt, alone); passed(&s.interruptAt, all) || all {
		for _, t := range c.sorted() {
			if mayRun(t) && (all || !slices.Contains(s.inTurn, t.id())) {
				c.stop(now, t, stopShutdown)
			}
		}
	}
	if passed(&s.killAt, false) {
		c.killAll()
	}
	if s.idleAt.IsZero() && c.idle() {
		s.idleAt = now
	}
	// The masters replace the tasks at once if they hear of their end.
	s.over = !s.idleAt.IsZero() && (c.Unacknowledged() == 0 || alone || now.Sub(s.idleAt) >= unheardFor)
}

func (c *Core) killAll() {
	for _, t := range c.sorted() {
		if mayRun(t) {
			c.do(Note{Text: "killed a task within its grace period", Task: t.id(), Why: "shutdown_seconds is over"})
			for _, id := range t.processIDs() {
				c.do(Kill{Task: id})
			}
		}
	}
}

// idle reports whether nothing of any task runs.
func (c *Core) idle() bool {
	for _, t := range c.tasks {
		if mayRun(t) || t.rec.Phase == phaseEnded && !t.freed {
			return false
		}
	}
	return c.sweep.done
}

// shutdownDue passes on the times at which advanceShutdown has something to do.
func (c *Core) shutdownDue(add func(time.Time)) {
	s := &c.shutdown
	if s.over {
		return
	}
	add(s.askAt)
	add(s.interruptAt)
	add(s.stopAt)
	add(s.killAt)
	if !s.stopAt.IsZero() && !c.Online() {
		add(s.heard.Add(unheardFor))
	}
	if !s.idleAt.IsZero() {
		add(s.idleAt.Add(unheardFor))
	}
}

// Down reports whether a shutdown is complete: no task runs, and none will start.
func (c *Core) Down() bool { return c.shutdown.over }
