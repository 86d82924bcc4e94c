package offer

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// minFeatures is the feature version of the first agents that run the tasks of
// frameworks.
const minFeatures = 5

// pool holds the nodes. It is empty while no framework is connected.
type pool struct {
	loaded bool
	lends  bool // a framework wants revocable resources
	nodes  map[dcos.NodeID]*node
	slots  []*node // nil if the slot is spare
	spare  []int

	all      bitset
	own      bitset // is not rented
	open     bitset // something is available
	reserved bitset // something that is available is reserved or revocable, which quotas do not bound
	young    bitset // something became free less than a detour ago

	stale    []*node // may differ from the view
	dirty    []*node // what is available may have changed
	youngest []*node // those in young
}

type node struct {
	id   dcos.NodeID
	slot int
	row  *dcos.Node // nil until it is first read, and when it is gone

	placeable resource.Set // as the built-in scheduler sees it
	stock     *bundle      // what is free in the view and may be offered
	available *bundle      // stock without what is being taken or has a head start
	left      resource.Set // placeable without these, as the scheduler was last told
	offers    []*offer
	takes     []*take

	grewAt dcos.Time
	// takers are the last two apps or frameworks that got something here, newest first.
	takers [2]taker
	// misses counts the head starts in a row that have run out here, and missedAt is
	// the time of the last one. wave is how many more may get the node at that time.
	misses, wave int
	missedAt     dcos.Time

	stale, dirty bool
	released     bool // a head start has ended since the last refresh
}

// taker is a framework or an app.
type taker struct {
	framework dcos.FrameworkID
	app       dcos.AppID
}

func (n *node) takenBy(t taker) {
	if n.misses = 0; n.takers[0] != t {
		n.takers = [2]taker{t, n.takers[0]}
	}
}

// usable reports whether any framework may have the node.
func usable(n *dcos.Node) bool { return n != nil && n.Schedulable() && n.Features() >= minFeatures }

func (c *Core) load() {
	if c.loaded {
		return
	}
	c.loaded, c.nodes = true, map[dcos.NodeID]*node{}
	for n := range c.view.Nodes() {
		c.add(n.ID)
	}
}

// unload frees the memory when the last framework has left.
func (c *Core) unload() {
	if c.loaded {
		c.pool, c.builtin, c.members, c.news = pool{}, newFramework(), nil, nil
		c.committed, c.trimAt, c.tree = nil, 0, nil
		clear(c.takes)
	}
}

// add has a node read, which may be new.
func (c *Core) add(id dcos.NodeID) {
	defer c.markStale(id)
	if _, known := c.nodes[id]; known {
		return
	}
	n := &node{id: id, slot: len(c.slots), stock: nothing, available: nothing}
	if last := len(c.spare) - 1; last >= 0 {
		n.slot, c.spare = c.spare[last], c.spare[:last]
	} else {
		c.slots = append(c.slots, nil)
	}
	c.nodes[id], c.slots[n.slot] = n, n
	c.all.put(n.slot, true)
}

func (c *Core) remove(n *node) {
	c.clearNode(n)
	for _, f := range c.connected {
		c.stopAsking(f, n)
	}
	for _, set := range []*bitset{&c.all, &c.own, &c.open, &c.reserved, &c.young} {
		set.put(n.slot, false)
	}
	delete(c.nodes, n.id)
	n.row, c.slots[n.slot], c.spare = nil, nil, append(c.spare, n.slot)
	c.youngest = slices.DeleteFunc(c.youngest, func(o *node) bool { return o == n })
	c.leave(n, nil)
}

// clearNode takes back the offers of a node, and forgets who has refused it.
func (c *Core) clearNode(n *node) {
	for len(n.offers) > 0 {
		c.rescind(n.offers[0], nodeChanged)
	}
	for _, m := range c.members {
		c.dropFilters(m, n)
	}
}

func (c *Core) markStale(id dcos.NodeID) {
	if n, ok := c.nodes[id]; ok && !n.stale {
		n.stale, c.stale = true, append(c.stale, n)
	}
}

func (c *Core) markDirty(n *node) {
	if !n.dirty {
		n.dirty, c.dirty = true, append(c.dirty, n)
	}
}

// absorb records the nodes that a change affects.
func (c *Core) absorb(ch *state.Change) {
	switch ch.Table {
	case state.TableNodes:
		c.add(dcos.NodeID(ch.Key))
	case state.TableTasks:
		c.absorbTask(ch)
		c.markStale(state.ClaimChangedBy(ch))
	case state.TableReservations, state.TableVolumes:
		for _, row := range []any{ch.Old, ch.New} {
			switch row := row.(type) {
			case *dcos.Reservation:
				c.markStale(row.Node)
			case *dcos.Volume:
				c.markStale(row.Node)
			}
		}
	case state.TableIdle:
		if c.lends {
			c.markStale(dcos.NodeID(ch.Key))
		}
	case state.TableRoles:
		c.trimAt = dcos.Earlier(c.trimAt, c.now)
	default:
		for _, n := range c.view.EdgesChangedBy(ch) {
			c.markStale(n.ID)
		}
	}
}

func (c *Core) absorbTask(ch *state.Change) {
	before, _ := ch.Old.(*dcos.Task)
	after, _ := ch.New.(*dcos.Task)
	held, holds := before != nil && before.Live(), after != nil && after.Live()
	if held && holds && before.Need.Equal(after.Need) && before.Hold == after.Hold {
		return
	}
	if held {
		c.markStale(before.Node)
	}
	if !holds {
		return
	}
	c.markStale(after.Node)
	if n, ok := c.nodes[after.Node]; ok && !held && c.view.FrameworkOf(after) == nil {
		n.takenBy(taker{app: after.App})
	}
}

// restock reads the nodes that may have changed.
func (c *Core) restock() {
	c.followLending()
	if len(c.stale) > 0 && c.totals.Outstanding > 0 {
		c.trimAt = dcos.Earlier(c.trimAt, c.soon(trimEvery))
	}
	for _, n := range c.stale {
		n.stale = false
		row, ok := c.view.Node(n.id)
		if !ok {
			c.remove(n)
			continue
		}
		if row != n.row {
			c.changeRow(n, row)
		}
		n.placeable, _ = c.view.Placeable(n.id)
		n.placeable.Shares = nil // Mesos knows only whole GPUs
		stock := nothing
		if usable(row) {
			// Frameworks take any ports that they are offered.
			stock = bundleOf(without(n.placeable, resource.Set{Ports: placement.NamedPorts(row)}), append(c.view.UnusedPortions(n.id), c.revocable(row)...))
		}
		c.setStock(n, stock)
	}
	clear(c.stale)
	c.stale = c.stale[:0]
}

// followLending has all nodes read when the first framework comes that wants revocable resources,
// and when the last one leaves. Without one, best-effort work does not disturb offers.
func (c *Core) followLending() {
	lends := slices.ContainsFunc(c.connected, func(f *framework) bool { return f.Capabilities.Has(dcos.CapRevocableResources) })
	if lends == c.lends {
		return
	}
	c.lends = lends
	for _, n := range c.slots {
		if n != nil {
			c.markStale(n.id)
		}
	}
}

// revocable returns what a node lends to frameworks.
func (c *Core) revocable(n *dcos.Node) []dcos.Portion {
	if !c.lends || !launch.BestEffort.In(n.Features()) {
		return nil
	}
	idle := c.view.Lendable(n.ID)
	if idle.CPUs < leastCPUs || idle.Mem < leastMem { // no task could run
		return nil
	}
	return []dcos.Portion{{Resources: idle.Set(), Revocable: true}}
}

func (c *Core) changeRow(n *node, row *dcos.Node) {
	old := n.row
	n.row = row
	c.own.put(n.slot, row.Rented == nil)
	rescheduled := old != nil && !sameAbsence(old, row)
	if old != nil && (!usable(row) || rescheduled) {
		for _, f := range c.connected {
			c.noticeLeaving(f, n, rescheduled)
		}
		c.clearNode(n)
	}
	if old == nil && leaving(row) {
		for _, f := range c.connected {
			c.noticeLeaving(f, n, false)
		}
	}
	for _, m := range c.members {
		m.barred.put(n.slot, false)
		m.pending.put(n.slot, true)
	}
}

func (c *Core) setStock(n *node, stock *bundle) {
	c.markDirty(n)
	grew, shrank := !stock.within(n.stock), !n.stock.within(stock)
	if !grew && !shrank {
		return
	}
	n.stock = stock
	if grew {
		if n.grewAt = c.now; !c.young.has(n.slot) {
			c.young.put(n.slot, true)
			c.youngest = append(c.youngest, n)
		}
		for _, m := range c.builtin.members {
			c.dropFilters(m, n)
		}
		c.reclaimLeftovers(n)
	}
	if shrank {
		c.rescindOutgrown(n)
	}
}

// age takes the nodes out of young whose detour is over.
func (c *Core) age() {
	c.youngest = slices.DeleteFunc(c.youngest, func(n *node) bool {
		old := n.grewAt.Add(maxDetour) <= c.now
		if old {
			c.young.put(n.slot, false)
		}
		return old
	})
}

// refresh works out what is available on the nodes on which something has happened.
// Where that is more than before, or a head start has ended, all members look again.
func (c *Core) refresh() {
	for _, n := range c.dirty {
		if n.dirty = false; n.row == nil {
			continue
		}
		available, left := n.stock, n.placeable
		for _, t := range n.takes {
			available, left = available.minus(t.used), without(left, t.used.open)
		}
		for _, o := range n.offers {
			if o.exclusive {
				available = available.minus(o.what)
			}
			if o.keepsApps {
				left = without(left, o.what.open)
			}
		}
		if n.released || !available.within(n.available) {
			c.recall(n, c.members)
		}
		n.available, n.released = available, false
		c.open.put(n.slot, !available.isZero())
		c.reserved.put(n.slot, len(available.reserved) > 0)
		if !left.Equal(n.left) {
			n.left = left
			c.leave(n, new(left))
		}
	}
	clear(c.dirty)
	c.dirty = c.dirty[:0]
}

// recall has members look at a node again.
func (c *Core) recall(n *node, members []*member) {
	for _, m := range members {
		if !m.barred.has(n.slot) {
			m.pending.put(n.slot, true)
		}
	}
}
