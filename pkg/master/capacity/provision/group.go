package provision

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// resizeAgain is the pause before a group whose list does not show the last change is changed again.
	resizeAgain = 15 * time.Second
	// groupReacts is how long a group takes to try. Until then its trouble may be an old one.
	groupReacts = 5 * time.Second
)

// group is what a core knows about a group that the provider keeps. Its size is set to the number of
// rentals, so a repeated call does no harm.
type group struct {
	// size, alive and trouble are from the last list.
	size, alive int
	trouble     *cloud.Error
	// owed counts the machines that it is to start although none is asked for, as in place of dead
	// ones. It has owed some since owing.
	owed  int
	owing instant
	// settled is when no earlier call can raise the size any more.
	settled  instant
	next     instant // of a call that repeats the last
	failures int     // of calls to trim
}

// groupListed takes what a list says of the whole group. It reports whether the group is still to
// get machines beyond those that are asked for.
func (c *comparison) groupListed(l cloud.Listing) bool {
	g := &c.a.group
	g.size, g.alive, g.trouble = l.Size, 0, l.Trouble
	for _, in := range l.Instances {
		if (in.State == cloud.Alive || in.State == cloud.Failed) && !c.knownDead(in.ID) {
			g.alive++
		}
	}
	owed := g.size - g.alive
	for r := range c.v.RentalsOf(c.a.pool.Name) {
		if r.Phase == dcos.RentalAsked && r.Tries > 0 {
			owed--
		}
	}
	if g.owed == 0 {
		g.owing = c.clock
	}
	g.owed = max(owed, 0)
	return owed > 0
}

// knownDead reports whether a machine has ended, whatever a list says: it may be older than the last.
func (c *comparison) knownDead(instance string) bool {
	if r, ok := c.byInstance[instance]; ok {
		return c.machineOf(c.a, r).state == cloud.Gone
	}
	_, ended := c.a.ended[instance]
	return ended
}

// standsIn reports whether the rental of a machine that has ended must stay for one that the group
// owes. It keeps the money for that one from being spent in another pool, also by the next leader.
// A group that neither delivers nor complains in time replaces nothing, as on Azure.
func (t *turn) standsIn(a *account, r *dcos.Rental) bool {
	owed := a.group.owed
	if owed == 0 || r.Instance == "" || a.group.trouble == nil && t.due(a.group.owing.add(joinTime(a.pool))) {
		return false
	}
	for other := range t.v.RentalsOf(a.pool.Name) {
		if other.ID != r.ID && lost(other, t.machineOf(a, other)) {
			owed--
		}
	}
	return owed > 0
}

// cannotReplace reports whether a group has failed to start what it owes.
func (t *turn) cannotReplace(a *account) bool {
	g := &a.group
	return g.owed > 0 && g.trouble != nil && t.due(g.owing.add(groupReacts))
}

// resize raises the size of a group for the rentals that are asked, or withdraws what it has not
// delivered.
func (t *turn) resize(a *account, rentals []*dcos.Rental) {
	if a.calls[OpGrow]+a.calls[OpTrim] > 0 {
		return
	}
	g := &a.group
	// Machines that are being returned do not count: whether they are still in the size is not sure,
	// and too small a size is mended by the next list.
	size, withdrawn := a.spared, false
	var asked, fresh []*dcos.Rental
	for _, r := range rentals {
		m := t.machineOf(a, r)
		withdrawn = withdrawn || r.Instance != "" && lost(r, m) && t.cannotReplace(a)
		switch {
		case r.Phase == dcos.RentalAsked:
			if asked = append(asked, r); unstarted(r, m) {
				fresh = append(fresh, r)
			}
		case r.Phase == dcos.RentalReturning:
			stored, ok := t.base.Rental(r.ID) // a return that is only being proposed may be lost
			withdrawn = withdrawn || r.Instance == "" && ok && stored.Phase == dcos.RentalReturning
		case m.absences == 0 && (m.state == cloud.Alive || m.state == cloud.Failed):
			size++
		}
	}
	switch {
	case len(asked) == 0:
		if withdrawn && g.size > g.alive && t.due(g.next) {
			t.call(a, Call{Op: OpTrim})
		}
	case t.grow(a, size, asked):
	case !t.mayAsk(a):
	case len(fresh) > 0:
		t.tryAll(a, fresh[:t.stride(a, len(fresh))])
	case g.size < size+len(asked) && t.due(g.next):
		t.tryAll(a, asked)
	}
}

// stride returns for how many of n machines a group is to grow at once. A size above its own maximum,
// or above a quota, is refused as a whole, so each such refusal halves the step.
func (t *turn) stride(a *account, n int) int {
	for _, tr := range t.v.Troubles(a.pool.Name) {
		if tr.Kind == TroubleQuota {
			return max(n>>tr.Failures, 1)
		}
	}
	return n
}

func (t *turn) tryAll(a *account, rentals []*dcos.Rental) {
	for _, r := range rentals {
		t.try(r, t.machineOf(a, r))
	}
}

// grow makes the call for the tries that have been counted, if there are any. size counts the
// machines that the group has.
func (t *turn) grow(a *account, size int, asked []*dcos.Rental) bool {
	var tried []string
	var deadline dcos.Time
	for _, r := range asked {
		m := t.machineOf(a, r)
		if until, ok := t.permitted(m); ok {
			tried, deadline, m.calling = append(tried, r.ID), until, true
		}
		if m.calling || m.possible {
			size++
		}
	}
	if len(tried) > 0 {
		t.call(a, Call{Op: OpGrow, Size: min(size, int(a.pool.Max)+a.spared-a.strays), Deadline: deadline}, tried...)
	}
	return len(tried) > 0
}

func (t *turn) grown(f flight, refusal *cloud.Error) {
	g := &f.account.group
	t.tried(f, refusal)
	if g.next, g.trouble = t.clock.add(resizeAgain), nil; refusal == nil {
		t.succeeded(f, "", "")
		return
	}
	if refusal.Kind == cloud.Unsure {
		g.settled = max(g.settled, f.began.add(CallTimeout))
	}
	t.refused(f, refusal, "", "")
}

func (t *turn) trimmed(f flight, refusal *cloud.Error) {
	g := &f.account.group
	if g.failures++; refusal == nil {
		g.failures = 0
		t.succeeded(f, "", "")
	} else {
		t.refused(f, refusal, "", "")
	}
	g.next = t.clock.add(doubling(resizeAgain, stopLongest, g.failures))
	t.stir(f.account)
}

// awaitGroup gives up a rental for which the group gets no machine.
func (t *turn) awaitGroup(a *account, r *dcos.Rental, m *machine) {
	kind, why := TroubleCapacity, ""
	switch trouble := a.group.trouble; {
	case trouble != nil && t.past(r.AskedAt.Add(groupReacts)):
		kind, why = kindOf(trouble), trouble.Words
	case m.failure != nil && (m.failures > tolerated || !transient(m.failure)):
		kind, why = kindOf(m.failure), m.failure.Words
	case a.blind > tolerated && t.past(r.TriedAt.Add(blindPatience)):
		t.giveUp(a, r, endingBlind)
		return
	case t.silent(a, r.AskedAt):
		why = fmt.Sprintf("the group has started no machine within %s: look at its activities at the provider", span(joinTime(a.pool)))
	default:
		return
	}
	if t.giveUp(a, r, why) {
		a.group.next = 0
		t.raise(a, troubleKey{kind: kind}, OpStart, why, false)
	}
}
