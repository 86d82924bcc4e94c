package agent

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

type (
	// ReadGauges reads figures of running tasks for the leader.
	ReadGauges struct {
		Disk   bool // all gauges are those of disks, or none is
		Gauges []Gauge
	}
	// Gauge is a wire.Gauge with what the agent knows of its task.
	Gauge struct {
		wire.Gauge
		App    dcos.AppID
		At     dcos.TaskID // the task or container whose network counts
		Mounts []dcos.Mount
	}
	// GaugesRead answers ReadGauges.
	GaugesRead struct {
		Disk     bool
		Readings []wire.Reading
	}
)

func (ReadGauges) isEffect() {}
func (GaugesRead) isEvent()  {}

// onRead begins to read the gauges of the tasks that run. It skips a kind of gauge whose last
// round is still under way: the leader asks again.
func (c *Core) onRead(m wire.Read) {
	rounds := [...]ReadGauges{{}, {Disk: true}}
	for _, g := range m.Gauges {
		t := c.tasks[g.Task]
		if t == nil || t.ended() || t.rec.Stop != "" {
			continue
		}
		one := Gauge{Gauge: g, App: t.rec.Launch.App, At: g.Task, Mounts: t.ownVolumes()}
		for i := range t.containers {
			if !t.rec.Containers[i].State.State.Terminal() {
				one.At = t.launchOf(&t.containers[i]).Task
				break
			}
		}
		r := &rounds[kindOfGauge(g.Disk)]
		r.Gauges = append(r.Gauges, one)
	}
	for kind, r := range rounds {
		if len(r.Gauges) > 0 && !c.gauging[kind] {
			c.gauging[kind] = true
			c.do(r)
		}
	}
}

func kindOfGauge(disk bool) int {
	if disk {
		return 1
	}
	return 0
}

func (c *Core) onGaugesRead(ev GaugesRead) {
	c.gauging[kindOfGauge(ev.Disk)] = false
	if c.link.state == linkOpen {
		c.send(wire.Readings{Readings: ev.Readings})
	}
}
