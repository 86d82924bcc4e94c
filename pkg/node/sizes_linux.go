package node

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/state"
)

// How often the leader looks at the sizes of apps, and at what nodes lend.
const (
	sizeEvery = 5 * time.Second
	lendEvery = time.Second
)

// sizes keeps what right-sizing knows on this master. The leader records it, and the others copy.
type sizes struct {
	m *master

	mu    sync.Mutex
	sizer *size.Sizer // guarded by mu

	// Reports have a lock of their own, so that sessions never wait for the sizer.
	reports sync.Mutex
	figures size.Figures // guarded by reports
	lender  size.Lender  // guarded by reports
}

func newSizes(m *master) *sizes { return &sizes{m: m, sizer: size.New(), figures: size.Figures{}} }

// Advise implements v1.Sizes.
func (s *sizes) Advise(v state.View, row *state.AppRow) size.Advice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizer.Advise(v, row)
}

// Resize implements v1.Sizes.
func (s *sizes) Resize(v state.View, rows []*state.AppRow) []state.Command {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizer.Resize(v, rows)
}

// used notes what an agent reports.
func (s *sizes) used(e dispatch.Used) {
	var runs map[dcos.AppID]int64 // an agent can speak only for its own tasks
	if e.Measured && len(e.Apps) > 0 {
		runs = make(map[dcos.AppID]int64, len(e.Apps))
		for k := range s.m.raft.View().TasksOn(e.Node) {
			runs[k.App]++
		}
	}
	s.reports.Lock()
	defer s.reports.Unlock()
	s.lender.Report(dcos.TimeOf(time.Now()), e.Node, e.Usage.Lend)
	for i := range e.Apps {
		if a := &e.Apps[i]; runs[a.App] > 0 {
			s.figures.Add(a.App, size.Use{Tasks: min(a.Tasks, runs[a.App]), CPUMilli: a.CPUMilli, PeakMem: a.PeakMemBytes})
			delete(runs, a.App)
		}
	}
}

func (s *sizes) takeFigures() size.Figures {
	s.reports.Lock()
	defer s.reports.Unlock()
	figures := s.figures
	s.figures = make(size.Figures, len(figures))
	return figures
}

// sizing lets the sizes of apps follow their use.
func (s *sizes) sizing() steering {
	return steering{
		name: "change the sizes of apps", every: sizeEvery,
		begin: func() {
			s.takeFigures() // of an earlier term
			s.mu.Lock()
			defer s.mu.Unlock()
			s.sizer.Begin(dcos.TimeOf(time.Now()))
		},
		decide: func(v state.View, now dcos.Time) []state.Command {
			figures := s.takeFigures()
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.sizer.Step(v, now, figures)
		},
	}
}

// lending records what nodes lend to best-effort work.
func (s *sizes) lending() steering {
	return steering{
		name: "record what nodes lend", every: lendEvery,
		decide: func(v state.View, now dcos.Time) []state.Command {
			s.reports.Lock()
			defer s.reports.Unlock()
			return s.lender.Step(v, now)
		},
	}
}
