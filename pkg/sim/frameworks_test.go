// Contests have no goroutines and take minutes with the race detector. `make hunt` runs them.

//go:build proof && !race

package sim

import (
	"strings"
	"testing"
)

func contest(t *testing.T, seed uint64, c Contest) {
	t.Helper()
	out := Seeded(Run{Seed: seed, Length: Least, Contest: &c})
	if out.Violation != "" {
		t.Fatalf("at %s: %s\n%s", out.At, out.Violation, strings.Join(out.Last, "\n"))
	}
	const share = "framework contest, thousandths of "
	t.Logf("weights %v: %d, %d and %d thousandths of the cluster; %d of %d ACCEPTs lost a race", c.Weights,
		out.Counts[share+"first"], out.Counts[share+"second"], out.Counts[share+"runs"], out.Counts["framework loses a race"], out.Counts["framework calls ACCEPT"])
	if out.Counts[share+"runs"] == 0 {
		t.Error("the contest was not judged")
	}
}

// Scenario 36.
func TestFrameworkTwoGreedyOnesAndAQueueOfJobsSettleAtTheirWeights(t *testing.T) {
	contest(t, 1, Contest{Weights: [3]uint32{1, 2, 3}})
	contest(t, 2, Contest{Weights: [3]uint32{3, 2, 1}})
}

func TestFrameworkFiftyIdleOnesStarveNobody(t *testing.T) {
	contest(t, 3, Contest{Weights: [3]uint32{2, 1, 1}, Idle: 50})
}
