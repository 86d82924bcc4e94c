package sim

import (
	"strings"
	"testing"
)

func TestEfficiencyTheLedgerHoldsWhileSizesAndIdleFiguresChange(t *testing.T) {
	counts := map[string]int{}
	for seed := uint64(1); seed <= 5; seed++ {
		out := Seeded(Run{Seed: seed, Length: Least, Features: []Feature{Sizes}})
		if out.Violation != "" {
			t.Errorf("seed %d at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		for name, n := range out.Counts {
			counts[name] += n
		}
	}
	for _, name := range []string{"task booked anew", "task borrows", "task evicted by its agent", "task gets room for a burst"} {
		if counts[name] == 0 {
			t.Errorf("%q has never happened", name)
		}
	}
}

func TestQueueNoGuaranteedTaskDiesForARunThatOutgrowsItsGuess(t *testing.T) {
	counts := map[string]int{}
	for seed := uint64(1); seed <= 5; seed++ {
		out := Seeded(Run{Seed: seed, Length: Least, Features: []Feature{Sizes, Jobs}})
		if out.Violation != "" {
			t.Errorf("seed %d at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		for name, n := range out.Counts {
			counts[name] += n
		}
	}
	for _, name := range []string{"task outgrows its guess", "task gives way for its guess"} {
		t.Logf("%s: %d", name, counts[name])
		if counts[name] == 0 {
			t.Errorf("%q has never happened", name)
		}
	}
}
