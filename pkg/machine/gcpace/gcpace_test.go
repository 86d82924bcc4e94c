package gcpace

import "testing"

func TestAMasterRestsAfterQuietSecondsAndWorksAtOnce(t *testing.T) {
	var pace gcPace
	var sum uint64
	for i, step := range []struct {
		allocated     uint64
		changed, idle bool
	}{
		{1 << 30, false, false},
		{idleRate, false, false},
		{idleRate, true, true},
		{0, false, true},
		{idleRate + 1, true, false},
		{idleRate, false, false},
		{idleRate + 1, false, false},
		{0, false, false},
		{0, true, true},
	} {
		sum += step.allocated
		if changed := pace.observe(sum); changed != step.changed || pace.idle != step.idle {
			t.Errorf("interval %d: changed %v, idle %v, want %+v", i, changed, pace.idle, step)
		}
	}
}
