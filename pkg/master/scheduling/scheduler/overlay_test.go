package scheduler_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestATaskWaitsForABlockOfTheOverlayAndWhySaysSo(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 16)
	w.must(state.SetOverlayRange{Range: "172.20.0.0/24"})
	turns := func() {
		for range 20 {
			w.turn()
			w.now = w.now.Add(time.Second)
		}
	}
	for i := range 8 {
		w.define(fmt.Sprint("/a", i), 1, fmt.Sprintf(`,"networks":[{"name":"n%d"}]`, i))
		turns()
	}
	if k := w.tasks("/a0")[0]; k.OverlayIP() == "" || len(k.Need.Ports) != 0 {
		t.Errorf("the first task has the address %q and the host ports %s", k.OverlayIP(), k.Need.Ports)
	}
	why, err := scheduler.Explain(w.store.View(), "/a7", w.now)
	if err != nil || !strings.Contains(why.Summary, "all 7 blocks of the overlay's range 172.20.0.0/24 are in use") {
		t.Errorf("why: %s, %v", why.Summary, err)
	}
	w.must(state.DeleteApp{App: "/a0", Force: true})
	turns()
	w.report(w.tasks("/a0")[0], dcos.TaskKilled)
	if turns(); w.count("/a7", dcos.TaskPlaced) != 1 {
		t.Error("the task does not get the block that has become free")
	}
}
