package app

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxDependencies bounds those of one app, pod or group.
const maxDependencies = 100

// Group is a group as a document in Marathon's JSON gives it. What is nil was not given, and stays
// as it is.
type Group struct {
	ID dcos.AppID
	// At is its place in the document, like "/groups(0)"; "" at the top. Its apps are at At/apps(n).
	At           string
	Apps         []dcos.App
	Groups       []*Group
	Dependencies []dcos.AppID
	EnforceRole  *bool
	// ScaleBy and Version are only set at the top. They ask for something else than a definition.
	ScaleBy *float64
	Version dcos.Version
}

// Defines reports whether the document gives any part of a definition.
func (g *Group) Defines() bool {
	return g.Apps != nil || g.Groups != nil || g.Dependencies != nil || g.EnforceRole != nil
}

// All returns the group and all groups below it, each before its own.
func (g *Group) All() []*Group {
	all := []*Group{g}
	for _, below := range g.Groups {
		all = append(all, below.All()...)
	}
	return all
}

// Settings returns the row of the group: what the document gives, on top of what is stored.
func (g *Group) Settings(v state.View) *state.Group {
	out := state.Group{ID: g.ID}
	if stored, ok := v.Group(g.ID); ok {
		out = *stored
	}
	if g.Dependencies != nil {
		out.Dependencies = g.Dependencies
	}
	if g.EnforceRole != nil {
		out.EnforceRole = *g.EnforceRole
	}
	return &out
}

var groupFields = []string{"apps", "dependencies", "enforceRole", "groups", "id", "pods", "scaleBy", "version"}

// groupReader reads the document of a group.
type groupReader struct {
	draft
	view state.View
	seen map[dcos.AppID]string // where each id was given
}

// ParseGroup parses a group in Marathon's JSON with all its apps and groups, which are complete
// definitions. Its id is resolved against base, and is base if the document has none. The apps are
// read as replacements of those in v. It returns the same errors as Parse.
func (r *Reading) ParseGroup(v state.View, base dcos.AppID, doc []byte) (*Group, error) {
	return r.parseGroup(v, base, doc, func(d *groupReader, id any) dcos.AppID { return d.resolve("/id", base, id) })
}

// ParseGroupAt is ParseGroup for the group with an id, which the document must not contradict.
func (r *Reading) ParseGroupAt(v state.View, id dcos.AppID, doc []byte) (*Group, error) {
	return r.parseGroup(v, id, doc, func(d *groupReader, given any) dcos.AppID {
		if named := d.resolve("/id", state.RootGroup, given); named != id && named != "" && given != path.Base(string(id)) && given != "" {
			d.rule("/id", "got %s, expected %s or no id", named, id)
		}
		return id
	})
}

func (r *Reading) parseGroup(v state.View, base dcos.AppID, doc []byte, idOf func(*groupReader, any) dcos.AppID) (*Group, error) {
	o, err := readObject(doc, r.Strict)
	if err != nil {
		return nil, err
	}
	d := &groupReader{draft: draft{how: r, fields: &fields{}}, view: v, seen: map[dcos.AppID]string{}}
	g := &Group{ID: base}
	if given := o.values["id"]; given != nil {
		g.ID = idOf(d, given)
	}
	if given := o.values["scaleBy"]; given != nil {
		factor, _ := d.number("/scaleBy", given, 0, maxInstances)
		g.ScaleBy = &factor
	}
	if given := o.values["version"]; given != nil {
		if text, ok := d.text("/version", given); ok {
			if g.Version, err = dcos.ParseTime(text); err != nil {
				return nil, err
			}
		}
	}
	if g.ID != "" {
		d.group(g, o)
	}
	if err := d.err(); err != nil {
		return nil, err
	}
	for _, text := range d.warnings {
		r.Warnings = append(r.Warnings, string(g.ID)+": "+text)
	}
	return g, nil
}

// resolve returns the id that a value names from within a group, or "".
func (f *form) resolve(at string, group dcos.AppID, v any) dcos.AppID {
	text, ok := f.text(at, v)
	if !ok {
		return ""
	}
	if !strings.HasPrefix(text, "/") {
		text = strings.TrimSuffix(string(group), "/") + "/" + text
	}
	if strings.Trim(text, "/") == "" {
		return state.RootGroup
	}
	id, err := dcos.ParseAppID(text)
	if err != nil {
		f.rule(at, "%s", problem.Words(err, dcos.ErrInvalid))
	}
	return id
}

// dependencyList reads dependencies that may be relative to a group. The result is not nil.
func (f *form) dependencyList(at string, group dcos.AppID, v any) []dcos.AppID {
	out, list := []dcos.AppID{}, f.list(at, v)
	if len(list) > maxDependencies {
		f.rule(at, "got %d dependencies, expected %d or less: depend on a group", len(list), maxDependencies)
		return out
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", at, i)
		switch id := f.resolve(at, group, e); {
		case id == state.RootGroup:
			f.rule(at, "names the root, which would be a cyclic dependency")
		case id != "" && !slices.Contains(out, id):
			out = append(out, id)
		}
	}
	return out
}

// settleDependencies reads the dependencies of an app or a pod, once it has its id.
func (d *draft) settleDependencies(o *object) {
	given := o.values["dependencies"]
	switch {
	case given == nil:
	case d.how.NoEdges && !isEmpty(given): // earlier releases took the field
		d.noEffect("/dependencies", "it needs `dcos upgrade finish`")
	default:
		group := dcos.AppID(path.Dir(path.Join("/", string(d.app.ID))))
		if d.app.Dependencies = d.dependencyList("/dependencies", group, given); len(d.app.Dependencies) == 0 {
			d.app.Dependencies = nil
		}
	}
}

func renderDependencies(ids []dcos.AppID) (out []string) {
	for _, id := range ids {
		out = append(out, string(id))
	}
	return out
}

func (d *groupReader) group(g *Group, o *object) {
	if v, at := o.values["enforceRole"], g.At+"/enforceRole"; v != nil { // first, since it applies to the apps
		d.enforceRole(at, g, d.flag(at, v))
	}
	for _, key := range o.keys {
		v, at := o.values[key], g.At+"/"+key
		if v == nil {
			continue
		}
		switch key {
		case "enforceRole":
		case "id", "version": // clients send back the versions that they have read
		case "apps":
			g.Apps = []dcos.App{}
			d.children(at, g.ID, v, func(at string, id dcos.AppID, o *object) { g.Apps = append(g.Apps, d.member(at, id, o)) })
		case "groups":
			g.Groups = []*Group{}
			d.children(at, g.ID, v, func(at string, id dcos.AppID, o *object) {
				g.Groups = append(g.Groups, &Group{ID: id, At: at})
				d.group(g.Groups[len(g.Groups)-1], o)
			})
		case "dependencies":
			g.Dependencies = d.dependencyList(at, g.ID, v)
		case "pods":
			idle("a group's definition holds no pods; those in the group stay")(&d.draft, at, v)
		case "scaleBy":
			if g.At != "" {
				d.rule(at, "may only be given at the top of the document")
			}
		default:
			d.unknown(at, key, v, groupFields)
		}
	}
}

func (d *groupReader) enforceRole(at string, g *Group, enforce bool) {
	switch g.EnforceRole = &enforce; {
	case g.ID != state.RootGroup && path.Dir(string(g.ID)) == "/":
		d.how.Enforce(g.ID, enforce)
	case enforce:
		d.rule(at, "may only be set for a group at the top level, which %s is not", g.ID)
	}
}

// children calls read for each element of a list that has a new id within a group.
func (d *groupReader) children(at string, group dcos.AppID, v any, read func(at string, id dcos.AppID, o *object)) {
	for i, e := range d.list(at, v) {
		at := fmt.Sprintf("%s(%d)", at, i)
		o, ok := d.object(at, e)
		if !ok || len(d.broken)+len(d.wrong) >= maxFaults {
			continue
		}
		if o.values["id"] == nil {
			d.schema(at+"/id", "error.path.missing")
			continue
		}
		switch id := d.resolve(at+"/id", group, o.values["id"]); {
		case id == "":
		case id == group || !state.Within(id, group):
			d.rule(at+"/id", "got %s, expected an id within the group %s", id, group)
		case d.seen[id] != "":
			d.rule(at+"/id", "must be unique, but %s is at %s too", id, d.seen[id])
		case len(d.seen) >= state.MaxGroupActions:
			d.rule(at, "is one too many: expected at most %d apps and groups", state.MaxGroupActions)
		default:
			d.seen[id] = at
			read(at, id, o)
		}
	}
}

// member reads an app of the group.
func (d *groupReader) member(at string, id dcos.AppID, o *object) dcos.App {
	stored := d.view.Definition(state.Target{Kind: state.KindApp, ID: id}).App
	one := &draft{how: d.how, app: defaults()}
	one.normalise("", "", o)
	a, err := one.complete(id, o, stored)
	if fields := new(dcos.InvalidFields); errors.As(err, &fields) {
		for _, f := range fields.Fields {
			if fields.Parse {
				d.coded(at+f.Path, f.Code, "%s", f.Rule)
			} else {
				d.rule(at+f.Path, "%s", f.Rule)
			}
		}
	}
	return a
}
