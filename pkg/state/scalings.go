package state

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableScalings holds the last scalings of apps with Autoscale.
const TableScalings Table = 45

// MaxScalings is the number of scalings that are kept for an app.
const MaxScalings = 10

var scalingRows = plain[Scalings]{table: TableScalings, name: "scalings", key: func(r *Scalings) string { return string(r.App) }}

var scalingObject = object{
	rows:     scalingRows.kind(),
	commands: []*command{define(280, "scale-app", (*txn).scaleApp, nil).since(4)},
}

// Scalings are the last changes that the leader has made to an app's number of instances.
type Scalings struct {
	App  dcos.AppID     `cbor:"1,keyasint"`
	Last []dcos.Scaling `cbor:"2,keyasint"` // newest first
	// Idle is that of the newest.
	Idle []uint32 `cbor:"570,keyasint,omitempty" json:",omitempty" since:"5"`
}

// ScaleApp sets the number of instances of an app with Autoscale. It creates neither a version nor
// a deployment, and no deployment holds it back. It is refused unless the app still has Version and
// From instances, so a decision takes effect at most once, and never over a newer one.
type ScaleApp struct {
	App     dcos.AppID      `cbor:"1,keyasint"`
	Version dcos.Version    `cbor:"2,keyasint"`
	From    uint32          `cbor:"3,keyasint,omitempty"`
	To      uint32          `cbor:"4,keyasint,omitempty"`
	Cause   dcos.ScaleCause `cbor:"5,keyasint"`
	Why     string          `cbor:"6,keyasint"`
	// Idle has the ordinals of instances with little or no work, sorted. They stop first.
	Idle []uint32 `cbor:"570,keyasint,omitempty" json:",omitempty" since:"5"`
}

func (ScaleApp) isCommand() {}

// Scalings returns the last scalings of an app, newest first. The result must not be modified.
func (v View) Scalings(id dcos.AppID) []dcos.Scaling {
	if row, ok := scalingRows.in(v.t).Get(string(id)); ok {
		return row.Last
	}
	return nil
}

// IdleInstances returns ScaleApp.Idle of the scaling that has given an app its present number.
func (v View) IdleInstances(a *dcos.App) []uint32 {
	if row, ok := scalingRows.in(v.t).Get(string(a.ID)); ok && len(row.Last) > 0 && row.Last[0].At >= a.Version {
		return row.Idle
	}
	return nil
}

func (x *txn) scaleApp(c ScaleApp) error {
	row, err := x.visibleApp(c.App)
	if err != nil {
		return err
	}
	a := row.App
	d, deploying := x.t.deploymentOf.Get(c.App)
	switch {
	case len(c.Why) > dcos.MaxMessage || len(c.Cause) > dcos.MaxMessage:
		return fmt.Errorf("%w: reason of %d bytes, expected at most %d", dcos.ErrInvalid, len(c.Why), dcos.MaxMessage)
	case !a.Scaled() || a.Version != c.Version || a.Instances != c.From:
		return fmt.Errorf("%w: app %s has changed since it was to be scaled", dcos.ErrConflict, c.App)
	case c.To == c.From || c.To < a.Autoscale.Min || c.To > a.Autoscale.Max || c.To == 0 && deploying:
		return fmt.Errorf("%w: app %s cannot be scaled from %d to %d instances", dcos.ErrConflict, c.App, c.From, c.To)
	}
	x.setInstances(row, c.To)
	if deploying && d.Care != nil && d.Care.Returns { // the number holds for both versions
		next, care := *d, *d.Care
		care.Instances, next.Care = c.To, &care
		if c.To > c.From && d.Trial == nil { // the added instances get their time too
			care.Since = x.t.time
		}
		x.setDeployment(&next)
	}
	earlier := View{x.t}.Scalings(c.App)
	scalingRows.put(x, &Scalings{App: a.ID, Idle: c.Idle, Last: slices.Concat(
		[]dcos.Scaling{{At: x.t.time, From: c.From, To: c.To, Cause: c.Cause, Why: c.Why}}, earlier[:min(len(earlier), MaxScalings-1)],
	)})
	return nil
}

// setInstances changes the number of instances within the app's current version.
func (x *txn) setInstances(row *AppRow, n uint32) {
	app, next := *row.App, *row
	app.Instances, next.App = n, &app
	x.t.versions.Set(&app)
	x.recordChange(TableVersions, versionKey(&app), row.App, &app)
	x.setAppRow(row, &next)
}

// settleScale prepares a definition with Autoscale for being stored. row is nil for a new app. A
// sleeping app wakes for a new configuration, which would otherwise first be tried by a request.
func settleScale(app *dcos.App, row *AppRow) {
	if app.Autoscale == nil {
		return
	}
	var stored *dcos.App
	if row != nil && !row.Deleting {
		stored = row.App
	}
	app.KeepScale(stored)
	app.Autoscale.ByHand = false // KeepScale has made a copy
	if stored != nil && app.Asleep() && compareApps(stored, app) == configDiffers {
		app.Instances = 1
	}
}

// returnScale gives a definition with Autoscale, which a deployment returns to, a number of
// instances that suits its own bounds.
func returnScale(app *dcos.App) {
	if app.Autoscale == nil {
		return
	}
	rule := *app.Autoscale
	rule.Suspended, app.Autoscale = app.Instances == 0 && (rule.Suspended || rule.Min > 0), &rule
	app.KeepScale(nil)
}

// scales reports whether a write means to change an app's number of instances.
func scales(put, before *dcos.App) bool {
	if put.Autoscale != nil {
		return put.Autoscale.ByHand
	}
	return put.Instances != before.Instances
}

// sameAutoscale reports whether two definitions have the same Autoscale.
func sameAutoscale(a, b *dcos.App) bool {
	if a.Autoscale == nil || b.Autoscale == nil {
		return a.Autoscale == b.Autoscale
	}
	return bytes.Equal(encodeRow(a.Autoscale), encodeRow(b.Autoscale))
}
