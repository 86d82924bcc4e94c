package dispatch

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// Visited names the withdrawn tasks to which a master still has requests through /service/, with
// the longest timeout of those in seconds, or 0 if all are WebSockets. It counts for nameHold, as
// the withdrawal itself does, so a master that falls silent holds nothing up.
type Visited map[dcos.TaskID]uint32

func (Visited) isEvent() {}

func behindMasters(def *dcos.App) bool { return def.Labels[traffic.LabelService] != "" }

func (c *Core) onVisited(now time.Time, ev Visited) {
	if !c.leads {
		return
	}
	for id, timeout := range ev {
		h := c.holds[id]
		if t, ok := c.view.Task(id); ok && h == nil && timeout > 0 {
			if n := c.nodes[t.Node]; n != nil && n.sess != nil {
				h = n.sess.sick[id]
			}
		}
		if h == nil {
			continue
		}
		patience := traffic.PatienceOf([]dcos.Route{{TimeoutSeconds: timeout}}, launch.LongestGrace(h.def))
		if timeout == 0 {
			patience.Requests = patience.Tunnels
		}
		if until := c.limit(h, min(patience.Requests, now.Sub(h.since)+nameHold)); until.After(h.visited) {
			h.visited = until
		}
	}
}
