package app

import "github.com/dcos-go/dcos/pkg/dcos"

// Marathon's values for what happens to instances whose node is lost.
const (
	waitForever     = "WAIT_FOREVER"
	relaunchAfter   = "RELAUNCH_AFTER_TIMEOUT"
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
		if r.Relaunch = s == relaunchAfter; ok && !r.Relaunch && s != waitForever {
			d.oneOf(at+"/taskLostBehavior", s, waitForever, relaunchAfter)
		}
	}
	if t := o.values["relaunchEscalationTimeoutSeconds"]; t != nil {
		r.TimeoutSeconds, _ = d.whole(at+"/relaunchEscalationTimeoutSeconds", t, maxSeconds)
	}
}

// settleResidency sets what persistent volumes imply: an instance waits for the
// node with its volumes, and ends before another one gets them.
func (d *draft) settleResidency() {
	a := &d.app
	if !a.Resident() {
		if a.Residency != nil && d.given["residency"] {
			d.rule("/residency", "must not be given without persistent volumes")
		}
		a.Residency = nil
		return
	}
	if a.Residency == nil {
		a.Residency = &dcos.Residency{TimeoutSeconds: relaunchSeconds}
		if after := a.Unreachable.ExpungeSeconds; a.Pod != nil && after > 0 { // a pod has no field residency
			a.Residency = &dcos.Residency{Relaunch: true, TimeoutSeconds: after}
		}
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
