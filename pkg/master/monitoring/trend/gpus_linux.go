package trend

import (
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// busyGPUs has the last figures of each node with GPUs in use. They are means that agents keep, so
// they need no history, and runs have them too.
type busyGPUs map[dcos.NodeID]map[dcos.AppID]resource.Scalar

func (b busyGPUs) report(e dispatch.Used) {
	delete(b, e.Node)
	for _, a := range e.Apps {
		if a.GPUKnown && a.GPUMilli >= 0 {
			if b[e.Node] == nil {
				b[e.Node] = map[dcos.AppID]resource.Scalar{}
			}
			b[e.Node][a.App] = resource.Scalar(a.GPUMilli)
		}
	}
}

// sweep forgets the nodes that do not report any more.
func (b busyGPUs) sweep(v state.View) {
	maps.DeleteFunc(b, func(id dcos.NodeID, _ map[dcos.AppID]resource.Scalar) bool {
		n, ok := v.Node(id)
		return !ok || n.State == dcos.NodeLost
	})
}

// BusyGPUs implements endpoint.UseHistory.
func (u *Use) BusyGPUs(node dcos.NodeID, app dcos.AppID) (resource.Scalar, bool) {
	u.reports.Lock()
	defer u.reports.Unlock()
	busy, ok := u.gpus[node][app]
	return busy, ok
}
