package node

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// scaling gives the leader's scaler its figures, its clock and its turns.
type scaling struct {
	view func() state.View
	kick chan struct{} // a sleeping app has a request

	mu   sync.Mutex
	core *scale.Scaler // guarded by mu
}

func newScaling(view func() state.View) *scaling {
	return &scaling{view: view, kick: make(chan struct{}, 1), core: scale.New()}
}

// steering forgets everything at the end of a term, not at its beginning: the first reports may come
// before that.
func (s *scaling) steering() steering {
	return steering{
		name: "scale apps", every: scale.Every, kick: s.kick,
		end: func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.core = scale.New()
		},
		decide: func(v state.View, now dcos.Time) []state.Command {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.core.Step(v, now)
		},
		urgent: func(v state.View, _ dcos.Time) []state.Command {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.core.Wake(v)
		},
	}
}

func (s *scaling) used(e dispatch.Used) {
	if !e.Measured {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.core.Use(s.view(), dcos.TimeOf(time.Now()), e.Node, e.Apps)
}

func (s *scaling) readings(_ dcos.NodeID, all []wire.Reading) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.core.Readings(s.view(), dcos.TimeOf(time.Now()), all)
}

func (s *scaling) demand(edge dcos.NodeID, over time.Duration, apps []table.Demand) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.core.Demand(s.view(), dcos.TimeOf(time.Now()), edge, over, apps) {
		select {
		case s.kick <- struct{}{}:
		default:
		}
	}
}

// explain implements v1.Config.Scaling.
func (s *scaling) explain(v state.View, a *dcos.App, now dcos.Time) client.AutoscaleStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core.Explain(v, a, now)
}
