package controllers

import (
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// growEvery is the time between two looks at the services that may grow.
const growEvery = 2 * time.Second

// Growth gives the figures of instances to the grower, while this master leads. The zero value
// is ready for use.
type Growth struct {
	mu     sync.Mutex
	grower *service.Grower // guarded by mu; nil unless this master leads

	// Reports have a lock of their own, so that sessions never wait for a forecast.
	reports sync.Mutex
	news    map[growthKey]wire.Reading // guarded by reports; the newest since the last look, nil unless this master leads
}

type growthKey struct {
	pod        dcos.AppID
	disk, list bool
}

func (g *Growth) controller() control.Controller {
	return control.Controller{Name: "growth", Every: growEvery, End: func() { g.set(nil, nil) }, Begin: func(dcos.Time) control.Step {
		g.set(service.NewGrower(scheduler.Lacks), map[growthKey]wire.Reading{})
		return control.Decide(g.decide)
	}}
}

func (g *Growth) set(grower *service.Grower, news map[growthKey]wire.Reading) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.grower = grower
	g.swap(news)
}

func (g *Growth) swap(news map[growthKey]wire.Reading) (old map[growthKey]wire.Reading) {
	g.reports.Lock()
	defer g.reports.Unlock()
	old, g.news = g.news, news
	return old
}

func (g *Growth) note(r wire.Reading) {
	g.reports.Lock()
	defer g.reports.Unlock()
	if g.news != nil {
		g.news[growthKey{r.App, r.Disk, r.List}] = r
	}
}

// used notes the CPU of the instances of services on a node.
func (g *Growth) used(v state.View, e dispatch.Used) {
	for _, a := range e.Apps {
		if row, ok := v.App(a.App); !ok || !row.App.IsInstance() {
			continue
		}
		for t := range v.TasksOf(a.App) {
			if t.Live() && t.Node == e.Node { // an agent cannot speak for other nodes
				g.note(wire.Reading{App: a.App, Milli: a.CPUMilli})
			}
		}
	}
}

// read notes how full volumes are, and which instances services ask for.
func (g *Growth) read(all []wire.Reading) {
	for _, r := range all {
		if r.Disk || r.List {
			g.note(r)
		}
	}
}

func (g *Growth) decide(v state.View, now dcos.Time) []state.Command {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.swap(map[growthKey]wire.Reading{}) {
		switch {
		case r.List:
			g.grower.Asks(now, r.App, r.Task, r.Text, r.Why)
		case r.Disk:
			g.grower.UsesDisk(now, r.App, r.Milli, r.Why)
		default:
			g.grower.UsesCPU(now, r.App, r.Milli)
		}
	}
	return g.grower.Decide(v, now)
}

// Explain says why a service does not grow now. Only the leader knows it.
func (g *Growth) Explain(v state.View, id dcos.AppID) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.grower == nil {
		return nil
	}
	return g.grower.Explain(v, id)
}
