package cli

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestANodeIsCalledByItsIDItsNameOrItsAddress(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	for id, at := range map[dcos.NodeID][2]string{"n2": {"worker-2", "10.0.0.2"}, "n3": {"twin", "10.0.0.3"}, "n4": {"twin", "10.0.0.4"}} {
		n := apitest.Node(string(id))
		n.Hostname, n.IP = at[0], at[1]
		w.cluster.Do(state.PutNode{Node: n})
	}
	for _, name := range []string{"n2", "worker-2", "10.0.0.2"} {
		if out, _ := w.run(cmdline.ExitOK, "", "node", "show", name); !strings.Contains(out, `"n2"`) {
			t.Errorf("%s is %s", name, out)
		}
		w.run(cmdline.ExitOK, "", "node", "drain", name)
		w.run(cmdline.ExitOK, "", "node", "drain", name, "--undo")
	}
	if _, errs := w.run(cmdline.ExitUsage, "", "node", "drain", "twin"); !strings.Contains(errs, "n3, n4") {
		t.Errorf("two nodes with the same name: %s", errs)
	}
	w.run(cmdline.ExitNotFound, "", "node", "drain", "nobody")
}
