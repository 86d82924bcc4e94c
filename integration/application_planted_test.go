//go:build proof

package integration

import (
	"os/exec"
	"strings"
	"testing"
)

func TestApplicationSimulatedJobsCatchPlantedBugs(t *testing.T) {
	const burst, year, ofSim = "TestApplicationThousandDueRuns", "TestApplicationYearOfSchedules", "../../pkg/sim/mutants/"
	for name, test := range map[string]string{
		ofSim + "job-time-fired-twice": burst, ofSim + "job-runs-forgotten": burst, "cron-gap-lost": year, "cron-repeat-twice": year,
	} {
		t.Run(strings.TrimPrefix(name, ofSim), func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "go", "test", "-overlay", readPlanted(t, name).overlay(t), "-count=1", "-run", "^"+test, "./pkg/sim")
			cmd.Dir = root
			if text, _ := cmd.CombinedOutput(); !strings.Contains(string(text), "--- FAIL: "+test) {
				t.Errorf("%s does not catch the bug:\n%s", test, text)
			}
		})
	}
}
