package monitoring

import (
	"cmp"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
)

// gpuAttention returns a row for the nodes whose GPUs have faults.
func gpuAttention(nodes []*dcos.Node) []client.Attention {
	if len(nodes) == 0 {
		return nil
	}
	name := cmp.Or(nodes[0].Hostname, string(nodes[0].ID))
	out := client.Attention{
		Severity: "warn", Kind: problem.GPUs, Title: "The GPUs of node " + name + " have a fault", Count: len(nodes), Of: "node",
		Cause:   english.Sentence("on " + name + ", " + strings.Join(nodes[0].GPUFaults, "; ")),
		Act:     "A failed GPU gets no tasks until it works again: reset it, reboot the machine, or replace it. After a change of GPUs or driver, generate the CDI file again.",
		Command: "dcos doctor",
	}
	if len(nodes) > 1 {
		out.Title = "The GPUs of " + english.Many(len(nodes), "node") + " have faults"
	}
	for _, n := range nodes {
		out.IDs = append(out.IDs, string(n.ID))
	}
	return []client.Attention{out}
}
