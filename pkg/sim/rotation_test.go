package sim

import (
	"strings"
	"testing"
)

func TestApplicationEveryTaskEndsUpWithTheNewestValueOfItsSecret(t *testing.T) {
	restarts := 0
	for seed := uint64(1); seed <= 3; seed++ {
		out := Seeded(Run{Seed: seed, Length: Least, Features: []Feature{Rotation}})
		if out.Violation != "" {
			t.Errorf("seed %d at %s: %s\n%s", seed, out.At, out.Violation, strings.Join(out.Last, "\n"))
		}
		restarts += out.Counts["command RestartForSecrets"]
	}
	if restarts == 0 {
		t.Error("no app was restarted for a secret")
	}
}
