// Package coarse lets the periodic work of a process share one wake-up a second, since waking
// costs far more than most of that work. It moves a wait by at most half a second, so it must
// not time what has to be exact, such as a lease.
package coarse

import (
	"sync/atomic"
	"time"
)

// Every is the time between two ticks.
const Every = time.Second

// origin is the first tick, or nil.
var origin atomic.Pointer[time.Time]

// Begin makes this moment a tick. Until then, no wait is moved.
func Begin() { origin.Store(new(time.Now())) }

// Round returns the wait that ends at the tick nearest to d from now. It leaves waits alone
// that are shorter than Every.
func Round(d time.Duration) time.Duration {
	first := origin.Load()
	if first == nil || d < Every {
		return d
	}
	age := time.Since(*first)
	return (age + d).Round(Every) - age
}

// After is time.After for a wait that Round has moved.
func After(d time.Duration) <-chan time.Time { return time.After(Round(d)) }
