// Package agent is the agent's side of the session with the master: it accepts
// assignments, carries them out, and reports the state of every task.
//
// It owns the node's checkpoint: which tasks were accepted, how far each has come, and
// the statuses that no master has acknowledged. It guarantees that
//
//   - nothing is acted on before it is in the checkpoint,
//   - no task is started twice, and no two tasks of one instance run at once,
//   - a status is sent until a master acknowledges it,
//   - a task's record is deleted only after the task was cleaned up,
//   - a custom executor gets no task twice, and its updates reach the state in order,
//   - no secret is written to the checkpoint.
//
// It does not decide what runs, except that it ends tasks when the disk is full or the
// machine shuts down, and evicts best-effort tasks. It does not know how images,
// sandboxes and processes work.
//
// The core (Core) is pure: Step takes one event and returns effects. The files named
// shell*.go own goroutines, the connection, the journal and the clock.
package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Config is what the core knows about its node.
type Config struct {
	Node    dcos.Node // Boot must change with every boot of the machine, and when the checkpoint is lost
	Cluster string
	// Seed spreads the reconnects of many agents. Any number will do that differs
	// between nodes.
	Seed uint64
	// Start numbers the connections of this run. It must exceed that of every earlier
	// run in the same Boot by more than the connections of that run, for example
	// nanoseconds of a monotonic clock.
	Start uint64
	// Binary is the path of the dcos executable; tasks find it in their environment.
	Binary string
	// LogBytes and Pids limit each task; 0 means the default.
	LogBytes int64
	Pids     int64
	// Caps are the capabilities that tasks may be granted besides dcos.DefaultCaps.
	Caps uint64
	// Privileges are for chosen apps.
	Privileges dcos.Privileges
	// GPUs are the node's GPUs, from which tasks get what their Need asks for. Node.Total
	// counts the failed ones too.
	GPUs dcos.GPUs
	// KeepPerApp is the number of sandboxes kept of each app's ended tasks, and KeepFor
	// how long they are kept. None is kept if either is 0. KeepBytes limits their total
	// size; 0 means no limit.
	KeepPerApp int
	KeepFor    time.Duration
	KeepBytes  int64
	// Lease is the end of the lease that an earlier run of the agent was granted; zero
	// if there was none. The runtime ends fenced tasks then, also without this process.
	Lease time.Time
	// Quotas reports whether the kernel enforces the size of volumes.
	Quotas bool
	// LendWindow is the window of the node's guard. With 0 there is no guard, and the core
	// asks for no Look.
	LendWindow time.Duration
}

// Defaults and limits.
const (
	defaultLogBytes = 16 << 20
	defaultPids     = 4096
	maxKept         = 2000  // sandboxes of ended tasks, all apps together
	maxLive         = 10000 // tasks that are not cleaned up
)

func (c Config) withDefaults() Config {
	if c.LogBytes <= 0 {
		c.LogBytes = defaultLogBytes
	}
	if c.Pids <= 0 {
		c.Pids = defaultPids
	}
	return c
}

// Core is the agent's state. It is not safe for concurrent use.
type Core struct {
	cfg   Config
	tasks map[dcos.TaskID]*task
	live  int // tasks that are not cleaned up
	// instances holds the tasks of each instance that are not freed, lowest epoch
	// first.
	instances map[string][]*task
	timed     map[dcos.TaskID]*task // tasks with a wakeAt

	wanted map[dcos.TaskID]dcos.Epoch // the tasks that the master wants here
	hash   uint64                     // of wanted, as in wire.Assign
	seen   seen                       // the last assignment that was accepted

	fenced map[dcos.TaskID]*task // tasks that may run only under the lease
	lease  lease

	checks    checkHeap // tasks by the time of their next check
	volumes   volumes
	gauging   [2]bool               // numbers and disks are being read
	measured  map[dcos.TaskID]*task // running tasks whose volumes are measured
	outdated  map[dcos.TaskID]*task // tasks whose files could not be updated
	executors map[dcos.TaskID]*task // custom executors that have not ended
	limited   map[dcos.TaskID]*task // running tasks with a limit on their time

	outbox     outbox
	kept       kept
	pressure   pressure
	protection protection
	sweep      sweep
	link       link
	rumor      rumor
	checkpoint checkpoint
	shutdown   shutdown
	sick       []sickTask

	out    []Effect
	held   []Effect // effects of this step that wait until its records are durable
	wakeAt time.Time
}

// Restore rebuilds the core from the records of the checkpoint. The returned effects
// adopt tasks that still run, finish cleanups, and connect to a master. If the machine
// was booted since, the tasks in the checkpoint are lost.
func Restore(cfg Config, now time.Time, records [][]byte) (*Core, []Effect, error) {
	c := &Core{
		cfg:       cfg.withDefaults(),
		tasks:     make(map[dcos.TaskID]*task),
		instances: make(map[string][]*task),
		timed:     make(map[dcos.TaskID]*task),
		wanted:    make(map[dcos.TaskID]dcos.Epoch),
		fenced:    make(map[dcos.TaskID]*task),
		lease:     lease{until: cfg.Lease},
		outbox:    outbox{next: 1},
		kept:      newKept(),
		volumes:   newVolumes(),
		measured:  make(map[dcos.TaskID]*task),
		outdated:  make(map[dcos.TaskID]*task),
		executors: make(map[dcos.TaskID]*task),
		limited:   make(map[dcos.TaskID]*task),
	}
	c.protection = newProtection(cfg.LendWindow)
	for i, b := range records {
		if err := c.replay(b); err != nil {
			return nil, nil, fmt.Errorf("%w: checkpoint record %d of %d: %w", dcos.ErrInvalid, i+1, len(records), err)
		}
	}
	c.checkpoint.records = len(records)
	c.awaitOldLeases(now)
	if c.checkpoint.boot != cfg.Node.Boot {
		// A new boot tells masters that everything before it has ended. So tasks of a
		// lost checkpoint must end before the agent connects: by the sweep or, at the
		// latest, with their lease, which nobody extends.
		c.sweep.holdLink = now.Add(dcos.LeaseFor + dcos.LeaseMargin)
	}
	for _, t := range c.sorted() {
		c.resume(now, t, c.checkpoint.boot == cfg.Node.Boot)
	}
	c.collect(now)
	c.do(List{})
	c.look(now)
	c.link.retryAt = now
	c.onFired(now)
	return c, c.finish(), nil
}

// sorted returns all tasks in the order in which they were assigned.
func (c *Core) sorted() []*task {
	return slices.SortedFunc(maps.Values(c.tasks), func(a, b *task) int {
		return cmp.Or(byEpoch(a, b), cmp.Compare(a.id(), b.id()))
	})
}

// Step handles one event and returns the effects to carry out. It does not block and
// reads no clock.
func (c *Core) Step(now time.Time, ev Event) []Effect {
	c.fence(now) // first, because the process may have been suspended
	switch ev := ev.(type) {
	case Dialing:
		c.onDials(ev)
	case Connected:
		c.onLinked(now, ev)
	case Disconnected:
		c.onUnlinked(now, ev)
	case Received:
		c.onGot(now, ev)
	case Checkpointed:
		c.onCheckpointed(now, ev)
	case ImageReady:
		c.onImage(now, ev)
	case SandboxReady:
		c.onSandbox(now, ev)
	case Fetched:
		c.onFetched(now, ev)
	case VolumesAttached:
		c.onVolumes(now, ev)
	case VolumesMeasured:
		c.onMeasured(now, ev)
	case VolumeDestroyed:
		c.onDestroyed(now, ev)
	case Started:
		c.onStarted(now, ev)
	case Fitted:
		c.onFitted(now, ev)
	case FilesNotUpdated:
		c.onFilesNotUpdated(ev)
	case Adopted:
		c.onAdopted(now, ev)
	case Exited:
		c.onExited(now, ev)
	case Checked:
		c.onChecked(now, ev)
	case GaugesRead:
		c.onGaugesRead(ev)
	case Cleaned:
		c.onCleaned(now, ev)
	case Listed:
		c.onListed(now, ev)
	case SandboxRemoved:
		c.onSandboxRemoved(now, ev)
	case SandboxMeasured:
		c.onSandboxMeasured(now, ev)
	case Probed:
		if ev.Link == c.link.num && c.link.state == linkOpen {
			c.send(wire.ProbeAnswer{ID: ev.ID, Alive: ev.Alive})
		}
	case UsageRead:
		c.link.usage = ev.Usage
		c.onTaskUse(ev.Tasks)
		if !c.makeRoom(ev.Usage) {
			c.relievePressure(now, ev.Usage)
		}
	case Looked:
		c.onLooked(now, ev)
	case Weighed:
		c.onWeighed(now, ev)
	case LeaderHint:
		c.onLeads(now, ev)
	case CapacityChanged:
		c.onCapacityChanged(now, ev)
	case GPUsSeen:
		c.onGPUs(now, ev)
	case FirewallChanged:
		// The next beat says it. Without its session, a node behind a new firewall would seem to be down.
		c.cfg.Node.Firewall = ev.Drops
	case OverlayChanged:
		if c.cfg.Node.NoOverlay, c.cfg.Node.NoOverlayIn = ev.Why, ev.In; c.Online() {
			c.beat(now)
		}
	case NamesAsked:
		if c.link.state == linkOpen && c.link.names {
			c.send(ev.Watch)
		}
	case TablesReported:
		if c.link.state == linkOpen && c.link.tables {
			c.send(ev.Report)
		}
	case ExecutorCalled:
		c.onExecutorCalled(now, ev)
	case ExecutorLeft:
		c.onExecutorLeft(now, ev)
	case ShutDown:
		c.onShutDown(now, ev)
	case Quit:
		c.onQuit()
	case TimerFired:
		c.wakeAt = time.Time{}
		beat := c.link.beat
		if c.onFired(now); c.link.beat != beat && c.Online() {
			c.link.beatAt = c.link.beatAt.Add(-ev.Sooner)
		}
	}
	c.releaseSick(now, wire.BeatAck{})
	c.advanceShutdown(now)
	return c.finish()
}

// onFired does everything that is due.
func (c *Core) onFired(now time.Time) {
	c.fence(now)
	for _, id := range sortedKeys(c.timed) {
		if t := c.timed[id]; !t.wakeAt.After(now) {
			c.onTaskTimer(now, t)
		}
	}
	c.checksDue(now)
	c.measureDue(now)
	c.mountsDue(now)
	c.executorsDue(now)
	c.endOverdue(now)
	c.lookDue(now)
	c.readTasksDue(now)
	if !c.volumes.dueAt.IsZero() && !c.volumes.dueAt.After(now) {
		c.destroyDue(now)
	}
	c.sweepAgain(now)
	c.collectDue(now)
	c.resend(now)
	c.flushAcks(now)
	c.linkTimers(now)
	c.rumorTimers(now)
}

// finish ends the step: it writes one checkpoint for all its records, and sets the
// timer for the next time that anything is due.
func (c *Core) finish() []Effect {
	c.writeCheckpoint()
	if next := c.nextDue(); !next.IsZero() && !next.Equal(c.wakeAt) {
		c.wakeAt = next
		c.out = append(c.out, SetTimer{At: next})
	}
	out := c.out
	c.out = nil
	return out
}

// nextDue returns the earliest time at which anything is due, or the zero time.
func (c *Core) nextDue() time.Time {
	var next time.Time
	add := func(at time.Time) {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for _, t := range c.timed {
		add(t.wakeAt)
	}
	add(c.volumes.mountAt)
	if len(c.checks) > 0 {
		add(c.checks[0].checkAt)
	}
	for _, t := range c.measured {
		add(t.measureAt)
	}
	for _, t := range c.limited {
		at, _ := t.deadline()
		add(at)
	}
	for _, t := range c.executors {
		add(t.exec.dueAt)
	}
	add(c.protection.due())
	add(c.link.apps.readAt)
	add(c.volumes.dueAt)
	add(c.sweep.wakeAt)
	add(c.kept.dueAt)
	add(c.outbox.resendAt)
	add(c.checkpoint.ackAt)
	if c.linkHeld() {
		add(c.sweep.holdLink)
	} else {
		add(c.link.retryAt)
		if c.rumor.link == 0 {
			add(c.rumor.at)
		}
	}
	c.shutdownDue(add)
	add(c.rumor.until)
	add(c.link.deadline)
	add(c.link.beatAt)
	if c.anyUnderLease() {
		add(c.lease.until)
	}
	return next
}

// Online reports whether a session with a master is open.
func (c *Core) Online() bool { return c.link.state == linkOpen }

// Port returns whether the master of the session can reach this machine's own port.
func (c *Core) Port() wire.Port {
	if !c.Online() {
		return wire.PortUnknown
	}
	return c.link.port
}

// Unacknowledged returns the number of statuses that no master has acknowledged.
func (c *Core) Unacknowledged() int { return len(c.outbox.items) }

// Records returns the number of tasks in the checkpoint, including ended ones.
func (c *Core) Records() int { return len(c.tasks) }

// do adds an effect to those of this step.
func (c *Core) do(e Effect) { c.out = append(c.out, e) }

// hold delays an effect until everything recorded so far is durable.
func (c *Core) hold(e Effect) { c.held = append(c.held, e) }
