package controllers

import (
	"sync"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/state"
)

// Rebalancing gives the policy of rebalancing its figures and its turns.
type Rebalancing struct {
	mu   sync.Mutex
	heat rebalance.Heat // guarded by mu
}

func (r *Rebalancing) controller() control.Controller {
	return control.Controller{Name: "rebalancing", Every: rebalance.Every, Begin: func(dcos.Time) control.Step {
		var steward rebalance.Steward
		return func(t *control.Turn) { t.Propose(steward.Step(t.View, t.Now, r.Use(t.Now))...) }
	}}
}

func (r *Rebalancing) used(v state.View, now dcos.Time, e dispatch.Used) {
	if !e.Measured {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heat.Report(v, now, e.Node, e.Apps)
}

// Use returns how busy the nodes are.
func (r *Rebalancing) Use(now dcos.Time) map[dcos.NodeID]rebalance.Use {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heat.Use(now)
}
