// Package backoff calculates delays that double up to a limit. It neither waits nor
// draws random numbers, so pure code can use it.
package backoff

import "time"

// Delay returns first doubled n times, but at most longest. A negative n counts as 0.
func Delay(first, longest time.Duration, n int) time.Duration {
	if n = max(n, 0); first > longest>>n {
		return longest
	}
	return first << n
}

// Series counts the attempts for a caller that does not.
type Series struct {
	first, longest time.Duration
	n              int
}

// New returns a series that begins with first.
func New(first, longest time.Duration) *Series { return &Series{first: first, longest: longest} }

// Next returns the next delay.
func (s *Series) Next() time.Duration {
	s.n++
	return Delay(s.first, s.longest, s.n-1)
}

// Reset begins the series again.
func (s *Series) Reset() { s.n = 0 }
