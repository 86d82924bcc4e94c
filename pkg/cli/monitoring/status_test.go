package monitoring

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestStatusShowsEachProblemWithItsCauseAndWhatHelps(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	err := printAttention(&cmdline.Env{Out: &out, Width: 50}, &client.ClusterStatus{
		Headline: "/web is crashing.", Nodes: map[string]int{"active": 2}, Total: client.Resources{CPUs: 8}, Allocated: client.Resources{CPUs: 2},
		Attention: []client.Attention{{
			Severity: "bad", Title: "/web is crashing", Cause: "Its instance fails again and again soon after the start.", LastError: "no such\x1b[2J file",
			Act: "Read the log.", Command: "dcos why /web", Task: "web.1",
		}},
	})
	want := `/web is crashing.

⊠ /web is crashing
  Its instance fails again and again soon after
  the start.
  Last error: no such�[2J file
  Read the log.
  Try: dcos why /web
  Log: dcos task log web.1 stderr

Nodes   2 active
Tasks   none
CPUs    2 of 8 reserved (25%)
Memory  0 of 0 MiB reserved (0%)
Disk    0 of 0 MiB reserved (0%)
`
	if err != nil || out.String() != want {
		t.Errorf("%v:\n%s\nwant\n%s", err, out.String(), want)
	}
}
