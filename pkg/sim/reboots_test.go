package sim

import (
	"strings"
	"testing"
)

func TestRebootsFollowEveryTenthSeedAndRepeatExactly(t *testing.T) {
	r := Run{Seed: 10, Length: Least}
	out := Seeded(r)
	if out.Violation != "" {
		t.Fatalf("at %s: %s\n%s", out.At, out.Violation, strings.Join(out.Last, "\n"))
	}
	if out.Counts["event agent rebooted in turn"] == 0 {
		t.Error("no agent was rebooted")
	}
	if again := Seeded(r); again.Hash != out.Hash {
		t.Errorf("trace %x, then %x", out.Hash, again.Hash)
	}
}
