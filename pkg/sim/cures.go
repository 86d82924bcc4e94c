package sim

import (
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/waits"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// After the faults, the operator helps only where `dcos status` shows a problem, and only as it
// advises (docs/reference/states.md#for-programs). Any other wait keeps the cluster from its rest.

// retrySteps also follows the advice on failed steps while the faults last. Few are left after them,
// since most that an operator does ends the plan.
func (u *serviceUser) retrySteps() {
	u.w.after(5*time.Second, "operator retries", 0, func() {
		if u.w.calm {
			return
		}
		u.retrySteps()
		l := u.w.aLeader()
		if l == nil {
			return
		}
		v := l.store.View()
		for s := range v.Services() {
			for _, row := range waits.Plans(v, s) {
				if row.Kind == problem.PlanFailed {
					u.ask(func(state.View) (string, state.Command, error) { return planCure(v, s, row.Command) })
				}
			}
		}
	})
}

// curePlans follows the advice on the plans of services, once a second.
func (u *serviceUser) curePlans() {
	u.w.after(time.Second, "operator of the service", 0, func() {
		u.ask(func(v state.View) (string, state.Command, error) {
			for s := range v.Services() {
				if rows := waits.Plans(v, s); len(rows) > 0 {
					what, c, err := planCure(v, s, rows[0].Command)
					if err != nil {
						u.w.fail("the status advises `%s`, which is refused: %v", rows[0].Command, err)
					}
					return what, c, nil
				}
			}
			return "", nil, nil
		})
		u.curePlans()
	})
}

// planCure does what "dcos service plan VERB SERVICE PLAN" does. Whoever is sent to a plan's
// status retries the failed step that it shows.
func planCure(v state.View, s *dcos.Service, command string) (what string, c state.Command, err error) {
	words := strings.Fields(command)
	switch verb, plan := words[3], words[5]; verb {
	case "resume":
		c, err = service.Control(v, s.ID, service.Resume, plan, "", "")
		return "plan resume", c, err
	case "start":
		c, err = service.StartPlan(v, s.ID, plan, nil)
		return "plan started again", c, err
	case "status":
		for _, p := range s.Plans {
			for _, ph := range p.Phases {
				for _, st := range ph.Steps {
					if p.Name == plan && p.EndedAt == 0 && st.State == dcos.StepFailed {
						c, err = service.Control(v, s.ID, service.Retry, plan, ph.Name, service.InstanceName(st.Pod, st.Index))
						return "plan retry", c, err
					}
				}
			}
		}
	}
	return "", nil, dcos.ErrInvalid
}

// moveShown reports whether the status advises to give up a move of volumes.
func moveShown(v state.View, m *state.VolumeMove) bool {
	_, shown := waits.Move(v, m)
	return shown
}

// secretShown reports whether the status asks for a secret.
func secretShown(v state.View) bool {
	for row := range v.Apps() {
		if len(waits.Secrets(v, row)) > 0 {
			return true
		}
	}
	return false
}

// orphanShown reports whether the status advises to tear down a framework.
func (c *checker) orphanShown(v state.View, id dcos.FrameworkID) bool {
	f, ok := v.Framework(id)
	return ok && waits.Abandoned(f, c.books.time.Add(c.w.now-c.books.at))
}

// sitOut makes the run longer by d during the waits that the manual announces and that outlast
// a run: a plan of moves stands still before it skips one (docs/reference/efficiency.md#a-move),
// and a framework's scheduler may return (docs/reference/mesos.md#streams-and-failover).
func (c *checker) sitOut(d time.Duration) {
	w, r, l := c.w, &c.rest, c.w.aLeader()
	if l == nil {
		return
	}
	v := l.store.View()
	plan := v.Rebalance()
	if plan.ChangedAt != r.plan {
		r.plan, r.moved = plan.ChangedAt, w.now
	}
	// The cluster's time may run at half speed: docs/reference/machines.md#the-clusters-time.
	if plan.Running() && w.now-r.moved <= 2*app.MovePatience || len(w.orphans(v)) > 0 && w.now-r.from <= 2*waits.BackWithin {
		w.length, w.rules.calm, w.rules.rest = w.length+d, w.rules.calm+d, w.rules.rest+d
	}
}
