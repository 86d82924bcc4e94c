package provision

import (
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// The kinds of dcos.Trouble.
const (
	TroubleThrottled   = "throttled"
	TroubleNoAnswer    = "no-answer"
	TroubleUnreachable = "unreachable"
	TroubleLogin       = "login"
	TroublePermission  = "permission"
	TroubleInvalid     = "invalid"
	TroubleQuota       = "quota"
	TroubleCapacity    = "capacity"
	TroubleNoJoin      = "no-join" // no machine of the pool joins
	TroubleFailed      = "failed"  // machines of a type end early, or do not join while others do
	TroubleUnused      = "unused"  // a machine has joined, and the work that it was for still waits
	TroubleReturn      = "return"  // a machine cannot be stopped; this bars nothing
)

const (
	// tolerated is how many calls in a row may be throttled or lose their answer before the next pool is tried.
	tolerated = 2
	// slowCall is how long a call may take to fail, and still be tolerated.
	slowCall = CallTimeout / 2
	// Forget is how long after its pause a trouble ends that nothing has tested again.
	Forget = 30 * time.Minute
)

// policy says how a kind of trouble is handled.
type policy struct {
	// first is the pause after the first failure. It doubles with each further one, up to longest.
	first, longest time.Duration
	// provider means that it is a provider's refusal, which ends with a call that succeeds. The others
	// cost a machine to find out, so only one is tried at a time.
	provider bool
}

var policies = map[string]policy{
	TroubleThrottled:   {2 * time.Second, 2 * time.Minute, true},
	TroubleNoAnswer:    {30 * time.Second, 15 * time.Minute, true},
	TroubleUnreachable: {10 * time.Second, 5 * time.Minute, true},
	TroubleLogin:       {30 * time.Second, 5 * time.Minute, true},
	TroublePermission:  {30 * time.Second, 5 * time.Minute, true},
	TroubleInvalid:     {time.Minute, 15 * time.Minute, true},
	TroubleQuota:       {time.Minute, 15 * time.Minute, true},
	TroubleCapacity:    {30 * time.Second, 5 * time.Minute, true},
	TroubleNoJoin:      {2 * time.Minute, 4 * time.Hour, false},
	TroubleFailed:      {15 * time.Second, 4 * time.Hour, false},
	TroubleUnused:      {10 * time.Minute, 4 * time.Hour, false},
}

func kindOf(e *cloud.Error) string {
	switch e.Kind {
	case cloud.Throttled:
		return TroubleThrottled
	case cloud.Unreachable:
		return TroubleUnreachable
	case cloud.Login:
		return TroubleLogin
	case cloud.Permission:
		return TroublePermission
	case cloud.Invalid:
		return TroubleInvalid
	case cloud.Quota:
		return TroubleQuota
	case cloud.Capacity:
		return TroubleCapacity
	}
	return TroubleNoAnswer
}

// transient reports whether the same call may well succeed in a moment.
func transient(e *cloud.Error) bool { return e.Kind == cloud.Throttled || e.Kind == cloud.Unsure }

type troubleKey struct{ machineType, zone, kind string }

func keyOf(tr dcos.Trouble) troubleKey { return troubleKey{tr.Type, tr.Zone, tr.Kind} }

// raised says how this core has met a trouble last.
type raised struct {
	op Op
	// after is the last call made until then. The outcomes of calls up to it are no news.
	after uint64
}

// refused records a provider's refusal of a call for a type in a zone, or for the whole pool.
func (t *turn) refused(f flight, e *cloud.Error, machineType, zone string) {
	key := troubleKey{kind: kindOf(e)}
	switch e.Kind {
	case cloud.Capacity, cloud.Invalid:
		key.machineType, key.zone = machineType, zone
	case cloud.Quota:
		key.machineType = machineType
	}
	if f.ID > max(f.account.changed, f.account.raised[key].after) {
		t.raise(f.account, key, f.Op, e.Words, transient(e) && t.clock.sub(f.began) < slowCall)
	}
}

// raise records a failure, and begins the pause that follows it. The first few that are mild are
// shown, but have none.
func (t *turn) raise(a *account, key troubleKey, op Op, words string, mild bool) {
	tr := dcos.Trouble{Type: key.machineType, Zone: key.zone, Kind: key.kind}
	troubles := t.v.Troubles(a.pool.Name)
	if i := slices.IndexFunc(troubles, func(o dcos.Trouble) bool { return keyOf(o) == key }); i >= 0 {
		tr = troubles[i]
	}
	news := tr.Words != words
	if tr.Words = words; tr.RetryAt <= t.now || op == OpList {
		tr.Failures++
		rule, counted := policies[key.kind], int(tr.Failures)
		if mild {
			counted -= tolerated
		}
		pause := doubling(rule.first, rule.longest, counted)
		switch {
		case counted <= 0:
			pause = 0
		case op == OpList: // the next list ends it, or prolongs it
			if pause = a.nextList.sub(t.clock) + longestSleep; key.kind == TroubleNoAnswer {
				pause += CallTimeout
			}
			a.blind = max(a.blind, tolerated+1)
		}
		tr.RetryAt = max(tr.RetryAt, t.now.Add(max(pause, t.longHold(a, op))))
	}
	// What a list has met as well is still not over when a list succeeds.
	if old, ok := a.raised[key]; ok && op == OpList {
		op = old.op
	}
	a.raised[key] = raised{op, t.lastCall}
	var note Note
	if news {
		note = Note{Event: "trouble with a pool", Pool: a.pool.Name, Why: words, Trouble: true}
	}
	if t.do(state.PutTrouble{Pool: a.pool.Name, Trouble: tr}, note) && tr.RetryAt > t.now {
		t.need.again = true
	}
}

// succeeded ends the troubles that a call has disproved.
func (t *turn) succeeded(f flight, machineType, zone string) {
	t.clearTroubles(f.account, func(tr dcos.Trouble) bool {
		if !policies[tr.Kind].provider || !tr.Concerns(machineType, zone) {
			return false
		}
		if how, ok := f.account.raised[keyOf(tr)]; ok {
			return how.op == f.Op && f.ID > how.after
		}
		// It is an earlier leader's, and which call had failed is not known.
		return tr.RetryAt <= t.now && (f.Op == OpStart || tr.Kind != TroubleQuota && tr.Kind != TroubleCapacity)
	})
}

func (t *turn) clearTroubles(a *account, over func(dcos.Trouble) bool) {
	for _, tr := range t.v.Troubles(a.pool.Name) {
		if over(tr) {
			t.do(state.ClearTrouble{Pool: a.pool.Name, Type: tr.Type, Zone: tr.Zone, Kind: tr.Kind}, Note{})
			t.need.again = t.need.again || tr.RetryAt > t.now
		}
	}
}

// barOf returns a trouble whose pause keeps a type from being asked for in a zone, or nil.
func (t *turn) barOf(a *account, machineType, zone string) *dcos.Trouble {
	for _, tr := range t.v.Troubles(a.pool.Name) {
		if tr.RetryAt > t.now && tr.Concerns(machineType, zone) {
			return &tr
		}
	}
	return nil
}

// failed records that a machine has ended early.
func (t *turn) failed(a *account, r *dcos.Rental, why string) {
	t.raiseFor(a, r, TroubleFailed, fmt.Sprintf("machine %s was given up, because %s; if that happens again, look at its console at the provider", r.ID, why))
}

// notJoined records that a machine has not joined. The cause is more likely the pool's image or
// network than the type, unless another machine has joined meanwhile.
func (t *turn) notJoined(a *account, r *dcos.Rental, why string) {
	words := fmt.Sprintf("machine %s was given up, because %s", r.ID, why)
	for other := range t.v.RentalsOf(r.Pool) {
		if other.JoinedAt >= r.AskedAt {
			t.raiseFor(a, r, TroubleFailed, words)
			return
		}
	}
	t.raise(a, troubleKey{kind: TroubleNoJoin}, OpStart, words, false)
}

// raiseFor records a failure of the type and zone of a rental. A group chooses its zones itself.
func (t *turn) raiseFor(a *account, r *dcos.Rental, kind, words string) {
	key := troubleKey{kind: kind}
	if _, known := a.pool.Type(r.Type); known && !a.pool.Provider.Grouped() {
		if key.machineType = r.Type; slices.Contains(a.pool.Zones, r.Zone) {
			key.zone = r.Zone
		}
	}
	t.raise(a, key, OpStart, words, false)
}

// reviewTroubles ends the troubles that machines have disproved or that are stale, and keeps up the
// one about machines that cannot be returned.
func (t *turn) reviewTroubles(a *account, rentals []*dcos.Rental) {
	stuck := t.stuck(a, rentals)
	if stuck != "" {
		t.do(state.PutTrouble{Pool: a.pool.Name, Trouble: dcos.Trouble{Kind: TroubleReturn, Words: stuck}},
			Note{Event: "trouble with a pool", Pool: a.pool.Name, Why: stuck, Trouble: true})
	}
	t.clearTroubles(a, func(tr dcos.Trouble) bool {
		if tr.Kind == TroubleReturn {
			return stuck == ""
		}
		if t.now < tr.RetryAt || policies[tr.Kind].provider {
			return t.now.Sub(tr.RetryAt) > Forget
		}
		tested := false
		for _, r := range rentals {
			if r.AskedAt >= tr.RetryAt && !r.Going() && tr.Concerns(r.Type, r.Zone) {
				if tested = tested || r.Coming(); t.disproves(r, tr.Kind) {
					return true
				}
			}
		}
		return !tested && t.now.Sub(tr.RetryAt) > Forget
	})
	for key := range a.raised {
		if !slices.ContainsFunc(t.v.Troubles(a.pool.Name), func(tr dcos.Trouble) bool { return keyOf(tr) == key }) {
			delete(a.raised, key)
		}
	}
}

// disproves reports whether a machine that was asked for after a trouble shows that it is over.
func (t *turn) disproves(r *dcos.Rental, kind string) bool {
	n, ok := t.v.NodeOfRental(r)
	switch {
	case !ok || n.State != dcos.NodeActive || r.JoinedAt == 0:
		return false
	case kind == TroubleFailed:
		return t.now.Sub(r.JoinedAt) >= young
	case kind == TroubleUnused:
		return t.hasWork(n)
	}
	return kind == TroubleNoJoin
}

// stuckAfter is how long the return of a machine may take without being a trouble.
const stuckAfter = 15 * time.Minute

// stuck returns words about the oldest machine that cannot be returned, or "".
func (t *turn) stuck(a *account, rentals []*dcos.Rental) string {
	for _, r := range rentals {
		if r.Phase != dcos.RentalReturning || r.Instance == "" {
			continue
		}
		switch m := t.machineOf(a, r); {
		case m.failure != nil && m.failures > 0 && m.state != cloud.Ending && (m.failures > tolerated || !transient(m.failure)):
			return fmt.Sprintf("machine %s (%s) cannot be returned, and keeps costing money: %s", r.ID, r.Instance, m.failure.Words)
		case m.shown && m.absences == 0 && t.now.Sub(r.Since) > stuckAfter:
			return fmt.Sprintf("machine %s (%s) was returned, but the provider still has it: end it there", r.ID, r.Instance)
		}
	}
	return a.stranded
}
