// Package apply decides what makes a cluster match the documents of an application, and turns
// what a cluster has back into documents.
//
// A plan names all problems of all documents or, if there are none, is one command that does
// everything or nothing. It has no command if nothing differs. It removes only what its source has
// made, and never data. Package group orders the steps; the caller checks permissions.
package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of a request.
const (
	MaxDocuments  = state.MaxGroupActions
	MaxBytes      = 16 << 20
	maxDefinition = 1 << 20
	maxWithin     = 256
	level         = 4 // the feature level that it needs
)

// Env is what a plan needs besides the state.
type Env struct {
	Now     dcos.Time
	Reading app.Reading
	Keys    secret.Keys
	Random  io.Reader
	// Holds is secret.Guesses.Holds.
	Holds func(state.View, dcos.SecretID, []byte) (same, compared bool)
	// ReadsApps and ReadsPackages are where the user may read definitions and options. Elsewhere
	// differences have no values.
	ReadsApps, ReadsPackages dcos.Scope
	// Package returns the definition of a package, with warnings. It returns the stored one if that is
	// as asked for.
	Package func(state.View, Package) (state.Definition, []string, error)
	// Check is asked about each definition that changes. It returns warnings, or why it is not allowed.
	Check func(state.View, state.Definition) ([]string, error)
	// Privileges are those that the master grants.
	Privileges dcos.Privileges
	// DryRun lets documents name images that are yet to be built.
	DryRun bool
	// LookUp, if set, asks registries for tags.
	LookUp func([]*Lookup)
	// MaySet returns an error unless the user may set a secret.
	MaySet func(dcos.SecretID) error
	// MayKnow returns an error unless the user may learn whether a secret outside the view exists.
	MayKnow func(dcos.SecretID) error
	// MayChangePackage returns nil if the user may install, change and remove a package at an id.
	MayChangePackage func(dcos.AppID) error
}

// Plan is the answer to a request, and the way to carry it out.
type Plan struct {
	client.Applied
	// Command is nil if nothing is to be proposed.
	Command state.Command
	// Deploys tells that the Item of Command holds the deployment.
	Deploys bool
}

// planner makes one plan.
type planner struct {
	Env
	remarks
	view    state.View // with the request's secrets, once they are read
	before  state.View
	request *client.Apply
	things  []*thing
	byID    map[state.Target]*thing
	secrets []state.Command
	missing []missingSecret
	tags    []*tagged
	places  []string // see ownPlaces
	// denied is the first error that is not about a document: a lack of permission, or of a master.
	denied error
}

// Make plans a request. Mistakes in its documents are a *dcos.InvalidFields with paths like
// /documents/2/env/HOME.
func Make(v state.View, request *client.Apply, env Env) (*Plan, error) {
	if err := checkRequest(v, request); err != nil {
		return nil, err
	}
	p := &planner{Env: env, view: v, before: v, request: request, byID: map[state.Target]*thing{}}
	p.Reading.Strict = true
	if p.read(); request.Remove {
		if err := p.forgetDocuments(); err != nil {
			return nil, err
		}
	}
	p.guardEnvironments()
	p.keepApart()
	p.release()
	origins := p.origins()
	p.checkShortNames(origins.removals())
	steps := p.order(origins.removals())
	if p.denied != nil {
		return nil, p.denied
	}
	if err := p.err(); err != nil {
		return nil, err
	}
	plan := &Plan{Applied: client.Applied{Changes: slices.Concat(p.differences(&steps), origins.leftovers)}}
	p.showEffects(plan.Changes, &steps)
	plan.Plan = token(plan.Changes)
	if err := p.commands(plan, &steps, origins); err != nil {
		return nil, err
	}
	for _, text := range steps.Warnings {
		p.warn(nowhere, text)
	}
	plan.Warnings = p.warnings
	return plan, nil
}

func checkRequest(v state.View, r *client.Apply) error {
	switch cluster, _ := v.Cluster(); {
	case cluster.Level < level:
		return fmt.Errorf("%w: apply needs feature level %d, and the cluster is at %d: run `dcos upgrade finish`", dcos.ErrConflict, level, cluster.Level)
	case len(r.Documents) == 0 && !r.Remove:
		return fmt.Errorf("%w: there are no documents; to remove a whole application, remove its group", dcos.ErrInvalid)
	case len(r.Documents) > MaxDocuments:
		return fmt.Errorf("%w: %d documents, expected at most %d: apply them in parts", dcos.ErrInvalid, len(r.Documents), MaxDocuments)
	case r.Source != nil && len(r.Source.Within) > maxWithin:
		return fmt.Errorf("%w: the source is within %d others, expected at most %d", dcos.ErrInvalid, len(r.Source.Within), maxWithin)
	case (r.Prune || r.Remove) && r.Source == nil:
		return fmt.Errorf("%w: prune needs a source, since it removes only what that has made", dcos.ErrInvalid)
	}
	return checkEnvironment(r)
}

// token returns a short text that stands for what differences do.
func token(all []client.Difference) string {
	h := sha256.New()
	for _, d := range all {
		if d.Changes() {
			_ = json.NewEncoder(h).Encode(d) // neither encoding nor hashing can fail
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// maxRounds bounds how often the order is sought again, to find more than its first problem.
const maxRounds = 20

// order returns the steps. It reports what keeps definitions from being deployed together.
func (p *planner) order(remove []state.Target) (steps group.Plan) {
	w := group.Wanted{Remove: remove, Strict: true, Force: true, Needs: map[dcos.AppID][]dcos.AppID{}}
	for _, t := range p.things {
		if t.target.Kind != state.KindSecret {
			w.Put, w.Needs[t.target.ID] = append(w.Put, t.def), t.needs
		}
	}
	sound := len(p.problems) == 0
	for range maxRounds {
		var err error
		if steps, err = group.Make(p.view, w); err == nil && sound {
			_, res, _ := p.view.Try(p.Now, steps.Start)
			err = res.Err()
		}
		if err == nil {
			break
		}
		var refused state.ErrAction
		if !errors.As(err, &refused) || p.byID[refused.Target] == nil {
			p.fail(nowhere, err)
			break
		}
		t := p.byID[refused.Target]
		p.fail(t.at.field(t.blamed(err)), err)
		// The others may go on referring to it.
		w.Put[slices.IndexFunc(w.Put, func(d state.Definition) bool { return d.Target() == t.target })] = placeholder(t.target)
		delete(w.Needs, t.target.ID)
		sound = false
	}
	return steps
}

// commands gives a plan its command, or the deployment that is carrying it out already.
func (p *planner) commands(plan *Plan, steps *group.Plan, origins *origins) error {
	if d := p.underWay(steps); d != nil {
		plan.Deployment, plan.UnderWay = string(d.ID), true
		if record := (state.RecordSource{Source: origins.record.Source}); record.Source.Environment != "" {
			if p.renew(&record, true); len(record.Renewed) > 0 {
				plan.Command = record
			}
		}
		return nil
	}
	changes := slices.ContainsFunc(plan.Changes, client.Difference.Changes)
	if seen := p.request.Plan; changes && seen != "" && seen != plan.Plan {
		return fmt.Errorf("%w: the cluster has changed since the difference was shown, and nothing was applied: look at the new difference, and apply again", dcos.ErrConflict)
	}
	if err := p.guardRuns(origins.removals()); err != nil {
		return err
	}
	all := state.All{Commands: p.secrets}
	if record, ok := origins.command(); ok {
		all.Commands = append(all.Commands, record)
	}
	if !steps.Idle() {
		if err := p.makeWay(&steps.Start); err != nil {
			return err
		}
		all.Commands, plan.Deploys = append(all.Commands, steps.Start), len(steps.Start.Actions) > 0
	}
	if len(all.Commands) == 0 {
		return nil
	}
	plan.Command = all
	_, res, _ := p.before.Try(p.Now, all)
	return res.Err()
}

// fail reports an error as a problem of a document, unless no other document would help.
func (p *planner) fail(at place, err error) {
	switch {
	case !errors.Is(err, dcos.ErrDenied) && !errors.Is(err, dcos.ErrUnavailable):
		p.report(at, err)
	case p.denied == nil:
		p.denied = err
	}
}
