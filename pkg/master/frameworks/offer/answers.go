package offer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	// A framework that runs a workflow learns of its next tasks a moment after one has
	// ended, and that is after we have offered it the room. So if it declines such room
	// within afterthought and names no time, it is asked again after askAgain.
	afterthought = 2 * time.Second
	askAgain     = 200 * time.Millisecond
)

// Decline ends offers of a framework, and keeps their resources from it for a while.
// It ignores ids that are not outstanding.
func (c *Core) Decline(now dcos.Time, id dcos.FrameworkID, offers []ID, refusal Refusal) {
	f, ok := c.frameworks[id]
	if !ok {
		return
	}
	c.now = now
	for _, id := range offers {
		if o, ok := f.offers[id]; ok {
			inTime := o.until != 0 || now.Sub(o.Made) < shortHeadStart
			c.end(o)
			c.declined(o.m, o.n, o.what, o.cut, refusal)
			o.m.sitting = o.m.sitting && !inTime
		}
	}
}

func (c *Core) declined(m *member, n *node, what *bundle, cut bool, refusal Refusal) {
	wait := max(refusal.duration(), minRefusal)
	if refusal == Unspecified && n.takers[0].framework == m.f.ID && c.now.Sub(n.grewAt) < afterthought {
		wait = askAgain
	}
	if m.declines++; m.bite.FitsIn(what.amounts()) {
		m.spurned++
	}
	c.refuse(m, n, what, wait, cut)
}

// Claim ends the offers of an ACCEPT and returns them as one, with the id and the age
// of the oldest. The caller must pass it to Take before it calls anything else. If
// there is an error, which is a sentence for the framework, the offers have ended too.
func (c *Core) Claim(now dcos.Time, id dcos.FrameworkID, ids []ID) (*Offer, error) {
	f, ok := c.frameworks[id]
	if !ok {
		return nil, fmt.Errorf("framework %s is not connected", id)
	}
	c.now, c.claimed = now, nil
	var offers []*offer
	var fault error
	for _, id := range ids {
		o, err := c.claim(f, id, offers)
		if fault = cmp.Or(fault, err); o != nil {
			offers = append(offers, o)
		}
	}
	if len(ids) == 0 {
		fault = errors.New("no offers are named")
	}
	if fault != nil {
		return nil, fault
	}
	sum := *slices.MinFunc(offers, func(a, b *offer) int { return cmp.Compare(a.Made, b.Made) })
	if len(offers) > 1 {
		sum.what = nothing
		for _, o := range offers {
			sum.what = sum.what.plus(o.what)
		}
		sum.Resources = sum.what.portions()
	}
	sum.Node = sum.n.row
	c.claimed = &sum
	return &sum.Offer, nil
}

// claim ends one offer, and checks it against those before it.
func (c *Core) claim(f *framework, id ID, before []*offer) (*offer, error) {
	o, ok := f.offers[id]
	switch {
	case ok:
		c.end(o)
	case len(before) <= maxPerNode && slices.ContainsFunc(before, func(o *offer) bool { return o.ID == id }):
		return nil, fmt.Errorf("offer %s is named twice", id)
	default:
		if o = f.taken.take(id); o == nil {
			return nil, fmt.Errorf("offer %.128s is no longer valid", id)
		}
		if err := c.checkRescinded(o); err != nil {
			return nil, err
		}
	}
	switch {
	case len(before) == 0:
	case o.n != before[0].n:
		return o, fmt.Errorf("offers %s and %s are for different agents, %s and %s", before[0].ID, id, before[0].Node.Hostname, o.Node.Hostname)
	case o.Role != before[0].Role:
		return o, fmt.Errorf("offers %s and %s are for different roles, %s and %s", before[0].ID, id, before[0].Role, o.Role)
	}
	return o, nil
}

// checkRescinded returns nil if a rescinded offer may still be tried.
func (c *Core) checkRescinded(o *offer) error {
	f, why := o.m.f, ""
	switch {
	case o.cause == timedOut:
		why = fmt.Sprintf("it was not used within %s", c.opt.Timeout)
	case o.cause == roleRemoved || !slices.Contains(f.members, o.m):
		why = fmt.Sprintf("the framework has left role %s", o.Role)
	case o.cause == nodeChanged || !usable(o.n.row):
		why = fmt.Sprintf("%s has stopped taking tasks, or its maintenance was changed", o.Node.Hostname)
	case c.now.Sub(o.rescindedAt) < crossing:
		return nil
	case o.cause == overQuota:
		why = fmt.Sprintf("role %s may no longer have that much", o.Role)
	case o.cause == replaced:
		why = "a larger one has replaced it"
	default:
		why = fmt.Sprintf("%s took resources of %s first", c.winner(o.n, f.ID), o.Node.Hostname)
		c.lose(f, o.n)
	}
	return fmt.Errorf("offer %s is no longer valid: %s", o.ID, why)
}

// Ticket stands for an ACCEPT that is being committed. 0 stands for none.
type Ticket uint64

// take is what an ACCEPT takes until the view shows it.
type take struct {
	m     *member
	n     *node
	used  *bundle
	index dcos.Index // at which it was committed; 0 until then
}

// Take records what a framework uses of the offer that Claim has just returned, and
// for how many tasks. That is offered to nobody until Done, which is needed unless the
// ticket is 0. The rest is kept from the framework as by Decline.
func (c *Core) Take(now dcos.Time, claimed *Offer, used []dcos.Portion, tasks int, refusal Refusal) Ticket {
	o := c.claimed
	if o == nil || claimed != &o.Offer {
		return 0
	}
	c.now, c.claimed = now, nil
	m, n, t := o.m, o.n, &take{m: o.m, n: o.n, used: bundleOf(resource.Set{}, used)}
	if t.used.isZero() && tasks == 0 {
		m.sitting = m.sitting && now.Sub(o.Made) >= shortHeadStart
		c.declined(m, n, o.what, o.cut, refusal)
		return 0
	}
	m.accepted(now, now.Sub(o.Made), t.used.amounts(), tasks)
	if wait := refusal.duration(); wait > 0 {
		c.refuse(m, n, o.what.minus(t.used), wait, false)
	}
	c.seq++
	c.takes[Ticket(c.seq)], n.takes = t, append(n.takes, t)
	n.takenBy(taker{framework: m.f.ID})
	c.charge(m, t.used.open, 1)
	c.markDirty(n)
	return Ticket(c.seq)
}

// Done reports the outcome of an ACCEPT: the index at which it was applied, or 0 if it
// was not or nobody knows, and whether some of it was refused for lack of room.
func (c *Core) Done(ticket Ticket, index dcos.Index, lost bool) {
	t, ok := c.takes[ticket]
	if !ok {
		return
	}
	delete(c.takes, ticket)
	t.index, c.committed = index, append(c.committed, t)
	if lost {
		c.lose(t.m.f, t.n)
		c.dropFilters(t.m, t.n) // it still needs room for its tasks
	}
}

func (c *Core) lose(f *framework, n *node) {
	c.count(f, func(s *Stats) { s.Lost++ })
	f.lostAt, f.lastLoss = c.now, c.winner(n, f.ID)
	if n.row != nil {
		f.lastLoss += " on " + n.row.Hostname
	}
}

// settleTakes forgets the ACCEPTs that the view shows.
func (c *Core) settleTakes() {
	c.committed = slices.DeleteFunc(c.committed, func(t *take) bool {
		if t.index > c.view.Index() {
			return false
		}
		t.n.takes = slices.DeleteFunc(t.n.takes, func(o *take) bool { return o == t })
		c.charge(t.m, t.used.open, -1)
		c.markStale(t.n.id)
		return true
	})
}

// Winner names who last took resources of a node, other than the loser: "framework
// spark", "app /web" or "a run".
func (c *Core) Winner(id dcos.NodeID, loser dcos.FrameworkID) string {
	return c.winner(c.nodes[id], loser)
}

func (c *Core) winner(n *node, loser dcos.FrameworkID) string {
	if n == nil {
		return "other work"
	}
	for _, t := range n.takers {
		if f, ok := c.view.Framework(t.framework); ok && t.framework != loser {
			return "framework " + cmp.Or(f.Name, string(f.ID))
		}
		if row, ok := c.view.App(t.app); ok && row.App.Run != nil {
			return "a run"
		}
		if t.app != "" {
			return "app " + string(t.app)
		}
	}
	return "other work"
}
