// Package cold gives back the memory that tasks hold and do not use: the kernel compresses it
// into zram, a little at a time, for as long as a task does not wait for memory.
//
// It owns memory.swap.max of the tasks with a limit, which is 0 except during one of its own steps.
// So the kernel never swaps them by itself, and each step can first make sure that no page
// can reach a disk. It must not set up swap, or change anything that outlasts the tasks.
package cold

import (
	"time"

	"github.com/dcos-go/dcos/pkg/backoff"
)

const (
	// Every is the time between two steps.
	Every = 6 * time.Second
	// stallShare is the part of the time, 1 in so many, that a task may wait for memory.
	stallShare = 1000
	// A step takes 1 in so many bytes of a task. It doubles while the task stays calm.
	firstShare, lastShare = 2048, 64
	// Steps are within these bounds. The agent's CPU compresses them.
	leastStep, mostStep = 256 << 10, 64 << 20
	// A task that has waited too long rests. The rest doubles if that recurs.
	firstRest, lastRest = 30 * time.Second, 16 * time.Minute
	// warmUp is how long a new task is left alone.
	warmUp = 30 * time.Second
)

// Memory is what the kernel says about one control group, in bytes.
type Memory struct {
	Resident int64 // with cached files
	Held     int64 // what the kernel cannot drop, whether resident or cold
	Cold     int64 // in swap, at its original size
	Limit    int64 // 0 if there is none
	// Stall is how long, since its start, at least one of its processes has waited for memory.
	Stall time.Duration
}

// Over reports whether the group would have broken its limit if none of its memory were cold.
// The kernel's limit counts only resident memory.
func (m Memory) Over() bool { return m.Limit > 0 && m.Cold > 0 && m.Held > m.Limit }

// Pace decides how much to take from one task. The zero value is for a task not yet seen.
type Pace struct {
	at     time.Time     // of the last reading
	stall  time.Duration // then
	share  int64         // of the next step
	resume time.Time     // the end of its rest
	rests  int           // in a row
}

// Step returns how many bytes to reclaim from a task now.
func (p *Pace) Step(now time.Time, m Memory) int64 {
	first, allowed, waited := p.at.IsZero(), now.Sub(p.at)/stallShare, m.Stall-p.stall
	p.at, p.stall = now, m.Stall
	switch {
	case first || waited < 0: // or another task with the same name
		p.share, p.resume, p.rests = firstShare, now.Add(warmUp), 0
		return 0
	case now.Before(p.resume) || allowed <= 0:
		return 0
	case waited >= allowed:
		p.share, p.resume = firstShare, now.Add(backoff.Delay(firstRest, lastRest, p.rests))
		p.rests++
		return 0
	case now.Sub(p.resume) > lastRest:
		p.rests = 0
	}
	step := min(max(m.Resident/p.share, leastStep), mostStep)
	step -= step * int64(waited/time.Microsecond) / int64(allowed/time.Microsecond+1)
	if waited < allowed/2 {
		p.share = max(p.share/2, lastShare)
	}
	if m.Limit > 0 { // this bounds how far a task can be over its limit between two steps
		step = min(step, m.Limit/2-m.Cold)
	}
	return max(0, min(step, m.Resident))
}
