package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// What a plan stops, drops or resets beyond the fields that differ is found here, from the actions
// that will be carried out. Notes count for the plan's token, so they hold no numbers that change by
// themselves.

// showEffects adds the effects of the steps and of new secrets to the differences, and warns of those
// on others.
func (p *planner) showEffects(all []client.Difference, steps *group.Plan) {
	notes, lastPut := map[[2]string]string{}, uint32(0)
	for _, a := range steps.Start.Actions {
		if a.Verb == state.VerbPut {
			lastPut = a.Step
		}
	}
	replaced := map[dcos.AppID]bool{}
	for i := range steps.Start.Actions {
		if a := &steps.Start.Actions[i]; a.Changes() {
			def := a.Put
			if a.Verb == state.VerbRemove {
				def = p.view.Definition(a.Target)
			}
			notes[[2]string{string(kindOf(a.Target, def)), string(a.Target.ID)}] = p.effectOf(a, a.Step < lastPut)
			if a.Put.App != nil && a.Change != dcos.ActionScale {
				replaced[a.Target.ID] = a.Change == dcos.ActionRestart
			}
		}
	}
	var survey *secret.Survey
	for i := range all {
		d := &all[i]
		addNote(d, notes[[2]string{d.Kind, d.ID}])
		switch {
		case d.Kind == string(state.KindSecret) && d.Action == client.ApplyUpdate:
			if survey == nil {
				survey = secret.NewSurvey(p.view, p.Keys)
			}
			addNote(d, restartsFor(survey.Describe(dcos.SecretID(d.ID)), replaced))
		case d.Kind != string(state.KindSecret) && d.Kind != string(state.KindJob) && (d.Action == client.ApplyLeftover || d.Action == client.ApplyKeep):
			p.warnOfSuccessors(p.view.Definition(appTarget(dcos.AppID(d.ID))).App)
		}
	}
	p.warnOfOldAddresses(replaced)
}

func addNote(d *client.Difference, text string) {
	if d.Note != "" && text != "" {
		d.Note += "; "
	}
	d.Note += text
}

// effectOf says what an action does to tasks and data, or returns "". early means that changes follow it.
func (p *planner) effectOf(a *state.GroupAction, early bool) string {
	switch now, removes := p.view.Definition(a.Target), a.Verb == state.VerbRemove; {
	case removes && now.Job != nil && (now.Job.Schedule() != nil || len(now.Job.Dependencies) > 0 || p.runOf(a.Target) != ""):
		return "stops any run that is under way"
	case removes && early:
		return "stops first, to free its route, host port or shared volume"
	case a.Change == dcos.ActionRestart && now.App != nil && now.App.Instances > 0:
		return "replaces its tasks"
	case a.Change == dcos.ActionRestart && now.Service != nil:
		return "restarts the instances that this changes"
	case a.Change == dcos.ActionStart && fromCompose(a.Put.App) && a.Put.App.Resident() && len(p.view.Homes(a.Target.ID)) == 0:
		return "gets new volumes"
	}
	return ""
}

func fromCompose(a *dcos.App) bool { return a != nil && a.Labels[traffic.LabelCompose] != "" }

// restartsFor names the users that a secret's new value restarts, and marks them as replaced.
func restartsFor(s client.Secret, replaced map[dcos.AppID]bool) string {
	var ids []string
	for _, u := range s.Users {
		if u.OnChange == secret.Restart {
			ids, replaced[dcos.AppID(u.ID)] = append(ids, u.ID), true
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return "restarts " + strings.Join(slices.Compact(ids), ", ")
}

// runOf returns a run of a job that is under way, or "". Those of deployments are left to makeWay.
func (p *planner) runOf(job state.Target) dcos.RunID {
	for r := range p.view.ActiveRunsOf(job.Job()) {
		if r.Cause != dcos.RunByDeployment {
			return r.ID
		}
	}
	return ""
}

// guardRuns refuses to prune a job that is at work, as its removal by hand does.
func (p *planner) guardRuns(removals []state.Target) error {
	for _, t := range removals {
		if t.Kind == state.KindJob && !p.request.Force && p.runOf(t) != "" {
			return fmt.Errorf("%w: pruning %s would stop its run %s; nothing was changed: apply again when that has ended, or stop it with --force", dcos.ErrConflict, t, p.runOf(t))
		}
	}
	return nil
}

// warnOfSuccessors warns of new apps that look like one which has left the files and stays, as after a
// change of its name. old may be nil.
func (p *planner) warnOfSuccessors(old *dcos.App) {
	if old == nil {
		return
	}
	inOld := func(m dcos.VolumeMount) bool {
		return slices.ContainsFunc(old.Persistent(), func(o dcos.VolumeMount) bool { return o.ContainerPath == m.ContainerPath })
	}
	for _, t := range p.things {
		a := t.def.App
		if port := group.SharedPort(a, old); port != 0 && !group.Up(p.view, t.target) {
			p.warn(t.at, fmt.Sprintf("%s needs host port %d, which %s holds on its nodes until it is stopped or removed", a.ID, port, old.ID))
		}
		if group.WriteTogether(a, old) && !present(p.view, t.target) {
			p.warn(t.at, fmt.Sprintf("%s would write to the same volume as %s, which runs on: if it takes that one's place, apply with --prune", a.ID, old.ID))
		}
		if a != nil && old.Resident() && slices.ContainsFunc(a.Persistent(), inOld) && !present(p.view, t.target) {
			p.warn(t.at, fmt.Sprintf("%s does not get the data of %s: volumes belong to an id, so keep the old one to go on with them", a.ID, old.ID))
		}
	}
}

// warnOfOldAddresses warns of compose services that run on while one that they depend on is replaced.
// Docker would usually give that its address again. replaced holds false for apps that are new.
func (p *planner) warnOfOldAddresses(replaced map[dcos.AppID]bool) {
	for _, t := range p.things {
		a := t.def.App
		if _, fresh := replaced[t.target.ID]; fresh || !fromCompose(a) || a.Instances == 0 || a.Network != dcos.NetworkOverlay {
			continue
		}
		for _, id := range a.Dependencies {
			if replaced[id] && !p.idle(id) {
				p.warn(t.at, fmt.Sprintf("%s runs on while %s gets a new address: if it looks the name up only once, restart it; restart: true under its depends_on does so at each release", a.ID, id))
			}
		}
	}
}

// idle reports whether an app only keeps volumes, so that nobody knows its address.
func (p *planner) idle(id dcos.AppID) bool {
	row, ok := p.view.App(id)
	return ok && row.App.Idle()
}
