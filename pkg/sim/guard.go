package sim

import (
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// In runs with best-effort apps, agents have their guard. Now and then the guaranteed tasks of
// a machine take all its memory, until the faults are over.

// lendWindow is short, so that machines lend again within a run.
func (m *machine) lendWindow() time.Duration {
	if !m.w.rules.sizes {
		return 0
	}
	return time.Second
}

// look answers a Look. Best-effort tasks have all the memory that they have asked for.
func (m *machine) look() {
	r := guard.Reading{Measured: true, Sated: true, Tasks: map[dcos.TaskID]guard.Held{}}
	for id, c := range m.containers.tasks { // the order does not matter
		if c.alive {
			r.Tasks[id] = guard.Held{Mem: c.borrows}
			r.BestEffort.Mem += c.borrows
		}
	}
	if r.BestEffort.Mem > 0 && !m.w.calm && m.w.rng.one(25) {
		r.Guaranteed.Mem = int64(m.config().Node.Total.Mem) / 1000 << 20
	}
	m.step(agent.Looked{Reading: r})
}

// borrowedBy returns the memory that a task borrows.
func borrowedBy(s dcos.Spec) int64 {
	if !s.BestEffort {
		return 0
	}
	return s.Limits.MemBytes
}

// checkEviction judges the end of a task.
func (c *checker) checkEviction(before, after *dcos.Task) {
	if after == nil || after.Reason != dcos.ReasonEvicted {
		return
	}
	c.w.count("task evicted by its agent")
	if !before.BestEffort() {
		c.w.fail("agent %s has evicted %s, which is guaranteed", before.Node, before.ID)
	}
}
