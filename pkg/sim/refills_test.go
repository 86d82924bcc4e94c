package sim

import (
	"strings"
	"testing"
)

func TestInstancesGoOnFromTheirBackupsThroughFaults(t *testing.T) {
	kind, counts := secondRuns[3], map[string]int{}
	for seed := range uint64(3) {
		out := Seeded(Run{Seed: seed, Length: kind.length, second: kind})
		if out.Violation != "" {
			t.Errorf("seed %d at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		for _, name := range kind.events {
			counts[name] += out.Counts["event "+name]
		}
	}
	for name, n := range counts {
		if n == 0 {
			t.Errorf("never happened: %s", name)
		}
	}
}
