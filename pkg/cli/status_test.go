package cli

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestStatusAnswersWhateverTheClusterLacks(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	w.attach()
	out, _ := w.run(cmdline.ExitOK, "", "status")
	contains(t, out, "Nothing is installed yet.", "Nodes ", "reserved")
	out, _ = w.run(cmdline.ExitOK, "", "status", "--json")
	contains(t, out, `"headline": "`, `"problems": [`)
}
