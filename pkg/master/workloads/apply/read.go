package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// thing is what a document, or a part of a group's, defines.
type thing struct {
	at     place
	kind   manifest.Kind
	target state.Target
	// def is a placeholder if the definition is not valid, and empty for a secret.
	def   state.Definition
	needs []dcos.AppID // the dependencies of a service
	// action is what happens to a secret.
	action string
	note   string // for its difference
}

// outline is the part of a document that counts before it is parsed, and that parsers fill in
// with defaults.
type outline struct {
	ID          string
	EnforceRole *bool
	Instances   any
	Scaling     struct{ Instances any }
	Apps        []outline
	Groups      []outline
}

// read reads all documents. Secrets come first, because the others use them.
func (p *planner) read() {
	for i, doc := range p.request.Documents {
		if doc.Kind == string(manifest.Secret) && len(doc.Definition) <= maxDefinition {
			p.readSecret(place{document: i}, doc.Definition)
		}
	}
	p.settleSecrets()
	reading := p.enforcing()
	for i, doc := range p.request.Documents {
		at := place{document: i}
		if len(doc.Definition) > maxDefinition {
			p.problem(at, "the definition has more than %d MiB: split it", maxDefinition>>20)
			continue
		}
		var o outline
		_ = json.Unmarshal(doc.Definition, &o) // the parsers report mistakes
		how := reading
		switch kind := manifest.Kind(doc.Kind); kind {
		case manifest.Secret:
		case manifest.App, manifest.Pod:
			p.readApp(at, kind, &how, &o, doc.Definition)
		case manifest.Group:
			p.readGroup(at, &how, &o, doc.Definition)
		case manifest.Job:
			p.readJob(at, &how, &o, doc.Definition)
		case manifest.Package:
			p.readPackage(at, &o, doc.Definition)
		default:
			p.problem(at, "got the kind %.40q, expected app, pod, group, job, package or secret", kind)
		}
		p.warn(at, how.Warnings...)
	}
	p.reportMissing()
}

// enforcing returns how documents are read: the role that one of them enforces applies to all
// others, whatever their order.
func (p *planner) enforcing() app.Reading {
	how := p.Reading
	for _, doc := range p.request.Documents {
		var o outline
		if doc.Kind != string(manifest.Group) || len(doc.Definition) > maxDefinition {
			continue
		}
		_ = json.Unmarshal(doc.Definition, &o) // the parser reports mistakes
		tops := []outline{o}
		if resolve(state.RootGroup, o.ID) == state.RootGroup {
			tops = o.Groups
		}
		for _, g := range tops {
			if g.EnforceRole != nil {
				how.Enforce(resolve(state.RootGroup, g.ID), *g.EnforceRole)
			}
		}
	}
	return how
}

// add adds a thing, and reports whether it is the first with its id.
func (p *planner) add(t *thing) bool {
	ids := []state.Target{t.target}
	if kind := t.target.Kind; kind != state.KindJob && kind != state.KindSecret {
		ids = []state.Target{appTarget(t.target.ID), {Kind: state.KindService, ID: t.target.ID}, {Kind: state.KindGroup, ID: t.target.ID}}
	}
	for _, id := range ids {
		if first := p.byID[id]; first != nil {
			origin := cmp.Or(p.request.Documents[first.at.document].Origin, fmt.Sprintf("document %d", first.at.document))
			p.problem(t.at.field("/id"), "%s is defined in %.500s too: remove one of the two, or give it another id", t.target.ID, origin)
			return false
		}
	}
	p.things, p.byID[t.target] = append(p.things, t), t
	return true
}

func appTarget(id dcos.AppID) state.Target { return state.Target{Kind: state.KindApp, ID: id} }

// addBroken adds what an invalid document means to define, so that references to it hold.
func (p *planner) addBroken(at place, kind manifest.Kind, t state.Target, err error) {
	if p.fail(at, err); t.ID != "" && t.ID != state.RootGroup {
		p.add(&thing{at: at, kind: kind, target: t, def: placeholder(t)})
	}
}

// placeholder returns a definition that has nothing but its id.
func placeholder(t state.Target) state.Definition {
	switch t.Kind {
	case state.KindJob:
		return state.Definition{Job: &dcos.Job{ID: t.Job()}}
	case state.KindService:
		return state.Definition{Service: &dcos.ServiceConfig{Service: t.ID}}
	case state.KindGroup:
		return state.Definition{Group: &state.Group{ID: t.ID}}
	}
	return state.Definition{App: &dcos.App{ID: t.ID}}
}

func (p *planner) readApp(at place, kind manifest.Kind, how *app.Reading, o *outline, doc []byte) {
	id, _ := dcos.ParseAppID(o.ID) // the parser reports it
	how.Stored = p.view.Definition(appTarget(id)).App
	parse := how.ParsePod
	if kind == manifest.App {
		parse = func(doc []byte) (dcos.App, error) { return how.Parse("", doc) }
	}
	a, err := parse(doc)
	if err != nil {
		p.addBroken(at, kind, appTarget(id), err)
		return
	}
	p.addApp(at, kind, &a, o)
}

// addApp adds an app or a pod. It keeps its number of instances unless its document gives one.
func (p *planner) addApp(at place, kind manifest.Kind, a *dcos.App, o *outline) {
	t := &thing{at: at, kind: kind, target: appTarget(a.ID), def: state.Definition{App: a}}
	if !p.add(t) {
		return
	}
	now := p.view.Definition(t.target)
	if now.Package != nil {
		p.problem(at.field("/id"), "%s is installed from the package %s: describe it with kind: package, or take another id", a.ID, now.Package.Name)
	}
	switch stored := now.App; {
	case stored == nil:
	case a.Autoscale != nil:
		p.keepScale(at, a, stored)
	case !stored.Asleep():
		counted := o.Instances != nil || o.Scaling.Instances != nil
		if a.EveryNode && stored.EveryNode && min(a.Instances, stored.Instances) > 0 || !counted && !stored.EveryNode {
			a.Instances = min(stored.Instances, app.MostInstances(a))
		}
		if !counted && a.Instances == 0 {
			p.warn(at, fmt.Sprintf("%s is stopped, and stays so because its file gives no instances; to start it: dcos scale %[1]s 1", a.ID))
		}
	}
	p.limitPrivileges(at, a, a.Labels)
	p.noteTags(t)
	p.deferLabels(t, now.App)
	p.checkSecrets(at, a)
	p.check(t)
}

// limitPrivileges lets the service of a compose file run without what it is not granted. Many files ask
// for more than they need.
func (p *planner) limitPrivileges(at place, a *dcos.App, labels map[string]string) {
	if labels[traffic.LabelCompose] != "" {
		p.warn(at, app.DropPrivileges(a, p.Privileges)...)
	}
}

// keepScale leaves the number of instances to the leader, even if the file was saved from the
// cluster, with the number that the app had then.
func (p *planner) keepScale(at place, a, stored *dcos.App) {
	switch {
	case a.Scaled() && stored.Scaled():
		a.Autoscale.ByHand = false
		a.KeepScale(stored)
	case !a.Scaled() && !a.Autoscale.ByHand:
		p.warn(at, fmt.Sprintf("%s is suspended, and stays so because its file gives no instances; to start it: dcos scale %[1]s %d", a.ID, max(a.Autoscale.Min, 1)))
	}
}

// check reports what stands against a definition that changes.
func (p *planner) check(t *thing) {
	if _, differs := p.view.ChangeBy(t.def); !differs {
		return
	}
	warnings, err := p.Check(p.view, t.def)
	if t.def.Package != nil && err == nil {
		err = p.MayChangePackage(t.target.ID)
	}
	if a := t.def.App; a != nil && err == nil {
		err = app.CheckVolumes(p.view, a)
		warnings = append(warnings, app.Warnings(p.view, a)...)
	}
	if err != nil {
		p.fail(t.at, err)
	}
	p.warn(t.at, warnings...)
}

// checkSecrets notes the secrets that a task needs and that neither exist nor are being made.
func (p *planner) checkSecrets(at place, a *dcos.App) {
	missing := p.view.MissingSecrets(a)
	if len(missing) == 0 {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(a.Secrets)) {
		if id := a.Secrets[key].ID(); slices.Contains(missing, id) && p.byID[secretTarget(id)] == nil {
			p.missing = append(p.missing, missingSecret{at.field("/secrets/" + key), id})
		}
	}
}

// missingSecret is a place that names a secret which does not exist yet.
type missingSecret struct {
	at place
	id dcos.SecretID
}

// reportMissing reports the missing secrets that no service among the documents provides.
func (p *planner) reportMissing() {
	provided := map[dcos.SecretID]bool{}
	for _, t := range p.things {
		if c := t.def.Service; c != nil {
			for id := range c.OwnSecrets() {
				provided[id] = true
			}
		}
	}
	for _, m := range p.missing {
		if !provided[m.id] {
			p.refuse(m.at, problem.Undefined, p.noSecret(m.id))
		}
	}
}

func (p *planner) readGroup(at place, how *app.Reading, o *outline, doc []byte) {
	g, err := how.ParseGroup(p.view, state.RootGroup, doc)
	switch {
	case err != nil:
		p.fail(at, err)
		p.addBrokenGroup(at, state.RootGroup, o)
	case g.ScaleBy != nil:
		p.problem(at.field("/scaleBy"), "is a command, not a part of a definition: use `dcos marathon group scale`")
	default:
		p.addGroup(at, g, o)
	}
}

// addGroup adds a group with all that is in it. What its document leaves out is taken away.
func (p *planner) addGroup(top place, g *app.Group, o *outline) {
	at := top.field(g.At)
	if g.ID != state.RootGroup {
		settings := g.Settings(p.view)
		settings.Dependencies = append([]dcos.AppID(nil), g.Dependencies...)
		p.add(&thing{at: at, kind: manifest.Group, target: state.Target{Kind: state.KindGroup, ID: g.ID}, def: state.Definition{Group: settings}})
	} else if len(g.Dependencies) > 0 {
		p.problem(at.field("/dependencies"), "needs a group with an id")
	}
	for i := range min(len(g.Apps), len(o.Apps)) {
		p.addApp(at.field(fmt.Sprintf("/apps/%d", i)), manifest.App, &g.Apps[i], &o.Apps[i])
	}
	for i := range min(len(g.Groups), len(o.Groups)) {
		p.addGroup(top, g.Groups[i], &o.Groups[i])
	}
}

// addBrokenGroup is addBroken for the apps of a group that lies in another.
func (p *planner) addBrokenGroup(at place, in dcos.AppID, o *outline) {
	id := resolve(in, o.ID)
	for _, a := range o.Apps {
		if t := appTarget(resolve(id, a.ID)); t.ID.Check() == nil && p.byID[t] == nil {
			p.add(&thing{at: at, kind: manifest.App, target: t, def: placeholder(t)})
		}
	}
	for i := range o.Groups {
		p.addBrokenGroup(at, id, &o.Groups[i])
	}
}

func (p *planner) readJob(at place, how *app.Reading, o *outline, doc []byte) {
	job, err := how.ParseJob("", doc)
	if err != nil {
		t := state.Target{Kind: state.KindJob}
		if id, err := dcos.ParseJobID(o.ID); err == nil {
			t.ID = id.Path()
		}
		p.addBroken(at, manifest.Job, t, err)
		return
	}
	t := &thing{at: at, kind: manifest.Job, def: state.Definition{Job: &job}}
	if t.target = t.def.Target(); p.add(t) {
		p.limitPrivileges(at, &job.Work.Task, job.Labels)
		p.noteTags(t)
		p.checkSecrets(at.field("/run"), &job.Work.Task)
		p.check(t)
	}
}

// blamed returns the field that has most likely caused an error of the planner or of the state.
func (t *thing) blamed(err error) string {
	why, job := problem.Of(err), t.def.Job
	cycle, _ := errors.AsType[group.Cycle](err)
	names := func(ids []dcos.AppID) bool {
		return slices.ContainsFunc(ids, func(id dcos.AppID) bool {
			return string(id) == why.Subject || slices.ContainsFunc(cycle, func(member state.Target) bool { return member.ID == id })
		})
	}
	switch {
	case job != nil && names(job.After):
		return "/after"
	case job != nil && names(job.Before):
		return "/before"
	case why.Kind == problem.Cycle, why.Kind == problem.Undefined:
		return "/dependencies"
	case errors.As(err, new(state.ErrTaken)):
		return "/routes"
	}
	return ""
}
