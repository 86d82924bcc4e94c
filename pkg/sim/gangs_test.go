package sim

import (
	"strings"
	"testing"
)

func TestQueueGangsStayWholeAndALargeRunStartsInAFlood(t *testing.T) {
	counts := map[string]int{}
	for seed := uint64(1); seed <= 4; seed++ {
		out := Seeded(Run{Seed: seed, Length: Least, Features: []Feature{Gangs, Priorities}})
		if out.Violation != "" {
			t.Errorf("seed %d at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		for name, n := range out.Counts {
			counts[name] += n
		}
	}
	for _, name := range gangEvents {
		if counts["event "+name] == 0 {
			t.Errorf("%q has never happened", name)
		}
	}
}
