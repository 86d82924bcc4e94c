//go:build proof

package integration

import (
	"os/exec"
	"strings"
	"testing"
)

func TestFrameworkContestsCatchPlantedBugs(t *testing.T) {
	const greedy, idle = "TestFrameworkTwoGreedyOnes", "TestFrameworkFiftyIdleOnes"
	for name, test := range map[string]string{"share-weights-ignored": greedy, "share-apps-take-all": greedy, "offer-head-start-never-ends": idle} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "go", "test", "-tags", "proof", "-overlay", readPlanted(t, name).overlay(t), "-count=1", "-run", "^"+test, "./pkg/sim")
			cmd.Dir = root
			if text, _ := cmd.CombinedOutput(); !strings.Contains(string(text), "--- FAIL: "+test) {
				t.Errorf("%s does not catch the bug:\n%s", test, text)
			}
		})
	}
}
