package guard

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// The longest grace periods of tasks that are evicted for the node's memory, and for
	// a slower harm. When the machine itself runs out of memory, there is none.
	memoryGrace = 2 * time.Second
	slowGrace   = 10 * time.Second
	// hurryFor bounds how long evicted tasks compete for the CPUs.
	hurryFor = 5 * time.Second
	// stallLimit is the stall, in percent, that best-effort tasks may add to the machine's.
	stallLimit = 10
	// slowEvery is the time between evictions for a slower harm. The kernel averages
	// stalls over as long, so that the effect of one shows before the next.
	slowEvery = 10 * time.Second
	// starvedBelow is the percentage of what best-effort tasks asked for below which
	// they are better off on another node.
	starvedBelow = 25
)

// WhyCrowded is the reason of an eviction that the kernel has begun.
const WhyCrowded = "evicted: memory ran short on its node, and the kernel takes it from best-effort tasks first"

// relieve chooses the tasks that must leave.
func (g *Guard) relieve(now time.Time, n *node) Verdict {
	starved := g.starved(now, n)
	if crowded := n.crowded(); len(crowded) > 0 {
		g.hurryUntil = now.Add(hurryFor)
		return Verdict{Evict: evictions(crowded, memoryGrace, WhyCrowded)}
	}
	if short, grace, why := n.shortage(); short > 0 {
		if n.Tasks == nil {
			return Verdict{Weigh: true}
		}
		victims := n.covering(short)
		if !g.Paused(now) || slices.ContainsFunc(victims, func(t Task) bool { return !t.Leaving }) {
			g.hurryUntil = now.Add(hurryFor)
		}
		return Verdict{Evict: evictions(victims, grace, why)}
	}
	stalls := n.stalls(g.otherStall)
	if !stalls && !starved || now.Before(g.nextSlow) {
		return Verdict{}
	}
	if n.Tasks == nil {
		return Verdict{Weigh: true}
	}
	g.nextSlow = now.Add(slowEvery)
	if stalls {
		why := fmt.Sprintf("evicted: its machine waited for memory %d %% of the time", n.Machine.Stall)
		return Verdict{Evict: evictions([]Task{slices.MaxFunc(n.borrowers, n.byMemory)}, slowGrace, why)}
	}
	why := fmt.Sprintf("evicted: guaranteed tasks have left it too little CPU time for %v: they use %.1f of the node's %.1f CPUs",
		g.window, float64(n.Guaranteed.CPU)/1000, float64(n.size.CPU)/1000)
	return Verdict{Evict: []Eviction{{Task: slices.MinFunc(n.borrowers, byLoss).ID, Grace: slowGrace, Why: why, Patient: true}}}
}

func evictions(victims []Task, grace time.Duration, why string) []Eviction {
	out := make([]Eviction, len(victims))
	for i, t := range victims {
		out[i] = Eviction{Task: t.ID, Grace: grace, Why: why}
	}
	return out
}

// shortage returns how much memory best-effort tasks must give up, how soon, and why.
func (n *node) shortage() (bytes int64, grace time.Duration, why string) {
	used := n.Guaranteed.Mem
	ofNode := left(n.size.Mem, used, used+percent(n.size.Mem, evictMargin), n.asked.Mem)
	room := n.onMachine(ofNode, evictMargin)
	switch bytes = n.BestEffort.Mem - room; {
	case bytes <= 0:
		return 0, 0, ""
	case n.onMachine(n.BestEffort.Mem, evictMargin) < n.BestEffort.Mem:
		return bytes, 0, fmt.Sprintf("evicted: only %d MiB of its machine's %d MiB of memory were available", n.Machine.Available>>20, n.Machine.Total>>20)
	}
	return bytes, memoryGrace, fmt.Sprintf("evicted: guaranteed tasks need the memory: they have %d MiB of the node's %d MiB, and best-effort tasks had %d MiB",
		used>>20, n.size.Mem>>20, n.BestEffort.Mem>>20)
}

// covering returns few tasks that together hold some bytes. Those that leave anyway come
// first. Then it takes the largest, until one alone is enough: of those, the one that has
// done the least work.
func (n *node) covering(bytes int64) []Task {
	var out, rest []Task
	// What the tasks have given up since the whole was read needs no further victim.
	freed := n.BestEffort.Mem
	for _, t := range n.borrowers {
		freed -= n.Tasks[t.ID].Mem
	}
	bytes -= max(0, freed)
	for _, t := range n.borrowers {
		if t.Leaving && bytes > 0 {
			out, bytes = append(out, t), bytes-n.Tasks[t.ID].Mem
		} else {
			rest = append(rest, t)
		}
	}
	slices.SortFunc(rest, n.byMemory)
	for len(rest) > 0 && bytes > 0 {
		if i := slices.IndexFunc(rest, func(t Task) bool { return n.Tasks[t.ID].Mem >= bytes }); i >= 0 {
			return append(out, slices.MinFunc(rest[i:], byLoss))
		}
		largest := rest[len(rest)-1]
		out, rest, bytes = append(out, largest), rest[:len(rest)-1], bytes-n.Tasks[largest.ID].Mem
	}
	return out
}

func (n *node) byMemory(a, b Task) int {
	return cmp.Or(cmp.Compare(n.Tasks[a.ID].Mem, n.Tasks[b.ID].Mem), cmp.Compare(a.ID, b.ID))
}

// byLoss orders tasks by the work that their end would waste.
func byLoss(a, b Task) int {
	switch {
	case a.Leaving == b.Leaving:
		return cmp.Or(b.Since.Compare(a.Since), cmp.Compare(a.ID, b.ID))
	case a.Leaving:
		return -1
	}
	return 1
}

// crowded returns the tasks that have lost a process to the kernel, and run on.
func (n *node) crowded() []Task {
	var out []Task
	for _, t := range n.borrowers {
		if n.Tasks[t.ID].Crowded && !t.Leaving {
			out = append(out, t)
		}
	}
	return out
}

func (n *node) anyLeaving() bool {
	return slices.ContainsFunc(n.borrowers, func(t Task) bool { return t.Leaving })
}

// stalls reports whether the machine waits for memory more than it does without
// best-effort tasks. While memory is free, a stall comes from somebody's own limit.
func (n *node) stalls(other int64) bool {
	m := n.Machine
	return m.Stall-other > stallLimit && m.Free < percent(m.Total, evictMargin)
}

// starved reports whether guaranteed tasks have kept best-effort ones from the CPUs for a
// whole window. What other programs use does not count.
func (g *Guard) starved(now time.Time, n *node) bool {
	if !n.Measured || n.Sated || 100*(n.size.CPU-n.Guaranteed.CPU) >= starvedBelow*n.borrowed.CPU {
		g.starvedSince = time.Time{}
		return false
	}
	if g.starvedSince.IsZero() {
		g.starvedSince = now
	}
	return now.Sub(g.starvedSince) >= g.window
}
