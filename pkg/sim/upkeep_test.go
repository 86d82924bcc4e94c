package sim

import (
	"strings"
	"testing"
)

func TestUpkeepFollowsEveryTenthSeedAndRepeatsExactly(t *testing.T) {
	r := Run{Seed: 5, Length: Least}
	out := Seeded(r)
	if out.Violation != "" {
		t.Fatalf("at %s: %s\n%s", out.At, out.Violation, strings.Join(out.Last, "\n"))
	}
	for _, name := range []string{"keys rotated", "secret resealed", "session of a dropped user ended", "scheduled snapshot saved"} {
		if out.Counts["event "+name] == 0 {
			t.Errorf("never happened: %s", name)
		}
	}
	if again := Seeded(r); again.Hash != out.Hash {
		t.Errorf("trace %x, then %x", out.Hash, again.Hash)
	}
}
