package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// Cycle is the error of things that wait for each other. Each waits for the next one, and the last
// for the first. It wraps dcos.ErrInvalid.
type Cycle []state.Target

// maxNamed is how many members of a cycle its text names.
const maxNamed = 20

// Error names the members.
func (c Cycle) Error() string { return c.Unwrap().Error() }

// Unwrap returns an error with the reason.
func (c Cycle) Unwrap() error {
	var ids []string
	for _, t := range c[:min(len(c), maxNamed)] {
		ids = append(ids, string(t.ID))
	}
	if len(c) > maxNamed {
		ids = append(ids, "...")
	}
	return problem.Reason{Kind: problem.Cycle, What: fmt.Sprintf("cyclic dependencies: %s -> %s", strings.Join(ids, " -> "), c[0].ID), Cure: "remove one of them"}.Invalid()
}

// graph tells what waits for what, once the wanted definitions have replaced the stored ones. It
// reads from the state only what a visit reaches. A group is a node of its own, so that a
// dependency between two large groups is one edge.
type graph struct {
	view    state.View
	wanted  map[state.Target]state.Definition
	changes map[state.Target]dcos.Action // the wanted ones that differ
	removed map[state.Target]bool
	needs   map[dcos.AppID][]dcos.AppID
	steps   []*dcos.Job // the jobs that are steps of deployments
	runs    map[state.Target]bool
	// awaits asks for an action for each visited dependency that is unchanged and not up, early for
	// the removal of apps whose routes or host ports are needed.
	awaits, early bool

	levels map[state.Target]int // after how many steps a visited node is up; visiting while it is on the path
	path   []state.Target
	below  map[dcos.AppID][]state.Target // see members
	found  []found
}

// found is an action that a visit has found to be needed.
type found struct {
	level  int
	verb   state.Verb
	target state.Target
}

const visiting = -1

func newGraph(v state.View) *graph {
	return &graph{
		view: v, wanted: map[state.Target]state.Definition{}, changes: map[state.Target]dcos.Action{}, removed: map[state.Target]bool{},
		runs: map[state.Target]bool{}, levels: map[state.Target]int{}, below: map[dcos.AppID][]state.Target{},
	}
}

func sorted[T any](m map[state.Target]T) []state.Target {
	return slices.SortedFunc(maps.Keys(m), compare)
}

func compare(a, b state.Target) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Kind, b.Kind))
}

func appTarget(id dcos.AppID) state.Target { return state.Target{Kind: state.KindApp, ID: id} }

func groupTarget(id dcos.AppID) state.Target { return state.Target{Kind: state.KindGroup, ID: id} }

func jobTarget(id dcos.JobID) state.Target { return state.Target{Kind: state.KindJob, ID: id.Path()} }

// definition returns what a target will be; nothing if it will not exist.
func (g *graph) definition(t state.Target) state.Definition {
	if d, ok := g.wanted[t]; ok || g.removed[t] {
		return d
	}
	return g.view.Definition(t)
}

// jobs returns the jobs that will exist, in the order of their paths.
func (g *graph) jobs() (out []*dcos.Job) {
	all := map[state.Target]*dcos.Job{}
	for job := range g.view.Jobs() {
		all[jobTarget(job.ID)] = job
	}
	for t, d := range g.wanted {
		if d.Job != nil {
			all[t] = d.Job
		}
	}
	for _, t := range sorted(all) {
		if !g.removed[t] {
			out = append(out, all[t])
		}
	}
	return out
}

// resolve returns what an id among dependencies stands for.
func (g *graph) resolve(id dcos.AppID) (state.Target, bool) {
	for _, kind := range []state.Kind{state.KindApp, state.KindService, state.KindGroup, state.KindJob} {
		t := state.Target{Kind: kind, ID: id}
		if g.definition(t).Target() == t || kind == state.KindGroup && len(g.members(id)) > 0 {
			return t, true
		}
	}
	return state.Target{}, false
}

// members returns the apps, pods and services that will be below a group.
func (g *graph) members(group dcos.AppID) []state.Target {
	if known, ok := g.below[group]; ok {
		return known
	}
	all := map[state.Target]bool{}
	for row := range g.view.AppsBelow(group) {
		all[appTarget(row.App.ID)] = true
	}
	for s := range g.view.Services() {
		all[state.Target{Kind: state.KindService, ID: s.ID}] = true
	}
	for t := range g.wanted {
		if (t.Kind == state.KindApp || t.Kind == state.KindService) && state.Within(t.ID, group) {
			all[t] = true
		}
	}
	maps.DeleteFunc(all, func(t state.Target, _ bool) bool { return g.removed[t] || !state.Within(t.ID, group) })
	g.below[group] = sorted(all)
	return g.below[group]
}

// declared returns the ids that the definition of a target says it waits for.
func (g *graph) declared(t state.Target) []dcos.AppID {
	switch d := g.definition(t); {
	case d.App != nil:
		return d.App.Dependencies
	case d.Job != nil:
		return d.Job.After
	case d.Group != nil:
		return d.Group.Dependencies
	}
	return g.needs[t.ID]
}

// precedes reports whether a job runs before an app changes. A group in its Before does not include
// what it has to wait for.
func precedes(job *dcos.Job, id dcos.AppID) bool {
	return slices.Contains(job.Before, id) || anyContains(job.Before, id) && !anyContains(job.After, id)
}

func anyContains(groups []dcos.AppID, id dcos.AppID) bool {
	return slices.ContainsFunc(groups, func(group dcos.AppID) bool { return state.Within(id, group) })
}

// waitsFor returns the nodes that must be up before a target's turn.
func (g *graph) waitsFor(t state.Target) (out []state.Target) {
	if t.Kind == state.KindGroup {
		return g.members(t.ID)
	}
	ids := slices.Clone(g.declared(t))
	for group := t.ID; group != state.RootGroup; {
		group = parent(group)
		if settings := g.definition(groupTarget(group)).Group; settings != nil {
			ids = append(ids, settings.Dependencies...)
		}
	}
	for _, id := range ids {
		if other, ok := g.resolve(id); ok {
			out = append(out, other)
		}
	}
	for _, job := range g.steps {
		if t.Kind != state.KindJob && precedes(job, t.ID) || t.Kind == state.KindJob && slices.Contains(job.Before, t.ID) {
			out = append(out, jobTarget(job.ID))
		}
	}
	return slices.Concat(out, g.routeHolders(t), g.portHolders(t))
}

// portHolders returns the apps that this plan removes and whose host ports or shared volumes a target newly wants.
func (g *graph) portHolders(t state.Target) (out []state.Target) {
	app := g.wanted[t].App
	if app == nil || !g.early || SharedPort(app, app) == 0 && app.Keeper() == "" {
		return nil
	}
	for _, other := range sorted(g.removed) {
		holder, now := g.view.Definition(other).App, g.view.Definition(t).App
		if SharedPort(app, holder) != 0 && SharedPort(now, holder) == 0 || now == nil && WriteTogether(app, holder) {
			out = append(out, other)
		}
	}
	return out
}

// WriteTogether reports whether two apps write to the same shared volume, as a database and its
// renamed successor must not. Either may be nil.
func WriteTogether(a, b *dcos.App) bool {
	return a != nil && b != nil && b.Instances > 0 && slices.ContainsFunc(a.VolumeMounts(), func(m dcos.VolumeMount) bool {
		return m.From != nil && !m.ReadOnly && slices.ContainsFunc(b.VolumeMounts(), func(o dcos.VolumeMount) bool {
			return o.From != nil && !o.ReadOnly && *o.From == *m.From
		})
	})
}

// SharedPort returns a host port that the instances of two apps both require, or 0. Either may be nil.
func SharedPort(a, b *dcos.App) uint16 {
	if a == nil || b == nil || a.Instances == 0 || b.Instances == 0 {
		return 0
	}
	for i := range a.Ports {
		for j := 0; a.HostPort(i) != 0 && j < len(b.Ports); j++ {
			if a.HostPort(i) == b.HostPort(j) {
				return a.HostPort(i)
			}
		}
	}
	return 0
}

// routeHolders returns the apps that this plan changes or removes and whose routes a target wants.
func (g *graph) routeHolders(t state.Target) (out []state.Target) {
	app := g.wanted[t].App
	if app == nil {
		return nil
	}
	for _, r := range g.view.NewRoutes(app) {
		for _, c := range g.view.Claimants(r.Group, r.Address()) {
			holder := appTarget(c.App)
			if _, changes := g.changes[holder]; changes && g.levels[holder] != visiting || g.removed[holder] && g.early {
				out = append(out, holder)
			}
		}
	}
	return out
}

// visit returns after how many steps a target is up, and records the actions up to there.
func (g *graph) visit(t state.Target) (level int, err error) {
	switch known, ok := g.levels[t]; {
	case known == visiting:
		return 0, g.cycleAt(t)
	case ok:
		return known, nil
	}
	g.levels[t], g.path = visiting, append(g.path, t)
	defer func() { g.levels[t], g.path = level, g.path[:len(g.path)-1] }()
	if !g.removed[t] {
		for _, other := range g.waitsFor(t) {
			after, err := g.visit(other)
			if err != nil {
				return 0, err
			}
			level = max(level, after)
		}
	}
	if verb := g.verbFor(t); verb != "" {
		level++
		g.found = append(g.found, found{level, verb, t})
	}
	return level, nil
}

// cycleAt returns the error for the path from a target on. It blames something that is wanted.
func (g *graph) cycleAt(t state.Target) error {
	cycle := Cycle(slices.Clone(g.path[slices.Index(g.path, t):]))
	blamed := g.path[0]
	if i := slices.IndexFunc(cycle, func(t state.Target) bool { return g.wanted[t].Target() == t }); i >= 0 {
		blamed = cycle[i]
	}
	return state.ErrAction{Target: blamed, Err: cycle}
}

// verbFor returns the action that takes a step on the way to a target's dependents, or "".
func (g *graph) verbFor(t state.Target) state.Verb {
	switch _, changes := g.changes[t]; {
	case g.runs[t]:
		return state.VerbRun
	case t.Kind == state.KindGroup || t.Kind == state.KindJob:
		return ""
	case g.removed[t]:
		return state.VerbRemove
	case changes:
		return state.VerbPut
	case g.awaits && !Up(g.view, t):
		return state.VerbAwait
	}
	return ""
}

// Up reports whether an app has no deployment and all its instances run and pass their checks, or
// whether a service has reached its configuration.
func Up(v state.View, t state.Target) bool {
	if t.Kind == state.KindService {
		s, ok := v.Service(t.ID)
		return ok && s.Deployed == s.Target
	}
	row, ok := v.App(t.ID)
	_, deploying := v.DeploymentOf(t.ID)
	return ok && !deploying && Running(v, t.ID) >= int(row.App.Instances)
}

// Running counts the instances of an app that run and pass their checks, whatever their version.
func Running(v state.View, id dcos.AppID) (n int) {
	for _, p := range v.Progress(id).Versions {
		n += p.Running
	}
	return n
}

// CheckCycles returns an error if the dependencies of apps that are put one by one form a cycle.
func CheckCycles(v state.View, apps ...*dcos.App) error {
	if !slices.ContainsFunc(apps, func(a *dcos.App) bool { return len(a.Dependencies) > 0 }) {
		return nil
	}
	g := newGraph(v)
	for _, a := range apps {
		g.wanted[appTarget(a.ID)] = state.Definition{App: a}
	}
	for _, a := range apps {
		if row, ok := v.App(a.ID); len(a.Dependencies) == 0 || ok && slices.Equal(row.App.Dependencies, a.Dependencies) {
			continue
		}
		if _, err := g.visit(appTarget(a.ID)); err != nil {
			return err
		}
	}
	return nil
}
