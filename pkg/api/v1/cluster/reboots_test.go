package cluster

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestUpkeepNeedsItsGrants(t *testing.T) {
	t.Parallel()
	w := v1test.BackupWorld(t)
	ann, bob := w.Granted(t, "ann", "/=full"), w.Granted(t, "bob", "/nodes=full", "/cluster/snapshot=write")
	const schedule, all = "PUT /dcos/v1/snapshot/schedule ", `POST /dcos/v1/reboot {"all":true,"allowDowntime":true}`
	v1test.Says(t, bob(403, all), "/cluster/masters")
	v1test.Says(t, bob(422, schedule+`{"target":{"url":"/etc"}}`), "snapshot_paths")
	v1test.Says(t, bob(403, schedule+v1test.ToBucket+"}"), "/key")
	ann(204, schedule+v1test.ToBucket+"}")
	v1test.Says(t, bob(403, schedule+`{"target":{"endpoint":"https://s3.test"}}`), "/key")

	ann(204, all)
	v1test.Says(t, ann(409, all), "under way")
	for m := range w.View().RebootMachines() {
		skipped := *m
		skipped.Phase, skipped.Why = state.RebootSkipped, "it is lost"
		w.Do(state.AdvanceReboot{From: m.Phase, To: skipped})
	}
	v1test.Says(t, ann(200, "GET /dcos/v1/cluster"), "The reboot has skipped")
	if bob(204, "DELETE /dcos/v1/reboot"); RebootAttention(w.View(), 0) != nil {
		t.Error("a cancelled reboot still needs attention")
	}
}
