package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableApps holds the apps.
const TableApps Table = 4

var appObject = object{
	rows: rowKind{
		table: TableApps, name: "apps",
		count: func(t *tables) int { return t.apps.Len() },
		scan: func(t *tables, yield func(string, any) bool) {
			t.apps.Scan(func(_ string, row *AppRow) bool { return yield("", row) })
		},
		read: func(t *tables, _ string, body []byte) (any, error) {
			r, err := decodeRow[appRowWire](body)
			if err != nil {
				return nil, err
			}
			app, ok := t.appAt(r.App, r.Version)
			if !ok {
				return nil, fmt.Errorf("app %s names version %s, which does not exist", r.App, r.Version)
			}
			row := &AppRow{
				App: app, Incarnation: r.Incarnation, NextOrdinal: r.NextOrdinal, Deleting: r.Deleting,
				Backoff: r.Backoff, LastFailure: r.LastFailure, RestartAt: r.RestartAt, Pins: r.Pins,
				Unproven: r.Unproven, Return: r.Return, Size: r.Size, Record: r.Record,
			}
			if err := appendRow(&t.apps, string(app.ID), row); err != nil {
				return nil, err
			}
			t.reindexApp(nil, row)
			return row, nil
		},
	},
	commands: []*command{
		defineItem(8, "put-app", (*txn).putApp, func(c PutApp) string { return string(c.App.ID) }),
		defineItem(9, "restart-app", (*txn).restartApp, func(c RestartApp) string { return string(c.App) }),
		defineItem(10, "delete-app", (*txn).deleteApp, func(c DeleteApp) string { return string(c.App) }),
		define(11, "remove-app", (*txn).removeApp, nil),
		define(14, "reset-backoff", (*txn).resetBackoff, func(c ResetBackoff) string { return string(c.App) }),
		define(111, "follow-nodes", (*txn).followNodes, nil).since(2),
		defineItem(260, "set-sizes", (*txn).setSizes, nil).since(4),
		define(261, "set-app-rightsize", (*txn).setAppRightsize, func(c SetAppRightsize) string { return string(c.App) }).since(4),
	},
}

// AppRow is an app with its current definition and what is known about running
// it.
type AppRow struct {
	App         *dcos.App    `cbor:"1,keyasint"` // current definition
	Incarnation dcos.Index   `cbor:"2,keyasint"` // index of the entry that created it
	NextOrdinal uint32       `cbor:"3,keyasint"`
	Deleting    bool         `cbor:"4,keyasint,omitempty"` // hidden from users while its tasks end
	Backoff     BackoffRow   `cbor:"5,keyasint,omitempty"`
	LastFailure *LastFailure `cbor:"6,keyasint,omitempty"`
	// RestartAt is the index of the last restart.
	RestartAt dcos.Index      `cbor:"7,keyasint,omitempty"`
	Pins      []dcos.ImagePin `cbor:"50,keyasint,omitempty"` // digests of its images, newest first
	// Unproven matters only while no deployment holds the app.
	Unproven *Unproven `cbor:"140,keyasint,omitempty"`
	// Return is set from the return of a deployment until the configuration changes again.
	Return *dcos.Return `cbor:"141,keyasint,omitempty"`
	// Size is what is allocated for each task of the current configuration. An amount that is
	// zero means as asked; the others are less than that. See SetSizes, and for a run learnFrom.
	Size dcos.Size `cbor:"245,keyasint,omitempty"`
	// Record is empty for the apps of owners.
	Record TrackRecord `cbor:"550,keyasint,omitempty" json:",omitzero" since:"5"`
}

// PutApp creates or changes an app and starts its deployment. Apply sets
// Version, LastScaling and LastConfigChange, and replaces service ports of 0 by
// free ones, as Marathon does.
type PutApp struct {
	App dcos.App `cbor:"1,keyasint"`
	// Mode requires that the app exists, or that it does not.
	Mode PutMode `cbor:"2,keyasint,omitempty"`
	// IfVersion, if set, must be the app's current version.
	IfVersion dcos.Version `cbor:"3,keyasint,omitempty"`
	// Force cancels the deployment that holds the app.
	Force bool `cbor:"4,keyasint,omitempty"`
	// ImagesOf is the version to which App returns, if any. It gets the images that this one ran.
	ImagesOf dcos.Version `cbor:"601,keyasint,omitempty" json:",omitempty" since:"5"`
}

// PutMode is the precondition of PutApp.
type PutMode uint8

// The modes of PutApp.
const (
	PutAny    PutMode = iota
	PutCreate         // the app must not exist: dcos.ErrConflict otherwise
	PutUpdate         // the app must exist: dcos.ErrNotFound otherwise
)

// FollowNodes sets the number of instances of an app that runs on every node.
// It creates neither a version nor a deployment.
type FollowNodes struct {
	App       dcos.AppID   `cbor:"1,keyasint"`
	Version   dcos.Version `cbor:"2,keyasint"` // must be the current one
	Instances uint32       `cbor:"3,keyasint"` // at least 1
}

// RestartApp replaces all tasks of an app without changing its definition.
type RestartApp struct {
	App   dcos.AppID `cbor:"1,keyasint"`
	Force bool       `cbor:"2,keyasint,omitempty"`
}

// DeleteApp hides the app and starts the deployment that stops its tasks. The
// scheduler then removes the app with RemoveApp.
type DeleteApp struct {
	App   dcos.AppID `cbor:"1,keyasint"`
	Force bool       `cbor:"2,keyasint,omitempty"`
	// IfVersion, if set, must be the app's current version.
	IfVersion dcos.Version `cbor:"602,keyasint,omitempty" json:",omitempty" since:"5"`
}

// RemoveApp removes a deleted app. It is refused while the app has live tasks.
type RemoveApp struct {
	App dcos.AppID `cbor:"1,keyasint"`
}

func (PutApp) isCommand()      {}
func (FollowNodes) isCommand() {}
func (RestartApp) isCommand()  {}
func (DeleteApp) isCommand()   {}
func (RemoveApp) isCommand()   {}

// appRowWire is an AppRow as it is hashed and written to snapshots. It refers
// to the definition in the table of versions.
type appRowWire struct {
	App         dcos.AppID   `cbor:"1,keyasint"`
	Version     dcos.Version `cbor:"2,keyasint"`
	Incarnation dcos.Index   `cbor:"3,keyasint"`
	NextOrdinal uint32       `cbor:"4,keyasint"`
	Deleting    bool         `cbor:"5,keyasint,omitempty"`
	Backoff     BackoffRow   `cbor:"6,keyasint,omitempty"`
	LastFailure *LastFailure `cbor:"7,keyasint,omitempty"`
	RestartAt   dcos.Index   `cbor:"8,keyasint,omitempty"`

	Pins     []dcos.ImagePin `cbor:"50,keyasint,omitempty"`
	Unproven *Unproven       `cbor:"140,keyasint,omitempty"`
	Return   *dcos.Return    `cbor:"141,keyasint,omitempty"`
	Size     dcos.Size       `cbor:"245,keyasint,omitempty"`
	Record   TrackRecord     `cbor:"550,keyasint,omitempty" json:",omitzero" since:"5"`
}

func (r *AppRow) wire() *appRowWire {
	return &appRowWire{
		App: r.App.ID, Version: r.App.Version, Incarnation: r.Incarnation, NextOrdinal: r.NextOrdinal,
		Deleting: r.Deleting, Backoff: r.Backoff, LastFailure: r.LastFailure, RestartAt: r.RestartAt, Pins: r.Pins,
		Unproven: r.Unproven, Return: r.Return, Size: r.Size, Record: r.Record,
	}
}

// App returns an app, even if it is being deleted.
func (v View) App(id dcos.AppID) (*AppRow, bool) { return lookUp(v, &v.t.apps, string(id)) }

// Apps yields all apps but those of runs and frameworks, in the order of their ids.
func (v View) Apps() iter.Seq[*AppRow] {
	return func(yield func(*AppRow) bool) {
		v.AllApps()(func(row *AppRow) bool { return !row.App.Listed() || yield(row) })
	}
}

// AllApps is like Apps, but includes the apps of runs and frameworks.
func (v View) AllApps() iter.Seq[*AppRow] { return visibleBy(v, &v.t.apps, byPath) }

// ScaledApps yields those of Apps whose number of instances the leader chooses. It costs nothing
// in a cluster without autoscaling.
func (v View) ScaledApps() iter.Seq[*AppRow] {
	return func(yield func(*AppRow) bool) {
		if v.t.autoscaled > 0 {
			v.Apps()(func(row *AppRow) bool { return !row.App.Scaled() || yield(row) })
		}
	}
}

// Outdated reports whether a task runs another configuration than the current
// one of its app. Restarting an app makes its tasks outdated, scaling does not.
func (v View) Outdated(row *AppRow, k *dcos.Task) bool {
	def, ok := v.t.definition(row, k.Version)
	return !ok || def.LastConfigChange != row.App.LastConfigChange
}

// visibleApp returns an app that is not being deleted.
func (x *txn) visibleApp(id dcos.AppID) (*AppRow, error) {
	row, ok := x.t.apps.Get(string(id))
	if !ok || row.Deleting {
		return nil, fmt.Errorf("%w: app %s", dcos.ErrNotFound, id)
	}
	return row, nil
}

// changeableApp returns an app for a change of it, and cancels the deployment that
// holds it if force is set.
func (x *txn) changeableApp(id dcos.AppID, force bool) (*AppRow, origin, error) {
	row, err := x.visibleApp(id)
	from := x.originOf(row)
	if err == nil {
		err = x.checkUser(id)
	}
	if err == nil {
		err = x.unlock(id, force)
	}
	return row, from, err
}

// setAppRow writes an app. All writes must go through it. before is nil for a
// new app.
func (x *txn) setAppRow(before, after *AppRow) {
	put(x, TableApps, &x.t.apps, string(after.App.ID), after)
	x.t.reindexApp(before, after)
	x.followVIPs(before, after)
	if existed := before != nil && !before.Deleting; existed == after.Deleting {
		x.noteExistence(Target{KindApp, after.App.ID}, !existed)
	}
}

// reindexApp numbers the apps and counts the service ports and virtual IPs
// that definitions name.
func (t *tables) reindexApp(before, after *AppRow) {
	t.reindexRoutes(before, after)
	if cmp.Or(after, before).App.Framework != nil {
		t.frameworks.reindexApp(before, after)
	}
	count := func(row *AppRow, by int) {
		if row.App.Autoscale != nil {
			t.autoscaled += by
		}
		for _, p := range row.App.Ports {
			if p.Port < firstServicePort || p.Port > lastServicePort {
				continue
			}
			if n, _ := t.servicePorts.Get(p.Port); n+by > 0 {
				t.servicePorts.Set(p.Port, n+by)
			} else {
				t.servicePorts.Delete(p.Port)
			}
		}
	}
	switch {
	case before == nil:
		t.lastAppNumber++
		t.appNumbers.Set(after.App.ID, t.lastAppNumber)
	case after == nil:
		t.appNumbers.Delete(before.App.ID)
	case before.App == after.App:
		return
	}
	t.priorities.add(before, -1)
	t.priorities.add(after, 1)
	t.vips.reindexUser(before, after)
	t.overlay.countApp(before, after)
	if after != nil {
		count(after, 1)
	}
	if before != nil {
		count(before, -1)
	}
}

func (x *txn) putApp(c PutApp) Item {
	app := c.App
	row, err := x.checkPut(&c)
	if err != nil {
		return Item{Err: err}
	}
	if err := x.t.assignPorts(&app, row); err != nil {
		return Item{Err: err}
	}
	if err := x.t.sharesOfApp(&app, row); err != nil {
		return Item{Err: err}
	}
	if err := (View{x.t}).checkRoutes(&app); err != nil {
		return Item{Err: err}
	}
	if m := app.Member; m != nil && m.Fresh == dcos.FreshNow {
		now := *m
		now.Fresh, app.Member = dcos.Epoch(x.t.index), &now
	}
	if row != nil && app.EveryNode && row.App.EveryNode && min(app.Instances, row.App.Instances) > 0 {
		app.Instances = row.App.Instances // set by FollowNodes
	}
	settleScale(&app, row)
	keepRightsize(&app, row)
	pinned, otherImage := x.pinnedConfig(row, &app, c.ImagesOf)
	if row != nil && !row.Deleting && !otherImage && compareApps(row.App, &app) == sameDefinition {
		return Item{Deployment: x.newDeploymentID(app.ID), Version: row.App.Version}
	}
	from := x.originOf(row)
	if row != nil && row.Deleting { // to its user it is a new app
		from = origin{inRollout: from.inRollout}
	}
	if err := x.unlockGroup(Target{KindApp, app.ID}, c.Force); err != nil {
		return Item{Err: err}
	}
	if err := x.unlock(app.ID, c.Force); err != nil {
		return Item{Err: err}
	}
	from.otherImage, from.proven = otherImage, x.backToProven(row, &app, c.ImagesOf)
	return x.changeApp(row, &app, cmp.Or(pinned, x.goodConfig(&app, from), x.returnsTo(&app)), from)
}

// checkPut checks a PutApp and returns the row of the app, or nil if it is new.
func (x *txn) checkPut(c *PutApp) (*AppRow, error) {
	id := c.App.ID
	if err := c.App.Check(); err != nil {
		return nil, err
	}
	row, exists := x.t.apps.Get(string(id))
	visible := exists && !row.Deleting
	switch {
	case c.Mode > PutUpdate:
		return nil, fmt.Errorf("%w: app %s: mode %d", dcos.ErrInvalid, id, c.Mode)
	case c.App.Transient():
		return nil, fmt.Errorf("%w: app %s: only a run or a framework makes such an app", dcos.ErrInvalid, id)
	case c.Mode == PutCreate && visible:
		return nil, fmt.Errorf("%w: app %s exists already", dcos.ErrConflict, id)
	case c.Mode == PutUpdate && !visible:
		return nil, fmt.Errorf("%w: app %s", dcos.ErrNotFound, id)
	case visible && (row.App.Pod == nil) != (c.App.Pod == nil):
		return nil, fmt.Errorf("%w: %s is there already, and only one of the two is a pod: delete it first, or take another id", dcos.ErrConflict, id)
	case c.IfVersion != 0 && (!visible || row.App.Version != c.IfVersion):
		return nil, fmt.Errorf("%w: app %s is not at version %s any more: read it again", dcos.ErrConflict, id, c.IfVersion)
	case !exists && x.removedApps[id]:
		return nil, fmt.Errorf("%w: app %s was removed this very moment: try again", dcos.ErrUnavailable, id)
	}
	if err := x.checkUser(id); err != nil {
		return nil, err
	}
	if _, taken := (View{x.t}).Service(id); taken {
		return nil, fmt.Errorf("%w: %s is a service already: take another id, or uninstall it first", dcos.ErrConflict, id)
	}
	if err := cmp.Or(x.t.checkNoGroup(id), x.checkRoleChange(id, row, c.App.Role)); err != nil {
		return nil, err
	}
	if _, held := x.t.deploymentOf.Get(id); exists && !visible && !held && !c.Force {
		return nil, fmt.Errorf("%w: app %s is being deleted: wait, or use force", dcos.ErrConflict, id)
	}
	return row, nil
}

// checkRoleChange returns an error if an app cannot have a role. row is nil for
// a new app. An app with live tasks must keep its role, because their resources
// count for it.
func (x *txn) checkRoleChange(id dcos.AppID, row *AppRow, role dcos.RoleID) error {
	if role == dcos.DefaultRole {
		return fmt.Errorf("%w: role %s is what an app has that names none", dcos.ErrInvalid, role)
	}
	if err := (View{x.t}).CheckRoleOf(id, role); err != nil || row == nil || row.App.Role == role {
		return err
	}
	for k := range x.t.tasksOf(row.App.ID) {
		if k.Live() {
			return fmt.Errorf("%w: app %s has live tasks: its role can only be changed while it has none, scale it to 0 first", dcos.ErrConflict, row.App.ID)
		}
	}
	return nil
}

// inRollout reports whether tasks of another configuration are still being
// replaced or stopped. A deployment that supersedes this rollout must complete
// it. Release 0.1.0 does not, so the answer is false below level 2.
func (x *txn) inRollout(row *AppRow) bool {
	if row == nil || x.t.level() < 2 {
		return false
	}
	d, held := x.t.deploymentOf.Get(row.App.ID)
	return row.Deleting || held && (slices.Contains(d.Steps, dcos.ActionRestart) || row.App.Instances == 0)
}

// changeApp writes a new definition and starts its deployment. config is 0 for
// a new configuration; otherwise it is the version that introduced it.
func (x *txn) changeApp(row *AppRow, app *dcos.App, config dcos.Version, from origin) Item {
	app.Version = x.newVersion(app.ID)
	app.LastScaling, app.LastConfigChange = app.Version, app.Version
	if row == nil {
		next := &AppRow{App: app, Incarnation: x.t.index}
		x.putVersion(app)
		x.setAppRow(nil, next)
		return x.deploy(app, 0, from, dcos.ActionStart, dcos.ActionScale)
	}
	before, action := row.App, dcos.ActionRestart
	next := *row
	next.App, next.Deleting = app, false
	if row.Deleting {
		next.Return = nil
	}
	if from.otherImage && app.Resize == dcos.ResizeInPlace {
		next.RestartAt = x.t.index // or its tasks would be kept
	}
	if from.otherImage || compareApps(before, app) == configDiffers {
		next.Backoff, next.Return, next.Record = BackoffRow{}, nil, from.record
		if config != 0 {
			app.LastConfigChange = config
		}
	} else {
		app.LastConfigChange = before.LastConfigChange
		if !from.inRollout {
			action = dcos.ActionScale
		}
	}
	if app.Instances == 0 {
		action = dcos.ActionScale
	}
	item := x.deploy(app, before.Version, from, action)
	x.putVersion(app)
	x.redefine(row, &next)
	return item
}

func (x *txn) followNodes(c FollowNodes) error {
	row, err := x.visibleApp(c.App)
	switch {
	case err != nil:
		return err
	case !row.App.EveryNode || row.App.Version != c.Version || row.App.Instances == 0 || c.Instances == 0 || c.Instances > dcos.MaxInstances:
		return fmt.Errorf("%w: app %s at version %s does not follow the nodes to %d instances", dcos.ErrConflict, c.App, c.Version, c.Instances)
	}
	x.setInstances(row, c.Instances)
	return nil
}

func (x *txn) restartApp(c RestartApp) Item {
	row, from, err := x.changeableApp(c.App, c.Force)
	if err != nil {
		return Item{Err: err}
	}
	app := *row.App
	app.Version = x.newVersion(app.ID)
	app.LastConfigChange = app.Version
	next := *row
	next.App, next.RestartAt, next.Backoff, next.Return = &app, x.t.index, BackoffRow{}, nil
	next.Record = from.record
	action := dcos.ActionRestart
	if app.Instances == 0 {
		action = dcos.ActionScale
	}
	item := x.deploy(&app, row.App.Version, from, action)
	x.putVersion(&app)
	x.setAppRow(row, &next)
	return item
}

func (x *txn) deleteApp(c DeleteApp) Item {
	if row, err := x.visibleApp(c.App); err == nil && c.IfVersion != 0 && row.App.Version != c.IfVersion {
		return Item{Err: fmt.Errorf("%w: app %s is not at version %s any more: read it again", dcos.ErrConflict, c.App, c.IfVersion)}
	}
	row, from, err := x.changeableApp(c.App, c.Force)
	if err == nil {
		err = x.unlockGroup(Target{KindApp, c.App}, c.Force)
	}
	if err != nil {
		return Item{Err: err}
	}
	return x.startDelete(row, from)
}

// startDelete hides an app and starts the deployment that stops its tasks.
func (x *txn) startDelete(row *AppRow, from origin) Item {
	next := *row
	next.Deleting = true
	x.setAppRow(row, &next)
	item := x.deploy(row.App, row.App.Version, from, dcos.ActionStop)
	item.Version = 0
	return item
}

func (x *txn) removeApp(c RemoveApp) error {
	row, ok := x.t.apps.Get(string(c.App))
	switch {
	case !ok:
		return fmt.Errorf("%w: app %s", dcos.ErrNotFound, c.App)
	case !row.Deleting:
		return fmt.Errorf("%w: app %s is not being deleted", dcos.ErrConflict, c.App)
	}
	for k := range x.t.tasksOf(c.App) {
		if k.Live() {
			return fmt.Errorf("%w: task %s of app %s is live", dcos.ErrConflict, k.ID, c.App)
		}
	}
	x.dropApp(row)
	return nil
}

// dropApp removes an app that has no live tasks, with all that belongs to it.
func (x *txn) dropApp(row *AppRow) {
	id := row.App.ID
	for _, k := range slices.AppendSeq(slices.Collect(x.t.tasksOf(id)), x.t.endedOf(id)) {
		x.removeTask(k)
	}
	for _, a := range slices.Collect(x.t.appVersions(id)) {
		x.removeVersion(a)
	}
	if d, ok := x.t.deploymentOf.Get(id); ok {
		x.removeDeployment(d)
	}
	scalingRows.remove(x, string(id))
	x.raiseFloor(row.App.Version)
	remove(x, TableApps, &x.t.apps, string(id))
	x.t.reindexApp(row, nil)
	x.followVIPs(row, nil)
	x.removedApps[id] = true
}
