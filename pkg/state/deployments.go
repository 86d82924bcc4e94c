package state

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableDeployments holds the deployments.
const TableDeployments Table = 7

var deploymentObject = object{
	rows: rowKind{
		table: TableDeployments, name: "deployments",
		count: func(t *tables) int { return t.deployments.Len() },
		scan: func(t *tables, yield func(string, any) bool) {
			t.deployments.Scan(func(_ string, d *dcos.Deployment) bool { return yield("", d) })
		},
		read: func(t *tables, _ string, body []byte) (any, error) {
			d, err := decodeRow[dcos.Deployment](body)
			if err != nil {
				return nil, err
			}
			if twin, ok := t.deploymentOf.Get(d.App); ok {
				return nil, fmt.Errorf("deployments %s and %s both hold app %s", twin.ID, d.ID, d.App)
			}
			t.deploymentOf.Set(d.App, d)
			return d, appendRow(&t.deployments, string(d.ID), d)
		},
	},
	commands: []*command{
		define(12, "advance-deployment", (*txn).advanceDeployment, nil),
		defineItem(13, "cancel-deployment", (*txn).cancelDeployment, func(c CancelDeployment) string { return string(c.ID) }),
		define(140, actPromote, (*txn).promoteDeployment, func(c PromoteDeployment) string { return string(c.App) }).since(careLevel),
		defineItem(141, actReturn, (*txn).returnDeployment, nil).since(careLevel),
		define(142, "ready-trial", (*txn).readyTrial, nil).since(careLevel),
		define(143, "count-trial", (*txn).countTrial, nil).since(careLevel),
	},
}

// AdvanceDeployment moves a deployment to its next step, or ends it after the
// last one. Step is the completed step, which makes repeats harmless.
type AdvanceDeployment struct {
	ID   dcos.DeploymentID `cbor:"1,keyasint"`
	Step int               `cbor:"2,keyasint"`
}

// CancelDeployment ends a deployment. Unless Force is set, it starts another
// one that restores the previous definition or, if it can be taken back (see
// dcos.Care), the last good one.
type CancelDeployment struct {
	ID    dcos.DeploymentID `cbor:"1,keyasint"`
	Force bool              `cbor:"2,keyasint,omitempty"`
}

func (AdvanceDeployment) isCommand() {}
func (CancelDeployment) isCommand()  {}

// Deployment returns a running deployment.
func (v View) Deployment(id dcos.DeploymentID) (*dcos.Deployment, bool) {
	return lookUp(v, &v.t.deployments, string(id))
}

// Deployments yields the running deployments in the order of their ids.
func (v View) Deployments() iter.Seq[*dcos.Deployment] { return visible(v, v.t.deployments.All()) }

// DeploymentOf returns the deployment that holds an app.
func (v View) DeploymentOf(id dcos.AppID) (*dcos.Deployment, bool) { return v.t.deploymentOf.Get(id) }

// ErrLocked reports that deployments hold an app, or something of another Kind. It wraps
// dcos.ErrConflict.
type ErrLocked struct {
	Kind        Kind // "" for an app
	App         dcos.AppID
	Deployments []dcos.DeploymentID
}

// Error names the deployments to wait for.
func (e ErrLocked) Error() string {
	ids := make([]string, len(e.Deployments))
	for i, id := range e.Deployments {
		ids[i] = string(id)
	}
	way := "use force"
	if e.Kind == KindJob { // a change of a job alone cannot be forced
		way = "stop it with `dcos marathon deployment stop`"
	}
	return fmt.Sprintf("%v: %s %s is locked by deployment %s: wait for its end, or %s", dcos.ErrConflict, cmp.Or(e.Kind, KindApp), e.App, strings.Join(ids, ", "), way)
}

// Unwrap returns dcos.ErrConflict.
func (e ErrLocked) Unwrap() error { return dcos.ErrConflict }

// unlock makes sure that no deployment holds an app. If one does, unlock returns
// ErrLocked, or cancels the deployment if force is set. It must be called after
// all checks that can fail.
func (x *txn) unlock(id dcos.AppID, force bool) error {
	d, held := x.t.deploymentOf.Get(id)
	switch {
	case !held:
		return nil
	case !force:
		return ErrLocked{App: id, Deployments: []dcos.DeploymentID{View{x.t}.Outermost(d)}}
	}
	x.removeDeployment(d)
	return nil
}

// newDeploymentID returns a unique id: index and serial never occur together
// twice.
func (x *txn) newDeploymentID(id dcos.AppID) dcos.DeploymentID {
	x.serial++
	return dcos.NewDeploymentID(id, x.t.index, x.serial)
}

// deploy starts a deployment of the definition target.
func (x *txn) deploy(target *dcos.App, before dcos.Version, from origin, steps ...dcos.Action) Item {
	d := &dcos.Deployment{
		ID: x.newDeploymentID(target.ID), App: target.ID, Version: target.Version, Steps: steps, Step: 1,
		Target: target.Version, Before: before, StartedAt: x.t.time,
	}
	if x.group != nil {
		d.Group = x.group.ID
	}
	x.takeCare(d, target, from)
	x.setDeployment(d)
	return Item{Deployment: d.ID, Version: target.Version}
}

func (x *txn) setDeployment(d *dcos.Deployment) {
	put(x, TableDeployments, &x.t.deployments, string(d.ID), d)
	x.t.deploymentOf.Set(d.App, d)
}

func (x *txn) removeDeployment(d *dcos.Deployment) {
	remove(x, TableDeployments, &x.t.deployments, string(d.ID))
	x.t.deploymentOf.Delete(d.App)
}

func (x *txn) advanceDeployment(c AdvanceDeployment) error {
	old, ok := x.t.deployments.Get(string(c.ID))
	switch {
	case !ok:
		return fmt.Errorf("%w: deployment %s", dcos.ErrNotFound, c.ID)
	case c.Step != old.Step:
		return fmt.Errorf("%w: deployment %s is at step %d, not %d", dcos.ErrConflict, c.ID, old.Step, c.Step)
	case old.Step >= len(old.Steps):
		x.endDeployment(old, true)
		return nil
	}
	d := *old
	d.Step++
	x.setDeployment(&d)
	return nil
}

func (x *txn) cancelDeployment(c CancelDeployment) Item {
	d, ok := x.t.deployments.Get(string(c.ID))
	if !ok {
		return Item{Err: fmt.Errorf("%w: deployment %s", dcos.ErrNotFound, c.ID)}
	}
	item := x.cancel(d, c.Force)
	if item.Err == nil {
		x.interrupt(d.App, x.cancelled().Why)
	}
	return item
}

// cancel restores the previous definition under a new version. With
// force it leaves everything as it is; a deletion still continues, because
// users no longer see the app.
func (x *txn) cancel(d *dcos.Deployment, force bool) Item {
	row, ok := x.t.apps.Get(string(d.App))
	if !ok {
		return Item{Err: fmt.Errorf("%w: app %s", dcos.ErrNotFound, d.App)}
	}
	if err := x.checkUser(d.App); err != nil {
		return Item{Err: err}
	}
	from := x.originOf(row)
	switch {
	case force:
		x.endDeployment(d, false)
		return Item{}
	case d.Care != nil && d.Care.Returns:
		return x.takeBack(row, d, x.cancelled())
	case d.Before == 0:
		x.removeDeployment(d)
		return x.startDelete(row, from)
	case row.Deleting:
		x.removeDeployment(d)
		if app, taken := (View{x.t}).WithoutTakenRoutes(row.App); len(taken) > 0 {
			return x.changeApp(row, &app, app.LastConfigChange, from)
		}
		next := *row
		next.Deleting = false
		x.setAppRow(row, &next)
		if from.inRollout {
			return x.deploy(row.App, row.App.Version, from, dcos.ActionRestart)
		}
		return x.deploy(row.App, row.App.Version, from, dcos.ActionScale)
	}
	before, ok := x.t.appAt(d.App, d.Before)
	if !ok {
		return Item{Err: fmt.Errorf("%w: version %s of app %s", dcos.ErrNotFound, d.Before, d.App)}
	}
	before = x.cancelsTo(row, before)
	from.otherImage = View{x.t}.OtherImage(row, before)
	if err := x.checkRoleChange(before.ID, row, before.Role); err != nil {
		return Item{Err: err}
	}
	before.Rightsize = row.App.Rightsize // as in takeBack
	if before.LastConfigChange != row.App.LastConfigChange {
		before.KeepScale(row.App) // a scaling by hand is taken back, but not the leader's
	}
	if before.Version == d.Before && !from.otherImage && compareApps(row.App, before) == sameDefinition { // a restart: the definitions are equal
		x.endDeployment(d, false)
		return Item{Deployment: x.newDeploymentID(d.App), Version: row.App.Version}
	}
	x.removeDeployment(d)
	app, _ := View{x.t}.WithoutTakenRoutes(before)
	return x.changeApp(row, &app, before.LastConfigChange, from)
}
