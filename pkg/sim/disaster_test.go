package sim

import "testing"

func TestTheClustersBackupsFollowNewKeysThroughFaults(t *testing.T) {
	saved := 0
	for seed := uint64(1); seed <= 3; seed++ {
		out := Seeded(Run{Seed: seed, Length: Least, Features: []Feature{Everything, Store, Service}})
		if saved += out.Counts["event state backed up"]; out.Violation != "" {
			t.Errorf("seed %d: %v", seed, out.Violation)
		}
	}
	if saved == 0 {
		t.Error("the state was never saved")
	}
}
