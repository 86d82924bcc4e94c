// Package guard decides how much of a node its best-effort tasks may have, and
// which of them must leave when guaranteed tasks need the room.
//
// It judges by the node's configured size and by the machine's own memory, and
// needs no master. It never evicts a guaranteed task, but ranks those that may
// outgrow their reservations for the kernel. It reads no clock
// and no file: the agent passes readings in, and carries the verdicts out.
package guard

import (
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Amount is CPU time and memory.
type Amount struct {
	CPU int64 // thousandths of a core
	Mem int64 // bytes
}

func (a Amount) plus(b Amount) Amount { return Amount{a.CPU + b.CPU, a.Mem + b.Mem} }

func larger(a, b Amount) Amount { return Amount{max(a.CPU, b.CPU), max(a.Mem, b.Mem)} }

// Reading is what the kernel says at one moment. Memory that is in use excludes
// cached files.
type Reading struct {
	// Measured reports whether the use of tasks is known. If it is not, every task
	// counts with what it asked for.
	Measured               bool
	Guaranteed, BestEffort Amount
	// Working is the memory of guaranteed tasks with the cached files that they use.
	Working int64
	// Sated reports that best-effort tasks are known to get the CPU time that they want.
	Sated   bool
	Machine Machine
	// Tasks has the best-effort tasks one by one. It is nil unless it was asked for.
	Tasks map[dcos.TaskID]Held
	// Outgrown are the tasks with a guess that are Crowded, as in Held.
	Outgrown []dcos.TaskID
}

// Machine is the state of the machine's memory, whoever uses it. The zero value
// means that it is unknown.
type Machine struct {
	Total     int64
	Available int64 // free, or cached and easy to drop
	Free      int64
	// Stall is the percentage of the last ten seconds in which all work waited for memory.
	Stall int64
}

// Held is what is known of one best-effort task.
type Held struct {
	Mem int64
	// Crowded means that the kernel has killed one of its processes for want of
	// memory, although the task was within its own limit.
	Crowded bool
}

// Task is a task of the node that has not ended.
type Task struct {
	ID         dcos.TaskID
	Asked      Amount
	BestEffort bool
	Since      time.Time // when it was first seen to run; zero before
	Leaving    bool      // it has been told to end
}

// Reins are the limits of all best-effort tasks together. Zero means none.
type Reins struct {
	Amount
	// Hurry lets them compete for the CPUs: a process needs CPU time to give up its memory.
	Hurry bool
}

// Eviction tells a best-effort task to leave.
type Eviction struct {
	Task  dcos.TaskID
	Grace time.Duration // the longest grace period that it may have
	Why   string
	// Patient says that the task harms nobody, so its requests may finish first.
	Patient bool
}

// Verdict is what follows from a reading.
type Verdict struct {
	Reins Reins
	Evict []Eviction
	// Weigh asks for another reading at once, with Tasks, to choose victims by.
	Weigh bool
}

// Shares of the node's or the machine's size, in percent.
const (
	lendMargin  = 10 // is not lent, so that guaranteed tasks can grow without an eviction
	evictMargin = 5  // of memory is kept free by evictions
	boundMargin = 2  // of the machine's memory is kept free by the kernel
)

const (
	// warmUp is how long a task that has started counts with what it asked for.
	warmUp = 10 * time.Second
	// longestPause bounds the time without lending after evictions, in windows.
	longestPause = 5
	// leastCPU is what throttled tasks keep together, so that they answer their checks.
	leastCPU = 50
)

// Guard watches over one node. It is not safe for concurrent use.
type Guard struct {
	window time.Duration
	peaks  peaks
	lend   Amount

	pause       time.Duration // the length of the last one
	pausedUntil time.Time
	hurryUntil  time.Time

	otherStall   int64     // the machine's stall without best-effort tasks
	starvedSince time.Time // zero while best-effort tasks have enough CPU time
	nextSlow     time.Time // the earliest time of the next eviction for a stall or for CPU time
}

// New returns a Guard that remembers the peak use of guaranteed tasks for window,
// and lends nothing for as long after an eviction.
func New(window time.Duration) *Guard { return &Guard{window: window} }

// Lendable returns how much all best-effort tasks together may ask for, as of the
// last reading.
func (g *Guard) Lendable(now time.Time) Amount {
	if g.Paused(now) {
		return Amount{}
	}
	return g.lend
}

// Paused reports whether the node takes no best-effort work, because it has just
// evicted some.
func (g *Guard) Paused(now time.Time) bool { return now.Before(g.pausedUntil) }

// Evicted begins a pause. If the node has lent only for a short time since the last
// one, this one is twice as long.
func (g *Guard) Evicted(now time.Time) {
	switch longest := longestPause * g.window; {
	case g.Paused(now):
	case g.pause > 0 && now.Sub(g.pausedUntil) < longest:
		g.pause = backoff.Delay(g.pause, longest, 1)
	default:
		g.pause = g.window
	}
	g.pausedUntil = now.Add(g.pause)
}

// Judge takes a reading of a node with a size and these tasks.
func (g *Guard) Judge(now time.Time, size Amount, tasks []Task, r Reading) Verdict {
	n := g.survey(now, size, tasks, r)
	g.peaks.add(now, g.window, larger(n.Guaranteed, Amount{Mem: n.Working}))
	g.lend = n.lendable(g.peaks.highest())
	if len(n.borrowers) == 0 {
		g.otherStall, g.starvedSince = r.Machine.Stall, time.Time{}
		return Verdict{}
	}
	g.otherStall = min(g.otherStall, r.Machine.Stall)
	v := g.relieve(now, n)
	if len(v.Evict) > 0 {
		g.Evicted(now)
	}
	v.Reins = n.reins()
	v.Reins.Hurry = now.Before(g.hurryUntil) && (len(v.Evict) > 0 || n.anyLeaving())
	return v
}

// node is a reading together with the node's tasks.
type node struct {
	Reading
	size      Amount
	asked     Amount // by guaranteed tasks
	starting  Amount // asked by those of them that have not warmed up
	borrowed  Amount // asked by best-effort tasks
	borrowers []Task // the best-effort tasks that run
}

func (g *Guard) survey(now time.Time, size Amount, tasks []Task, r Reading) *node {
	n := &node{Reading: r, size: size}
	guaranteed := 0
	for _, t := range tasks {
		switch {
		case !t.BestEffort:
			guaranteed++
			n.asked = n.asked.plus(t.Asked)
			if t.Since.IsZero() || now.Sub(t.Since) < min(warmUp, g.window) {
				n.starting = n.starting.plus(t.Asked)
			}
		case !t.Since.IsZero():
			n.borrowers, n.borrowed = append(n.borrowers, t), n.borrowed.plus(t.Asked)
		}
	}
	switch {
	case !r.Measured:
		n.Guaranteed, n.BestEffort = n.asked, Amount{Mem: n.borrowed.Mem}
		n.Tasks = make(map[dcos.TaskID]Held, len(n.borrowers))
		for _, t := range n.borrowers {
			n.Tasks[t.ID] = Held{Mem: t.Asked.Mem}
		}
	case guaranteed == 0: // what is left of ended tasks is the machine's
		n.Guaranteed, n.Working = Amount{}, 0
	}
	return n
}

// left returns what remains of a size if guaranteed tasks are expected to use some of
// it. They are never expected to grow beyond what they asked for.
func left(size, used, expected, asked int64) int64 {
	return max(0, size-max(used, min(expected, asked)))
}

func percent(of, share int64) int64 { return of / 100 * share }

// onMachine lowers an amount of memory for best-effort tasks, so that a share of the
// machine's stays available.
func (n *node) onMachine(mem, share int64) int64 {
	if n.Machine.Total == 0 {
		return mem
	}
	return max(0, min(mem, n.BestEffort.Mem+n.Machine.Available-percent(n.Machine.Total, share)))
}

func (n *node) lendable(peak Amount) Amount {
	expected := peak.plus(n.starting).plus(Amount{percent(n.size.CPU, lendMargin), percent(n.size.Mem, lendMargin)})
	return Amount{
		CPU: left(n.size.CPU, n.Guaranteed.CPU, expected.CPU, n.asked.CPU),
		Mem: n.onMachine(left(n.size.Mem, n.Guaranteed.Mem, expected.Mem, n.asked.Mem), lendMargin),
	}
}

// reins leaves more memory than evictions do, so that the agent usually acts before
// the kernel, which gives no notice.
func (n *node) reins() Reins {
	if !n.Measured {
		return Reins{}
	}
	return Reins{Amount: Amount{
		CPU: max(leastCPU, n.size.CPU-n.Guaranteed.CPU),
		Mem: max(1, n.onMachine(n.size.Mem-n.Guaranteed.Mem, boundMargin)),
	}}
}

// peaks remembers the highest use of a window, in parts that expire one by one.
type peaks struct {
	parts [6]Amount // the newest is first
	since time.Time // when the newest part began
}

func (p *peaks) add(now time.Time, window time.Duration, use Amount) {
	part := window / time.Duration(len(p.parts)-1)
	if passed := now.Sub(p.since) / part; passed > 0 {
		n := int(min(passed, time.Duration(len(p.parts))))
		copy(p.parts[n:], p.parts[:])
		clear(p.parts[:n])
		p.since = now.Add(-(now.Sub(p.since) % part))
	}
	p.parts[0] = larger(p.parts[0], use)
}

func (p *peaks) highest() (top Amount) {
	for _, part := range p.parts {
		top = larger(top, part)
	}
	return top
}
