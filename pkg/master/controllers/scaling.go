package controllers

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// Scaling gives the scaler its figures and its turns.
type Scaling struct {
	bell control.Bell // a sleeping app has a request

	mu   sync.Mutex
	core *scale.Scaler // guarded by mu
}

func newScaling() *Scaling { return &Scaling{bell: control.NewBell(), core: scale.New()} }

func (s *Scaling) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// controller forgets everything at the end of a term, not at its beginning: the first reports may
// come before that.
func (s *Scaling) controller() control.Controller {
	return control.Controller{
		Name: "autoscaling", Every: scale.Every, Bell: s.bell,
		Begin: func(dcos.Time) control.Step {
			return func(t *control.Turn) { s.locked(func() { t.Propose(s.core.Step(t.View, t.Now)...) }) }
		},
		Urgent: func(t *control.Turn) { s.locked(func() { t.Propose(s.core.Wake(t.View)...) }) },
		End:    func() { s.locked(func() { s.core = scale.New() }) },
	}
}

func (s *Scaling) used(v state.View, now dcos.Time, e dispatch.Used) {
	if e.Measured {
		s.locked(func() { s.core.Use(v, now, e.Node, e.Apps) })
	}
}

func (s *Scaling) readings(v state.View, now dcos.Time, all []wire.Reading) {
	s.locked(func() { s.core.Readings(v, now, all) })
}

// Demand takes the requests that an edge has counted.
func (s *Scaling) Demand(v state.View, now dcos.Time, edge dcos.NodeID, over time.Duration, apps []table.Demand) {
	s.locked(func() {
		if s.core.Demand(v, now, edge, over, apps) {
			s.bell.Ring()
		}
	})
}

// Explain says why an app has its number of instances.
func (s *Scaling) Explain(v state.View, a *dcos.App, now dcos.Time) (out client.AutoscaleStatus) {
	s.locked(func() { out = s.core.Explain(v, a, now) })
	return out
}
