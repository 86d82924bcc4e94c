package offer

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	// maxDetour is for how long freed resources go round members that show little
	// demand but have a lower share, while a keen one waits for them.
	maxDetour = 100 * time.Millisecond
	// probeEvery is how often one member that sits on offers gets a head start while a
	// keen one waits. Otherwise it would never get anything in a full cluster.
	probeEvery = 10 * time.Second

	// maxFresh is how many head starts a member has at a time.
	maxFresh = 256
	// maxPerNode is how many offers of one node a framework has. Then they become one.
	maxPerNode = 4
	// maxOutstanding offers are divided among the frameworks, but each may have
	// minOutstanding.
	maxOutstanding = 50_000
	minOutstanding = 64

	// How many offers a second go to all members that are asking, and to all that
	// decline or sit. A second's worth can be saved up.
	askingRate = 5000
	idleRate   = 500
	// refillStep is the shortest wait for more.
	refillStep = 20 * time.Millisecond
)

// line holds what the order of members depends on, besides shares and habits.
type line struct {
	budgets    [2]int64 // thousandths of offers: for those that ask, and for idle ones
	refilledAt dcos.Time
	probeAt    dcos.Time
	candidates []*candidate
}

// candidate is a member with nodes to look at in this turn.
type candidate struct {
	*member
	mood mood
	// proven means that it is keen, or has been and has declined only what was too small since.
	proven bool
	// late means that only nodes are left which proven members see first.
	late bool
}

// turn orders the candidates that are not proven: promising ones first, those that sit last,
// and otherwise the one that has waited longest.
func (k *candidate) turn() uint64 {
	switch {
	case k.mood == sits:
		return 2<<62 | k.lastOffer
	case k.spurned >= patience:
		return 1<<62 | k.lastOffer
	}
	return k.lastOffer
}

func (c *Core) budget(m mood) *int64 { return &c.budgets[min(m, declines)-asking] }

func (c *Core) refill() {
	passed := int64(min(c.now-c.refilledAt, 1000))
	c.refilledAt = c.now
	for i, rate := range [...]int64{askingRate, idleRate} {
		c.budgets[i] = min(c.budgets[i]+passed*rate, 1000*rate)
	}
}

// allocate hands out what is available, one offer at a time, to whoever is first.
func (c *Core) allocate() {
	c.refill()
	for _, m := range c.members {
		if !m.wants() {
			continue
		}
		if len(m.capped) > 0 && !c.allowed(m, plenty).FitsIn(m.quota) {
			m.pending.addAll(m.capped)
			m.capped = nil
		}
		if _, ok := next(m.pending, c.open, c.open, 0); ok {
			mood := m.mood(c.now)
			c.candidates = append(c.candidates, &candidate{member: m, mood: mood, proven: m.acceptedAt != 0 && m.promising(mood)})
		}
	}
	for {
		c.candidates = slices.DeleteFunc(c.candidates, func(k *candidate) bool { return k.member == nil || !c.mayHaveMore(k) })
		k, detour := c.first()
		switch {
		case k == nil:
			return
		case c.serve(k, detour):
		case detour:
			k.late = true
		default:
			k.member = nil
		}
	}
}

// mayHaveMore reports whether the bounds on offers allow a member another one.
func (c *Core) mayHaveMore(k *candidate) bool {
	if k.f == c.builtin {
		return true
	}
	least := int64(1000)
	if k.proven {
		least = -1000 * idleRate // it may overdraw, and so comes first
	}
	if k.mood != keen && *c.budget(k.mood) < least {
		c.wakeBy(c.soon(refillStep))
		return false
	}
	return len(k.fresh) < maxFresh && !c.full(k.f)
}

// full reports whether a framework has as many offers as it may.
func (c *Core) full(f *framework) bool {
	n := len(f.offers)
	return n >= minOutstanding && (n >= maxOutstanding/len(c.connected) || c.totals.Outstanding >= maxOutstanding)
}

// first returns the candidate to serve next, or nil. Proven ones go by their shares.
// The others take turns, and pass the first proven one only if their share is lower:
// that is a detour.
func (c *Core) first() (k *candidate, detour bool) {
	var best, other *candidate
	for _, k := range c.candidates {
		if k.proven && (best == nil || c.compare(k.member, best.member) < 0) {
			best = k
		}
	}
	for _, k := range c.candidates {
		switch {
		case k.proven:
		case other != nil && k.turn() >= other.turn():
		case best != nil && (k.late || k.mood == sits && c.probeAt > c.now || c.compare(k.member, best.member) > 0):
		default:
			other = k
		}
	}
	if other == nil {
		return best, false
	}
	return other, best != nil
}

// compare orders members by the shares of their roles, and within a role by their own.
func (c *Core) compare(a, b *member) int {
	if order := share.Compare(c.shareOf(a), c.shareOf(b)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(c.dominant(a), c.dominant(b)), cmp.Compare(a.lastOffer, b.lastOffer))
}

func (c *Core) dominant(m *member) float64 { return c.tree.Dominant(added(m.holds, m.counted, 1)) }

// shares returns the roles as they are with all that is being taken or has a head start.
func (c *Core) shares() *share.Tree {
	if c.tree == nil {
		c.tree = share.New(c.view)
		for _, m := range c.members {
			if !m.counted.IsZero() {
				c.tree.Role(m.role).Take(m.counted)
			}
		}
	}
	return c.tree
}

// shareOf brings the standing of a member up to date, and returns its role.
func (c *Core) shareOf(m *member) *share.Role {
	if tree := c.shares(); m.tree != tree {
		m.standing = standing{tree, tree.Role(m.role), c.holdings(m)}
	}
	return m.share
}

// holdings returns what a member's tasks hold. Apps and runs hold what is no framework's.
func (c *Core) holdings(m *member) resource.Set {
	if m.f != c.builtin {
		return c.view.FrameworkHolds(m.f.ID, m.role)
	}
	open, reserved := c.view.Consumed(m.role)
	rest := added(open, reserved, 1)
	for id := range c.view.ConsumingRoles(m.role) {
		if id.Parent() == m.role {
			open, reserved := c.view.Consumed(id)
			rest = rest.Excess(added(open, reserved, 1))
		}
	}
	for f := range c.view.Frameworks() {
		rest = rest.Excess(c.view.FrameworkHolds(f.ID, m.role))
	}
	return rest
}

// charge counts unreserved resources towards the share of a member, n times.
func (c *Core) charge(m *member, open resource.Set, n int) {
	m.counted = added(m.counted, open, int64(n))
	if c.tree != nil && !m.gone {
		c.tree.Role(m.role).TakeEach(open, n)
	}
}

// serve offers a candidate the next node that suits it, own machines first, and reports whether
// there was one.
func (c *Core) serve(k *candidate, detour bool) bool {
	if detour {
		return c.serveAmong(k, c.young, true)
	}
	return c.serveAmong(k, c.own, false) || c.serveAmong(k, c.open, false)
}

func (c *Core) serveAmong(k *candidate, among bitset, detour bool) bool {
	m := k.member
	for {
		slot, ok := next(m.pending, c.open, among, m.cursor)
		if !ok {
			return false
		}
		n := c.slots[slot]
		what, cut := c.consider(k, n)
		m.pending.put(slot, false)
		if m.cursor = slot + 1; what == nil {
			continue
		}
		if k.mood != keen {
			*c.budget(k.mood) -= 1000
		}
		if k.mood == sits && detour {
			c.probeAt = c.soon(probeEvery)
		}
		c.give(k, n, what, cut, detour)
		c.refresh()
		return true
	}
}

// consider returns what a candidate is to be offered of a node, or nil.
func (c *Core) consider(k *candidate, n *node) (what *bundle, cut bool) {
	m := k.member
	what, verdict := c.examine(m, n)
	if verdict.bound {
		c.noteQuota(m, n)
	}
	switch {
	case verdict.obstacle.lasting():
		m.barred.put(n.slot, true)
		return nil, false
	case verdict.obstacle != none:
		return nil, false
	case verdict.own >= maxPerNode:
		return c.unite(m, n), false
	case k.mood == sits:
		return what, false
	}
	if part := c.fairPart(k, n, what); part != nil {
		return part, true
	}
	return what, false
}

// noteQuota records that the quota of a member keeps something of a node from it. If the quota
// is used up, so it is with all nodes, and only reservations are worth a look.
func (c *Core) noteQuota(m *member, n *node) {
	m.capped.put(n.slot, true)
	if m.quota = c.allowed(m, plenty); m.quota.IsZero() {
		m.capped.addAll(m.pending)
		m.pending.keepOnly(c.reserved)
	}
}

// unite rescinds the offers of a node that a member's framework sits on, and returns what
// it is to be offered instead, or nil.
func (c *Core) unite(m *member, n *node) *bundle {
	for _, o := range slices.Clone(n.offers) {
		if o.m.f == m.f && o.until == 0 && o.Made < c.now {
			c.rescind(o, replaced)
		}
	}
	if what, verdict := c.examine(m, n); verdict.obstacle == none && verdict.own < maxPerNode {
		return what
	}
	return nil
}
