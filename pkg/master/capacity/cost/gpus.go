package cost

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// GPUUse says how busy reserved GPUs are. Its amounts have only GPUs and what these cost. Used and
// Idle leave out those without figures.
type GPUUse struct{ Reserved, Used, Idle Amount }

func (g GPUUse) plus(o GPUUse) GPUUse {
	return GPUUse{g.Reserved.plus(o.Reserved), g.Used.plus(o.Used), g.Idle.plus(o.Idle)}
}

// gpuUseOf returns the use of an app's GPUs. A task that shares a GPU may use more than it reserves.
func gpuUseOf(v state.View, app dcos.AppID, q Question, rate rates) GPUUse {
	held := map[dcos.NodeID]resource.Scalar{}
	for k := range v.TasksOf(app) {
		if n := k.Need.AllGPUs(); k.Live() && n > 0 {
			held[k.Node] += n
		}
	}
	var reserved, used, idle resource.Scalar
	for node, n := range held {
		reserved += n
		if busy, known := q.BusyGPUs(node, app); known {
			used, idle = used+busy, idle+max(n-busy, 0)
		}
	}
	price := func(n resource.Scalar) Amount { return rate.price(Amount{GPUs: n.Float()}) }
	return GPUUse{price(reserved), price(used), price(idle)}
}
