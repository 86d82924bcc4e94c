package sim

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
)

// beCareful gives about half of the apps careful deployments.
func (c *client) beCareful() {
	if c.w.rules.level < state.Level {
		return
	}
	for _, a := range c.apps {
		a.careful = c.w.rng.one(2)
	}
}

// withCare sets the options of a careful app. They differ from write to write.
func (c *client) withCare(def *dcos.App) {
	g := &c.w.rng
	def.Rollback = &dcos.Rollback{DeadlineMillis: 15_000, StableMillis: int64(g.below(2) * 500), Failures: uint32(1 + g.below(3))}
	if def.RunsBesideItself() && !g.one(4) {
		def.Canary = &dcos.Canary{Instances: uint32(1 + g.below(2)), Share: 20, PromoteMillis: int64(g.below(3) * 3000)}
	}
}

// faulty reports whether a configuration answers requests with errors.
func faulty(config dcos.Version) bool { return config%3 == 0 }

// attendTrials plays the edges that report on canaries, and the people who promote them.
func (c *client) attendTrials() {
	w := c.w
	w.after(w.rng.between(time.Second, 3*time.Second), "trials", 0, func() {
		if m := w.aLeader(); m != nil {
			for d := range m.store.View().Deployments() {
				if d.Trial != nil && d.Trial.Since != 0 {
					c.attend(m, d)
				}
			}
		}
		c.attendTrials()
	})
}

// attend promotes only what the status shows at once: a promotion by time must come by itself.
func (c *client) attend(m *master, d *dcos.Deployment) {
	row, _ := m.store.View().App(d.App)
	if _, shown := waits.Canary(m.store.View(), row.App, 0); shown && (c.w.calm || c.w.rng.one(4)) {
		c.send(state.PromoteDeployment{App: d.App, ID: d.ID}, func(state.Item, error) {})
	}
	t := m.leader.turns
	if t == nil || m.troubled() {
		return
	}
	use := []table.Use{{App: d.App, Requests: 160, Errors: 2}, {App: d.App, Canary: true, Requests: 40, Errors: uint64(c.w.rng.below(2))}}
	if faulty(row.App.LastConfigChange) {
		use[1].Errors = use[1].Requests
	}
	t.core.Served(dcos.TimeOf(t.now()), t.view, use)
	t.wakeIn(debounce)
}

// configuration identifies what the instances of an app run.
type configuration struct {
	app dcos.AppID
	at  dcos.Version
}

// careEnded records the configurations whose deployments were completed, and checks that a
// return leads to one of them, for a reason, and only once.
func (c *checker) careEnded(v state.View, d *dcos.Deployment, cause string) {
	def, ok := v.AppVersion(d.App, d.Target)
	switch {
	case !ok:
	case cause == "advance-deployment" && def.Instances > 0:
		c.completed[configuration{d.App, def.LastConfigChange}] = true
	case cause == "return-deployment":
		good, ok := v.AppVersion(d.App, d.Good)
		if !ok || !c.completed[configuration{d.App, good.LastConfigChange}] || good.LastConfigChange == def.LastConfigChange {
			c.w.fail("deployment %s of %s returns to version %s, which is gone, has never run, or is what has failed", d.ID, d.App, d.Good)
		}
		if row, _ := v.App(d.App); row.Return != nil && row.Return.Deployment == d.ID {
			c.w.count("deployment taken back for " + string(row.Return.Cause))
			if row.Return.Cause == dcos.ReturnErrors && !faulty(def.LastConfigChange) {
				c.w.fail("deployment %s of %s is taken back although its canaries are as good as the old version: %s", d.ID, d.App, row.Return.Why)
			}
		}
	}
}

// trialsKept checks that the scheduler takes no old instance from an app on trial, except
// to move it, and gives it no more canaries than it asks for.
func (c *checker) trialsKept(v state.View, cmds []state.Command) {
	for d := range v.Deployments() {
		if d.Trial == nil {
			continue
		}
		row, _ := v.App(d.App)
		old, restarting, canaries := sidesOf(v, row, d)
		stopped, added := 0, 0
		for _, cmd := range cmds {
			switch cmd := cmd.(type) {
			case state.StopTasks:
				for _, id := range cmd.Tasks {
					if !cmd.Final {
						continue
					}
					delete(restarting, id)
					if old[id] {
						stopped++
					}
				}
			case state.AddTasks:
				if cmd.App == d.App && cmd.Version == d.Target {
					added += int(cmd.Count)
				}
			}
		}
		if stopped > 0 && len(old)-stopped+len(restarting) < int(d.Care.Instances) || added > 0 && canaries+added > app.Canaries(row.App) {
			c.w.fail("in the trial of %s the scheduler stops %d of %d old instances, and adds %d to %d canaries", d.App, stopped, len(old), added, canaries)
		}
	}
}

// sidesOf returns the instances of a trial that can stay where they are: those of the good
// version, and the number of canaries. restarting has the old instances whose task is over on a
// draining node. They get their next task elsewhere.
func sidesOf(v state.View, row *state.AppRow, d *dcos.Deployment) (old, restarting map[dcos.TaskID]bool, canaries int) {
	good, _ := v.AppVersion(d.App, d.Good)
	old, restarting = map[dcos.TaskID]bool{}, map[dcos.TaskID]bool{}
	for k := range v.TasksOf(d.App) {
		n, placed := v.Node(k.Node)
		switch def, _ := v.AppVersion(k.App, k.Version); {
		case k.Final || k.Unreachable != 0:
		case placed && n.Drain != nil:
			if def.LastConfigChange == good.LastConfigChange && (!k.Live() || k.Goal == dcos.GoalStop) {
				restarting[k.ID] = true
			}
		case def.LastConfigChange == good.LastConfigChange:
			old[k.ID] = true
		case def.LastConfigChange == row.App.LastConfigChange:
			canaries++
		}
	}
	return old, restarting, canaries
}
