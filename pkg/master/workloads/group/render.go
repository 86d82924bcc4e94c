package group

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxListed is how many things a sentence names.
const maxListed = 3

// Summary returns a group deployment without its steps.
func Summary(v state.View, d *state.GroupDeployment) client.GroupDeployment {
	out := client.GroupDeployment{
		ID: string(d.ID), Group: string(d.Group), Version: d.Version.String(), State: string(d.State), Why: d.Message, By: d.By,
		Rollback: d.Back, StartedAt: d.StartedAt.String(), CurrentStep: int(d.Step), TotalSteps: int(d.Steps),
	}
	if d.State == state.GroupRunning {
		out.Why = fmt.Sprintf("step %d of %d waits for %s", d.Step, d.Steps, Awaited(v, d))
	} else {
		out.EndedAt = d.EndedAt.String()
	}
	return out
}

// Render returns a group deployment with its steps.
func Render(v state.View, d *state.GroupDeployment) client.GroupDeployment {
	out := Summary(v, d)
	out.Steps = make([]client.GroupStep, d.Steps)
	for a := range v.GroupActions(d.ID, 0) {
		one := RenderAction(a)
		switch one.State = stateOf(d, a); one.State {
		case client.ActionFailed:
			one.Why = d.Message
		case client.ActionRunning:
			one.Why = progress(v, a)
		}
		step := &out.Steps[a.Step-1]
		step.Actions = append(step.Actions, one)
	}
	return out
}

// RenderAction returns an action as one that is pending.
func RenderAction(a *state.GroupAction) client.GroupAction {
	out := client.GroupAction{
		Action: string(a.Verb), Kind: string(a.Target.Kind), ID: string(a.Target.ID), State: client.ActionPending,
		Deployment: string(a.Deployment), Run: string(a.Run),
	}
	if a.Pod {
		out.Kind = "pod"
	}
	switch a.Change {
	case dcos.ActionStart:
		out.Action = "create"
	case dcos.ActionScale:
		out.Action = "scale"
	case dcos.ActionRestart:
		out.Action = "update"
	}
	return out
}

func stateOf(d *state.GroupDeployment, a *state.GroupAction) string {
	switch running := d.State == state.GroupRunning; {
	case a.State == state.ActionDone:
		return client.ActionDone
	case running && a.Step == d.Step:
		return client.ActionRunning
	case running:
		return client.ActionPending
	case d.State == state.GroupFailed && a.Step == d.Step && d.Culprit != nil && *d.Culprit == a.Target:
		return client.ActionFailed
	case a.State == state.ActionBegun:
		return client.ActionLeft
	}
	return client.ActionSkipped
}

// Awaited names what the current step of a running deployment waits for.
func Awaited(v state.View, d *state.GroupDeployment) string {
	var names []string
	for a := range v.CurrentActions(d) {
		if a.State == state.ActionDone {
			continue
		}
		if len(names) == maxListed {
			return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), int(d.Left)-maxListed)
		}
		names = append(names, fmt.Sprintf("%s %s (%s)", RenderAction(a).Kind, a.Target.ID, progress(v, a)))
	}
	return strings.Join(names, ", ")
}

// progress says how far an action of the current step has come.
func progress(v state.View, a *state.GroupAction) string {
	row, isApp := v.App(a.Target.ID)
	switch {
	case a.Verb == state.VerbRun:
		return runProgress(v, a)
	case a.State == state.ActionPending:
		return "about to begin"
	case a.Verb == state.VerbRemove:
		return "its tasks are ending"
	case a.Target.Kind != state.KindApp || !isApp:
		return "being deployed"
	}
	up := 0
	for _, p := range v.Progress(a.Target.ID).Versions {
		if def, ok := v.AppVersion(a.Target.ID, p.Version); ok && def.LastConfigChange == row.App.LastConfigChange {
			up += p.Running
		}
	}
	return fmt.Sprintf("%d of %d instances are up", up, row.App.Instances)
}

// Would returns what a plan does, in sentences.
func Would(v state.View, p *Plan) []string {
	out := []string{}
	for _, r := range p.Start.Rivals {
		out = append(out, fmt.Sprintf("supersede deployment %s", r.ID))
	}
	for i := range p.Start.Actions {
		a := &p.Start.Actions[i]
		shown, now := RenderAction(a), v.Definition(a.Target).App
		text := fmt.Sprintf("step %d: %s %s %s", a.Step, strings.Replace(shown.Action, "await", "wait for", 1), shown.Kind, shown.ID)
		switch put := a.Put.App; {
		case put != nil && now != nil && put.Instances != now.Instances:
			text += fmt.Sprintf(", instances %d to %d", now.Instances, put.Instances)
		case a.Verb == state.VerbRemove && (a.Target.Kind == state.KindService || now != nil && now.Resident()):
			text += "; its persistent volumes stay"
		}
		out = append(out, text)
	}
	if len(out) == 0 {
		out = append(out, fmt.Sprintf("leave group %s unchanged", p.Start.Group))
	}
	return out
}

// Steps returns actions in Marathon's form, which knows only those that change apps and pods. It
// has one element for each step, so some may be empty.
func Steps(actions []*state.GroupAction) []client.DeploymentStep {
	out := []client.DeploymentStep{}
	for _, a := range actions {
		if int(a.Step) > len(out) {
			out = append(out, client.DeploymentStep{Actions: []client.DeploymentAction{}})
		}
		if a.Target.Kind == state.KindApp && a.Changes() {
			step := &out[len(out)-1]
			step.Actions = append(step.Actions, marathonAction(a))
		}
	}
	return out
}

func marathonAction(a *state.GroupAction) client.DeploymentAction {
	out := client.DeploymentAction{Action: string(a.Change), App: string(a.Target.ID), ReadinessCheckResults: []client.ReadinessCheckResult{}}
	if a.Pod {
		out.Action, out.App, out.Pod = strings.Replace(out.Action, "Application", "Pod", 1), "", out.App
	}
	return out
}

// Info returns a group deployment as an entry among Marathon's deployments.
func Info(v state.View, d *state.GroupDeployment) client.DeploymentInfo {
	out := client.DeploymentInfo{
		ID: string(d.ID), Version: d.Version.String(), Group: string(d.Group), CurrentStep: int(d.Step), TotalSteps: int(d.Steps),
		AffectedApps: []string{}, AffectedPods: []string{}, CurrentActions: []client.DeploymentAction{},
	}
	var actions []*state.GroupAction
	for a := range v.GroupActions(d.ID, 0) {
		if actions = append(actions, a); a.Target.Kind != state.KindApp || !a.Changes() {
			continue
		}
		if a.Pod {
			out.AffectedPods = append(out.AffectedPods, string(a.Target.ID))
		} else {
			out.AffectedApps = append(out.AffectedApps, string(a.Target.ID))
		}
		if a.Step == d.Step && a.State != state.ActionDone {
			out.CurrentActions = append(out.CurrentActions, marathonAction(a))
		}
	}
	out.Steps = Steps(actions)
	return out
}
