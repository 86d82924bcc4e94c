package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// Secrets and packages have documents only here.

// Package is the document of an installed package.
type Package struct {
	ID   dcos.AppID `json:"id"`
	Name string     `json:"package"`
	// Version is "" for the one that is installed, or else for the newest.
	Version      string          `json:"version,omitempty"`
	Options      json.RawMessage `json:"options,omitempty"`
	Dependencies []dcos.AppID    `json:"dependencies,omitempty"`
	// Like is a service from which a restored one takes its release and its secret options.
	Like dcos.AppID `json:"-"`
}

// fields decodes each field of a document into the target with its name. It reports all that are
// unknown or of another type, and whether there were none.
func (p *planner) fields(at place, doc []byte, into map[string]any) bool {
	var given map[string]json.RawMessage
	if err := json.Unmarshal(doc, &given); err != nil {
		p.problem(at, "expected an object")
		return false
	}
	before := len(p.problems) + p.more
	for _, key := range slices.Sorted(maps.Keys(given)) {
		field := at.field(fmt.Sprintf("/%.64s", key))
		switch near := input.Nearest(key, slices.Sorted(maps.Keys(into))); {
		case into[key] != nil:
			if err := json.Unmarshal(given[key], into[key]); err != nil {
				p.problem(field, "%s", strings.TrimPrefix(input.Explain(given[key], err), "the document: "))
			}
		case key == "value":
			p.problem(field, "values never stand in files: use `dcos secret set`, or generate: true")
		case near != "":
			p.problem(field, "unknown field, did you mean %q?", near)
		default:
			p.problem(field, "unknown field")
		}
	}
	return len(p.problems)+p.more == before
}

func secretTarget(id dcos.SecretID) state.Target {
	return state.Target{Kind: state.KindSecret, ID: dcos.AppID(id)}
}

// noSecret says what to do about a secret that does not exist.
func (p *planner) noSecret(id dcos.SecretID) string {
	if _, removed := p.view.KeptSecret(id); removed {
		return fmt.Sprintf("secret %s was removed: bring it back with `dcos secret restore %[1]s`, or give it a new value with `dcos secret set %[1]s`", id)
	}
	return fmt.Sprintf("secret %s does not exist: set it with `dcos secret set %[1]s`, or have it made by a document with kind: secret and generate: true", id)
}

func (p *planner) readSecret(at place, doc []byte) {
	var name string
	var generate bool
	var length int
	valid := p.fields(at, doc, map[string]any{"id": &name, "generate": &generate, "length": &length})
	id, err := dcos.ParseSecretID(name)
	if err != nil {
		p.fail(at.field("/id"), err)
		return
	}
	if !p.view.Sees(dcos.AppID(id)) {
		if err := p.MayKnow(id); err != nil {
			p.fail(at, err)
			return
		}
	}
	t := &thing{at: at, kind: manifest.Secret, target: secretTarget(id), action: client.ApplyUnchanged}
	if !p.add(t) || !valid {
		return
	}
	value, given := p.request.Values[string(id)]
	_, exists := p.view.Secret(id)
	_, kept := p.view.KeptSecret(id)
	switch {
	case given && generate:
		p.problem(at.field("/generate"), "the request has a value for %s too", id)
	case length != 0 && !generate:
		p.problem(at.field("/length"), "needs generate: true")
	case given:
		p.setSecret(t, exists, value)
	case exists:
	case generate && (!kept || p.request.ExpireSeconds > 0): // data may be locked with a value that was removed, unless it expired
		c, err := secret.Generate(p.Keys, id, length, p.Random)
		p.addSecret(t, client.ApplyCreate, c, err)
	default:
		p.refuse(at.field("/id"), problem.Undefined, p.noSecret(id))
	}
}

func (p *planner) setSecret(t *thing, exists bool, value []byte) {
	id := dcos.SecretID(t.target.ID)
	// Even "unchanged" tells something about the value.
	if err := p.MaySet(id); err != nil {
		p.fail(t.at, err)
		return
	}
	if same, compared := p.Holds(p.view, id, value); same {
		return
	} else if !compared {
		p.warn(t.at, fmt.Sprintf("secret %s counts as changed, whatever its value: it has been compared with too many others since it was set", id))
	}
	c, err := secret.Set(p.Keys, id, value, p.Random)
	if exists {
		c.Mode = state.PutUpdate
		p.addSecret(t, client.ApplyUpdate, c, cmp.Or(err, secret.CheckUse(p.view, id, value)))
		return
	}
	c.Mode = state.PutCreate
	p.addSecret(t, client.ApplyCreate, c, cmp.Or(err, secret.CheckUse(p.view, id, value)))
}

func (p *planner) addSecret(t *thing, action string, c state.SetSecret, err error) {
	if err == nil {
		err = p.MaySet(c.ID)
	}
	if err != nil {
		p.fail(t.at, err)
		return
	}
	t.action, p.secrets = action, append(p.secrets, c)
}

// settleSecrets lets the rest of the plan see the secrets as they will be.
func (p *planner) settleSecrets() {
	for _, id := range slices.Sorted(maps.Keys(p.request.Values)) {
		if p.byID[secretTarget(dcos.SecretID(id))] == nil {
			p.problem(nowhere, "there is a value for %.200q, but no document of the kind secret with this id", id)
		}
	}
	if len(p.secrets) == 0 {
		return
	}
	var res state.Result
	if p.view, res, _ = p.view.Try(p.Now, p.secrets...); res.Err() != nil {
		p.fail(nowhere, res.Err())
	}
}

// resolve returns the id that a text names from within a group. It does not check it.
func resolve(group dcos.AppID, text string) dcos.AppID {
	if strings.HasPrefix(text, "/") {
		group = state.RootGroup
	}
	return dcos.AppID(path.Join(string(group), text))
}

func (p *planner) readPackage(at place, o *outline, doc []byte) {
	var want Package
	var options map[string]json.RawMessage
	valid := p.fields(at, doc, map[string]any{
		"id": &want.ID, "package": &want.Name, "version": &want.Version, "options": &options, "dependencies": &want.Dependencies,
	})
	id, err := dcos.ParseAppID(o.ID)
	if err != nil {
		p.fail(at.field("/id"), err)
		return
	}
	if want.ID = id; len(options) > 0 {
		want.Options, _ = json.Marshal(options) // it was just decoded
	}
	for i, other := range want.Dependencies {
		want.Dependencies[i] = resolve(dcos.AppID(path.Dir(string(id))), string(other))
	}
	t := &thing{at: at, kind: manifest.Package, target: appTarget(id), def: placeholder(appTarget(id)), needs: want.Dependencies}
	if valid && want.Name == "" {
		p.problem(at.field("/package"), "must be given: `dcos package search` lists the packages")
	} else if valid {
		valid = p.define(t, want)
	}
	if p.add(t) && valid && want.Name != "" {
		p.check(t)
	}
}

// define gives a package its definition, and reports whether it has one.
func (p *planner) define(t *thing, want Package) bool {
	def, warnings, err := p.Package(p.view, want)
	if err != nil {
		p.fail(t.at, err)
		return false
	}
	if def.App != nil && !slices.Equal(def.App.Dependencies, want.Dependencies) {
		a := *def.App
		a.Dependencies, def.App = want.Dependencies, &a
	}
	t.def, t.target = def, def.Target()
	p.warn(t.at, warnings...)
	return true
}
