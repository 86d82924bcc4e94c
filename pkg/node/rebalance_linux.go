package node

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/state"
)

// rebalancing gives the policy of rebalancing its figures, its clock and its turns.
type rebalancing struct {
	mu   sync.Mutex
	heat rebalance.Heat // guarded by mu
}

func (r *rebalancing) steering() steering {
	var steward rebalance.Steward
	return steering{
		name: "rebalance", every: rebalance.Every,
		decide: func(v state.View, now dcos.Time) []state.Command { return steward.Step(v, now, r.use()) },
	}
}

func (r *rebalancing) used(v state.View, e dispatch.Used) {
	if !e.Measured {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heat.Report(v, dcos.TimeOf(time.Now()), e.Node, e.Apps)
}

// use implements v1.Config.Heat.
func (r *rebalancing) use() map[dcos.NodeID]rebalance.Use {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heat.Use(dcos.TimeOf(time.Now()))
}
