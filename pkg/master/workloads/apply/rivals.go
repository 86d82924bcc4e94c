package apply

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// underWay returns the running deployment that leaves everything as the request wants it, or nil.
func (p *planner) underWay(steps *group.Plan) *state.GroupDeployment {
	var d *state.GroupDeployment
	for _, t := range p.things {
		holder, _, held := p.view.HeldBy(t.target)
		if held && d != nil && holder.ID != d.ID {
			return nil
		} else if held {
			d = holder
		}
	}
	if d == nil && len(steps.Start.Actions) > 0 { // it may only remove
		d, _, _ = p.view.HeldBy(steps.Start.Actions[0].Target)
	}
	if d == nil || len(steps.Start.Rivals) > 0 || len(p.secrets) > 0 {
		return nil
	}
	type act struct {
		verb   state.Verb
		target state.Target
	}
	planned := map[act]*state.GroupAction{}
	for a := range p.view.GroupActions(d.ID, 0) {
		planned[act{a.Verb, a.Target}] = a
	}
	for i := range steps.Start.Actions {
		a := &steps.Start.Actions[i]
		switch other := planned[act{a.Verb, a.Target}]; {
		case a.Verb == state.VerbAwait:
		case other == nil, a.Changes() && other.State != state.ActionPending:
			return nil
		case a.Verb == state.VerbPut && len(fieldsBetween(other.Put, a.Put)) > 0:
			return nil
		}
	}
	return d
}

// makeWay lets a deployment supersede those in its way if the request says so, or if all of them
// are stuck or only restart: mended files must not wait for the mistake that they mend, nor a
// release for the restart that its new secret has caused.
func (p *planner) makeWay(start *state.StartGroupDeployment) error {
	start.Force = false
	_, res, _ := p.view.Try(p.Now, *start)
	var locked state.ErrLocked
	if !errors.As(res.Err(), &locked) {
		return res.Err()
	}
	for _, id := range locked.Deployments {
		switch why := p.stuck(id); {
		case why != "":
			p.warn(nowhere, fmt.Sprintf("this replaces deployment %s, in which %s", id, why))
		case p.onlyRestarts(id):
			p.warn(nowhere, fmt.Sprintf("this completes the restart that deployment %s has begun", id))
		case p.request.Force:
			p.warn(nowhere, fmt.Sprintf("deployment %s is under way, and only force replaces it", id))
		default:
			return p.busy(id, locked)
		}
	}
	start.Force = true
	return nil
}

// onlyRestarts reports whether a deployment replaces the tasks of an app and leaves its definition
// as it was. Whatever supersedes it replaces the remaining ones.
func (p *planner) onlyRestarts(id dcos.DeploymentID) bool {
	d, ok := p.view.Deployment(id)
	if !ok || d.Group != "" || d.Trial != nil || !slices.Equal(d.Steps, []dcos.Action{dcos.ActionRestart}) {
		return false
	}
	before, known := p.view.AppVersion(d.App, d.Before)
	now := p.view.Definition(appTarget(d.App))
	return known && now.App != nil && len(fieldsBetween(state.Definition{App: before}, state.Definition{App: now.App})) == 0
}

// busy returns the error for a deployment that is in the way.
func (p *planner) busy(id dcos.DeploymentID, locked state.ErrLocked) error {
	what := fmt.Sprintf("deployment %s is changing %s", id, locked.App)
	if d, ok := p.view.GroupDeployment(id); ok {
		what = fmt.Sprintf("%s started deployment %s of %s %s ago, and its %s", d.By, id, d.Group, p.Now.Sub(d.StartedAt).Round(time.Second), group.Summary(p.view, d).Why)
	}
	return fmt.Errorf("%w: %s; nothing was changed: apply again when it has ended, or replace it with --force", dcos.ErrConflict, what)
}

// stuck says why a deployment, of a group or of an app, gets no further with something that the
// request defines. It returns "" if it may yet succeed.
func (p *planner) stuck(id dcos.DeploymentID) string {
	if d, ok := p.view.Deployment(id); ok {
		if g, ok := p.view.GroupDeployment(d.Group); ok && g.State != state.GroupRunning {
			return fmt.Sprintf("%s goes on after deployment %s has ended", d.App, g.ID)
		}
		return p.stuckApp(d.App, d.StartedAt)
	}
	d, ok := p.view.GroupDeployment(id)
	if !ok {
		return ""
	}
	why := ""
	for a := range p.view.CurrentActions(d) {
		run, runs := p.view.Run(a.Run)
		switch {
		case a.State == state.ActionDone:
		case runs && run.State() == dcos.RunActive: // a migration must not be cut off
			return ""
		case why != "" || p.byID[a.Target] == nil && !p.ownsLeftover(a.Target):
		case runs && p.Now.Sub(run.CreatedAt) >= placeWithin:
			why = fmt.Sprintf("the run of %s finds no node", a.Target)
		case a.Target.Kind == state.KindApp && a.Verb != state.VerbRemove:
			why = p.stuckApp(a.Target.ID, d.StartedAt)
		case a.Target.Kind == state.KindService:
			why = p.stuckService(a.Target.ID, d.StartedAt)
		}
	}
	return why
}

// ownsLeftover reports whether a source with the request's name has made a thing.
func (p *planner) ownsLeftover(t state.Target) bool {
	m, ok := p.view.MadeBy(t)
	return ok && p.request.Source != nil && m.Source.Name == p.request.Source.Name
}

func (p *planner) stuckService(id dcos.AppID, since dcos.Time) string {
	for member := range p.view.Members(id) {
		if why := p.stuckApp(member.App.ID, since); why != "" {
			return why
		}
	}
	return ""
}

// How long instances may wait for a node, and how long a deployment may go without a task starting
// or ending, before it counts as stuck.
const (
	placeWithin = time.Second
	MoveWithin  = 30 * time.Second
)

// stuckApp is stuck for an app whose deployment began at a time.
func (p *planner) stuckApp(id dcos.AppID, since dcos.Time) string {
	row, ok := p.view.App(id)
	if !ok || group.Up(p.view, appTarget(id)) {
		return ""
	}
	if d, ok := p.view.DeploymentOf(id); ok && d.Trial != nil && d.Trial.Since != 0 {
		return "" // its canaries run, and waiting is what they are for
	}
	moved, waits := since, false
	for k := range p.view.TasksOf(id) {
		moved = max(moved, k.CreatedAt, k.PlacedAt, k.StartedAt, k.EndedAt)
		waits = waits || k.State == dcos.TaskWaiting && p.Now.Sub(k.CreatedAt) >= placeWithin
	}
	stopping := p.view.Progress(id).Stopping > 0
	switch {
	case row.Backoff.Failures > 0:
		return fmt.Sprintf("the tasks of %s fail", id)
	case waits && !stopping:
		return fmt.Sprintf("instances of %s find no node", id)
	case p.Now.Sub(moved) >= MoveWithin && !stopping && !slices.ContainsFunc(slices.Collect(p.view.TasksOf(id)), preparing):
		return fmt.Sprintf("%s has not become healthy", id)
	}
	return ""
}

// preparing reports whether a task has a node and has not started yet, as while its image is pulled.
func preparing(k *dcos.Task) bool { return k.Live() && k.StartedAt == 0 }
