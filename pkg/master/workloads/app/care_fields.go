package app

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// The defaults and limits of canary and rollback.
const (
	canaryInstances         = 1
	canaryPercent           = 10
	maxPercent              = 99 // the old version needs requests to be compared with
	canaryRequests          = 20
	rollbackDeadlineSeconds = 600
	rollbackStableSeconds   = 10
	rollbackFailures        = 3
	maxCount                = 1_000_000_000
)

// care reads canary and rollback from an upgrade strategy.
func (d *draft) care(path string, strategy *object) {
	d.app.Canary, d.app.Rollback = nil, nil
	canary, rollback := strategy.values["canary"], strategy.values["rollback"]
	if canary == nil && rollback == nil {
		return
	}
	d.app.Rollback = &dcos.Rollback{DeadlineMillis: rollbackDeadlineSeconds * 1000, StableMillis: rollbackStableSeconds * 1000, Failures: rollbackFailures}
	if rollback != nil {
		d.rollback(path+"/rollback", rollback, d.app.Rollback)
	}
	if canary != nil {
		d.app.Canary = &dcos.Canary{Instances: canaryInstances, Share: canaryPercent, MinRequests: canaryRequests}
		d.canary(path+"/canary", canary, d.app.Canary)
	}
}

func (d *draft) canary(path string, v any, c *dcos.Canary) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	c.Instances = d.countIn(path, o, "instances", c.Instances, 1, maxInstances)
	c.Share = uint8(d.countIn(path, o, "percent", uint32(c.Share), 1, maxPercent))
	c.MinRequests = d.countIn(path, o, "minimumRequests", c.MinRequests, 0, maxCount)
	c.PromoteMillis = d.millisIn(path, o, "promoteAfterSeconds", 0, 1)
	d.onlyCare(path, o, "instances", "percent", "promoteAfterSeconds", "minimumRequests")
}

func (d *draft) rollback(path string, v any, r *dcos.Rollback) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	r.DeadlineMillis = d.millisIn(path, o, "deadlineSeconds", r.DeadlineMillis, 1)
	r.StableMillis = d.millisIn(path, o, "stableSeconds", min(r.StableMillis, r.DeadlineMillis/2), 0)
	r.Failures = d.countIn(path, o, "failures", r.Failures, 1, maxCount)
	if r.StableMillis >= r.DeadlineMillis {
		d.rule(path+"/stableSeconds", "must be less than deadlineSeconds, which is %s, or no deployment could succeed", plain(seconds(r.DeadlineMillis)))
	}
	d.onlyCare(path, o, "deadlineSeconds", "stableSeconds", "failures")
}

// onlyCare refuses unknown fields. Marathon never had these objects, so no old document
// needs leniency, and a safeguard that is ignored is worse than none.
func (d *draft) onlyCare(path string, o *object, known ...string) {
	for _, key := range o.keys {
		if !slices.Contains(known, key) {
			d.schema(path+"/"+key, "unknown field, expected one of: "+strings.Join(known, ", "))
		}
	}
}

// countIn reads a whole number from an object, or returns usual.
func (d *draft) countIn(path string, o *object, name string, usual uint32, least, most int64) uint32 {
	if v := o.values[name]; v != nil {
		if _, ok := d.number(path+"/"+name, v, float64(least), float64(most)); ok {
			n, _ := d.whole(path+"/"+name, v, most)
			return uint32(n)
		}
	}
	return usual
}

// millisIn reads seconds from an object as milliseconds, or returns usual.
func (d *draft) millisIn(path string, o *object, name string, usual int64, least float64) int64 {
	if v := o.values[name]; v != nil {
		if x, ok := d.number(path+"/"+name, v, least, dcos.MaxDelayMillis/1000); ok {
			return int64(x*1000 + 0.5)
		}
	}
	return usual
}

// checkCanary refuses a canary that could not run beside the old instances. stored is the
// present definition, or nil.
func (d *draft) checkCanary(stored *dcos.App) {
	a := &d.app
	if a.Canary == nil {
		return
	}
	path := pathIn(a, "/upgradeStrategy", "/scheduling/upgrade") + "/canary"
	switch {
	case alone(a) != "":
		d.rule(path, "cannot be used with %s, because two versions cannot run side by side; use rollback alone", alone(a))
	case stored != nil && alone(stored) != "":
		d.rule(path, "cannot run beside the present version, which has %s; deploy this one without a canary first", alone(stored))
	case (stored == nil || stored.Canary == nil) && len(traffic.Routes(a)) == 0:
		d.warn(path, "is judged by failures and checks alone, and percent has no effect: the app has no routes")
	}
}

// alone returns what keeps an app from running more instances than it wants, or "".
func alone(a *dcos.App) string {
	switch {
	case a.Resident() || a.Keeper() != "":
		return "persistent volumes"
	case a.Fence != dcos.FenceNone:
		return "a fence"
	case a.EveryNode:
		return "everyNode"
	case a.Pod == nil && a.Labels[labelSingle] == "true":
		return "the label " + labelSingle
	}
	return ""
}

func renderUpgrade(a *dcos.App) client.UpgradeStrategy {
	out := client.UpgradeStrategy{MinimumHealthCapacity: a.Upgrade.MinHealth, MaximumOverCapacity: a.Upgrade.MaxOver}
	if c := a.Canary; c != nil {
		requests := int(c.MinRequests)
		out.Canary = &client.Canary{Instances: int(c.Instances), Percent: int(c.Share), PromoteAfterSeconds: seconds(c.PromoteMillis), MinimumRequests: &requests}
	}
	if r := a.Rollback; r != nil {
		stable := seconds(r.StableMillis)
		out.Rollback = &client.Rollback{DeadlineSeconds: seconds(r.DeadlineMillis), StableSeconds: &stable, Failures: int(r.Failures)}
	}
	return out
}
