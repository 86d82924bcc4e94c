package v1

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/state"
)

func TestUpkeepNeedsItsGrants(t *testing.T) {
	t.Parallel()
	w := backupWorld(t)
	ann, bob := w.granted(t, "ann", "/=full"), w.granted(t, "bob", "/nodes=full", "/cluster/snapshot=write")
	const schedule, all = "PUT /dcos/v1/snapshot/schedule ", `POST /dcos/v1/reboot {"all":true,"allowDowntime":true}`
	says(t, bob(403, all), "/cluster/masters")
	says(t, bob(422, schedule+`{"target":{"url":"/etc"}}`), "snapshot_paths")
	says(t, bob(403, schedule+toBucket+"}"), "/key")
	ann(204, schedule+toBucket+"}")
	says(t, bob(403, schedule+`{"target":{"endpoint":"https://s3.test"}}`), "/key")

	ann(204, all)
	says(t, ann(409, all), "under way")
	for m := range w.View().RebootMachines() {
		skipped := *m
		skipped.Phase, skipped.Why = state.RebootSkipped, "it is lost"
		w.Do(state.AdvanceReboot{From: m.Phase, To: skipped})
	}
	says(t, ann(200, "GET /dcos/v1/cluster"), "The reboot has skipped")
	if bob(204, "DELETE /dcos/v1/reboot"); rebootAttention(w.View(), 0) != nil {
		t.Error("a cancelled reboot still needs attention")
	}
}
