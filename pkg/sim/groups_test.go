package sim

import (
	"strings"
	"testing"
	"time"
)

func TestApplicationGroupDeploymentsKeepTheirOrderUnderFaults(t *testing.T) {
	succeeded, failed := 0, 0
	for run := (Run{Seed: 1, Length: 5 * time.Minute, Features: []Feature{Jobs}}); succeeded == 0 || failed == 0; run.Seed++ {
		if run.Seed > 60 {
			t.Fatalf("%d group deployments have succeeded and %d have failed", succeeded, failed)
		}
		out := Seeded(run)
		if out.Violation != "" {
			t.Fatalf("seed %d at %s: %s\n%s", run.Seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		succeeded, failed = succeeded+out.Counts["event group deployment succeeded"], failed+out.Counts["event group deployment failed"]
	}
}
