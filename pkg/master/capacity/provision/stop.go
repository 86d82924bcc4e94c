package provision

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The pauses before a machine is stopped again.
const (
	stopAgain   = 10 * time.Second // after a call that has succeeded, if a list still has the machine
	stopLongest = 5 * time.Minute
)

// stop ends the machines that are being returned. It does not wait for calls that start others,
// except in a group: one that arrived late would undo it.
func (t *turn) stop(a *account, rentals []*dcos.Rental) {
	var wave []*dcos.Rental
	for _, r := range rentals {
		// A return that is only being proposed may be lost, or refused because a volume came first.
		if stored, ok := t.base.Rental(r.ID); !ok || stored.Phase != dcos.RentalReturning || stored.Instance == "" {
			continue
		}
		m := t.machineOf(a, r)
		switch {
		case a.calls[OpStop] >= maxCalls, rationed(a.pool) && a.calls[OpStop] > 0, !t.mayCall(a, OpStop):
		case a.pool.Provider.Grouped() && (a.calls[OpGrow] > 0 || !t.due(a.group.settled)):
		case a.listed == 0 && a.blind == 0: // the last leader may have stopped it
		case m.calling, m.state == cloud.Ending, m.state == cloud.Gone:
		case m.stops > 0 && (m.absences > 0 || a.listed <= m.ignored):
			// It is stopped again only if a later list has it.
		case a.pool.Installed() && t.mayBeReused(a, rentals):
		case a.pool.Installed() && t.mayKeepData(r):
		case !t.due(m.nextCall):
		case a.pool.Installed():
			t.switchOff(a, r, m)
		case rationed(a.pool) && (m.failure == nil || transient(m.failure)): // one that cannot be ended must not keep the others
			m.calling, wave = true, append(wave, r)
		default:
			m.calling = true
			t.call(a, Call{Op: OpStop, Rental: r, Instance: r.Instance})
		}
	}
	if len(wave) > 0 {
		t.call(a, Call{Op: OpStop, Rental: wave[0], Instance: wave[0].Instance, Wave: wave[1:]})
	}
}

// switchOff stops an installed machine just after a proposal has shown that this master still leads.
// The next leader may have switched it on again.
func (t *turn) switchOff(a *account, r *dcos.Rental, m *machine) {
	if deadline, ok := t.permitted(m); ok {
		m.calling = true
		t.call(a, Call{Op: OpStop, Rental: r, Instance: r.Instance, Deadline: deadline})
		return
	}
	deadline := t.now.Add(CallTimeout)
	t.plan.Commands, t.proposed = append(t.plan.Commands, state.All{}), append(t.proposed, step{then: func() { m.permit = deadline }})
}

// mayKeepData reports whether an installed machine has volumes, or may soon tell restored masters so.
// It may have been switched on again since their snapshot.
func (t *turn) mayKeepData(r *dcos.Rental) bool {
	n, ok := t.v.Node(t.installedAs(r))
	return ok && (t.v.KeepsData(n.ID) || n.Survey != dcos.Surveyed && !t.due(termBegan.add(settleIn)))
}

// installedAs returns the node of an installed machine, or "". A rental that was given up before its
// machine was listed has none, but that may be one with data that the pool has had before, also in a
// time that restored masters have forgotten.
func (t *turn) installedAs(r *dcos.Rental) dcos.NodeID {
	if r.Node != "" {
		return r.Node
	}
	for n := range t.v.Nodes() {
		there := slices.Contains(r.Addresses, n.IP) || slices.Contains(r.Addresses, n.Hostname)
		if there && (n.Rented == nil || n.Rented.Pool == r.Pool && n.Rented.Rental == "") && t.v.KeepsData(n.ID) {
			return n.ID
		}
	}
	return ""
}

// mayBeReused reports whether an installed machine that was switched off may be on again for another
// rental, which does not know it yet.
func (t *turn) mayBeReused(a *account, rentals []*dcos.Rental) bool {
	for _, r := range rentals {
		if m := t.machineOf(a, r); r.Phase == dcos.RentalAsked && !unstarted(r, m) {
			return true
		}
	}
	return false
}

func (t *turn) stopped(f flight, r *dcos.Rental, refusal *cloud.Error) {
	if refusal != nil && refusal.Kind == cloud.Unsure {
		f.account.stopsSettled = max(f.account.stopsSettled, f.began.add(CallTimeout))
	}
	m := f.account.machines[r.ID]
	if m == nil {
		return
	}
	m.calling, m.failure = false, refusal
	if t.stir(f.account); refusal != nil {
		m.failures++
		m.nextCall = t.clock.add(doubling(time.Second, stopLongest, m.failures))
		return
	}
	m.stops, m.failures, m.ignored = m.stops+1, 0, t.lastCall
	m.nextCall = t.clock.add(doubling(stopAgain, stopLongest, m.stops))
	m.absences, f.account.group.next = 0, 0
}
