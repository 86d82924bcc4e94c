package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// PromoteDeployment ends the trial of a deployment, which then replaces the old instances.
type PromoteDeployment struct {
	App dcos.AppID        `cbor:"1,keyasint"`
	ID  dcos.DeploymentID `cbor:"2,keyasint"`
	// Since, if set, must be that of the trial: the observation has not been interrupted.
	Since dcos.Time `cbor:"3,keyasint,omitempty"`
}

// ReturnDeployment ends a deployment that has failed, and starts one of the last good
// version.
type ReturnDeployment struct {
	App   dcos.AppID        `cbor:"1,keyasint"`
	ID    dcos.DeploymentID `cbor:"2,keyasint"`
	Cause dcos.ReturnCause  `cbor:"3,keyasint"`
	Why   string            `cbor:"4,keyasint"`
	Task  dcos.TaskID       `cbor:"5,keyasint,omitempty"`
}

// ReadyTrial records whether all canaries run. Their observation begins when they do, and
// the deadline counts anew when they no longer do.
type ReadyTrial struct {
	App   dcos.AppID        `cbor:"1,keyasint"`
	ID    dcos.DeploymentID `cbor:"2,keyasint"`
	Ready bool              `cbor:"3,keyasint,omitempty"`
}

// CountTrial records what the leader has counted in a trial.
type CountTrial struct {
	App    dcos.AppID        `cbor:"1,keyasint"`
	ID     dcos.DeploymentID `cbor:"2,keyasint"`
	Canary dcos.Answers      `cbor:"3,keyasint"`
	Old    dcos.Answers      `cbor:"4,keyasint"`
	// Void, if it is the trial's Since, begins the observation again.
	Void dcos.Time `cbor:"5,keyasint,omitempty"`
}

func (PromoteDeployment) isCommand() {}
func (ReturnDeployment) isCommand()  {}
func (ReadyTrial) isCommand()        {}
func (CountTrial) isCommand()        {}

// The names of the commands that the audit records even if no user gave them.
const actPromote, actReturn = "promote-deployment", "return-deployment"

// heldBy returns an app and its deployment, which must be the given one.
func (x *txn) heldBy(app dcos.AppID, id dcos.DeploymentID) (*AppRow, *dcos.Deployment, error) {
	d, ok := x.t.deploymentOf.Get(app)
	if !ok || d.ID != id {
		return nil, nil, fmt.Errorf("%w: deployment %s", dcos.ErrNotFound, id)
	}
	row, ok := x.t.apps.Get(string(app))
	if !ok {
		return nil, nil, fmt.Errorf("%w: app %s", dcos.ErrNotFound, app)
	}
	return row, d, nil
}

// trialOf returns an app and a copy of its deployment, whose Trial and Care may be changed.
func (x *txn) trialOf(app dcos.AppID, id dcos.DeploymentID) (*AppRow, *dcos.Deployment, error) {
	row, d, err := x.heldBy(app, id)
	if err != nil {
		return nil, nil, err
	}
	if d.Trial == nil || d.Care == nil {
		return nil, nil, fmt.Errorf("%w: deployment %s of %s has no canary on trial: it goes on by itself", dcos.ErrConflict, id, app)
	}
	next, trial, care := *d, *d.Trial, *d.Care
	next.Trial, next.Care = &trial, &care
	return row, &next, nil
}

func (x *txn) promoteDeployment(c PromoteDeployment) error {
	row, d, err := x.trialOf(c.App, c.ID)
	if err != nil {
		return err
	}
	if c.Since != 0 && c.Since != d.Trial.Since {
		return fmt.Errorf("%w: the trial of deployment %s was interrupted", dcos.ErrConflict, c.ID)
	}
	d.Trial, d.Care.Since = nil, x.t.time
	x.setDeployment(d)
	if row.Backoff != (BackoffRow{}) { // the old version may have earned it
		next := *row
		next.Backoff = BackoffRow{}
		x.setAppRow(row, &next)
	}
	x.auditOwn(actPromote, string(c.App))
	return nil
}

func (x *txn) readyTrial(c ReadyTrial) error {
	_, d, err := x.trialOf(c.App, c.ID)
	switch {
	case err != nil || c.Ready == (d.Trial.Since != 0):
		return err
	case c.Ready:
		d.Trial.Since = x.t.time
	default:
		d.Trial.Since, d.Care.Since = 0, x.t.time
	}
	x.setDeployment(d)
	return nil
}

func (x *txn) countTrial(c CountTrial) error {
	_, d, err := x.trialOf(c.App, c.ID)
	if err != nil {
		return err
	}
	d.Trial.Canary, d.Trial.Old = c.Canary, c.Old
	if c.Void != 0 && c.Void == d.Trial.Since {
		d.Trial.Since = max(x.t.time, c.Void+1)
	}
	x.setDeployment(d)
	return nil
}

func (x *txn) returnDeployment(c ReturnDeployment) Item {
	row, d, err := x.heldBy(c.App, c.ID)
	switch {
	case err != nil:
		return Item{Err: err}
	case len(c.Why) > dcos.MaxMessage:
		return Item{Err: fmt.Errorf("%w: reason of %d bytes, expected at most %d", dcos.ErrInvalid, len(c.Why), dcos.MaxMessage)}
	case d.Care == nil || !d.Care.Returns:
		return Item{Err: fmt.Errorf("%w: deployment %s of %s has no version to return to", dcos.ErrConflict, c.ID, c.App)}
	}
	item := x.takeBack(row, d, dcos.Return{Cause: c.Cause, Why: c.Why, Task: c.Task})
	if item.Err == nil {
		x.auditOwn(actReturn, string(c.App))
		x.interrupt(c.App, c.Why)
	}
	return item
}

// cancelled returns the record of a deployment that the author of a command takes back.
func (x *txn) cancelled() dcos.Return {
	return dcos.Return{Cause: dcos.ReturnCancelled, Why: x.author() + " cancelled it"}
}

// takeBack stores the last good definition under a new version and deploys it. It keeps its
// LastConfigChange, so that the instances that still run it stay.
func (x *txn) takeBack(row *AppRow, d *dcos.Deployment, r dcos.Return) Item {
	good, ok := x.t.appAt(d.App, d.Good)
	if !ok {
		return Item{Err: fmt.Errorf("%w: version %s of app %s", dcos.ErrNotFound, d.Good, d.App)}
	}
	app, _ := View{x.t}.WithoutTakenRoutes(good)
	app.Version, app.Instances = x.newVersion(app.ID), d.Care.Instances
	app.LastScaling, app.Rightsize = app.Version, row.App.Rightsize // it may have been turned off meanwhile
	returnScale(&app)
	r.Deployment, r.From, r.To, r.At = d.ID, d.Target, d.Good, x.t.time
	next := *row
	next.App, next.Backoff, next.Return = &app, BackoffRow{}, &r
	next.Record = x.closedRecord(row, r.Cause != dcos.ReturnCancelled)
	action := dcos.ActionRestart
	if app.Instances == 0 {
		action = dcos.ActionScale
	}
	x.removeDeployment(d)
	item := x.deploy(&app, row.App.Version, origin{good: d.Good}, action)
	x.putVersion(&app)
	x.redefine(row, &next)
	return item
}
