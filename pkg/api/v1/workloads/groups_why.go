package workloads

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxExplained is how many apps of a group are explained: each costs a look at all nodes.
const maxExplained = 5

// groupRow returns a group deployment with its steps, and says what holds up the current one.
func groupRow(v state.View, d *state.GroupDeployment, now dcos.Time) client.GroupDeployment {
	out, explained := group.Render(v, d), 0
	if d.State != state.GroupRunning {
		return out
	}
	actions := out.Steps[d.Step-1].Actions
	for i := range actions {
		a := &actions[i]
		if a.State != client.ActionRunning || a.Action == "remove" {
			continue
		}
		id := dcos.AppID(a.ID)
		if run, ok := v.Run(dcos.RunID(a.Run)); ok {
			id = run.App
		}
		if a.Stuck = stuck(v, id, now); a.Stuck != "" && explained < maxExplained {
			if why, err := Explain(v, id, now); err == nil {
				a.Why = strings.TrimPrefix(why.Summary, why.App+": ")
			}
			explained++
		}
	}
	return out
}

// stuck returns the word of client.GroupAction.Stuck for an app.
func stuck(v state.View, id dcos.AppID, now dcos.Time) string {
	row, ok := v.App(id)
	if !ok {
		return ""
	}
	d, deploying := v.DeploymentOf(id)
	switch {
	case deploying && d.Trial != nil && d.Trial.Since != 0 && row.App.Canary.PromoteMillis == 0:
		return client.StuckCanary
	case deploying && d.Care != nil && d.Care.Returns: // it comes to an end by itself
	case row.App.Run == nil && scheduler.LoopsUntil(v, row) > now:
		return client.StuckCrashing
	case v.Waiting(id) > 0 && row.Backoff.Until <= now:
		return client.StuckUnplaced
	}
	return ""
}

// AllDeployments yields the deployments in progress, of apps and of groups, in the order of their ids.
func AllDeployments(v state.View) iter.Seq[client.DeploymentInfo] {
	all := endpoint.RowsOf(v, v.Deployments(), present.DeploymentRow)
	for _, d := range v.GroupDeployments() {
		if d.State == state.GroupRunning {
			all = append(all, group.Info(v, d))
		}
	}
	slices.SortFunc(all, func(a, b client.DeploymentInfo) int { return strings.Compare(a.ID, b.ID) })
	return slices.Values(all)
}

func asItIs(_ state.View, d client.DeploymentInfo) client.DeploymentInfo { return d }

// turnOf says what an app waits for whose turn in a group deployment has not come, or returns "".
func turnOf(v state.View, id dcos.AppID) string {
	d, a, held := v.HeldBy(state.Target{Kind: state.KindApp, ID: id})
	if !held || a.Step <= d.Step {
		return ""
	}
	return fmt.Sprintf("its turn in the deployment of %s comes in step %d; %s", d.Group, a.Step, group.Summary(v, d).Why)
}

// explainTurn adds what turnOf returns to an explanation.
func explainTurn(v state.View, why *client.Why) {
	if text := turnOf(v, dcos.AppID(why.App)); text != "" {
		why.Summary += "; " + text
		why.Details = append(why.Details, text)
	}
}

// whyGroup explains a group, or an app that a deployment is yet to create. It returns false for
// other ids.
func whyGroup(v state.View, id dcos.AppID, now dcos.Time) (client.Why, bool) {
	out := client.Why{App: string(id), Details: []string{}, Funnel: []client.WhyFilter{}, Suggest: []string{}}
	if _, isApp := v.App(id); isApp {
		return out, false
	}
	if _, a, held := v.HeldBy(state.Target{Kind: state.KindApp, ID: id}); held && a.Put.App != nil {
		out.Wanted, out.Summary = int(a.Put.App.Instances), "it does not exist yet: "+turnOf(v, id)
		return out, true
	}
	last := group.Last(v, id)
	if !group.Exists(v, id) && (last == nil || last.State != state.GroupRunning && last.State != state.GroupFailed) {
		return out, false
	}
	down := 0
	for row := range v.AppsBelow(id) {
		running := group.Running(v, row.App.ID)
		out.Running, out.Wanted = out.Running+running, out.Wanted+int(row.App.Instances)
		if group.Up(v, state.Target{Kind: state.KindApp, ID: row.App.ID}) {
			continue
		}
		if down++; down > maxExplained {
			continue
		}
		if why, err := Explain(v, row.App.ID, now); err == nil {
			out.Details = append(out.Details, why.Summary)
		}
	}
	if out.Summary = "all its apps and pods are up"; down > 0 {
		out.Summary = fmt.Sprintf("not up: %d of its apps and pods", down)
	}
	explainDeployment(v, last, &out)
	return out, true
}

// explainDeployment adds a group's last deployment, which may be nil, unless it has succeeded.
func explainDeployment(v state.View, d *state.GroupDeployment, why *client.Why) {
	switch {
	case d == nil || d.State == state.GroupSucceeded:
	case d.State == state.GroupRunning:
		why.Summary = fmt.Sprintf("deployment %s runs: %s", d.ID, group.Summary(v, d).Why)
		why.Suggest = append(why.Suggest, "deploy a fixed version with --force", "go back: dcos marathon deployment rollback "+string(d.ID))
	default:
		why.Summary += fmt.Sprintf("; its last deployment ended in step %d of %d, %s: %s", d.Step, d.Steps, d.State, d.Message)
		why.Suggest = append(why.Suggest, "deploy it again", "go back: dcos marathon group rollback "+why.App)
	}
}
