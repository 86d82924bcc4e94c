package scheduler_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestWhyTellsARebootFromADrain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.addNodes(1, 4)
	w.define("/db", 1, withData)
	w.define("/web", 1, "")
	w.settle()
	w.must(state.DrainNode{Node: nodeID(0), Why: state.DrainToReboot})
	for range 4 {
		w.rest()
		w.work()
	}
	for id, want := range map[dcos.AppID]string{"/db": "which is being rebooted", "/web": "is being rebooted; they end"} {
		if got := fmt.Sprint(w.why(id)); !strings.Contains(got, want) || strings.Contains(got, "being drained") || strings.Contains(got, "--undo") {
			t.Errorf("%s: %s", id, got)
		}
	}
	w.lose(nodeID(0))
	w.wantWhy("/db", "is being rebooted, and has been away")
}
