package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// origins is what a request means for the record of what its source has made.
type origins struct {
	record    state.RecordSource
	leftovers []client.Difference
}

func (o *origins) removals() (out []state.Target) {
	for _, m := range o.record.Pruned {
		out = append(out, m.Target)
	}
	return out
}

// command returns the change of the record, if there is one.
func (o *origins) command() (state.RecordSource, bool) {
	return o.record, len(o.record.Made)+len(o.record.Pruned)+len(o.record.Gone)+len(o.record.Renewed) > 0
}

func (p *planner) origins() *origins {
	o, from := &origins{}, p.request.Source
	if from == nil {
		return o
	}
	if p.places == nil {
		p.places = p.ownPlaces()
	}
	o.record.Source = state.Source{Name: from.Name, Place: p.places[0], Environment: from.Environment}
	taken := map[state.Source][]*thing{}
	for _, t := range p.things {
		m, known := p.view.MadeBy(t.target)
		switch exists := present(p.before, t.target); {
		case exists && known && (p.owns(m) || slices.Contains(from.Within, m.Source.Name)):
		case exists && t.target.Kind == state.KindSecret: // many may ask for it, and only one makes it
		default:
			o.record.Made = append(o.record.Made, t.target)
			if exists && known {
				taken[m.Source] = append(taken[m.Source], t)
			}
		}
	}
	p.warnOfTaken(taken)
	for m := range p.view.Origins() {
		switch {
		case p.byID[m.Target] != nil:
		case p.owns(m):
			p.leftOver(o, m)
		case p.request.Prune && p.namesake(m) && len(taken[m.Source]) > 0 && present(p.view, m.Target):
			p.warn(nowhere, fmt.Sprintf("%s is not pruned, since another folder named %q has made it: if that is a copy of this one, remove it by hand, and use --name from now on", m.Target, from.Name))
		}
	}
	p.renew(&o.record, false)
	return o
}

// namesake reports whether a source of the request's name has made a thing in the request's environment.
func (p *planner) namesake(m *state.Made) bool {
	return m.Source.Name == p.request.Source.Name && m.Source.Environment == p.request.Source.Environment
}

func (p *planner) owns(m *state.Made) bool {
	return p.namesake(m) && slices.Contains(p.places, m.Source.Place)
}

// renew gives all that the source keeps the request's lifetime. With coming, that includes what a
// deployment is yet to make.
func (p *planner) renew(record *state.RecordSource, coming bool) {
	if seconds := p.request.ExpireSeconds; seconds > 0 {
		record.Expires = p.Now.Add(time.Duration(seconds) * time.Second)
	}
	for m := range p.view.Origins() {
		if m.Expires != record.Expires && !p.request.Remove && p.owns(m) && (coming || present(p.before, m.Target)) {
			record.Renewed = append(record.Renewed, *m)
		}
	}
	if !coming && slices.ContainsFunc(record.Renewed, func(m state.Made) bool { return m.Expires == 0 && m.Target.Kind != state.KindSecret }) {
		p.warn(nowhere, fmt.Sprintf("the environment %s was permanent, and will now be removed: to keep it, apply it again without --expire", record.Source.Environment))
	}
}

// warnOfTaken warns once for each other source whose things the request takes over.
func (p *planner) warnOfTaken(taken map[state.Source][]*thing) {
	for _, from := range slices.SortedFunc(maps.Keys(taken), func(a, b state.Source) int { return cmp.Compare(a.Name+a.Place, b.Name+b.Place) }) {
		first, name := taken[from][0], strconv.Quote(from.Name)
		if from.Name == p.request.Source.Name {
			name = "another " + name
		}
		what := first.target.String()
		if more := len(taken[from]) - 1; more > 0 {
			what += fmt.Sprintf(" and %d more", more)
		}
		p.warn(first.at, fmt.Sprintf("these files take over %s from %s", what, name))
	}
}

// ownPlaces returns the places under which the request's source is known; first the one to record.
// A folder is checked out in many places, and many folders are called deploy: those are the same
// that share more than half of the smaller one's apps, jobs and services, if no more than half
// of what was made would be left over.
func (p *planner) ownPlaces() []string {
	from := p.request.Source
	counts := func(t state.Target) bool { return t.Kind != state.KindSecret && t.Kind != state.KindGroup }
	defined, made, shared := 0, map[string]int{}, map[string]int{}
	for _, t := range p.things {
		if counts(t.target) {
			defined++
		}
	}
	for m := range p.view.Origins() {
		if p.namesake(m) && counts(m.Target) {
			if made[m.Source.Place]++; p.byID[m.Target] != nil {
				shared[m.Source.Place]++
			}
		}
	}
	var places []string
	for place, n := range shared {
		if 2*n > min(defined, made[place]) && 2*n >= made[place] {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	return append(places, from.Place)
}

func present(v state.View, t state.Target) bool {
	if t.Kind == state.KindSecret {
		_, ok := v.Secret(dcos.SecretID(t.ID))
		return ok
	}
	return v.Definition(t).Target() == t
}

// leftOver decides about a thing that the source has made and no longer has.
func (p *planner) leftOver(o *origins, m *state.Made) {
	t, def := m.Target, p.view.Definition(m.Target)
	d := client.Difference{Kind: string(kindOf(t, def)), ID: string(t.ID), Action: client.ApplyKeep}
	_, _, coming := p.view.HeldBy(t)
	switch exists := present(p.view, t); {
	case !exists && !coming:
		o.record.Gone = append(o.record.Gone, *m)
		return
	case t.Kind == state.KindSecret:
		d.Note = fmt.Sprintf("to remove it: dcos secret remove %s", t.ID)
	case p.request.Remove && def.Package != nil && p.MayChangePackage(t.ID) != nil:
		p.fail(nowhere, fmt.Errorf("remove package %s: %w", t.ID, p.MayChangePackage(t.ID)))
	case p.request.Remove:
		d.Action, d.Note, o.record.Pruned = client.ApplyDelete, keptVolumes(p.view, t), append(o.record.Pruned, *m)
	case t.Kind == state.KindService || def.Package != nil && def.App.Resident():
		d.Note = "it has data; to remove it: dcos package uninstall" + uninstallArgs(t.ID, def.Package)
	case def.App != nil && def.App.Resident():
		d.Note = fmt.Sprintf("it has data; to remove it: dcos marathon %s remove %s", d.Kind, t.ID)
	case p.request.Prune && def.Package != nil && p.MayChangePackage(t.ID) != nil:
		p.fail(nowhere, fmt.Errorf("remove package %s: %w", t.ID, p.MayChangePackage(t.ID)))
	case p.request.Prune:
		d.Action, o.record.Pruned = client.ApplyDelete, append(o.record.Pruned, *m)
	default:
		d.Action = client.ApplyLeftover
	}
	o.leftovers = append(o.leftovers, d)
}

func uninstallArgs(id dcos.AppID, p *dcos.Package) string {
	args := []string{"", "--app-id", string(id)}
	if p != nil {
		args = slices.Insert(args, 1, p.Name)
	}
	return strings.Join(args, " ")
}
