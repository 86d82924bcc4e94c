package cold

import (
	"testing"
	"time"
)

const mib = 1 << 20

// play steps a task of 1 GiB for some hours. Whatever is taken of its hot memory comes back at
// once, at 10 µs a page. It returns the task, and the share of the time that it has waited.
func play(hot, limit int64) (m Memory, waited float64) {
	const span = 6 * time.Hour
	var p Pace
	m = Memory{Resident: 1024 * mib, Held: 1024 * mib, Limit: limit}
	for at := time.Duration(0); at < span; at += Every {
		step := p.Step(time.Unix(1e9, 0).Add(at), m)
		back := max(0, hot-(m.Resident-step))
		m.Resident, m.Cold = m.Resident-step+back, m.Cold+step-back
		m.Stall += time.Duration(back/4096) * 10 * time.Microsecond
	}
	return m, float64(m.Stall) / float64(span)
}

func TestATaskGivesUpItsColdMemoryAndHardlyWaits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ hot, limit, want int64 }{
		{700 * mib, 2048 * mib, 324 * mib},
		{1024 * mib, 2048 * mib, 0},
		{100 * mib, 1024 * mib, 512 * mib}, // half of its limit
		{100 * mib, 0, 924 * mib},
	} {
		if m, waited := play(c.hot, c.limit); m.Cold != c.want || waited > 1.0/stallShare {
			t.Errorf("%+v: %d bytes are cold, and it has waited %.5f of the time", c, m.Cold, waited)
		}
	}
}

func TestATaskThatWaitsIsLeftAloneForLongerEachTime(t *testing.T) {
	t.Parallel()
	var p Pace
	now, m := time.Unix(1e9, 0), Memory{Resident: 1024 * mib}
	untilStep := func() (rest time.Duration, step int64) {
		for ; step == 0 && rest < time.Hour; now, rest = now.Add(Every), rest+Every {
			step = p.Step(now, m)
		}
		return rest - Every, step
	}
	for i, want := range []time.Duration{warmUp, firstRest, 2 * firstRest, 4 * firstRest} {
		if rest, step := untilStep(); rest != want || step != m.Resident/firstShare {
			t.Errorf("rest %d: got %v and then a step of %d, want %v and the smallest step", i, rest, step, want)
		}
		m.Stall += Every / 100
	}
}

func TestOnlyMemoryThatCannotBeDroppedBreaksALimit(t *testing.T) {
	t.Parallel()
	for m, want := range map[Memory]bool{
		{Resident: 100, Held: 101, Cold: 30, Limit: 100}: true,
		{Resident: 100, Held: 90, Cold: 30, Limit: 100}:  false, // with cached files
		{Resident: 100, Held: 130, Cold: 30}:             false,
	} {
		if m.Over() != want {
			t.Errorf("%+v: over its limit: got %v", m, !want)
		}
	}
}
