// The simulator has one goroutine, and these tests are too slow with the race detector: `make hunt` runs them.

//go:build proof && !race

package sim

import (
	"io"
	"testing"
)

func TestCloudALeaderKilledAtEveryStepDoublesAndLeaksNoMachine(t *testing.T) { atSteps(t, 1) }

func TestCloudHostileProvidersDoubleAndLeakNoMachineAndPassNoLimit(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(200) {
		for name, n := range mustPass(t, seed+1, Cloud{}).Counts {
			counts[name] += n
		}
	}
	if never := CloudTable(io.Discard, counts); len(never) > 0 {
		t.Errorf("never happened: %q", never)
	}
}
