package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableGroupDeployments holds the group deployments: those that run, and the newest that have ended.
const TableGroupDeployments Table = 31

// The limits of group deployments. The oldest that have ended are dropped to keep the last two.
const (
	maxRunningGroups = 100
	maxGroupHistory  = 1000
	maxHistoryBytes  = 32 << 20
)

var groupDeploymentRows = plain[GroupDeployment]{
	table: TableGroupDeployments, name: "group-deployments", key: func(d *GroupDeployment) string { return string(d.ID) },
}

var groupDeploymentObject = object{
	rows: groupDeploymentRows.kind(),
	commands: []*command{
		defineItem(200, "start-group-deployment", (*txn).startGroupDeployment, func(c StartGroupDeployment) string { return string(c.Group) }).since(groupLevel),
		define(201, "begin-group-action", (*txn).beginGroupAction, nil).since(groupLevel),
		define(202, "finish-group-actions", (*txn).finishGroupActions, nil).since(groupLevel),
		define(203, "fail-group-deployment", (*txn).failGroupDeployment, nil).since(groupLevel),
		define(204, "cancel-group-deployment", (*txn).cancelGroupDeployment, func(c CancelGroupDeployment) string { return string(c.ID) }).since(groupLevel),
	},
}

// GroupState is how a group deployment fares.
type GroupState string

// The states of a group deployment. All but the first are final.
const (
	GroupRunning    GroupState = "running"
	GroupSucceeded  GroupState = "succeeded"
	GroupFailed     GroupState = "failed"
	GroupCancelled  GroupState = "cancelled"
	GroupSuperseded GroupState = "superseded" // by a forced change of something that it held
)

// GroupDeployment is a change of several things, in steps. Its actions are rows of their own.
type GroupDeployment struct {
	ID    dcos.DeploymentID `cbor:"1,keyasint"`
	Group dcos.AppID        `cbor:"2,keyasint"` // contains all that it changes
	// Version orders group deployments. The apps that it changes get this version.
	Version dcos.Version `cbor:"3,keyasint"`
	State   GroupState   `cbor:"4,keyasint"`
	// Message says why it has not succeeded, and Culprit is the target at fault, if there is one.
	Message   string    `cbor:"5,keyasint,omitempty"`
	Culprit   *Target   `cbor:"6,keyasint,omitempty"`
	By        string    `cbor:"7,keyasint,omitempty"`
	StartedAt dcos.Time `cbor:"8,keyasint"`
	EndedAt   dcos.Time `cbor:"9,keyasint,omitempty"`
	Back      bool      `cbor:"10,keyasint,omitempty"` // see StartGroupDeployment
	// Step is the current one of Steps, from 1. First is the number of its first action, and Left
	// how many of its actions are not done.
	Step  uint32 `cbor:"11,keyasint"`
	Steps uint32 `cbor:"12,keyasint"`
	First uint32 `cbor:"13,keyasint,omitempty"`
	Left  uint32 `cbor:"14,keyasint,omitempty"`
	Begun uint32 `cbor:"15,keyasint,omitempty"` // counts the actions that are no longer pending
	Bytes uint32 `cbor:"16,keyasint,omitempty"` // roughly what its actions take when it has ended
}

// StartGroupDeployment checks all actions, locks their targets and begins the first step. Package
// group plans it. Its Item has the deployment and its version. Without actions it only supersedes,
// and the deployment is not kept.
type StartGroupDeployment struct {
	Group   dcos.AppID `cbor:"1,keyasint"`
	Actions ActionList `cbor:"2,keyasint"`
	// Force supersedes the deployments that hold a target. Their pending actions never happen.
	Force bool `cbor:"3,keyasint,omitempty"`
	// Rivals are group deployments that it conflicts with, or supersedes, whatever they hold.
	Rivals []Rival `cbor:"4,keyasint,omitempty"`
	// Back means that the definitions are earlier ones. The tasks that still run them stay, and
	// routes that other apps have taken since are left out.
	Back bool `cbor:"5,keyasint,omitempty"`
}

// Rival is a group deployment as a plan has seen it. The plan is refused if more has begun since.
type Rival struct {
	ID    dcos.DeploymentID `cbor:"1,keyasint"`
	Begun uint32            `cbor:"2,keyasint,omitempty"`
}

// CancelGroupDeployment ends a group deployment and halts the deployments of its apps. Everything
// stays as it is then.
type CancelGroupDeployment struct {
	ID dcos.DeploymentID `cbor:"1,keyasint"`
}

// FailGroupDeployment ends a group deployment because one of its actions cannot succeed.
type FailGroupDeployment struct {
	ID     dcos.DeploymentID `cbor:"1,keyasint"`
	Action uint32            `cbor:"2,keyasint,omitempty"`
	Why    string            `cbor:"3,keyasint"`
}

func (StartGroupDeployment) isCommand()  {}
func (CancelGroupDeployment) isCommand() {}
func (FailGroupDeployment) isCommand()   {}

// ErrOutdated reports that a plan was made from a state that is gone. It wraps dcos.ErrConflict.
var ErrOutdated = fmt.Errorf("%w: the plan is out of date", dcos.ErrConflict)

// ErrAction tells which action of a plan was refused.
type ErrAction struct {
	Target Target
	Err    error
}

// Error returns the refusal, which names the target.
func (e ErrAction) Error() string { return e.Err.Error() }

// Unwrap returns the refusal.
func (e ErrAction) Unwrap() error { return e.Err }

// GroupDeployment returns a group deployment, running or ended.
func (v View) GroupDeployment(id dcos.DeploymentID) (*GroupDeployment, bool) {
	return lookUp(v, groupDeploymentRows.in(v.t), string(id))
}

// GroupDeployments returns the group deployments that are kept, newest first.
func (v View) GroupDeployments() []*GroupDeployment {
	return slices.SortedFunc(visible(v, groupDeploymentRows.in(v.t).All()), func(a, b *GroupDeployment) int { return cmp.Compare(b.Version, a.Version) })
}

// Outermost returns the id of the running group deployment of which the deployment of an app is a
// part, or else its own.
func (v View) Outermost(d *dcos.Deployment) dcos.DeploymentID {
	if g, ok := v.GroupDeployment(d.Group); ok && g.State == GroupRunning {
		return g.ID
	}
	return d.ID
}

// Effects returns commands with each All replaced by its parts, and each StartGroupDeployment
// followed by the commands that its actions amount to. It is for checks of permissions.
func Effects(cmds ...Command) []Command {
	var out []Command
	for _, c := range cmds {
		if all, ok := c.(All); ok {
			out = append(out, Effects(all.Commands...)...)
			continue
		}
		out = append(out, c)
		if start, ok := c.(StartGroupDeployment); ok {
			for i := range start.Actions {
				if effect := start.Actions[i].command(); effect != nil {
					out = append(out, effect)
				}
			}
		}
	}
	return out
}

func (x *txn) startGroupDeployment(c StartGroupDeployment) Item {
	d := &GroupDeployment{
		ID: x.newDeploymentID(c.Group), Group: c.Group, Version: x.t.time, State: GroupRunning, By: x.principal, StartedAt: x.t.time, Back: c.Back,
	}
	rivals, err := x.checkPlan(&c, d)
	if err == nil {
		err = x.tryActions(d, c.Actions)
	}
	if err != nil {
		return Item{Err: err}
	}
	for _, r := range rivals {
		x.endGroup(r, GroupSuperseded, fmt.Sprintf("%s replaced it by deployment %s", x.author(), d.ID), nil)
	}
	if len(c.Actions) == 0 {
		return Item{Deployment: d.ID, Version: d.Version}
	}
	for n, planned := range c.Actions {
		a := &GroupAction{Step: planned.Step, Verb: planned.Verb, Target: planned.Target, Put: planned.Put, Change: planned.Change, Pod: planned.Pod}
		a.Of, a.N = d.ID, uint32(n)
		groupActionRows.put(x, a)
		if _, held := groupLockRows.in(x.t).Get(a.Target.String()); !held && a.Verb != VerbAwait {
			groupLockRows.putAt(x, a.Target.String(), &groupLock{Of: d.ID, N: a.N})
		}
	}
	x.trimGroupHistory(d)
	groupDeploymentRows.put(x, d)
	x.advanceGroup(*d)
	return Item{Deployment: d.ID, Version: d.Version}
}

// checkPlan checks a plan against the state that it meets, completes its deployment, and returns
// the group deployments that it supersedes.
func (x *txn) checkPlan(c *StartGroupDeployment, d *GroupDeployment) ([]*GroupDeployment, error) {
	if len(c.Actions) > MaxGroupActions {
		return nil, fmt.Errorf("%w: the deployment has %d actions, expected at most %d: deploy it in parts", dcos.ErrInvalid, len(c.Actions), MaxGroupActions)
	}
	v, running := View{x.t}, 0
	for other := range groupDeploymentRows.in(x.t).All() {
		if d.Version = max(d.Version, other.Version+1); other.State == GroupRunning {
			running++
		}
	}
	for i := range c.Actions {
		a := &c.Actions[i]
		if err := a.check(d.Steps); err != nil {
			return nil, ErrAction{a.Target, err}
		}
		now := v.Definition(a.Target)
		if a.Changes() && now.Version() != a.Seen {
			return nil, fmt.Errorf("%w: %s has changed: try again", ErrOutdated, a.Target)
		}
		if a.Changes() && a.Target.Kind == KindApp {
			d.Version = max(d.Version, x.newVersion(a.Target.ID))
		}
		d.Steps, d.Bytes = a.Step, d.Bytes+uint32(len(encodeRow(&now)))+256
	}
	rivals, err := x.rivalsOf(c)
	if err == nil && len(c.Actions) > 0 && running-len(rivals) >= maxRunningGroups {
		err = fmt.Errorf("%w: %d group deployments run, which is the most: wait for one, or cancel it", dcos.ErrExhausted, maxRunningGroups)
	}
	return rivals, cmp.Or(err, x.t.shareOfDeployments(c, rivals, running))
}

// rivalsOf returns the group deployments that are in the way of a plan. Unless it is forced, they
// and the deployments of its apps are an error.
func (x *txn) rivalsOf(c *StartGroupDeployment) (rivals []*GroupDeployment, err error) {
	v := View{x.t}
	var locked ErrLocked
	meet := func(what Target, id dcos.DeploymentID, g *GroupDeployment) {
		if slices.Contains(locked.Deployments, id) {
			return
		}
		if locked.App == "" {
			locked.Kind, locked.App = what.Kind, what.ID
		}
		if locked.Deployments = append(locked.Deployments, id); g != nil {
			rivals = append(rivals, g)
		}
	}
	for i := range c.Actions {
		t := c.Actions[i].Target
		if c.Actions[i].Verb == VerbAwait {
			continue
		}
		if g, _, ok := v.HeldBy(t); ok {
			meet(t, g.ID, g)
		} else if d, ok := v.DeploymentOf(t.ID); ok && t.Kind == KindApp {
			meet(t, d.ID, nil)
		}
	}
	for _, r := range c.Rivals {
		g, ok := v.GroupDeployment(r.ID)
		if ok && g.State == GroupRunning {
			meet(Target{KindGroup, g.Group}, g.ID, g)
		}
		if ok && g.Begun != r.Begun && (c.Force || g.State != GroupRunning) {
			return nil, fmt.Errorf("%w: deployment %s has gone on: try again", ErrOutdated, r.ID)
		}
	}
	if len(locked.Deployments) > 0 && !c.Force {
		return nil, locked
	}
	return rivals, nil
}

// tryActions returns the first refusal that the actions would meet if nothing else happened.
func (x *txn) tryActions(d *GroupDeployment, actions []GroupAction) error {
	saved, changes := x.t.copy(), len(x.changes)
	defer func() { x.t, x.changes = saved, x.changes[:changes] }()
	for _, a := range actions {
		if a.Verb == VerbRun || a.Target.Kind == KindService {
			continue
		}
		if err := x.carryOut(d, &a); err != nil {
			return ErrAction{a.Target, err}
		}
	}
	return nil
}

// trimGroupHistory makes room for a new deployment. It drops strictly the oldest, because the way
// back to a version leads over every deployment since.
func (x *txn) trimGroupHistory(d *GroupDeployment) {
	if x.t.hasShares() {
		x.trimHistoryByTeam()
		return
	}
	size := uint64(d.Bytes)
	for n, old := range (View{x.t}).GroupDeployments() {
		if size += uint64(old.Bytes); old.State == GroupRunning || n+1 < maxGroupHistory && size <= maxHistoryBytes {
			continue
		}
		x.dropGroupDeployment(old)
	}
}

func (x *txn) dropGroupDeployment(d *GroupDeployment) {
	for _, a := range slices.Collect(View{x.t}.GroupActions(d.ID, 0)) {
		groupActionRows.remove(x, actionKey(a.Of, a.N))
	}
	groupDeploymentRows.remove(x, string(d.ID))
}

// author returns who gave the present command, for messages.
func (x *txn) author() string { return cmp.Or(x.principal, "a user") }

// runningGroup returns a group deployment that has not ended.
func (x *txn) runningGroup(id dcos.DeploymentID) (*GroupDeployment, error) {
	d, ok := View{x.t}.GroupDeployment(id)
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: deployment %s", dcos.ErrNotFound, id)
	case d.State != GroupRunning:
		return nil, fmt.Errorf("%w: deployment %s has ended already: it is %s", dcos.ErrConflict, id, d.State)
	}
	return d, nil
}

func (x *txn) cancelGroupDeployment(c CancelGroupDeployment) error {
	d, err := x.runningGroup(c.ID)
	if err != nil {
		return err
	}
	for _, a := range slices.Collect(View{x.t}.CurrentActions(d)) {
		if inner, ok := (View{x.t}).Deployment(a.Deployment); ok {
			x.endDeployment(inner, false)
		}
	}
	x.endGroup(d, GroupCancelled, x.author()+" cancelled it", nil)
	return nil
}

func (x *txn) failGroupDeployment(c FailGroupDeployment) error {
	d, a, err := x.currentAction(c.ID, c.Action)
	if err == nil {
		x.endGroup(d, GroupFailed, c.Why, &a.Target)
	}
	return err
}

// endGroup gives a group deployment its final state and releases its locks. The deployments of its
// apps go on by themselves. Its runs are stopped, because nothing waits for them any more.
func (x *txn) endGroup(d *GroupDeployment, how GroupState, why string, culprit *Target) {
	for _, a := range slices.Collect(View{x.t}.GroupActions(d.ID, 0)) {
		if l, ok := groupLockRows.in(x.t).Get(a.Target.String()); ok && l.Of == d.ID {
			groupLockRows.remove(x, a.Target.String())
		}
		switch {
		case a.State == ActionPending && a.Verb == VerbPut:
			next := *a
			next.Put = Definition{}
			groupActionRows.put(x, &next)
		case a.State == ActionBegun && a.Verb == VerbRun && how != GroupFailed:
			x.stopRunOf(a)
		}
	}
	next := *d
	next.State, next.Message, next.Culprit, next.EndedAt = how, why[:min(len(why), dcos.MaxMessage)], culprit, x.t.time
	groupDeploymentRows.put(x, &next)
}

// heldAgainst returns the group deployment that a change of a target must supersede, or nil. It
// returns ErrLocked if there is one and force is not set.
func (x *txn) heldAgainst(t Target, force bool) (*GroupDeployment, error) {
	d, _, held := View{x.t}.HeldBy(t)
	switch {
	case !held || x.group != nil:
		return nil, nil
	case !force:
		return nil, ErrLocked{Kind: t.Kind, App: t.ID, Deployments: []dcos.DeploymentID{d.ID}}
	}
	return d, nil
}

// unlockGroup is like unlock, for the group deployment that holds a target.
func (x *txn) unlockGroup(t Target, force bool) error {
	d, err := x.heldAgainst(t, force)
	if d != nil {
		x.endGroup(d, GroupSuperseded, fmt.Sprintf("%s changed %s with force", x.author(), t), &t)
	}
	return err
}

// interrupt fails the group deployment that waits for an app whose own deployment was given up.
func (x *txn) interrupt(app dcos.AppID, why string) {
	if d, a, held := (View{x.t}).HeldBy(Target{KindApp, app}); held && a.State == ActionBegun {
		x.endGroup(d, GroupFailed, fmt.Sprintf("the deployment of %s was given up, because %s", app, why), &a.Target)
	}
}
