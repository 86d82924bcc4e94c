package cluster

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// RebootAttention returns a row for the machines that are overdue or, at the end, were skipped.
func RebootAttention(v state.View, _ dcos.Time) []client.Attention {
	r, _ := v.Reboot()
	row, who := client.Attention{Kind: problem.Reboot, Of: "node"}, ""
	for m := range v.RebootMachines() {
		if _, member := v.MemberName(m.ID); !member || !m.Overdue && r.Left > 0 {
			continue
		}
		if row.Count++; row.Count == 1 {
			who, row.Cause, row.Since = m.Name, "Machine "+m.Name+": "+m.Why+".", m.Since.String()
		} else {
			who = english.Many(row.Count, "machine")
		}
		if len(row.IDs) < present.MaxNamed {
			row.IDs = append(row.IDs, m.ID.String())
		}
	}
	switch row.Command = "dcos node reboot --status"; {
	case row.Count == 0:
		return nil
	case r.Left > 0:
		row.Severity, row.Title = "bad", "The reboot has stopped at "+who
		row.Act = "Look at the machine's console. The reboot goes on by itself once the machine works; `dcos node reboot --cancel` gives it up."
	default:
		row.Severity, row.Title = "warn", "The reboot has skipped "+who
		if row.Act = "Fix the cause and try again, or leave it at that with `dcos node reboot --cancel`."; row.Count <= present.MaxNamed {
			row.Command = "dcos node reboot " + strings.Join(row.IDs, " ")
		}
	}
	return []client.Attention{row}
}

// DrainedHome returns a node that an operator has drained and that has idle volumes of an app, or nil.
func DrainedHome(v state.View, app dcos.AppID) *dcos.Node {
	for _, h := range v.Homes(app) {
		if n, ok := v.Node(h.Node); ok && !h.InUse && n.State == dcos.NodeActive && n.LastingDrain() != nil && !n.Drain.Remove && !n.Down() && n.Drain.Why != state.DrainToReboot {
			return n
		}
	}
	return nil
}

// RebootMetrics adds the metrics of the rolling reboot.
func RebootMetrics(x *endpoint.Exposition, v state.View) {
	if r, ok := v.Reboot(); ok {
		x.Add("dcos_reboot_machines_left", "Machines that the rolling reboot has not finished.", float64(r.Left), "")
		x.Flag("dcos_reboot_stopped", "Whether the rolling reboot waits for a machine that is overdue.", rebootRow(v).State == present.StatusStopped, "")
	}
}
