package marathon

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// ofGroup reports whether the deployment of an app was part of a group deployment at this commit.
func (m *mapper) ofGroup(d *dcos.Deployment) bool {
	g, ok := m.c.View.GroupDeployment(d.Group)
	return ok && (g.State == state.GroupRunning || g.EndedAt >= m.c.Time)
}

// groupDeployment emits events for the start, the steps and the end of a group deployment. They take
// the place of those for the deployments of its apps.
func (m *mapper) groupDeployment(before, after *state.GroupDeployment) {
	if after == nil || before != nil && before.Step == after.Step && before.State == after.State {
		return
	}
	if before == nil {
		m.emit("group_change_success", event{"groupId": after.Group, "version": after.Version.String()})
		return // its first step begins with the next change
	}
	steps := group.Steps(slices.Collect(m.c.View.GroupActions(after.ID, 0)))
	plan := event{"id": after.ID, "version": after.Version.String(), "steps": steps}
	step := func(kind string, n uint32) {
		if n >= 1 && int(n) <= len(steps) {
			m.emit(kind, event{"plan": plan, "currentStep": steps[n-1]})
		}
	}
	for n := before.Step; n < after.Step; n++ {
		step("deployment_step_success", n)
		step("deployment_info", n+1)
	}
	switch after.State {
	case state.GroupRunning:
	case state.GroupSucceeded:
		step("deployment_step_success", after.Step)
		m.emit("deployment_success", event{"id": after.ID, "plan": plan})
	case state.GroupFailed:
		step("deployment_step_failure", after.Step)
		fallthrough
	default:
		m.emit("deployment_failed", event{"id": after.ID, "plan": plan, "reason": after.Message})
	}
}
