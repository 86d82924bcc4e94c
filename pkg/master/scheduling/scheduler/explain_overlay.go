package scheduler

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// holdAddress explains tasks for which nodes have room, and reports whether they may lack an
// address on the overlay.
func (e *explainer) holdAddress(h *Hold, def *dcos.App) bool {
	used, all := e.view.BlockUse()
	if def.Overlay == "" || used < all {
		return false
	}
	cluster, _ := e.view.Cluster()
	h.Cause, h.Placement = CausePlacement, nil
	h.Words = fmt.Sprintf("all %d blocks of the overlay's range %s are in use, and each node needs one for each set of networks; "+
		"stop other apps on the overlay, or choose a larger range with `dcos network set`", all, cluster.OverlayPrefix())
	return true
}
