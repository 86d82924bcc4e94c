package scheduler

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// keptByUpgrade detects a rolling upgrade that blocks itself: no node can run the
// new instances because of the old ones, which the deployment keeps until new
// ones run. It returns the start of a sentence that names this rule, and puts the
// way out first in p.Changes. Otherwise it returns "".
func (e *explainer) keptByUpgrade(p *placement.Explanation, def *dcos.App, rules *placement.Rules, g waitingGroup) string {
	if d := e.why.Deployment; !e.help || d == nil || d.Trial != nil || actionOf(d) != dcos.ActionRestart || def.StopFirst() {
		return ""
	}
	old, keeps := e.oldInstances()
	if len(old) == 0 {
		return ""
	}
	after, _, _ := e.view.Try(e.now, old...)
	row, ok := after.App(e.row.App.ID)
	if !ok {
		return ""
	}
	r := waitingOf(after, row, nil).request(row, def, rules, g)
	r.Quota = refusal(share.New(after).Role(row.App.EffectiveRole()), r.Need)
	fit := indexOf(after).Count(&r).Fit
	if fit == 0 {
		return ""
	}
	p.Changes = slices.DeleteFunc(p.Changes, func(c placement.Change) bool { return c.Kind == placement.ChangeInstances })
	p.Changes = slices.Insert(p.Changes, 0, placement.Change{
		Kind: placement.ChangeUpgrade, Constraint: -1, Nodes: fit,
		Words: "let an old instance end first: " + endFirst(row.App, keeps-1),
	})
	return fmt.Sprintf("the deployment's upgradeStrategy (minimumHealthCapacity %v) keeps the old instances until new ones run, and beside them ", row.App.Upgrade.MinHealth)
}

// oldInstances returns commands that end all instances with an earlier
// configuration, and how many instances run in total.
func (e *explainer) oldInstances() (ended []state.Command, running int) {
	for k := range e.view.TasksOf(e.row.App.ID) {
		if !k.Live() || k.Goal != dcos.GoalRun {
			continue
		}
		if k.State == dcos.TaskRunning {
			running++
		}
		if def, ok := e.view.AppVersion(k.App, k.Version); ok && def.LastConfigChange == e.row.App.LastConfigChange {
			continue
		}
		ended = append(ended, state.TaskStatuses{Node: k.Node, Statuses: []dcos.Status{
			{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: dcos.TaskKilled, Reason: dcos.ReasonCommand, At: e.now},
		}})
	}
	return ended, running
}

// endFirst returns the command that lets a deployment go on with so many running
// instances.
func endFirst(a *dcos.App, running int) string {
	share := 0.0
	if a.Instances > 0 {
		share = float64(max(0, running)*100/int(a.Instances)) / 100
	}
	least := strconv.FormatFloat(share, 'f', -1, 64)
	if a.Pod != nil {
		return fmt.Sprintf("give the pod scheduling.upgrade.minimumHealthCapacity %s, with dcos marathon pod update %s --force", least, a.ID)
	}
	return fmt.Sprintf(`dcos marathon app update %s --force 'upgradeStrategy={"minimumHealthCapacity": %s}'`, a.ID, least)
}
