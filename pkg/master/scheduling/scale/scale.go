// Package scale decides how many instances the apps with autoscale have, and says why.
//
// It goes up as soon as two reports in a row show a burst, or a short mean too much load, and down
// to the most that was needed during a calm period. It works from an app's whole load, so instances
// that are still starting are never added twice. A missing figure never raises or lowers a number.
// What it remembers is lost with the leader: a new Scaler waits a whole calm period before it stops
// an instance. It has no clock, and proposes nothing itself.
package scale

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Every is how often Step should be called. It must be called at least once a minute.
const Every = time.Second

// Scaler collects figures and decides from them. It is not safe for concurrent use.
type Scaler struct {
	apps  map[dcos.AppID]*watch
	nodes map[dcos.NodeID]*reporter
	edges map[dcos.NodeID]*edge
	// groups has each group of edges that has an active node. Only steps that need it fill it.
	groups map[string]coverage
	woken  []*watch // sleeping apps for which requests have come
	steps  uint64
	sorted []float64 // room for a median
}

// New returns a Scaler that knows nothing yet.
func New() *Scaler {
	return &Scaler{apps: map[dcos.AppID]*watch{}, nodes: map[dcos.NodeID]*reporter{}, edges: map[dcos.NodeID]*edge{}}
}

// Step looks at all apps, and returns the commands that scale them, in the order of their ids.
// Any of them may be lost: the next step decides again.
func (s *Scaler) Step(v state.View, now dcos.Time) (cmds []state.Command) {
	s.steps++
	s.groups, s.woken = nil, nil
	seen := 0
	for row := range v.ScaledApps() {
		w := s.watch(row)
		if w == nil {
			continue
		}
		seen, w.step = seen+1, s.steps
		if c, ok := s.look(v, w, now); ok {
			cmds = append(cmds, w.withIdle(v, c))
		}
	}
	if seen < len(s.apps) {
		for id, w := range s.apps {
			if w.step != s.steps {
				delete(s.apps, id)
			}
		}
	}
	if s.steps%forgetEvery == 0 {
		s.forget(now)
	}
	return cmds
}

// Wake returns the commands that wake the sleeping apps for which requests have come. It costs
// nothing for other apps, so it can follow every report for which Demand returns true.
func (s *Scaler) Wake(v state.View) (cmds []state.Command) {
	for _, w := range s.woken {
		if row, ok := v.App(w.app.ID); ok && !row.Deleting && row.App.Asleep() {
			cmds = append(cmds, wake(row.App))
		}
		w.asked = false
	}
	s.woken = nil
	return cmds
}

func wake(a *dcos.App) state.ScaleApp { return scaleTo(a, 1, dcos.ScaleWake, "a request came") }

func scaleTo(a *dcos.App, n uint32, cause dcos.ScaleCause, why string) state.ScaleApp {
	return state.ScaleApp{App: a.ID, Version: a.Version, From: a.Instances, To: n, Cause: cause, Why: why}
}

// watch returns what is known about an app, or nil if it is not scaled.
func (s *Scaler) watch(row *state.AppRow) *watch {
	if !row.App.Scaled() || row.Deleting {
		return nil
	}
	w := s.apps[row.App.ID]
	if w == nil || w.incarnation != row.Incarnation {
		w = &watch{incarnation: row.Incarnation}
		s.apps[row.App.ID] = w
	}
	if w.app == nil || row.App.Version >= w.app.Version { // a report may bring an older view
		w.follow(row.App)
	}
	return w
}

func (s *Scaler) watchID(v state.View, id dcos.AppID) *watch {
	if row, ok := v.App(id); ok {
		return s.watch(row)
	}
	return nil
}
