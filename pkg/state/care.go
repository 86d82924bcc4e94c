package state

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// careLevel is the feature level from which deployments know the last good version.
const careLevel = 4

// origin is what a new deployment takes over from the app's past. It must be read before
// the deployment that holds the app is removed.
type origin struct {
	inRollout  bool
	app        *dcos.App        // the definition so far
	held       *dcos.Deployment // the deployment that is superseded, if any
	good       dcos.Version     // see dcos.Deployment.Good
	record     TrackRecord      // the app's, if its configuration is replaced
	otherImage bool             // it returns to a version for which View.OtherImage holds
	proven     bool             // see backToProven
}

// originOf returns the origin of an app's next deployment. row is nil for a new app.
func (x *txn) originOf(row *AppRow) origin {
	from := origin{inRollout: x.inRollout(row)}
	if row == nil || !x.tracksGood(row.App) {
		return from
	}
	from.app, from.good, from.record = row.App, row.App.Version, x.closedRecord(row, false)
	if d, ok := x.t.deploymentOf.Get(row.App.ID); ok {
		from.held, from.good = d, d.Good
	} else if row.Unproven != nil {
		from.good = row.Unproven.Good
	}
	return from
}

func (x *txn) tracksGood(a *dcos.App) bool { return x.t.level() >= careLevel && !a.Managed() }

// Unproven marks an app whose deployment has ended before all instances ran its
// configuration: it was halted, or the app had none.
type Unproven struct {
	Good dcos.Version `cbor:"1,keyasint,omitempty"` // as in dcos.Deployment
}

// takeCare gives a new deployment its last good version and, if the app asks for that and
// its configuration is another one, Care and a Trial. A return has the good configuration,
// so it is never taken back itself.
func (x *txn) takeCare(d *dcos.Deployment, target *dcos.App, from origin) {
	good, known := x.t.appAt(target.ID, from.good)
	if known && good.LastConfigChange != target.LastConfigChange && slices.Contains(from.record.Failed, good.LastConfigChange) {
		if earlier, ok := x.t.appAt(target.ID, from.record.Good); ok {
			good = earlier
		}
	}
	switch {
	case known && good.LastConfigChange == target.LastConfigChange:
		d.Good = target.Version
		return
	case known:
		d.Good = good.Version
	}
	if target.Rollback == nil || target.Instances == 0 || d.Steps[0] == dcos.ActionStop {
		return
	}
	d.Care = &dcos.Care{Since: x.t.time}
	if !known || d.Steps[0] != dcos.ActionRestart || !canReturn(target, good) {
		return
	}
	d.Care.Returns, d.Care.Instances = true, from.app.Instances
	same, promoted := from.app.LastConfigChange == target.LastConfigChange, false
	if h := from.held; h != nil && h.Care != nil && h.Care.Returns {
		d.Care.Instances = h.Care.Instances
		if same {
			d.Care.Failures, d.Care.Failed, promoted = h.Care.Failures, h.Care.Failed, h.Trial == nil
		}
	}
	if same && target.Instances != from.app.Instances { // a scaling holds for both versions
		d.Care.Instances = target.Instances
	}
	if target.Canary != nil && !promoted && !from.proven && d.Care.Instances > 0 && good.RunsBesideItself() {
		d.Trial = &dcos.Trial{Share: target.Canary.Share}
	}
}

// canReturn reports whether a version can take over from another one: live tasks keep
// their role, and no data may be left behind in a volume that the version does not mount.
func canReturn(from, to *dcos.App) bool {
	paths := func(a *dcos.App) (out []string) {
		for _, m := range a.Persistent() {
			out = append(out, m.ContainerPath)
		}
		slices.Sort(out)
		return out
	}
	return from.Role == to.Role && slices.Equal(paths(from), paths(to))
}

// goodConfig returns the configuration of the last good version if a definition asks for
// it again while another one is watched, and otherwise 0. Its instances can then stay.
func (x *txn) goodConfig(app *dcos.App, from origin) dcos.Version {
	if from.held == nil || from.held.Care == nil {
		return 0
	}
	if good, ok := x.t.appAt(app.ID, from.good); ok && compareApps(good, app) != configDiffers {
		return good.LastConfigChange
	}
	return 0
}

// endDeployment removes a deployment that no other one follows, and records whether its
// version has proved good.
func (x *txn) endDeployment(d *dcos.Deployment, complete bool) {
	x.removeDeployment(d)
	row, ok := x.t.apps.Get(string(d.App))
	if !ok || row.Deleting || !x.tracksGood(row.App) {
		return
	}
	var unproven *Unproven
	if d.Good != d.Target && (!complete || !x.runsCurrent(row)) {
		unproven = &Unproven{Good: d.Good}
	}
	if unproven != nil || row.Unproven != nil {
		next := *row
		next.Unproven = unproven
		x.setAppRow(row, &next)
	}
}

// runsCurrent reports whether an app wants instances, and has none of another configuration.
func (x *txn) runsCurrent(row *AppRow) bool {
	return row.App.Instances > 0 && !slices.ContainsFunc((View{x.t}).Progress(row.App.ID).Versions, func(p VersionProgress) bool {
		def, ok := x.t.definition(row, p.Version)
		return !ok || def.LastConfigChange != row.App.LastConfigChange
	})
}

// returning returns the deployment of an app if it can be taken back.
func (x *txn) returning(row *AppRow) (*dcos.Deployment, bool) {
	if row.App.Rollback == nil {
		return nil, false
	}
	d, ok := x.t.deploymentOf.Get(row.App.ID)
	return d, ok && d.Care != nil && d.Care.Returns
}

// inTrial reports whether an app's canaries run beside its old version.
func (x *txn) inTrial(row *AppRow) bool {
	d, ok := x.returning(row)
	return ok && d.Trial != nil
}

// countFailure counts a task of the current configuration against the app's deployment.
func (x *txn) countFailure(row *AppRow, k *dcos.Task) {
	if d, ok := x.returning(row); ok {
		next, care := *d, *d.Care
		care.Failures, care.Failed, next.Care = care.Failures+1, k.ID, &care
		x.setDeployment(&next)
	}
}

// keepGoodPins returns the new pins of an app with those of its last good version, however
// many configurations have failed since: its tag may lead to one of them by now.
func (x *txn) keepGoodPins(row *AppRow, pins []dcos.ImagePin) []dcos.ImagePin {
	version := row.Record.Good
	if d, ok := x.returning(row); ok {
		version = d.Good
	}
	good, ok := x.t.appAt(row.App.ID, version)
	for _, p := range row.Pins {
		if ok && p.Config == good.LastConfigChange && !slices.Contains(pins, p) {
			pins = append(slices.Clip(pins), p)
		}
	}
	return pins
}

// sameCare reports whether two definitions have the same Canary and Rollback.
func sameCare(a, b *dcos.App) bool {
	return *cmp.Or(a.Canary, &dcos.Canary{}) == *cmp.Or(b.Canary, &dcos.Canary{}) &&
		*cmp.Or(a.Rollback, &dcos.Rollback{}) == *cmp.Or(b.Rollback, &dcos.Rollback{})
}
