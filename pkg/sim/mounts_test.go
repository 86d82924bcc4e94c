package sim

import (
	"strings"
	"testing"
)

func TestStorageNetworkVolumesNeverHaveTwoWriters(t *testing.T) {
	kind, counts := secondRuns[7], map[string]int{}
	for seed := range uint64(8) {
		out := Seeded(Run{Seed: seed, Length: kind.length, second: kind})
		if out.Violation != "" {
			t.Errorf("seed %d7 at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		for _, name := range kind.events {
			counts[name] += out.Counts["event "+name]
		}
	}
	for name, n := range counts {
		if n == 0 {
			t.Errorf("never: %s", name)
		}
	}
}
