package sim

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// cluster is the id of the simulated cluster.
const cluster = "5ee70a5c-0000-4000-8000-000000000001"

// epoch is the start time of every run.
var epoch = time.UnixMilli(1_800_000_000_000)

// world is the state of a run.
type world struct {
	writers map[string]writer // the last of each network volume

	length time.Duration
	rng    chance
	now    time.Duration
	seq    uint64
	q      queue
	events int
	trace  trace
	counts map[string]int
	rules  rules

	masters   []*master // machines for masters, including spares
	machines  []*machine
	copy      *machine // with a copy of another machine's disk; nil if there is none
	clones    int
	net       network
	client    *client
	outsiders []*outsider
	operator  operator
	service   serviceUser
	upkeep    *upkeep // nil in most runs
	check     checker
	data      *ledger
	cover     cover
	drained   map[dcos.NodeID]bool // nodes that a user has drained
	struck    map[string]bool      // kinds of faults that have happened
	missed    int                  // attempts at a fault that was not possible

	calm      bool // the faults are over
	converged time.Duration
	told      []string // the alerts that the receiver has got
}

// at runs f at a virtual time.
func (w *world) at(when time.Duration, what string, who int, f func()) {
	w.q.push(&item{at: max(when, w.now), seq: w.turn(), what: what, who: who, run: f})
}

// turn returns the next sequence number, which determines the order of items at
// the same time.
func (w *world) turn() uint64 {
	w.seq++
	return w.seq
}

func (w *world) after(d time.Duration, what string, who int, f func()) { w.at(w.now+d, what, who, f) }

// repeat runs f at random intervals until the run ends.
func (w *world) repeat(least, most time.Duration, what string, f func()) {
	w.after(w.rng.between(least, most), what, 0, func() {
		f()
		w.repeat(least, most, what, f)
	})
}

// often runs f at random intervals until the faults are over.
func (w *world) often(least, most time.Duration, what string, f func()) {
	w.after(w.rng.between(least, most), what, 0, func() {
		if !w.calm {
			f()
			w.often(least, most, what, f)
		}
	})
}

func (w *world) time() time.Time { return epoch.Add(w.now) }

func (w *world) stamp() string { return fmt.Sprintf("%.6f", w.now.Seconds()) }

// note adds a line to the trace that helps to understand a failure.
func (w *world) note(format string, args ...any) {
	w.trace.note(fmt.Sprintf("%12.6f   ", w.now.Seconds()) + fmt.Sprintf(format, args...))
}

func (w *world) count(what string) { w.counts[what]++ }

// fail ends the run with a violation.
func (w *world) fail(format string, args ...any) {
	panic(violation{fmt.Sprintf(format, args...)})
}

// bad returns true with a probability in percent, and never once the faults are
// over.
func (w *world) bad(percent int) bool { return !w.calm && w.rng.percent(percent) }

// most returns a number of events that a run of this length never needs.
func (w *world) most() int { return 20_000 * int(w.length.Seconds()) }

func (w *world) run() {
	for _, m := range w.members() {
		w.after(w.rng.between(0, 200*time.Millisecond), "power on", m.host, m.start)
	}
	w.client.begin()
	w.check.watchVitals()
	w.faults()
	w.operator.tend()
	w.at(w.length-w.rules.calm, "calm", 0, w.calmDown)
	for len(w.q.heap) > 0 {
		it := w.q.pop()
		if it.at > w.length {
			break
		}
		w.now = it.at
		w.trace.event(it.at, it.what, it.who)
		if w.events++; w.events > w.most() {
			w.fail("too many events: something runs in a loop")
		}
		w.do(it)
	}
	w.now = w.length
	w.check.atEnd()
}

// do runs an item unless its process has ended since. Items of a paused process
// wait until it continues, and keep their order across several pauses.
func (w *world) do(it *item) {
	switch p := it.of; {
	case p == nil:
		it.run()
	case p.life != it.life:
	case p.paused > w.now:
		if !it.waits {
			it.waits, it.seq = true, w.turn()
		}
		it.at = p.paused
		w.q.push(it)
	default:
		it.run()
	}
}

// process is a master or an agent.
type process struct {
	w      *world
	host   int
	up     bool
	life   int           // counts its starts and ends
	paused time.Duration // until then
	stall  time.Duration // its disk does not respond until then
}

// reaches reports whether another process, which may be nil, would answer a request.
func (p *process) reaches(to *process) bool {
	return to != nil && to.up && to.paused <= p.w.now && (to.host == p.host || p.w.net.whole(p.host, to.host))
}

// pause pauses the process until a time, unless it is already paused for longer.
func (p *process) pause(until time.Duration) { p.paused = max(p.paused, until) }

// after runs f after d unless the process has ended by then; see world.do.
func (p *process) after(d time.Duration, what string, f func()) {
	w := p.w
	w.q.push(&item{at: max(w.now+d, w.now), seq: w.turn(), what: what, who: p.host, run: f, of: p, life: p.life})
}

// onDisk runs f after d, or when the disk responds again.
func (p *process) onDisk(d time.Duration, what string, f func()) {
	p.after(d, what, func() {
		if p.stall > p.w.now {
			p.onDisk(min(p.stall-p.w.now, time.Second), what, f)
			return
		}
		f()
	})
}

// masterAddr returns the session address of a master.
func masterAddr(id dcos.MasterID) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("m%d", id)
}
