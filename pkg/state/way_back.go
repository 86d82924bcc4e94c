package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// OtherImage reports whether an earlier version of an app ran an image that the current one does
// not. Their definitions may be equal, if a tag has moved.
func (v View) OtherImage(row *AppRow, earlier *dcos.App) bool {
	return v.t.level() >= recordLevel && slices.ContainsFunc(row.Pins, func(p dcos.ImagePin) bool {
		now := dcos.PinnedDigest(row.Pins, row.App, int(p.Container))
		return p.Config == earlier.LastConfigChange && p.Digest != now && (now != "" || !v.cameUp(row))
	})
}

// pinnedConfig returns the configuration of a version if a definition is the same and its images are
// still known, and otherwise 0. row may be nil.
func (x *txn) pinnedConfig(row *AppRow, app *dcos.App, at dcos.Version) (config dcos.Version, otherImage bool) {
	if row == nil || at == 0 {
		return 0, false
	}
	then, ok := x.t.appAt(app.ID, at)
	if !ok || compareApps(then, app) == configDiffers ||
		!slices.ContainsFunc(row.Pins, func(p dcos.ImagePin) bool { return p.Config == then.LastConfigChange }) {
		return 0, false
	}
	return then.LastConfigChange, View{x.t}.OtherImage(row, then)
}

// cancelsTo returns a copy of the definition that a cancel restores: the one before the deployment or,
// if that never came up, the newest that did and can take over.
func (x *txn) cancelsTo(row *AppRow, before *dcos.App) *dcos.App {
	failed := func(a *dcos.App) bool { return slices.Contains(row.Record.Failed, a.LastConfigChange) }
	if !failed(before) || before.LastConfigChange == row.App.LastConfigChange {
		return new(*before)
	}
	for a := range x.t.appVersions(before.ID) {
		if a.Version < before.Version && !failed(a) && canReturn(row.App, a) {
			good := *a
			if a.Autoscale == nil && before.Autoscale == nil && a.EveryNode == before.EveryNode {
				good.Instances = before.Instances
			}
			return &good
		}
	}
	return new(*before)
}

// backToProven reports whether a definition is a rollback to the last one that was fully deployed. That
// needs no canaries, which would be judged by the faulty version. row may be nil.
func (x *txn) backToProven(row *AppRow, app *dcos.App, at dcos.Version) bool {
	if row == nil || at == 0 && x.returnsTo(app) == 0 {
		return false
	}
	good, ok := x.t.appAt(app.ID, row.Record.Good)
	return ok && compareApps(good, app) != configDiffers
}
