// Package group changes many things as one: it plans group deployments and the way back from
// them, and tells the scheduler when their actions have had their effect.
//
// A plan has an action only for what changes, puts everything after what it depends on, and is
// the same for the same state and wishes. The state keeps the order of its steps, so the
// reconciler remembers nothing that matters. The package reads no JSON and checks no permission.
package group

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// Wanted is what a deployment is to bring about. What it does not name stays as it is.
type Wanted struct {
	// Group, if set, is the group of which the user speaks.
	Group dcos.AppID
	// Put may hold definitions that are stored already. For a service that is to stay as it is,
	// give what View.Definition returns.
	Put []state.Definition
	// Remove may name what does not exist. Removing a group removes only its settings.
	Remove []state.Target
	// Needs holds the dependencies of services, which have no field for them.
	Needs map[dcos.AppID][]dcos.AppID
	// RemoveFirst is Marathon's order. Otherwise removals come last, except that of an app whose
	// route, host port or shared volume another one takes.
	RemoveFirst bool
	// Strict makes a dependency on nothing an error instead of a warning.
	Strict bool
	// Force, Back and Rivals are as in state.StartGroupDeployment. No job runs on the way back.
	Force, Back bool
	Rivals      []state.Rival
	// Warnings are passed on to the plan.
	Warnings []string

	scaling bool // it comes from Scale
}

// Plan is the way to what is wanted.
type Plan struct {
	// Start has no actions if nothing changes. View.Try of it finds all that the state refuses.
	Start     state.StartGroupDeployment
	Unchanged []state.Target
	Warnings  []string
}

// Idle reports whether there is no need to propose the plan.
func (p *Plan) Idle() bool { return len(p.Start.Actions) == 0 && len(p.Start.Rivals) == 0 }

// The phases of a plan. Each has steps of its own.
const (
	phaseRemoveFirst = iota
	phaseDeploy
	phaseJobs // those that do not run: they must not start a new image before its time
	phaseRemove
)

// placed is an action with its place in the plan.
type placed struct {
	phase, level int
	state.GroupAction
}

// planner makes one plan.
type planner struct {
	*graph
	Wanted
	plan    Plan
	actions []placed
	written map[state.Target]bool // jobs whose change is in actions
}

// Make plans a deployment. An error that is due to one thing is a state.ErrAction, and wraps a
// Cycle if that is the matter.
func Make(v state.View, w Wanted) (Plan, error) {
	p := &planner{graph: newGraph(v), Wanted: w, written: map[state.Target]bool{}}
	p.needs, p.plan.Warnings = w.Needs, slices.Clone(w.Warnings)
	p.plan.Start = state.StartGroupDeployment{Group: commonGroup(&w), Force: w.Force, Back: w.Back, Rivals: slices.Clone(w.Rivals)}
	if err := p.compare(); err != nil {
		return Plan{}, err
	}
	if !w.Back {
		p.chooseRuns()
		if err := p.checkReferences(); err != nil {
			return Plan{}, err
		}
	}
	if err := p.order(); err != nil {
		return Plan{}, err
	}
	p.orderRemovals()
	p.number()
	return p.plan, nil
}

// commonGroup returns the smallest group that contains all that is wanted.
func commonGroup(w *Wanted) dcos.AppID {
	group := w.Group
	widen := func(t state.Target) {
		if t.Kind != state.KindGroup {
			t.ID = parent(t.ID)
		}
		for group = cmp.Or(group, t.ID); group != state.RootGroup && !state.Within(t.ID, group); {
			group = parent(group)
		}
	}
	for _, d := range w.Put {
		widen(d.Target())
	}
	for _, t := range w.Remove {
		widen(t)
	}
	return cmp.Or(group, state.RootGroup)
}

func parent(id dcos.AppID) dcos.AppID { return dcos.AppID(path.Dir(path.Join("/", string(id)))) }

// compare finds out what changes.
func (p *planner) compare() error {
	for _, d := range p.Put {
		t := d.Target()
		if _, twice := p.wanted[t]; twice {
			return state.ErrAction{Target: t, Err: fmt.Errorf("%w: %s is defined twice", dcos.ErrInvalid, t)}
		}
		p.wanted[t] = d
		if change, differs := p.view.ChangeBy(d); differs {
			p.changes[t] = change
		} else {
			p.plan.Unchanged = append(p.plan.Unchanged, t)
			p.notePending(t)
		}
	}
	for _, t := range p.Remove {
		if _, both := p.wanted[t]; both {
			return state.ErrAction{Target: t, Err: fmt.Errorf("%w: %s is both defined and removed", dcos.ErrInvalid, t)}
		}
		if p.view.Definition(t).Target() == t {
			p.removed[t] = true
		} else {
			p.notePending(t)
		}
	}
	return nil
}

// notePending makes a rival of the deployment that is yet to change what is as wanted now.
func (p *planner) notePending(t state.Target) {
	if d, a, held := p.view.Whole().HeldBy(t); held && a.State == state.ActionPending && a.Changes() {
		if r := (state.Rival{ID: d.ID, Begun: d.Begun}); !slices.Contains(p.plan.Start.Rivals, r) {
			p.plan.Start.Rivals = append(p.plan.Start.Rivals, r)
		}
	}
}

// chooseRuns decides which of the jobs that are steps of deployments run in this one.
func (p *planner) chooseRuns() {
	for _, job := range p.jobs() {
		if len(job.Before)+len(job.After) == 0 {
			continue
		}
		p.steps = append(p.steps, job)
		t := jobTarget(job.ID)
		_, changed := p.changes[t]
		_, wanted := p.wanted[t]
		if changed || p.triggers(job) || wanted && owesRun(p.view, t) {
			p.runs[t] = true
		}
	}
}

// triggers reports whether an app or service gets a new configuration that a job must precede or,
// if it precedes nothing, follow.
func (p *planner) triggers(job *dcos.Job) bool {
	for t, change := range p.changes {
		if t.Kind != state.KindApp && t.Kind != state.KindService || change == dcos.ActionScale {
			continue
		}
		if precedes(job, t.ID) || len(job.Before) == 0 && anyContains(job.After, t.ID) {
			return true
		}
	}
	return false
}

// owesRun reports whether the last deployment that was to run a job has not seen it succeed.
func owesRun(v state.View, job state.Target) bool {
	for _, d := range v.Whole().GroupDeployments() {
		if !state.Within(job.ID, d.Group) {
			continue
		}
		for a := range v.GroupActions(d.ID, 0) {
			if a.Target == job && (a.Verb == state.VerbRun || d.Back) {
				return a.State != state.ActionDone && !d.Back
			}
		}
	}
	return false
}

// checkReferences looks for dependencies on nothing.
func (p *planner) checkReferences() error {
	for _, d := range p.Put {
		t := d.Target()
		ids := p.declared(t)
		if d.Job != nil {
			ids = slices.Concat(ids, d.Job.Before)
		}
		for _, id := range ids {
			if _, ok := p.resolve(id); ok {
				continue
			}
			text := fmt.Sprintf("%s refers to %s, which is no app, pod, service, job or group", t, id)
			if p.Strict {
				return state.ErrAction{Target: t, Err: problem.Reason{Kind: problem.Undefined, Subject: string(id), What: text}.Invalid()}
			}
			p.plan.Warnings = append(p.plan.Warnings, text+": that has no effect")
		}
	}
	return nil
}

// order places all actions but the removals.
func (p *planner) order() error {
	changed, running := sorted(p.changes), sorted(p.runs)
	// Scaling and going back are remedies, which must work while a dependency is down.
	p.awaits, p.early = !p.Back && !p.scaling, !p.RemoveFirst
	for _, t := range slices.Concat(changed, running) {
		if t.Kind == state.KindApp || t.Kind == state.KindService || p.runs[t] {
			if _, err := p.visit(t); err != nil {
				return err
			}
		}
	}
	p.awaits = false // what is left may close a cycle, but nothing waits for it
	for _, t := range changed {
		if _, err := p.visit(t); err != nil {
			return err
		}
		if t.Kind == state.KindGroup {
			p.add(phaseDeploy, 1, state.VerbPut, t)
		}
	}
	slices.SortStableFunc(p.found, func(a, b found) int { return cmp.Compare(a.level, b.level) })
	for _, f := range p.found {
		if f.verb == state.VerbRun {
			if err := p.addJob(phaseDeploy, f.level, f.target, nil); err != nil {
				return err
			}
		}
		p.add(phaseDeploy, f.level, f.verb, f.target)
	}
	for _, t := range changed {
		if t.Kind == state.KindJob {
			if err := p.addJob(phaseJobs, 1, t, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// addJob adds the change of a job, if it has one, after those of the jobs that start it. waiting holds
// the jobs whose changes wait for this one.
func (p *planner) addJob(phase, level int, t state.Target, waiting []state.Target) error {
	if i := slices.Index(waiting, t); i >= 0 {
		return state.ErrAction{Target: t, Err: Cycle(waiting[i:])}
	}
	if _, changed := p.changes[t]; !changed || p.written[t] {
		return nil
	}
	p.written[t], waiting = true, append(waiting, t)
	for _, id := range p.wanted[t].Job.Dependencies {
		if err := p.addJob(phase, level, jobTarget(id), waiting); err != nil {
			return err
		}
	}
	p.add(phase, level, state.VerbPut, t)
	return nil
}

// orderRemovals places the removals: jobs, then what depends on others before these, then groups.
func (p *planner) orderRemovals() {
	phase := phaseRemove
	if p.RemoveFirst {
		phase = phaseRemoveFirst
	}
	targets := slices.DeleteFunc(sorted(p.removed), func(t state.Target) bool { return p.levels[t] > 0 })
	old := newGraph(p.view)
	for _, t := range targets {
		old.changes[t] = dcos.ActionStop
	}
	levels, last := map[state.Target]int{}, 1
	for _, t := range targets {
		if t.Kind == state.KindApp || t.Kind == state.KindService {
			level, _ := old.visit(t) // a cycle leaves the order open, and must not prevent its own removal
			levels[t], last = max(level, 1), max(last, level)
		}
	}
	for _, t := range dependentsFirst(p.view, targets) {
		p.add(phase, 1, state.VerbRemove, t)
	}
	for _, t := range targets {
		if level, ok := levels[t]; ok {
			p.add(phase, last+1-level, state.VerbRemove, t)
		}
	}
	for _, t := range targets {
		if t.Kind == state.KindGroup {
			p.add(phase, last, state.VerbRemove, t)
		}
	}
}

// dependentsFirst returns the jobs among targets, each before those that start it.
func dependentsFirst(v state.View, targets []state.Target) (out []state.Target) {
	left := map[state.Target]bool{}
	for _, t := range targets {
		left[t] = t.Kind == state.KindJob
	}
	var add func(t state.Target)
	add = func(t state.Target) {
		if !left[t] {
			return
		}
		left[t] = false
		for _, id := range v.Definition(t).Job.Dependencies {
			add(jobTarget(id))
		}
		out = append(out, t)
	}
	for _, t := range targets {
		add(t)
	}
	slices.Reverse(out)
	return out
}

func (p *planner) add(phase, level int, verb state.Verb, t state.Target) {
	now := p.view.Definition(t)
	a := state.GroupAction{Verb: verb, Target: t, Seen: now.Version()}
	switch verb {
	case state.VerbPut:
		a.Put, a.Change = p.wanted[t], p.changes[t]
	case state.VerbRemove:
		a.Change = dcos.ActionStop
	}
	if app := cmp.Or(a.Put.App, now.App); app != nil {
		a.Pod = app.Pod != nil
	}
	p.actions = append(p.actions, placed{phase, level, a})
}

// number sorts the actions into steps.
func (p *planner) number() {
	order := func(a, b placed) int { return cmp.Or(cmp.Compare(a.phase, b.phase), cmp.Compare(a.level, b.level)) }
	slices.SortStableFunc(p.actions, order)
	var step uint32
	for i, a := range p.actions {
		if i == 0 || order(p.actions[i-1], a) != 0 {
			step++
		}
		a.Step = step
		p.plan.Start.Actions = append(p.plan.Start.Actions, a.GroupAction)
	}
}
