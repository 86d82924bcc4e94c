package sim

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/controllers"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scale"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// In some runs the users' apps have autoscale. Every leader runs the real scaler on the length of
// a queue, which jumps at random, while users deploy, roll back and suspend.

const scaleCalm = 6 * time.Second

// withAutoscale gives a definition a rule, and reports whether it has. Users who ask for no
// instances or for the most mean it. The others leave the number to the leader.
func (c *client) withAutoscale(a *userApp, def *dcos.App) bool {
	if !c.w.rules.scales || a.id == storeID || a.follows || a.excess || a.most < 2 {
		return false
	}
	def.Autoscale = &dcos.Autoscale{Min: 1, Max: uint32(a.most), CalmMillis: scaleCalm.Milliseconds(), Metric: &dcos.Metric{Path: "/", Target: 1, Shared: true}}
	if n := def.Instances; n == 0 || n == def.Autoscale.Max {
		def.SetInstances(n)
	}
	return true
}

// scaler reports to the leader's controller that scales apps.
type scaler struct {
	m      *master
	queues map[dcos.AppID]int64
}

// scaleApps runs the controller on random figures, and checks what it proposes. It ends with the
// faults, since its last figures would scale apps after the cluster has come to rest.
func (m *master) scaleApps(h host, set *controllers.Set, scaling control.Controller) {
	leads := h.leads
	h.now = func() dcos.Time { return dcos.TimeOf(m.clock.mono()) } // the check below knows no jumps
	h.leads = func() bool { return leads() && !m.w.calm }
	s, began, propose := &scaler{m: m, queues: map[dcos.AppID]int64{}}, m.clock.mono(), h.propose
	var report func()
	report = func() {
		if h.leads() {
			set.Read(h.view(), h.now(), s.readings(h.view()))
			m.after(scale.Every, "readings", report)
		}
	}
	m.after(scale.Every, "readings", report)
	h.propose = func(cmds []state.Command, done func(state.Result, error)) {
		for _, cmd := range cmds {
			if c, ok := cmd.(state.ScaleApp); ok && c.To < c.From && m.clock.mono().Sub(began) < scaleCalm {
				m.w.fail("master %d scales %s down %s after it has begun to lead", m.id, c.App, m.clock.mono().Sub(began))
			}
		}
		propose(cmds, done)
	}
	h.run(scaling)
}

// readings returns what the running instances report. Some numbers are negative or wild.
func (s *scaler) readings(v state.View) (out []wire.Reading) {
	g := &s.m.w.rng
	for row := range v.Apps() {
		a := row.App
		if !a.Scaled() {
			continue
		}
		if g.one(8) {
			s.queues[a.ID] = []int64{-1, 1e12, 0, 0, 1, 2, 4, 9}[g.below(8)]
		}
		for k := range v.TasksOf(a.ID) {
			if k.State == dcos.TaskRunning {
				out = append(out, wire.Reading{App: a.ID, Task: k.ID, Milli: s.queues[a.ID] * 1000})
			}
		}
	}
	return out
}

// scaledRow checks that only the leader and users who mean it change a scaled app's instances.
func (c *checker) scaledRow(ch *state.Change) {
	before, _ := ch.Old.(*state.AppRow)
	after, _ := ch.New.(*state.AppRow)
	if before == nil || after == nil || before.Deleting || !before.App.Scaled() || !after.App.Scaled() {
		return
	}
	switch from, to := before.App.Instances, after.App.Instances; {
	case ch.Cause == "scale-app" && to > from:
		c.w.count("app scaled up")
	case ch.Cause == "scale-app":
		c.w.count("app scaled down")
	case ch.Cause == "put-app" && to != from && to != after.App.Autoscale.Max:
		c.w.fail("a write of %s has changed the leader's %d instances to %d", after.App.ID, from, to)
	}
}
