package sim

import (
	crand "crypto/rand"
	"io"
)

// SeedJitter makes raft's election jitter deterministic until restore is
// called. It replaces crypto/rand.Reader for the whole process, which must do
// nothing but simulate.
func SeedJitter(seed uint64) (restore func()) {
	before := crand.Reader
	crand.Reader = &jitter{chance{seed ^ 0x6a17e4}}
	return func() { crand.Reader = before }
}

type jitter struct{ c chance }

var _ io.Reader = (*jitter)(nil)

// Read fills p; it never fails.
func (j *jitter) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(j.c.next())
	}
	return len(p), nil
}

// Seeded runs one seed with deterministic jitter. Some seeds have a second run.
// A test that calls it must not be parallel: see [SeedJitter].
func Seeded(r Run) Outcome {
	defer SeedJitter(r.Seed)()
	out := Do(r)
	if plain := r.Cloud == nil && r.Contest == nil && r.Burst == 0 && r.second == nil; plain && out.Violation == "" {
		return withSecond(r, out)
	}
	return out
}
