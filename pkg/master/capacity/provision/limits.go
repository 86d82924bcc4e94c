package provision

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaledown"
	"github.com/dcos-go/dcos/pkg/state"
)

// DrainTime is how long the work on a machine has to end when a limit takes the machine away. With
// Overdue it leaves the provider more than half of dcos.ReturnReserve to end the machine.
const DrainTime = 5 * time.Minute

// Why machines are returned although they are needed.
const (
	endingMonth   = "the limit for the month is nearly reached"
	endingHour    = "the machines cost more than the limit for an hour"
	endingMax     = "the pool has more machines than its maximum"
	endingRemoved = "its pool is being removed"
)

// keepLimits returns the machines that the limits of money do not allow, and those on their way that
// the maximum does not allow.
func (t *turn) keepLimits(pools []*account) {
	all := t.v.Purse(state.AllPools, t.now)
	for _, a := range pools {
		own := t.v.Purse(a.pool.Name, t.now)
		t.keepMonth(a, dcos.Earlier(own.RunsOut(), all.RunsOut()))
		t.keepHour(a.pool.Name, own)
		t.keepMax(a)
	}
	t.keepHour(state.AllPools, t.v.Purse(state.AllPools, t.now))
}

// keepMonth returns all machines of a pool whose money runs out soon. Those that are still there when
// it would last again, because others have gone or the limit was raised, stay.
func (t *turn) keepMonth(a *account, runsOut dcos.Time) {
	soon := runsOut != 0 && t.past(runsOut.Add(-dcos.ReturnReserve))
	lasts := runsOut == 0 || runsOut.Sub(t.now) >= dcos.RentReserve
	for r := range t.v.RentalsOf(a.pool.Name) {
		switch {
		case soon:
			t.evict(r, endingMonth, max(t.now, runsOut.Add(DrainTime-dcos.ReturnReserve)))
		case lasts && r.Phase == dcos.RentalLeaving && r.Ending == endingMonth:
			t.stay(r, "there is money for it again")
		}
	}
}

// keepHour returns machines of a pool, or of all, until the rest is within the limit for an hour.
// Those that are missed least go first.
func (t *turn) keepHour(pool string, purse dcos.Purse) {
	excess := purse.Excess()
	if excess == 0 {
		return
	}
	type candidate struct {
		*dcos.Rental
		tasks int
	}
	var staying []candidate
	for r := range t.v.RentalsOf(pool) {
		c := candidate{Rental: r}
		n, isNode := t.v.NodeOfRental(r)
		if r.Phase == dcos.RentalReturning || r.Going() && isNode && n.Drain != nil && n.Drain.Deadline != 0 {
			excess -= r.Hourly
			continue
		}
		if isNode && !r.Going() {
			c.tasks = 1 + len(slices.Collect(t.v.TasksOn(n.ID)))
		}
		staying = append(staying, c)
	}
	slices.SortFunc(staying, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.tasks, b.tasks), cmp.Compare(b.ID, a.ID)) })
	for _, c := range staying {
		if excess > 0 && t.evict(c.Rental, endingHour, t.now.Add(DrainTime)) {
			excess -= c.Hourly
		}
	}
}

// keepMax gives up the machines on their way that are above the maximum, newest first. Which of the
// others go is for package scaledown to say.
func (t *turn) keepMax(a *account) {
	staying := slices.DeleteFunc(t.rentals(a), (*dcos.Rental).Going)
	excess := len(staying) - int(a.bounds.Max)
	for _, r := range slices.Backward(staying) {
		if excess > 0 && r.Coming() && t.giveUp(a, r, whyTooMany(a.pool)) {
			excess--
		}
	}
}

// evict makes a machine go by a deadline, unless it holds data. It reports whether that is news.
func (t *turn) evict(r *dcos.Rental, why string, deadline dcos.Time) bool {
	if r.Coming() {
		return t.giveUp(t.accounts[r.Pool], r, why)
	}
	n, ok := t.v.NodeOfRental(r)
	if !ok || r.Phase == dcos.RentalReturning {
		return false
	}
	// A deadline that is computed again in every turn differs a little each time.
	if r.Going() && n.Drain != nil && n.Drain.Deadline != 0 && n.Drain.Deadline.Sub(deadline) < longestStep {
		return false
	}
	return t.do(state.LeaveRental{ID: r.ID, Why: why, Deadline: deadline}, noteOf("draining a machine", r, why))
}

// shrink carries out what package scaledown decides.
func (t *turn) shrink(pools []*account) {
	bounds := make(map[string]scaledown.Bounds, len(pools))
	for _, a := range pools {
		bounds[a.pool.Name] = scaledown.Bounds{Min: int(a.bounds.Min), Max: int(a.bounds.Max)}
	}
	d := t.scaleDown.Step(t.base, t.now, bounds)
	for _, c := range d.Commands {
		var note Note
		if leave, ok := c.(state.LeaveRental); ok {
			r, ok := t.v.Rental(leave.ID)
			if !ok || r.Going() && leave.Why != "" { // it has to go anyway, and that reason stays
				continue
			}
			if !r.Going() {
				note = noteOf("emptying a machine", r, leave.Why)
			}
		}
		t.do(c, note)
	}
	for _, id := range d.Excess {
		if r, ok := t.v.Rental(id); ok {
			t.evict(r, whyTooMany(t.accounts[r.Pool].pool), t.now.Add(DrainTime))
		}
	}
	if d.Wake != 0 {
		t.wakeIn(d.Wake.Sub(t.now))
	}
}

func whyTooMany(p *dcos.Pool) string {
	if p.Removing {
		return endingRemoved
	}
	return endingMax
}
