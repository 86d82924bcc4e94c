package provision

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// The times between two lists.
const (
	listSoon    = time.Second      // after a call; it grows to listWatched
	listWatched = 10 * time.Second // while machines come or go, and for spot machines
	listSteady  = 30 * time.Second
	listIdle    = time.Minute // without machines, and at most after failures
)

// settleIn is how long a new leader gives agents to report, before it judges a machine by their silence.
const settleIn = 30 * time.Second

// list asks for the provider's list when that is due.
func (t *turn) list(a *account, rentals []*dcos.Rental) {
	if a.calls[OpList] > 0 {
		return
	}
	if a.blind == 0 {
		a.nextList = min(a.nextList, t.clock.add(t.listPause(a, rentals)))
	}
	if t.due(a.nextList) && t.mayCall(a, OpList) {
		t.call(a, Call{Op: OpList})
		a.nextList = t.clock.add(CallTimeout + listIdle) // until it is answered
	}
}

func (t *turn) listPause(a *account, rentals []*dcos.Rental) time.Duration {
	pause := listIdle
	if a.undecided > 0 {
		pause = listWatched
	}
	for _, r := range rentals {
		n, ok := t.v.NodeOfRental(r)
		switch {
		case r.Coming() || r.Phase == dcos.RentalReturning:
			return min(max(t.clock.sub(a.stirred)/8, listSoon), listWatched)
		case a.pool.Spot || !ok || n.State != dcos.NodeActive:
			pause = listWatched
		default:
			pause = min(pause, listSteady)
		}
	}
	return pause
}

// listed brings the rentals of a pool and its provider's list together.
func (t *turn) listed(f flight, l cloud.Listing, refusal *cloud.Error) {
	a := f.account
	if f.ID <= a.changed && refusal != nil {
		return
	}
	if refusal != nil {
		a.blind++
		a.nextList = t.clock.add(doubling(listSoon, listIdle, a.blind))
		t.refused(f, refusal, "", "")
		return
	}
	t.need.again = t.need.again || a.blind > tolerated || t.uncounted(a)
	a.strays, a.strayHourly = 0, 0
	first := a.listed == 0
	a.listed, a.blind, a.spared, a.undecided, a.stranded = f.ID, 0, 0, 0, ""
	t.succeeded(f, "", "")

	c := comparison{turn: t, a: a, list: f, byInstance: map[string]*dcos.Rental{}, present: map[string]bool{}}
	rentals := t.rentals(a)
	for _, r := range rentals {
		if r.Instance != "" {
			c.byInstance[r.Instance] = r
		}
	}
	var unknown []cloud.Instance
	for _, in := range l.Instances {
		if r, ok := c.byInstance[in.ID]; ok {
			c.known(r, in)
		} else {
			unknown = append(unknown, in)
		}
	}
	if first {
		c.noteForgotten(unknown)
	}
	// Of two machines with one tag the living one gets the rental.
	slices.SortStableFunc(unknown, func(a, b cloud.Instance) int { return cmp.Compare(a.State, b.State) })
	for _, in := range unknown {
		c.unknown(in)
	}
	owed := a.pool.Provider.Grouped() && c.groupListed(l)
	for _, r := range rentals {
		if m := t.machineOf(a, r); c.present[r.ID] || owed && r.Instance == "" {
			m.absences = 0
		} else if f.ID > m.ignored {
			if m.absences++; m.absences == 1 {
				m.absentFrom = f.began
			}
			m.absentUntil, m.absentLast = m.absentLast, f.began
		}
	}
}
