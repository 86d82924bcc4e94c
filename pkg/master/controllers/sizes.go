package controllers

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/scheduling/size"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/state"
)

// How often the leader looks at the sizes of apps, and at what nodes lend.
const (
	sizeEvery = 5 * time.Second
	lendEvery = time.Second
)

// Sizes keeps what right-sizing knows on this master. The leader records it, and the others copy.
type Sizes struct {
	mu    sync.Mutex
	sizer *size.Sizer // guarded by mu

	// Reports have a lock of their own, so that sessions never wait for the sizer.
	reports sync.Mutex
	figures size.Figures // guarded by reports
	lender  size.Lender  // guarded by reports
}

func newSizes() *Sizes { return &Sizes{sizer: size.New(), figures: size.Figures{}} }

// Advise implements v1.Sizes.
func (s *Sizes) Advise(v state.View, row *state.AppRow) size.Advice {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizer.Advise(v, row)
}

// Resize implements v1.Sizes.
func (s *Sizes) Resize(v state.View, rows []*state.AppRow) []state.Command {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizer.Resize(v, rows)
}

// used notes what an agent reports.
func (s *Sizes) used(v state.View, now dcos.Time, e dispatch.Used) {
	var runs map[dcos.AppID]int64 // an agent can speak only for its own tasks
	if e.Measured && len(e.Apps) > 0 {
		runs = make(map[dcos.AppID]int64, len(e.Apps))
		for k := range v.TasksOn(e.Node) {
			runs[k.App]++
		}
	}
	s.reports.Lock()
	defer s.reports.Unlock()
	s.lender.Report(now, e.Node, e.Usage.Lend)
	for i := range e.Apps {
		if a := &e.Apps[i]; runs[a.App] > 0 {
			s.figures.Add(a.App, size.Use{Tasks: min(a.Tasks, runs[a.App]), CPUMilli: a.CPUMilli, PeakMem: a.PeakMemBytes})
			delete(runs, a.App)
		}
	}
}

func (s *Sizes) takeFigures() size.Figures {
	s.reports.Lock()
	defer s.reports.Unlock()
	figures := s.figures
	s.figures = make(size.Figures, len(figures))
	return figures
}

// With lends the sizer to f, for copies between masters.
func (s *Sizes) With(f func(*size.Sizer)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.sizer)
}

// sizing lets the sizes of apps follow their use.
func (s *Sizes) sizing() control.Controller {
	return control.Controller{Name: "sizes", Every: sizeEvery, Begin: func(now dcos.Time) control.Step {
		s.takeFigures() // of an earlier term
		s.With(func(z *size.Sizer) { z.Begin(now) })
		return func(t *control.Turn) {
			figures := s.takeFigures()
			s.With(func(z *size.Sizer) { t.Propose(z.Step(t.View, t.Now, figures)...) })
		}
	}}
}

// lending records what nodes lend to best-effort work.
func (s *Sizes) lending() control.Controller {
	return control.Controller{Name: "lending", Every: lendEvery, Begin: func(dcos.Time) control.Step {
		return func(t *control.Turn) {
			s.reports.Lock()
			defer s.reports.Unlock()
			t.Propose(s.lender.Step(t.View, t.Now)...)
		}
	}}
}
