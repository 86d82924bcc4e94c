package app

import "github.com/dcos-go/dcos/pkg/dcos"

// Marathon's values for what happens to instances whose node is lost.
const (
	waitForever     = "WAIT_FOREVER"
	relaunchAfter   = "RELAUNCH_AFTER_TIMEOUT"
	restoreAfter    = "RESTORE_AFTER_TIMEOUT" // which only dcos has
	relaunchSeconds = 3600
)

func (d *draft) residency(at string, v any) {
	r := &dcos.Residency{TimeoutSeconds: relaunchSeconds}
	d.app.Residency = r
	o, ok := d.object(at, v)
	if !ok {
		return
	}
	d.onlyFields(at, o, "taskLostBehavior", "relaunchEscalationTimeoutSeconds")
	if b := o.values["taskLostBehavior"]; b != nil {
		s, ok := d.text(at+"/taskLostBehavior", b)
		r.Restore = s == restoreAfter
		if r.Relaunch = s == relaunchAfter || r.Restore; ok && !r.Relaunch && s != waitForever {
			d.oneOf(at+"/taskLostBehavior", s, waitForever, relaunchAfter, restoreAfter)
		}
	}
	if t := o.values["relaunchEscalationTimeoutSeconds"]; t != nil {
		r.TimeoutSeconds, _ = d.whole(at+"/relaunchEscalationTimeoutSeconds", t, maxSeconds)
	}
}

// impliedResidency returns the residency of a definition that gives none, like all of Marathon's pods.
func impliedResidency(a *dcos.App) *dcos.Residency {
	if after := a.Unreachable.ExpungeSeconds; a.Pod != nil && after > 0 {
		return &dcos.Residency{Relaunch: true, TimeoutSeconds: after}
	}
	return &dcos.Residency{TimeoutSeconds: relaunchSeconds}
}

// settleResidency sets what persistent volumes imply: an instance waits for the
// node with its volumes, and ends before another one gets them.
func (d *draft) settleResidency() {
	a := &d.app
	if !a.Resident() {
		if a.Residency != nil && d.given["residency"] {
			d.rule(pathIn(a, "/residency", "/scheduling/residency"), "must not be given without persistent volumes")
		}
		a.Residency = nil
		return
	}
	if a.Residency == nil {
		a.Residency = impliedResidency(a)
	}
	if !d.given["upgradeStrategy"] && a.Upgrade == defaults().Upgrade {
		a.Upgrade = dcos.Upgrade{MinHealth: 0.5}
	}
	if a.Upgrade.MaxOver != 0 {
		d.rule(pathIn(a, "/upgradeStrategy", "/scheduling/upgrade")+"/maximumOverCapacity", "must be 0 with persistent volumes, which two instances cannot share")
	}
	want := dcos.Unreachable{Disabled: true}
	if a.Residency.Relaunch {
		want = dcos.Unreachable{InactiveSeconds: a.Residency.TimeoutSeconds, ExpungeSeconds: a.Residency.TimeoutSeconds}
	}
	switch {
	case a.Unreachable == want:
	case d.given["unreachableStrategy"] && !d.given["residency"]:
		d.rule(pathIn(a, "/unreachableStrategy", "/scheduling/unreachableStrategy"),
			`must be "disabled" with persistent volumes, or have two equal times, after which lost instances start elsewhere with empty volumes; in an app, use residency instead`)
	default:
		a.Unreachable = want
	}
}
