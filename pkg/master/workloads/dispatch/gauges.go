package dispatch

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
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
		if !ok || !traffic.Serves(t) {
			continue
		}
		switch {
		case row.App.Scaled() && row.App.Autoscale.Metric != nil:
			ask.Gauges = append(ask.Gauges, c.numberOf(row.App, t))
		case launch.Lists.In(s.hello.Features) && c.demandPort(row.App) >= 0:
			g := wire.Gauge{Task: t.ID, List: true, Path: service.DemandPath}
			g.Port, g.Local = c.gaugePort(row.App, t, c.demandPort(row.App))
			ask.Gauges = append(ask.Gauges, g)
		}
		if disksDue && row.App.IsInstance() && slices.Contains(c.growing(row.App), row.App.Member.Pod) && len(row.App.VolumeMounts()) > 0 {
			ask.Gauges, s.disksAt = append(ask.Gauges, wire.Gauge{Task: t.ID, Disk: true}), now.Add(disksEvery)
		}
	}
	if len(ask.Gauges) > 0 {
		c.send(s, ask)
	}
}

// numberOf says where a task serves the metric of its app's current definition.
func (c *Core) numberOf(def *dcos.App, t *dcos.Task) wire.Gauge {
	m := def.Autoscale.Metric
	g := wire.Gauge{Task: t.ID, Path: m.Path, Sample: m.Name}
	g.Port, g.Local = c.gaugePort(def, t, int(m.PortIndex))
	return g
}

// gaugePort returns where a task has a port of its app's current definition, or 0 if its own lacks it.
func (c *Core) gaugePort(def *dcos.App, t *dcos.Task, index int) (port uint16, local bool) {
	if own, ok := c.view.AppVersion(t.App, t.Version); ok {
		if i, ok := traffic.PortIn(def, index, own); ok {
			return launch.GaugePort(own, t, i)
		}
	}
	return 0, false
}

// growing returns the types of pod that the service of an instance may add to.
func (c *Core) growing(instance *dcos.App) []string {
	if s, ok := c.view.Service(instance.Member.Service); ok {
		if cfg, ok := c.view.ServiceConfig(s.ID, s.Target); ok {
			return cfg.Grows
		}
	}
	return nil
}

// demandPort returns the index of the port at which a pod says which instances its service wants, or -1.
func (c *Core) demandPort(pod *dcos.App) int {
	if !pod.IsInstance() || pod.Member.Index > 0 || len(c.growing(pod)) == 0 {
		return -1
	}
	return slices.IndexFunc(pod.Ports, func(p dcos.PortDef) bool { return p.Name == service.DemandPort })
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
