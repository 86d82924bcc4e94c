package offer

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	// reofferAfter is the pause before a framework is offered the rest of a node whose
	// offer no longer fitted. Without it, each task of another would cost it an offer.
	reofferAfter = 250 * time.Millisecond
	// trimEvery is how often offers are compared with quotas while the state changes.
	trimEvery = 250 * time.Millisecond
	// crossing is for how long an ACCEPT may still use an offer that was rescinded for
	// lack of room: it may have crossed the RESCIND, and may need little of the offer.
	crossing = 5 * time.Second
	// maxRescinded is how many rescinded offers of a framework are remembered.
	maxRescinded = 64
)

// offer is an Offer with what the core knows about it.
type offer struct {
	Offer
	m     *member
	n     *node
	what  *bundle
	stock *bundle // of the node, when it was made
	cut   bool    // it is only the member's share of what was available

	until     dcos.Time // the end of its head start; 0 if it has none any more
	exclusive bool      // nobody else is offered these resources
	keepsApps bool      // the built-in scheduler leaves them alone
	leftover  bool      // all who show demand had passed on it
	round     uint64    // of the first Room after it was made

	ended       bool
	cause       cause // if it was rescinded
	rescindedAt dcos.Time
}

// cause is why an offer was rescinded.
type cause uint8

const (
	outgrown cause = iota + 1 // others took from the node
	overQuota
	replaced
	timedOut
	nodeChanged
	roleRemoved
)

// outstanding returns the framework's offers, oldest first.
func (f *framework) outstanding() []*offer {
	return slices.DeleteFunc(slices.Clone(f.queue), func(o *offer) bool { return o.ended })
}

// oldest returns the oldest outstanding offer, or nil.
func (f *framework) oldest() *offer {
	for len(f.queue) > 0 && f.queue[0].ended {
		f.queue[0], f.queue = nil, f.queue[1:]
	}
	if len(f.queue) == 0 {
		return nil
	}
	return f.queue[0]
}

// graveyard holds the offers of a framework that were rescinded last.
type graveyard struct {
	offers []*offer
	next   int
}

func (g *graveyard) add(o *offer) {
	if len(g.offers) < maxRescinded {
		g.offers = append(g.offers, o)
		return
	}
	g.offers[g.next], g.next = o, (g.next+1)%maxRescinded
}

// take removes and returns an offer, or returns nil.
func (g *graveyard) take(id ID) *offer {
	for i, o := range g.offers {
		if o != nil && o.ID == id {
			g.offers[i] = nil
			return o
		}
	}
	return nil
}

// give makes an offer.
func (c *Core) give(k *candidate, n *node, what *bundle, cut, detour bool) {
	m, f, mood := k.member, k.f, k.mood
	o := &offer{m: m, n: n, what: what, stock: n.stock, cut: cut, round: c.round + 1}
	o.Offer = Offer{ID: c.newID(), Framework: f.ID, Role: m.role, Node: n.row, Made: c.now}
	m.lastOffer = c.seq
	if mood != sits || detour {
		o.leftover = !detour && !m.promising(mood)
		o.until, o.exclusive = c.soon(m.headStart(c.now)), true
		if last := len(m.fresh) - 1; last >= 0 {
			o.until = max(o.until, m.fresh[last].until)
		}
		if mood != keen && n.wave > 0 && n.missedAt == c.now {
			n.wave, o.exclusive = n.wave-1, false
		}
		o.keepsApps = f != c.builtin && (mood <= asking || len(c.builtin.members) > 0)
		m.fresh = append(m.fresh, o)
		c.charge(m, what.open, 1)
	} else {
		m.overdue = added(m.overdue, what.open, 1)
	}
	if f.queue = append(f.queue, o); len(f.queue) > 2*len(f.offers)+64 {
		f.queue = f.outstanding()
	}
	f.offers[o.ID], n.offers = o, append(n.offers, o)
	c.markDirty(n)
	if f == c.builtin {
		c.invited = true
		return
	}
	o.Resources = what.portions()
	c.count(f, func(s *Stats) { s.Outstanding++ })
	news := c.tell(f)
	news.Offers = append(news.Offers, &o.Offer)
	c.noticeOffer(f, n)
}

// dropHeadStart makes a fresh offer one like any other.
func (c *Core) dropHeadStart(o *offer) {
	m := o.m
	i := slices.Index(m.fresh, o)
	m.fresh = slices.Delete(m.fresh, i, i+1)
	o.until, o.exclusive, o.keepsApps = 0, false, false
	o.n.released = true
	c.charge(m, o.what.open, -1)
	m.overdue = added(m.overdue, o.what.open, 1)
	c.markDirty(o.n)
}

// endHeadStart opens an unanswered offer to others. If that keeps happening on a
// node, ever more get it at once, so that many silent frameworks take little time.
func (c *Core) endHeadStart(o *offer) {
	if o.m.f == c.builtin {
		c.pass(o)
		return
	}
	c.dropHeadStart(o)
	o.m.sitting = true
	n := o.n
	if n.missedAt == c.now {
		return
	}
	if c.now.Sub(n.missedAt) > 2*shortHeadStart {
		n.misses = 0
	}
	n.wave = 1<<(2*min(n.misses, 5)) - 1
	n.misses, n.missedAt = n.misses+1, c.now
}

// reclaimLeftovers opens the leftovers of a node to all again when more has become free there,
// if anybody shows demand. They are often most of its memory, which the next task may need.
func (c *Core) reclaimLeftovers(n *node) {
	for _, o := range n.offers {
		if o.leftover && o.until != 0 && slices.ContainsFunc(c.members, func(m *member) bool { return m.wants() && m.promising(m.mood(c.now)) }) {
			o.exclusive, o.keepsApps = false, false
		}
	}
}

// end removes an outstanding offer.
func (c *Core) end(o *offer) {
	if o.until != 0 {
		c.dropHeadStart(o)
	}
	m, n := o.m, o.n
	o.ended, m.overdue = true, added(m.overdue, o.what.open, -1)
	delete(m.f.offers, o.ID)
	n.offers = slices.DeleteFunc(n.offers, func(p *offer) bool { return p == o })
	c.recall(n, m.f.members)
	c.count(m.f, func(s *Stats) { s.Outstanding-- })
}

// rescind takes an offer back.
func (c *Core) rescind(o *offer, why cause) {
	c.end(o)
	f := o.m.f
	if f == c.builtin {
		return
	}
	o.cause, o.rescindedAt = why, c.now
	f.taken.add(o)
	news := c.tell(f)
	news.Rescinded = append(news.Rescinded, o.ID)
	if why == timedOut {
		c.count(f, func(s *Stats) { s.TimedOut++ })
	}
}

// rescindOutgrown takes back the offers of a node that no longer fit. A framework may
// use all of its offers together, so they must fit together.
func (c *Core) rescindOutgrown(n *node) {
	for i := 0; i < len(n.offers); {
		o, left := n.offers[i], n.stock
		for _, older := range n.offers[:i] {
			if older.m.f == o.m.f {
				left = left.minus(older.what)
			}
		}
		if o.m.f == c.builtin || o.what.within(left) {
			i++
			continue
		}
		c.rescind(o, outgrown)
		c.refuse(o.m, n, n.stock, reofferAfter, false)
	}
}

// trim takes back the newest offers of frameworks whose quota no longer allows all
// that they are offered.
func (c *Core) trim() {
	if c.trimAt == 0 || c.trimAt > c.now {
		return
	}
	c.trimAt = 0
	tree := share.New(c.view)
	for _, f := range c.connected {
		kept := make(map[dcos.RoleID]resource.Set, 1)
		for _, o := range f.outstanding() {
			role, open := tree.Role(o.Role), o.what.open.Amounts()
			if !role.Chop(open).Equal(open) {
				c.rescind(o, overQuota)
				continue
			}
			role.Take(open)
			kept[o.Role] = added(kept[o.Role], open, 1)
		}
		for role, sum := range kept {
			tree.Role(role).Return(sum)
		}
	}
}
