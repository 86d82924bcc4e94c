package offer

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// obstacle is why a member is offered nothing of a node.
type obstacle uint8

const (
	none obstacle = iota
	// These depend only on the node's row and the framework's settings.
	notActive
	drained
	deactivated
	tooOld
	spot
	hasGPUs
	otherRegion
	constrained
	// These change with what is free.
	busy
	reservedForOthers
	othersFirst
	offered
	quotaUsed
	tooSmall
	refused
	obstacles
)

func (o obstacle) lasting() bool { return o != none && o <= constrained }

// verdict is the result of examining a node for a member.
type verdict struct {
	obstacle obstacle
	bound    bool // its quota keeps something from it
	own      int  // offers of the node that its framework has
}

// bars returns why a member may not have a node, whatever is free there.
func (c *Core) bars(m *member, n *dcos.Node) obstacle {
	can := m.f.Capabilities
	switch {
	case n.State != dcos.NodeActive:
		return notActive
	case n.Drain != nil:
		return drained
	case !n.Schedulable():
		return deactivated
	case m.f == c.builtin:
		return none
	case !usable(n):
		return tooOld
	case n.Spot():
		return spot
	case n.Total.GPUs > 0 && !can.Has(dcos.CapGPUResources):
		return hasGPUs
	case c.opt.Region != "" && n.Region != "" && n.Region != c.opt.Region && !can.Has(dcos.CapRegionAware):
		return otherRegion
	case !m.constraints.allow(n):
		return constrained
	}
	return none
}

// examine returns the most that a member may be offered of a node.
func (c *Core) examine(m *member, n *node) (*bundle, verdict) {
	v := verdict{obstacle: c.bars(m, n.row)}
	if v.obstacle != none {
		return nil, v
	}
	what := c.usablePart(m, n.available)
	for _, o := range n.offers {
		if o.m.f == m.f {
			// Its own offers never overlap, or it could lose a race against itself.
			if v.own++; !o.exclusive {
				what = what.minus(o.what)
			}
		}
	}
	switch {
	case !m.content(what):
		v.obstacle = tooSmall
		return nil, v
	case c.waitsForRest(m, n, what):
		v.obstacle = othersFirst
		return nil, v
	}
	if allowed := c.allowed(m, what.open); !allowed.Equal(what.open) {
		v.bound, what = true, what.withOpen(allowed)
	}
	switch {
	case !m.content(what):
		v.obstacle = quotaUsed
	case m.refuses(n, what, c.now) != 0:
		v.obstacle = refused
	}
	return what, v
}

// waitsForRest reports whether a member is better not offered a piece of a node until the
// other pieces are answered. If members that will not use them kept passing them on, the pieces
// would never come together for a large task.
func (c *Core) waitsForRest(m *member, n *node, piece *bundle) bool {
	return slices.ContainsFunc(n.offers, func(o *offer) bool {
		if !o.exclusive || o.Made == c.now {
			return false
		}
		passedOn := o.m.mood(c.now) != keen && !c.young.has(n.slot)
		return !m.bite.FitsIn(piece.amounts()) || passedOn && !m.promising(m.mood(c.now))
	})
}

func (c *Core) usablePart(m *member, b *bundle) *bundle {
	if m.f == c.builtin && len(b.reserved) > 0 { // apps do not draw on their role's reservations
		return &bundle{open: b.open}
	}
	return b.usableBy(m.role, m.f.Capabilities)
}

// content reports whether resources are enough for an offer to the member.
func (m *member) content(b *bundle) bool {
	if b.isZero() {
		return false
	}
	have := b.amounts()
	return len(m.minimum) == 0 || slices.ContainsFunc(m.minimum, func(least resource.Set) bool { return least.Amounts().FitsIn(have) })
}

// plenty is more than any quota leaves.
var plenty = resource.Set{CPUs: 1 << 60, Mem: 1 << 60, Disk: 1 << 60, GPUs: 1 << 50}

// allowed returns the part of unreserved resources that limits and guarantees let a member
// take on top of all offers that its framework has. That is nothing if they leave no CPU or
// no memory: the rest could run no task, and would be offered node by node.
func (c *Core) allowed(m *member, open resource.Set) resource.Set {
	c.countOverdue(m.f, 1)
	room := c.shareOf(m).Chop(plenty)
	c.countOverdue(m.f, -1)
	if room.CPUs < leastCPUs || room.Mem < leastMem {
		return resource.Set{}
	}
	return resource.Set{
		CPUs: min(open.CPUs, room.CPUs), Mem: min(open.Mem, room.Mem), Disk: min(open.Disk, room.Disk),
		GPUs: min(open.GPUs, room.GPUs), Ports: open.Ports,
	}
}

// countOverdue adds the offers of a framework that have no head start to the shares, n times.
func (c *Core) countOverdue(f *framework, n int) {
	if len(f.offers) == 0 {
		return
	}
	for _, m := range f.members {
		if !m.overdue.IsZero() {
			c.shareOf(m).TakeEach(m.overdue, n)
		}
	}
}

// grains is into how many parts the cluster is divided for fair shares. A node that has
// less free than one of them goes to one member whole.
const grains = 64

// fairPart returns a candidate's part of what a node has for it, if others want the node
// too and it is so large that taking it whole would upset the shares. Otherwise it returns
// nil. It deals the node out grain by grain, each to whoever is first.
func (c *Core) fairPart(k *candidate, n *node, what *bundle) *bundle {
	steps := int64(min(c.shares().Dominant(what.open), 1) * grains)
	if steps < 2 || !k.promising(k.mood) || k.refusedCut(n, c.now) {
		return nil
	}
	players := []*member{k.member}
	for _, r := range c.candidates {
		if r.promising(r.mood) && r.f != k.f && r.pending.has(n.slot) {
			if theirs, v := c.examine(r.member, n); v.obstacle == none && !theirs.open.IsZero() {
				players = append(players, r.member)
			}
		}
	}
	if len(players) == 1 {
		return nil
	}
	grain, dealt := fraction(what.open.Amounts(), 1, steps), make([]*member, steps)
	mine := int64(0)
	for i := range dealt {
		if dealt[i] = slices.MinFunc(players, c.compare); dealt[i] == k.member {
			mine++
		}
		c.charge(dealt[i], grain, 1)
	}
	for _, m := range dealt {
		c.charge(m, grain, -1)
	}
	part := what.withOpen(fraction(what.open, max(mine, k.leastSteps(n, what.open, steps)), steps))
	if part == what || !k.content(part) || k.refuses(n, part, c.now) != 0 {
		return nil
	}
	return part
}

// leastSteps returns how many steps of resources hold one task of the member. If nothing is
// known of its tasks, one is taken for a quarter of what is free on the node.
func (m *member) leastSteps(n *node, open resource.Set, steps int64) int64 {
	task := m.bite
	if task.IsZero() {
		task = fraction(n.stock.open.Amounts(), 1, 4)
	}
	least := int64(1)
	for least < steps && !task.FitsIn(fraction(open.Amounts(), least, steps)) {
		least++
	}
	return least
}

// fraction returns n of steps equal parts of a set, rounded up.
func fraction(s resource.Set, n, steps int64) resource.Set {
	of := func(all int64) int64 { return (all*n + steps - 1) / steps }
	out := resource.Set{
		CPUs: resource.Scalar(of(int64(s.CPUs))), Mem: resource.Scalar(of(int64(s.Mem))),
		Disk: resource.Scalar(of(int64(s.Disk))), GPUs: of(s.GPUs),
	}
	ports := of(int64(s.Ports.Size()))
	for _, r := range s.Ports {
		if ports == 0 {
			break
		}
		size := min(ports, int64(r.Last-r.First)+1)
		out.Ports, ports = append(out.Ports, resource.Range{First: r.First, Last: r.First + uint16(size-1)}), ports-size
	}
	return out
}
