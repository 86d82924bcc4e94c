package images

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// dropCaches returns the commands that destroy the caches which builders have left behind, or which
// would keep them waiting for their node. Those would count for a quota, and keep the node from leaving.
func dropCaches(v state.View) (drops []state.Command) {
	for p := range v.Packages() {
		if !v.Builds(p.App) {
			continue
		}
		for r := range v.ReservationsOf(p.App) {
			h := v.HomeIn(r)
			if len(h.Volumes) != 1 || h.Volumes[0].Path != "cache" || h.InUse || v.Moving(h.ID) != nil {
				continue
			}
			if n, known := v.Node(r.Node); !known || away(n) || v.BarredBuilder(p.App, n) || h.ID != v.Homes(p.App)[0].ID {
				drops = append(drops, state.DropVolume{ID: h.Volumes[0].ID})
			}
		}
	}
	return drops
}

// away reports whether a node takes no tasks for longer than a reboot.
func away(n *dcos.Node) bool {
	return n.State == dcos.NodeLost || n.State == dcos.NodeRemoved || n.Deactivated != 0 || n.LastingDrain() != nil && n.Drain.Why != state.DrainToReboot
}
