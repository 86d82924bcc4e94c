package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// BeginGroupAction begins an action of the current step that did not begin with it: one for a
// service, or one that had to wait.
type BeginGroupAction struct {
	ID     dcos.DeploymentID `cbor:"1,keyasint"`
	Action uint32            `cbor:"2,keyasint,omitempty"`
	// Service is the change that an action for a service amounts to now, if any.
	Service *PutService `cbor:"3,keyasint,omitempty"`
}

// FinishGroupActions records that actions of the current step have had their effect. After the
// last one, the next step begins, or the deployment has succeeded.
type FinishGroupActions struct {
	ID      dcos.DeploymentID `cbor:"1,keyasint"`
	Actions []uint32          `cbor:"2,keyasint"`
}

func (BeginGroupAction) isCommand()   {}
func (FinishGroupActions) isCommand() {}

// currentAction returns an action of a running deployment's current step that is not done.
func (x *txn) currentAction(id dcos.DeploymentID, n uint32) (*GroupDeployment, *GroupAction, error) {
	d, err := x.runningGroup(id)
	if err != nil {
		return nil, nil, err
	}
	a, ok := groupActionRows.in(x.t).Get(actionKey(id, n))
	if !ok || a.Step != d.Step || a.State == ActionDone {
		return nil, nil, fmt.Errorf("%w: deployment %s is not at action %d", dcos.ErrConflict, id, n)
	}
	return d, a, nil
}

func (x *txn) finishGroupActions(c FinishGroupActions) error {
	old, err := x.runningGroup(c.ID)
	if err != nil {
		return err
	}
	d := *old
	for _, n := range c.Actions {
		if _, a, err := x.currentAction(c.ID, n); err == nil && a.State == ActionBegun { // a repeat changes nothing
			next := *a
			next.State = ActionDone
			groupActionRows.put(x, &next)
			d.Left--
		}
	}
	if d.Left != old.Left {
		x.advanceGroup(d)
	}
	return nil
}

func (x *txn) beginGroupAction(c BeginGroupAction) error {
	old, a, err := x.currentAction(c.ID, c.Action)
	if err != nil {
		return err
	}
	if a.State != ActionPending || c.Service != nil && a.Target != (Target{KindService, c.Service.Service.ID}) {
		return fmt.Errorf("%w: action %d of deployment %s has begun, or is for something else", dcos.ErrConflict, c.Action, c.ID)
	}
	d := *old
	switch err := x.begin(&d, *a, c.Service); {
	case err == nil:
		x.advanceGroup(d)
	case errors.Is(err, dcos.ErrUnavailable) || a.Target.Kind == KindService: // the reconciler decides again
		return err
	default:
		x.refuse(&d, a, err)
	}
	return nil
}

// advanceGroup stores a deployment after its actions have changed. If its step is complete, it
// begins the next ones until there is something to wait for.
func (x *txn) advanceGroup(d GroupDeployment) {
	v := View{x.t}
	for d.Left == 0 {
		if d.Step >= d.Steps {
			x.endGroup(&d, GroupSucceeded, "", nil)
			return
		}
		d.First += uint32(len(slices.Collect(v.CurrentActions(&d))))
		d.Step++
		actions := slices.Collect(v.CurrentActions(&d))
		d.Left = uint32(len(actions))
		for _, a := range actions {
			if a.Target.Kind == KindService && a.Changes() {
				continue
			}
			if err := x.begin(&d, *a, nil); err != nil && !errors.Is(err, dcos.ErrUnavailable) {
				x.refuse(&d, a, err)
				return
			}
		}
	}
	groupDeploymentRows.put(x, &d)
}

func (x *txn) refuse(d *GroupDeployment, a *GroupAction, err error) {
	x.endGroup(d, GroupFailed, fmt.Sprintf("could not %s %s: %v", a.Verb, a.Target, err), &a.Target)
}

// begin carries out a pending action, stores it, and counts it in d. An error that wraps
// dcos.ErrUnavailable means that it has to wait.
func (x *txn) begin(d *GroupDeployment, a GroupAction, service *PutService) error {
	if a.Changes() {
		a.Before = View{x.t}.Definition(a.Target)
	}
	if service != nil {
		if err := x.putService(*service); err != nil {
			return err
		}
	}
	if err := x.carryOut(d, &a); err != nil {
		return err
	}
	a.Scaled = a.Put.App != nil && a.Before.App != nil && scales(a.Put.App, a.Before.App)
	a.Put, a.State = Definition{}, ActionBegun
	if d.Begun++; a.Changes() && (a.Target.Kind == KindJob || a.Target.Kind == KindGroup) {
		a.State = ActionDone
		d.Left--
	}
	groupActionRows.put(x, &a)
	return nil
}

// command returns the command that carries out an action, or nil. That for a service is only complete
// enough for Effects.
func (a *GroupAction) command() Command {
	switch {
	case a.Target.Kind == KindJob:
		return a.jobCommand()
	case a.Verb == VerbPut && a.Put.App != nil:
		return PutApp{App: *a.Put.App, Force: true}
	case a.Verb == VerbPut && a.Put.Service != nil:
		return PutService{Service: dcos.Service{ID: a.Target.ID}, Add: a.Put.Service}
	case a.Verb == VerbRemove && a.Target.Kind == KindApp:
		return DeleteApp{App: a.Target.ID, Force: true}
	}
	return nil
}

// carryOut gives an action its effect, or changes nothing. The row of a service is not its matter.
func (x *txn) carryOut(d *GroupDeployment, a *GroupAction) error {
	x.group = d
	defer func() { x.group = nil }()
	var err error
	switch kind := a.Target.Kind; {
	case a.Verb == VerbAwait:
	case kind == KindApp:
		err = x.carryOutApp(a)
	case kind == KindJob:
		err = x.carryOutJob(a)
	case kind == KindGroup && a.Verb == VerbPut:
		err = x.putGroup(a.Put.Group)
	case kind == KindGroup:
		groupRows.remove(x, string(a.Target.ID))
	}
	if p := a.Put.Package; err == nil && p != nil {
		installed := *p
		installed.InstalledAt = x.t.time
		packageRows.put(x, &installed)
	}
	return err
}

func (x *txn) carryOutApp(a *GroupAction) error {
	if err := (View{x.t}).CheckUser(a.Target.ID); err != nil {
		return err
	}
	var item Item
	switch c := a.command().(type) {
	case PutApp:
		if x.group.Back {
			c.App, _ = View{x.t}.WithoutTakenRoutes(&c.App)
		}
		item = x.putApp(c)
	case DeleteApp:
		if item = x.deleteApp(c); item.Err == nil {
			packageRows.remove(x, string(c.App))
		}
	}
	a.Deployment = item.Deployment
	return item.Err
}

// returnsTo returns the configuration of a definition that a group deployment brings back, so that
// the tasks that still run it stay; otherwise 0.
func (x *txn) returnsTo(app *dcos.App) dcos.Version {
	if x.group == nil || !x.group.Back {
		return 0
	}
	return app.LastConfigChange
}
