package agent

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// watchedEnough is how many readings of a task's use stand for the whole of it: about a minute.
const watchedEnough = 4

// watchedPeak is the most memory that a task was seen to use, without cached files.
type watchedPeak struct {
	bytes     int64
	readings  uint8
	fromStart bool // this agent has seen the task start
}

func (p *watchedPeak) add(u TaskUse) {
	p.bytes, p.readings = max(p.bytes, u.PeakMemBytes, u.MemBytes), min(p.readings+1, watchedEnough)
}

// of returns the peak of an ended task's memory, or 0. The kernel's figure misses nothing but counts
// cached files, so these are left out only if samples vouch for the rest.
func (p *watchedPeak) of(f *Findings) resource.Scalar {
	peak := f.MemPeak
	if p.fromStart && p.readings == watchedEnough {
		peak = max(p.bytes, peak-f.Cached)
	}
	return resource.Whole((peak + 1<<20 - 1) >> 20)
}

func whyOutgrown(l *dcos.Launch) string {
	return fmt.Sprintf("its node ran out of memory while only a guess of %d MiB was reserved for it, of the %s that it asks for", l.Guess>>20, l.Need.Mem)
}

// stopOutgrown ends the tasks with a guess that have lost a process to the kernel. What is left of
// them could wait for it for ever.
func (c *Core) stopOutgrown(now time.Time, ids []dcos.TaskID) {
	for _, id := range ids {
		if t := c.tasks[id]; t != nil && !t.ended() && !t.leaving() {
			t.rec.StopReason = dcos.ReasonOutgrown
			c.stop(now, t, whyOutgrown(t.rec.Launch))
		}
	}
}
