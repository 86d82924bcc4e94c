package provision

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// leastCallTime is how much of CallTimeout must be left for a call to be begun.
const leastCallTime = CallTimeout / 2

// start asks for the machines of a pool that is no group, one call each.
func (t *turn) start(a *account, rentals []*dcos.Rental) {
	most := maxCalls
	if a.pool.Installed() {
		if a.calls[OpStop] > 0 || !t.due(a.stopsSettled) { // a late one could meet its machine switched on again
			return
		}
		most = 1 // a program would otherwise have to keep two calls from choosing the same machine
	}
	busy := a.calls[OpStart]
	for _, r := range rentals {
		m := t.machineOf(a, r)
		if r.Phase != dcos.RentalAsked || !unstarted(r, m) || busy >= most {
			continue
		}
		if deadline, ok := t.permitted(m); ok {
			m.calling = true
			t.call(a, Call{Op: OpStart, Rental: r, Deadline: deadline}, r.ID)
			busy++
		} else if t.mayAsk(a) && t.try(r, m) {
			busy++
		}
	}
}

// mayAsk reports whether a provider may be asked for machines. A leader first looks at what it has.
func (t *turn) mayAsk(a *account) bool {
	return a.listed != 0 && a.blind <= tolerated && t.due(a.quiet)
}

// try counts a try in the state. Its call may be made once that is applied.
func (t *turn) try(r *dcos.Rental, m *machine) bool {
	if !t.do(state.TryRental{ID: r.ID, Tries: r.Tries}, Note{}) {
		return false
	}
	// The time runs from now, so that the next leader knows a bound however long this one is held up.
	deadline := t.now.Add(CallTimeout)
	m.tries, t.proposed[len(t.proposed)-1].then = r.Tries+1, func() { m.permit = deadline }
	return true
}

// permitted uses up the permit of a try, and returns the deadline for its call.
func (t *turn) permitted(m *machine) (deadline dcos.Time, ok bool) {
	deadline, m.permit = m.permit, 0
	left := deadline.Sub(t.now)
	return deadline, left >= leastCallTime && left <= CallTimeout
}

// tried takes the answer to a call that may have started machines.
func (t *turn) tried(f flight, refusal *cloud.Error) {
	a, failures := f.account, 0
	for _, id := range f.tried {
		m := a.machines[id]
		if m == nil {
			continue
		}
		m.calling, m.failure = false, refusal
		if refusal == nil || refusal.Kind == cloud.Unsure {
			m.possible, m.settled = true, max(m.settled, f.began.add(CallTimeout))
		}
		if m.failures++; refusal == nil {
			m.failures = 0
		}
		failures = max(failures, m.failures)
	}
	if t.stir(a); refusal != nil && (refusal.Kind == cloud.Throttled || refusal.Kind == cloud.Unsure) {
		a.quiet = max(a.quiet, t.clock.add(doubling(time.Second, listIdle, failures)))
	}
}

func (t *turn) started(f flight, in cloud.Instance, refusal *cloud.Error) {
	t.tried(f, refusal)
	if refusal != nil {
		t.refused(f, refusal, f.Rental.Type, f.Rental.Zone)
		return
	}
	t.succeeded(f, f.Rental.Type, f.Rental.Zone)
	r, ok := t.v.Rental(f.Rental.ID)
	if !ok || r.Instance != "" {
		return
	}
	// An installed machine that is switched on again was off, although no list has shown that yet.
	if old, ok := t.v.RentalOfInstance(r.Pool, in.ID); ok && old.Phase == dcos.RentalReturning && f.account.pool.Installed() {
		t.end(f.account, old, t.machineOf(f.account, old), "")
	}
	m := t.machineOf(f.account, r)
	m.absences = 0 // those lists are older than the machine
	if m.ignored = t.lastCall; !t.see(r, in) {
		m.failure = &cloud.Error{Words: fmt.Sprintf("the provider has called a new machine %.100q, which is no id or that of another: check the pool's endpoint or program", in.ID)}
		t.raise(f.account, troubleKey{kind: TroubleNoAnswer}, OpStart, m.failure.Words, false)
	}
}
