package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// errand is the job that users start beside the ring. Its driver ends by itself, and its
// helpers serve until they are stopped.
const errand = `
job: driver
replace-after: 1m
pods:
  driver: {image: "errand:1", cpus: 0.1, mem: 64, grace: 1s, command: work}
  helper:
    count: "{{ .options.count }}"
    image: errand:1
    cpus: 0.1
    mem: 64
    grace: 1s
    volumes: {data: {path: /data, size: 100}}
    command: help
    parallel: true
`

const errandID = dcos.AppID("/errand")

// errand starts the job, ends it at any moment, or disturbs it.
func (u *serviceUser) errand() {
	g := &u.w.rng
	u.ask(func(v state.View) (string, state.Command, error) {
		s, ok := v.Service(errandID)
		helper := service.InstanceName("helper", uint32(g.below(2)))
		over := ok && slices.ContainsFunc(s.Plans, func(p dcos.Plan) bool { return p.Name == service.PlanFinish })
		switch n := g.below(10); {
		case !ok:
			options := fmt.Appendf(nil, `{"count":%d}`, 1+g.below(2))
			c, err := service.Install(v, dcos.ServiceConfig{Service: errandID, Package: "errand", Version: "1", Spec: errand, Options: options}, nil)
			return "job started", c, err
		case n < 2 || over:
			c, err := service.Uninstall(v, errandID, false)
			return "job uninstalled", c, err
		case n < 4:
			c, err := service.ReplacePod(v, errandID, helper)
			return "pod replaced", c, err
		case n < 6:
			c, err := service.RestartPod(v, errandID, helper)
			return "pod restarted", c, err
		case n < 9 && len(s.Plans) > 0:
			act := []service.Act{service.Pause, service.Resume}[g.below(2)]
			c, err := service.Control(v, errandID, act, s.Plans[g.below(len(s.Plans))].Name, "", "")
			return "plan " + act.String(), c, err
		}
		return "", nil, nil
	})
}

// driverFate decides when and how the driver of the job exits.
func (c *client) driverFate() (after time.Duration, code int, ends bool) {
	g := &c.w.rng
	longest := []time.Duration{time.Second, 30 * time.Second, time.Minute}[g.below(3)]
	if c.w.calm {
		longest = 5 * time.Second
	}
	return g.between(time.Millisecond, longest), g.below(2), true
}

// finiteFault strikes while a driver runs.
var finiteFault = fault{"driver's machine rebooted", func(w *world) bool {
	for _, m := range w.machines {
		if m.power && slices.ContainsFunc(runningOn(m), w.check.services.drives) {
			w.note("machine %s is rebooted, where a driver runs", m.addr())
			m.restartPower(w.rng.between(500*time.Millisecond, 4*time.Second))
			return true
		}
	}
	return false
}}

// driverStarts checks that the driver of a job runs only once. It reports whether a task
// is one.
func (c *checker) driverStarts(m *machine, task dcos.TaskID) bool {
	job, ok := c.services.drivers[task]
	if !ok {
		return false
	}
	if had, ran := c.services.ran[job]; ran && had != task {
		c.w.fail("agent %s starts %s, but the driver of this job has run before as %s", m.addr(), task, had)
	}
	c.services.ran[job] = task
	c.w.count("service driver started")
	return true
}

// finiteState returns the state of a job as users see it, and checks that it agrees with
// the end of the driver's process.
func (c *checker) finiteState(v state.View, id dcos.AppID) string {
	s, err := service.StatusOf(v, id, v.Time())
	if err != nil {
		c.w.fail("the status of %s: %v", id, err)
	}
	driver := instanceOf(id, "driver", 0)
	k, _ := v.Task(newest(v, driver))
	switch s.State {
	case "finished":
		if x := c.exitOf(k); x == nil || x.Code != 0 || x.Signal != 0 {
			c.w.fail("%s is %s, but its driver has %v", id, s.State, x)
		}
	case "failed":
		if k != nil && k.State == dcos.TaskFinished {
			c.w.fail("%s is %s (%s), but its driver has finished", id, s.State, s.Why)
		}
	}
	return s.State
}

// exitOf returns how the only container of a pod has really ended, nil if it has not.
func (c *checker) exitOf(k *dcos.Task) *dcos.Exit {
	if k == nil {
		return nil
	}
	parts := c.pods[seat{k.Node, k.ID}]
	if len(parts) == 0 {
		return nil
	}
	return c.procs[parts[0]].exit
}
