package service

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// PlanRenew has the instances load their new certificates.
const PlanRenew = "renew"

// RenewAt returns when certificates are renewed. Two thirds of their lifetime are then left, so
// one renewal can fail, or the masters be away for that long.
func RenewAt(c *dcos.ServiceCertificates) dcos.Time { return c.Issued + (c.Until-c.Issued)/3 }

// Overdue reports whether an instance may use a certificate that should long have been replaced.
func Overdue(c *dcos.ServiceCertificates, now dcos.Time) bool {
	return c != nil && c.InUseUntil < c.Until && now > c.InUseUntil-(c.Until-c.Issued)/3
}

// certifying returns the newest configuration in use that has certificates, nil if none has.
func (e *engine) certifying() (newest *Definition) {
	for cfg := range e.view.ServiceConfigs(e.s.ID) {
		if def, err := e.defs.open(e.view, e.s.ID, cfg.Number); err == nil && def.certified() {
			newest = def
		}
	}
	return newest
}

// planRenewal issues certificates when they are due. The change of the row brings them into the
// files of running tasks, ahead of the commands of the plan.
func (e *engine) planRenewal() {
	def, old := e.certifying(), e.s.Certificates
	if def == nil {
		e.s.Certificates, e.changed = nil, e.changed || old != nil
		return
	}
	if e.uninstalling() {
		return
	}
	until := e.now.Add(def.security.lifetime)
	next := &dcos.ServiceCertificates{Issued: e.now, Until: until, InUseUntil: until, Names: def.security.names}
	next.Trust = e.view.Rotation().Services
	next.InUseTrust = next.Trust
	switch {
	case old == nil:
	case e.now < RenewAt(old) && old.Until-old.Issued == until-e.now && slices.Equal(old.Names, next.Names) && old.Trust == next.Trust && !e.renewalOutdated():
		e.wakeAt(RenewAt(old))
		return
	case e.now == old.Issued: // the time tells renewals apart
		e.wakeAt(e.now + 1)
		return
	default:
		if p := e.planFor(PlanRenew); p != nil {
			e.end(p, "newer certificates take its place")
		}
		if phases := e.renewalPhases(old.InUseTrust.Trusted() != next.Trust.Trusted()); len(phases) > 0 {
			next.InUseUntil, next.InUseTrust = min(old.InUseUntil, until), old.InUseTrust
			e.start(dcos.Plan{Name: PlanRenew, Phases: phases})
		}
	}
	e.s.Certificates, e.changed = next, true
	e.wakeAt(RenewAt(next))
}

// renewalPhases returns the steps that make instances use new certificates. Commands run side
// by side, so that an instance that is down holds up no other. Most software reads its CAs only
// when it starts.
func (e *engine) renewalPhases(otherCAs bool) []dcos.Phase {
	load, restart := dcos.Phase{Name: "load", Parallel: true}, dcos.Phase{Name: PlanRestart}
	for _, i := range e.all {
		t, def := e.typeOf(i)
		switch {
		case !i.exists() || !def.certified():
		case t.Renewed == PlanRestart, otherCAs && !def.security.rereadsCA && i.row.App.Pod.HasFact(dcos.FactAuthority):
			restart.Steps = append(restart.Steps, dcos.Step{Kind: dcos.StepRestart, Pod: i.pod, Index: i.index})
		case t.Renewed != "":
			load.Steps = append(load.Steps, dcos.Step{Kind: dcos.StepCommand, Pod: i.pod, Index: i.index, Command: t.Renewed})
		}
	}
	return slices.DeleteFunc([]dcos.Phase{load, restart}, func(ph dcos.Phase) bool { return len(ph.Steps) == 0 })
}

// renewalOutdated reports whether an update has given an instance another way to load certificates
// than the one that the renewal under way still has to take.
func (e *engine) renewalOutdated() bool {
	p := e.planFor(PlanRenew)
	return p != nil && len(p.Phases) > 0 && slices.ContainsFunc(p.Phases[0].Steps, func(st dcos.Step) bool {
		i := e.instance(st.Pod, st.Index)
		if st.Kind != dcos.StepCommand || st.State.Over() || !i.exists() || e.loadsNothing(&st) {
			return false
		}
		t, def := e.typeOf(i)
		return def != nil && t.Renewed != st.Command
	})
}

// loadsNothing reports whether an update has made the command of a renewal's step needless.
func (e *engine) loadsNothing(st *dcos.Step) bool {
	i := e.instance(st.Pod, st.Index)
	if st.Kind != dcos.StepCommand || !i.exists() {
		return false
	}
	t, def := e.typeOf(i)
	return def != nil && (!def.certified() || t.Renewed == "")
}

// renewed records that all instances use the newest certificates.
func (e *engine) renewed() {
	if old := e.s.Certificates; old != nil {
		c := *old
		c.InUseUntil, c.InUseTrust = c.Until, c.Trust
		e.s.Certificates = &c
	}
}

// Expiry returns a sentence on when the certificates of a service expire, none if it has none.
func Expiry(s *dcos.Service, now dcos.Time) []string {
	switch c := s.Certificates; {
	case c == nil:
		return nil
	case c.InUseUntil <= now:
		return []string{fmt.Sprintf("the certificates of instances that have not loaded new ones expired at %s, and clients refuse them", c.InUseUntil)}
	case c.InUseUntil < c.Until:
		return []string{fmt.Sprintf("not all instances have loaded their new certificates, and the old ones expire at %s", c.InUseUntil)}
	default:
		return []string{fmt.Sprintf("its certificates expire at %s, and are renewed at %s", c.Until, RenewAt(c))}
	}
}
