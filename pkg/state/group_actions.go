package state

import (
	"bytes"
	"compress/flate"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableGroupActions holds the actions of group deployments.
const TableGroupActions Table = 32

const tableGroupLocks Table = 130

// The limits of one group deployment.
const (
	MaxGroupActions = 5000
	MaxGroupBytes   = 8 << 20 // of all its actions, encoded
)

var (
	groupActionRows = plain[GroupAction]{table: TableGroupActions, name: "group-actions", key: func(a *GroupAction) string { return actionKey(a.Of, a.N) }}
	groupLockRows   = plain[groupLock]{table: tableGroupLocks, name: "group-locks"}

	groupActionObject = object{rows: groupActionRows.kind()}
	groupLockObject   = object{rows: groupLockRows.kind()}
)

// Kind is what the target of an action is.
type Kind string

// The kinds of target.
const (
	KindApp     Kind = "app" // or a pod, or a package that is an app
	KindService Kind = "service"
	KindJob     Kind = "job"
	KindGroup   Kind = "group"
)

// Target names what an action works on. The id of a job is its path.
type Target struct {
	Kind Kind       `cbor:"1,keyasint"`
	ID   dcos.AppID `cbor:"2,keyasint"`
}

// String returns the target in words, like "app /shop/web".
func (t Target) String() string { return string(t.Kind) + " " + string(t.ID) }

// Job returns the id of a target that is a job.
func (t Target) Job() dcos.JobID {
	return dcos.JobID(strings.ReplaceAll(strings.TrimPrefix(string(t.ID), "/"), "/", "."))
}

// Verb is what an action does to its target.
type Verb string

// The verbs.
const (
	VerbPut    Verb = "put"    // create or change it, and wait until it is up
	VerbRemove Verb = "remove" // and wait until it is gone; persistent volumes stay
	VerbRun    Verb = "run"    // run a job, and wait until it has succeeded
	VerbAwait  Verb = "await"  // wait until it is up; this holds no lock
)

// Definition is one of App, Service, Job and Group, or nothing. Package may go with App and
// goes with Service.
type Definition struct {
	App     *dcos.App     `cbor:"1,keyasint,omitempty"`
	Package *dcos.Package `cbor:"2,keyasint,omitempty"`
	// Service and Values are as service.Install and service.Configure take them. Which of the
	// two it is, is decided when the action's turn comes.
	Service *dcos.ServiceConfig `cbor:"3,keyasint,omitempty"`
	Values  map[string]string   `cbor:"4,keyasint,omitempty"`
	Job     *dcos.Job           `cbor:"5,keyasint,omitempty"`
	Group   *Group              `cbor:"6,keyasint,omitempty"`
}

// Target returns what the definition defines; the zero value for nothing.
func (d Definition) Target() Target {
	switch {
	case d.App != nil:
		return Target{KindApp, d.App.ID}
	case d.Service != nil:
		return Target{KindService, d.Service.Service}
	case d.Job != nil:
		return Target{KindJob, d.Job.ID.Path()}
	case d.Group != nil:
		return Target{KindGroup, d.Group.ID}
	}
	return Target{}
}

// Version returns that of an app or a job, and 0 for everything else.
func (d Definition) Version() dcos.Version {
	switch {
	case d.App != nil:
		return d.App.Version
	case d.Job != nil:
		return d.Job.Version
	}
	return 0
}

// Definition returns the present definition of a target. It is empty if there is none.
func (v View) Definition(t Target) (d Definition) {
	switch t.Kind {
	case KindApp:
		if row, ok := v.App(t.ID); ok && !row.Deleting {
			d.App = row.App
			d.Package, _ = v.Package(t.ID)
		}
	case KindService:
		if s, ok := v.Service(t.ID); ok {
			d.Service, _ = v.ServiceConfig(t.ID, s.Target)
			d.Package, _ = v.Package(t.ID)
		}
	case KindJob:
		d.Job, _ = v.Job(t.Job())
	case KindGroup:
		d.Group, _ = lookUp(v, groupRows.in(v.t), string(t.ID))
	}
	return d
}

// ChangeBy reports whether storing a definition would change anything, and how: ActionStart for
// something new, ActionScale for an app that keeps its tasks, and ActionRestart otherwise.
func (v View) ChangeBy(d Definition) (change dcos.Action, differs bool) {
	now, restarts := v.Definition(d.Target()), true
	switch {
	case now.Target() != d.Target():
		return dcos.ActionStart, true
	case d.App != nil:
		differs, restarts = v.Differs(d.App)
	case d.Job != nil:
		differs = !SameJob(now.Job, d.Job)
	case d.Service != nil:
		next := *d.Service
		next.Number, next.CreatedAt = now.Service.Number, now.Service.CreatedAt
		differs = !bytes.Equal(encodeRow(now.Service), encodeRow(&next))
	default:
		differs = !bytes.Equal(encodeRow(now.Group), encodeRow(d.Group))
	}
	if p, had := d.Package, now.Package; p != nil {
		differs = differs || had == nil || p.Name != had.Name || p.Version != had.Version || !bytes.Equal(p.Options, had.Options)
	}
	if restarts {
		return dcos.ActionRestart, differs
	}
	return dcos.ActionScale, differs
}

// ActionState is how far an action has come.
type ActionState uint8

// The states of an action. It keeps the one that it has when its deployment ends.
const (
	ActionPending ActionState = iota
	ActionBegun
	ActionDone
)

// GroupAction is one action of a group deployment.
type GroupAction struct {
	Step   uint32 `cbor:"1,keyasint"` // from 1
	Verb   Verb   `cbor:"2,keyasint"`
	Target Target `cbor:"3,keyasint"`
	// Put is what VerbPut stores. It is dropped when the action begins or the deployment ends.
	Put Definition `cbor:"4,keyasint"`
	// Seen is the version of the app or job from which the action was planned, 0 if there was none.
	Seen dcos.Version `cbor:"5,keyasint,omitempty"`
	// Change is what the action does to the tasks of an app, and Pod whether that is a pod.
	Change dcos.Action `cbor:"6,keyasint,omitempty"`
	Pod    bool        `cbor:"7,keyasint,omitempty"`

	// The rest is set by state.

	Of    dcos.DeploymentID `cbor:"8,keyasint,omitempty"`
	N     uint32            `cbor:"9,keyasint,omitempty"` // from 0
	State ActionState       `cbor:"10,keyasint,omitempty"`
	// Before is what the action has replaced or removed, and Scaled whether it has changed the
	// number of instances.
	Before Definition `cbor:"11,keyasint"`
	Scaled bool       `cbor:"12,keyasint,omitempty"`
	// Deployment is that of the app, and Run the run of the job, that the action has started.
	Deployment dcos.DeploymentID `cbor:"13,keyasint,omitempty"`
	Run        dcos.RunID        `cbor:"14,keyasint,omitempty"`
}

// Changes reports whether the action changes the definition of its target.
func (a *GroupAction) Changes() bool { return a.Verb == VerbPut || a.Verb == VerbRemove }

// check returns an error unless the action can be carried out after one of the given step.
func (a *GroupAction) check(step uint32) error {
	kind := a.Target.Kind
	ok := kind == KindApp || kind == KindService || kind == KindJob || kind == KindGroup
	switch a.Verb {
	case VerbPut:
		ok = ok && a.Put.Target() == a.Target && len(encodeRow(&a.Put)) <= MaxProposal &&
			(a.Put.Package == nil || a.Put.Package.App == a.Target.ID && a.Put.Package.Check() == nil)
	case VerbRun:
		ok = kind == KindJob
	case VerbAwait:
		ok = kind == KindApp || kind == KindService
	default:
		ok = ok && a.Verb == VerbRemove
	}
	if !ok || a.Step == 0 || a.Step != step && a.Step != step+1 {
		return fmt.Errorf("%w: %.20s %.600s is too large, or no action for step %d", dcos.ErrInvalid, a.Verb, a.Target, a.Step)
	}
	if kind == KindJob || a.Target == (Target{KindGroup, RootGroup}) {
		return nil
	}
	return a.Target.ID.Check()
}

func actionKey(of dcos.DeploymentID, n uint32) string { return fmt.Sprintf("%s/%05d", of, n) }

// GroupActions yields the actions of a group deployment in their order, from number first on.
func (v View) GroupActions(id dcos.DeploymentID, first uint32) iter.Seq[*GroupAction] {
	return func(yield func(*GroupAction) bool) {
		groupActionRows.in(v.t).Ascend(actionKey(id, first), func(_ string, a *GroupAction) bool { return a.Of == id && yield(a) })
	}
}

// CurrentActions yields the actions of a group deployment's current step.
func (v View) CurrentActions(d *GroupDeployment) iter.Seq[*GroupAction] {
	return func(yield func(*GroupAction) bool) {
		for a := range v.GroupActions(d.ID, d.First) {
			if a.Step != d.Step || !yield(a) {
				return
			}
		}
	}
}

// groupLock names the first action that a running group deployment has for a target.
type groupLock struct {
	Of dcos.DeploymentID `cbor:"1,keyasint"`
	N  uint32            `cbor:"2,keyasint"`
}

// HeldBy returns the running group deployment that holds a target, and its first action for it.
func (v View) HeldBy(t Target) (*GroupDeployment, *GroupAction, bool) {
	locks := groupLockRows.in(v.t)
	if locks.Len() == 0 {
		return nil, nil, false
	}
	l, ok := locks.Get(t.String())
	if !ok {
		return nil, nil, false
	}
	d, running := v.GroupDeployment(l.Of)
	a, ok := groupActionRows.in(v.t).Get(actionKey(l.Of, l.N))
	return d, a, running && ok
}

// ActionList is the actions in a command. The log holds it compressed: the definitions of a
// group repeat each other, and would otherwise be nested deeper than the decoder allows.
type ActionList []GroupAction

// MarshalCBOR implements cbor.Marshaler. It refuses what UnmarshalCBOR would.
func (l ActionList) MarshalCBOR() ([]byte, error) {
	whole, err := encMode.Marshal([]GroupAction(l))
	if err != nil {
		return nil, err
	}
	if len(whole) > MaxGroupBytes {
		return nil, errGroupBytes
	}
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestSpeed) // the level is valid
	_, err = w.Write(whole)
	if err := errors.Join(err, w.Close(), decMode.Wellformed(whole)); err != nil {
		return nil, err
	}
	return encMode.Marshal(packed.Bytes())
}

// UnmarshalCBOR implements cbor.Unmarshaler.
func (l *ActionList) UnmarshalCBOR(b []byte) error {
	var packed []byte
	if err := decMode.Unmarshal(b, &packed); err != nil {
		return err
	}
	whole, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), MaxGroupBytes))
	if err != nil {
		return err
	}
	return decMode.Unmarshal(whole, (*[]GroupAction)(l))
}

var errGroupBytes = fmt.Errorf("%w: the definitions that change take more than %d MiB: deploy them in parts", dcos.ErrInvalid, MaxGroupBytes>>20)
