package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestADeactivatedNodeSaysHowToReactivateIt(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	w.cluster.Do(state.PutNode{Node: apitest.Node("n2")})
	deactivated := func() bool {
		out, _ := w.run(cmdline.ExitOK, "", "node", "list")
		return strings.Contains(out, "DEACTIVATED") && strings.Contains(out, "dcos node reactivate n2")
	}
	if out, _ := w.run(cmdline.ExitOK, "", "node", "deactivate", "n2.example", "--dry-run"); !strings.Contains(out, "deactivate n2") || deactivated() {
		t.Errorf("the dry run has changed the node, or says %q", out)
	}
	if w.run(cmdline.ExitOK, "", "node", "deactivate", "n2.example"); !deactivated() {
		t.Error("the list does not show the deactivation")
	}
	if w.run(cmdline.ExitOK, "", "node", "reactivate", "n2"); deactivated() {
		t.Error("the node is still deactivated")
	}
	w.run(cmdline.ExitNotFound, "", "node", "deactivate", "nobody")
}
