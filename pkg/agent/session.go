package agent

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// link is the agent's connection to the leading master.
type link struct {
	state linkState
	term  dcos.Term // of the last session
	last  uint64    // number of the newest connection, including those of rumors
	num   uint64    // number of the current connection; events of others are stale
	addr  string    // where to connect next; "" means any master
	// hops is the number of redirects followed since the last session.
	hops     int
	to       string    // address of the connected master, if known
	tries    int       // failed attempts in a row
	retryAt  time.Time // when to connect next
	deadline time.Time // for the answer that the agent waits for

	every    time.Duration // between beats
	beatAt   time.Time     // when the next beat is sent
	beat     uint64        // number of the last beat
	answered uint64        // number of the last beat that was answered
	usage    wire.Usage
	apps     appUse
	port     wire.Port // whether the master reaches this machine's port
	names    bool      // the master answers names
	tables   bool      // the master sends tables
}

type linkState uint8

const (
	linkDown    linkState = iota // waits for retryAt
	linkDialing                  // Connect is under way
	linkGreeted                  // Hello was sent
	linkOpen                     // Welcome was received
	linkClosed                   // this process ends; there will be no other connection
)

// Times of the link. Together they let an agent find a new leader well within the 15
// seconds that the leader waits for it.
const (
	connectTimeout = 15 * time.Second
	welcomeTimeout = 10 * time.Second
	backoffFirst   = 100 * time.Millisecond
	backoffLast    = 2 * time.Second
	refusedLeast   = time.Second
	refusedMost    = 5 * time.Minute
	beatFastest    = 100 * time.Millisecond
	beatSlowest    = time.Minute
	maxHops        = 3
	leadsSpread    = 200 * time.Millisecond
	capacitySpread = 200 * time.Millisecond
	missedBeats    = 3
)

// newLink returns the number of a new connection.
func (c *Core) newLink() uint64 {
	c.link.last++
	return c.link.last
}

// send sends a message to the master of the current connection.
func (c *Core) send(m wire.Msg) { c.do(Send{Link: c.link.num, Msg: m}) }

// spread varies d by up to one half, in a pseudorandom way that depends on the seed.
func (c *Core) spread(d time.Duration) time.Duration {
	h := c.cfg.Seed + 0x9e3779b97f4a7c15*(c.link.num+1)
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	h ^= h >> 31
	return d/2 + time.Duration(h%uint64(max(d, 1)))
}

// down marks the connection as ended and plans the next one.
func (c *Core) down(delay time.Duration, now time.Time) {
	l := &c.link
	if l.state == linkClosed {
		return
	}
	l.state, l.deadline, l.beatAt = linkDown, time.Time{}, time.Time{}
	l.retryAt = now.Add(delay)
}

// backoff returns the delay before the next attempt to connect.
func (c *Core) backoff() time.Duration {
	l := &c.link
	d := min(backoffFirst<<min(l.tries, 10), backoffLast)
	l.tries++
	return c.spread(d)
}

// linkHeld reports whether the agent must finish the sweep before it connects.
func (c *Core) linkHeld() bool {
	return c.link.state == linkDown && !c.sweep.done && !c.sweep.holdLink.IsZero()
}

// linkTimers does what is due on the link.
func (c *Core) linkTimers(now time.Time) {
	l := &c.link
	if !c.sweep.holdLink.After(now) {
		c.sweep.holdLink = time.Time{}
	}
	switch {
	case c.linkHeld():
	case l.state == linkDown && !l.retryAt.IsZero() && !l.retryAt.After(now):
		l.num = c.newLink()
		l.to = l.addr
		l.state, l.retryAt, l.deadline = linkDialing, time.Time{}, now.Add(connectTimeout)
		c.do(Connect{Link: l.num, Addr: l.addr})
	case (l.state == linkDialing || l.state == linkGreeted) && !l.deadline.After(now):
		c.disconnect(now, "the master did not answer in time")
	case l.state == linkOpen && !l.beatAt.After(now):
		c.onBeatTime(now)
	}
}

// disconnect closes the connection and plans a new one to any master.
func (c *Core) disconnect(now time.Time, why string) {
	c.do(Disconnect{Link: c.link.num, Why: why})
	c.link.addr = ""
	c.down(c.backoff(), now)
}

func (c *Core) onDials(ev Dialing) {
	if ev.Link == c.link.num && c.link.state == linkDialing {
		c.link.to = ev.Addr
	}
}

func (c *Core) onLinked(now time.Time, ev Connected) {
	l := &c.link
	if ev.Link == c.rumor.link {
		c.rumorLinked(now)
		return
	}
	if ev.Link != l.num || l.state != linkDialing {
		return
	}
	l.state, l.deadline = linkGreeted, now.Add(welcomeTimeout)
	c.send(c.hello(l.num))
}

// hello returns a Hello that names every task whose end is not acknowledged. That
// includes tasks whose records are still being written: they are durable before the
// answer can matter, or else this process and its session are gone.
func (c *Core) hello(link uint64) wire.Hello {
	m := wire.Hello{
		Versions: wire.Supported, Node: c.described(), Cluster: c.cfg.Cluster, Conn: c.cfg.Start + link,
		Term: c.seen.Term, Seq: c.seen.Seq, Features: wire.Features,
	}
	for _, id := range sortedKeys(c.tasks) {
		if t := c.tasks[id]; !t.rec.Acked {
			m.Tasks = append(m.Tasks, wire.TaskRef{ID: id, Epoch: t.rec.Launch.Epoch, State: t.rec.State, Version: t.helloVersion()})
		}
	}
	return m
}

func (c *Core) onUnlinked(now time.Time, ev Disconnected) {
	l := &c.link
	if ev.Link == c.rumor.link {
		c.doubt(now, ev.Why)
		return
	}
	if ev.Link != l.num || l.state == linkDown || l.state == linkClosed {
		return
	}
	l.addr = ""
	c.down(c.backoff(), now)
}

func (c *Core) onGot(now time.Time, ev Received) {
	l := &c.link
	if ev.Link == c.rumor.link {
		c.rumorGot(now, ev.Msg)
		return
	}
	if ev.Link != l.num || (l.state != linkGreeted && l.state != linkOpen) {
		return
	}
	switch m := ev.Msg.(type) {
	case wire.Welcome:
		c.onWelcome(now, m)
	case wire.Redirect:
		c.onRedirect(now, m)
	case wire.Refused:
		c.do(Note{Text: "the master refuses this agent", Why: m.Why})
		c.do(Disconnect{Link: l.num, Why: "refused: " + m.Why})
		if m.Removed {
			c.stopAll(now, "this machine was removed from the cluster")
			c.do(DropTables{})
		}
		wait := time.Duration(min(max(m.RetryMillis, refusedLeast.Milliseconds()), refusedMost.Milliseconds())) * time.Millisecond
		c.down(wait, now)
	default:
		if l.state == linkOpen {
			c.onSessionMsg(now, m)
		}
	}
}

func (c *Core) onSessionMsg(now time.Time, m wire.Msg) {
	l := &c.link
	switch m := m.(type) {
	case wire.Assign:
		c.onAssign(now, m)
	case wire.Ack:
		c.onAck(now, m)
	case wire.BeatAck:
		l.answered = max(l.answered, min(m.N, l.beat))
		l.every, l.port = beatEvery(m.BeatMillis), m.Port
		c.onLease(now, m)
		c.onSized(now, m)
		c.onHeld(now, m)
		if m.InTurn != nil {
			c.shutdown.inTurn = m.InTurn
		}
		if m.Measure {
			l.apps.readAt = l.beatAt.Add(-l.every / 8)
		}
	case wire.ProbeAsk:
		c.do(Probe{Link: l.num, ID: m.ID, Target: m.Target})
	case wire.Read:
		c.onRead(m)
	case wire.Answers:
		c.do(AnswerNames{Answers: m})
	case wire.Tables:
		c.do(UpdateTables{Tables: m})
	case wire.ExecutorMessage:
		c.onFrameworkMessage(m)
	}
}

// beatEvery returns the time between beats that a master asks for, within limits.
func beatEvery(ms int64) time.Duration {
	return min(max(time.Duration(min(ms, beatSlowest.Milliseconds()))*time.Millisecond, beatFastest), beatSlowest)
}

// speaks reports whether this binary speaks a version of the session protocol.
func speaks(version uint32) bool {
	return version >= wire.Supported.Min && version <= wire.Supported.Max
}

func (c *Core) onWelcome(now time.Time, m wire.Welcome) {
	l := &c.link
	if l.state != linkGreeted {
		return
	}
	if !speaks(m.Version) {
		c.do(Note{Text: "the master chose a session version that this binary does not speak: upgrade this machine", Why: fmt.Sprint(m.Version)})
		c.disconnect(now, "session version")
		return
	}
	if m.Term < c.seen.Term {
		c.disconnect(now, "the master is no longer the newest leader")
		return
	}
	l.state, l.deadline, l.term = linkOpen, time.Time{}, m.Term
	l.tries, l.hops, l.port, l.names, l.tables = 0, 0, wire.PortUnknown, m.Names, m.Tables
	l.every = beatEvery(m.BeatMillis)
	l.answered = l.beat
	c.lease.asked = false
	l.beatAt = now.Add(c.spread(l.every) / 2)
	l.apps = appUse{}
	c.readUsage(now)
	c.flushOutbox(now)
	if m.Tables {
		c.do(BeginTables{})
	}
	if m.Names {
		c.do(ResendNames{})
	}
}

// onCapacityChanged reconnects, because the capacity is part of the hello. Tasks are
// not affected.
func (c *Core) onCapacityChanged(now time.Time, ev CapacityChanged) {
	c.cfg.Node.Total = ev.Total
	l := &c.link
	c.doubt(now, "the machine's capacity has changed")
	if l.state != linkGreeted && l.state != linkOpen {
		return
	}
	if l.state == linkOpen {
		c.send(wire.Bye{}) // tells the master that the agent will be back
	}
	c.do(Disconnect{Link: l.num, Why: "the machine's capacity has changed"})
	l.tries = 0
	c.down(c.spread(capacitySpread), now)
}

func (c *Core) onRedirect(now time.Time, m wire.Redirect) {
	l := &c.link
	c.do(Disconnect{Link: l.num, Why: "redirected to " + m.Leader})
	l.addr = m.Leader
	if m.Leader != "" && l.hops < maxHops {
		l.hops++
		c.down(0, now)
		c.linkTimers(now)
		return
	}
	l.hops = 0
	c.down(c.backoff(), now)
}

// onBeatTime sends a beat, or disconnects if the master does not answer them.
func (c *Core) onBeatTime(now time.Time) {
	l := &c.link
	if l.beat-l.answered >= missedBeats {
		c.disconnect(now, fmt.Sprintf("%d beats were not answered", missedBeats))
		return
	}
	c.updateFilesAgain()
	c.beat(now)
}

func (c *Core) beat(now time.Time) {
	l := &c.link
	l.beat++
	l.beatAt = now.Add(l.every)
	u := l.usage
	u.Tasks, u.Lend = int64(c.live), c.lendable(now)
	c.lease.sent(l.beat, now)
	c.send(wire.Beat{
		N: l.beat, Term: c.seen.Term, Seq: c.seen.Seq, Hash: c.hash, Usage: u, Destroyed: c.destroyed(), Apps: l.apps.list, Measured: l.apps.known,
		Shutdown: c.shutdown.stage, Sick: c.sickIDs(), Firewall: c.cfg.Node.Firewall, NoOverlay: c.cfg.Node.NoOverlay, NoOverlayIn: c.cfg.Node.NoOverlayIn,
	})
	l.apps.list, l.apps.known = nil, false
	c.readUsage(now)
}

// onQuit ends all connections for good.
func (c *Core) onQuit() {
	l := &c.link
	if l.state == linkOpen {
		c.send(wire.Bye{})
	}
	if l.state != linkDown && l.state != linkClosed {
		c.do(Disconnect{Link: l.num, Why: "this agent stops"})
	}
	if r := &c.rumor; r.link != 0 {
		c.do(Disconnect{Link: r.link, Why: "this agent stops"})
		*r = rumor{}
	}
	l.state = linkClosed
	l.retryAt, l.deadline, l.beatAt = time.Time{}, time.Time{}, time.Time{}
}
