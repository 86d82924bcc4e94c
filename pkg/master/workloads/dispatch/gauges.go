package dispatch

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// An agent is asked for figures with its first beat after these times.
const (
	numbersEvery = 3 * time.Second
	disksEvery   = 15 * time.Second // measuring a volume may read all its directories
)

// askGauges asks an agent for the figures that scaling needs of its tasks, if that is due.
func (c *Core) askGauges(now time.Time, s *session) {
	if now.Before(s.numbersAt) || !launch.Gauges.In(s.hello.Features) {
		return
	}
	s.numbersAt = now.Add(numbersEvery)
	var ask wire.Read
	disksDue := !now.Before(s.disksAt)
	for t := range c.view.TasksOn(s.node()) {
		row, ok := c.view.App(t.App)
		switch {
		case !ok || !traffic.Serves(t):
		case row.App.Scaled() && row.App.Autoscale.Metric != nil:
			ask.Gauges = append(ask.Gauges, c.numberOf(row.App, t))
		case disksDue && c.mayGrow(row.App) && len(row.App.VolumeMounts()) > 0:
			ask.Gauges, s.disksAt = append(ask.Gauges, wire.Gauge{Task: t.ID, Disk: true}), now.Add(disksEvery)
		}
	}
	if len(ask.Gauges) > 0 {
		c.send(s, ask)
	}
}

// numberOf says where a task serves the metric of its app's current definition. The port is 0
// if the task's own definition lacks it.
func (c *Core) numberOf(def *dcos.App, t *dcos.Task) wire.Gauge {
	m := def.Autoscale.Metric
	g := wire.Gauge{Task: t.ID, Path: m.Path, Sample: m.Name}
	if own, ok := c.view.AppVersion(t.App, t.Version); ok {
		if i, ok := traffic.PortIn(def, int(m.PortIndex), own); ok {
			g.Port, g.Local = launch.GaugePort(own, t, i)
		}
	}
	return g
}

// mayGrow reports whether a pod is an instance of a type that its service may add to.
func (c *Core) mayGrow(pod *dcos.App) bool {
	if !pod.IsInstance() {
		return false
	}
	s, ok := c.view.Service(pod.Member.Service)
	if !ok {
		return false
	}
	cfg, ok := c.view.ServiceConfig(s.ID, s.Target)
	return ok && slices.Contains(cfg.Grows, pod.Member.Pod)
}

// onReadings passes on the figures of tasks that the node runs.
func (c *Core) onReadings(s *session, m wire.Readings) {
	all := slices.DeleteFunc(slices.Clone(m.Readings), func(r wire.Reading) bool {
		t, ok := c.view.Task(r.Task)
		return !ok || t.Node != s.node() || t.App != r.App || !t.Live()
	})
	if len(all) > 0 {
		c.do(Gauged{Node: s.node(), Readings: all})
	}
}
