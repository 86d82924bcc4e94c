package offer

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

// handover is the exchange with the built-in scheduler. That is a framework like the
// others, whose roles are those with waiting tasks. Its offers are never sent: they only
// keep resources from frameworks until it has answered the Room that left them to it.
type handover struct {
	shared  bool // the scheduler was told so
	round   uint64
	index   dcos.Index // of the last Room
	changed map[dcos.NodeID]*resource.Set
	invited bool // it needs a Room, whether or not anything has changed
	// demands wait for the view that shows what the scheduler took: the oldest, so that
	// they are not put off for ever, and the newest.
	demands []share.Demand
}

// Want takes in the built-in scheduler's answer to a Room.
func (c *Core) Want(now dcos.Time, d share.Demand) {
	if c.now = now; c.shared {
		c.demands = append(c.demands[:min(len(c.demands), 1)], d)
	}
}

func (c *Core) settleDemand() {
	for len(c.demands) > 0 && c.demands[0].Index <= c.view.Index() {
		d := c.demands[0]
		c.demands = slices.Delete(c.demands, 0, 1)
		c.invited = c.invited || d.Index > c.index
		for _, o := range c.builtin.outstanding() {
			c.markStale(o.n.id) // the changes may lag behind the view
		}
		c.restock()
		for o := c.builtin.oldest(); o != nil && o.round <= d.Round; o = c.builtin.oldest() {
			c.pass(o)
		}
		c.setWants(d.Wants)
	}
}

// pass ends an offer to the built-in scheduler. If it has taken nothing, the node is of no
// use to it until more becomes free there.
func (c *Core) pass(o *offer) {
	c.end(o)
	if o.n.stock == o.stock {
		c.refuse(o.m, o.n, o.what, defaultRefusal, o.cut)
	}
}

func (c *Core) setWants(wants []share.Want) {
	f := c.builtin
	if slices.EqualFunc(f.members, wants, func(m *member, w share.Want) bool { return w.Equal(share.Want{Role: m.role, Needs: m.minimum}) }) {
		return
	}
	info := Framework{Minimum: make(map[dcos.RoleID][]resource.Set, len(wants))}
	for _, w := range wants {
		info.Roles, info.Minimum[w.Role] = append(info.Roles, w.Role), w.Needs
	}
	c.configure(f, info)
	for _, m := range f.members {
		m.acceptedAt, m.bite = c.now, m.minimum[0] // it is keen, and stays so
		c.clearFilters(m)
	}
}

// leave records what the built-in scheduler may use of a node; nil if the node is gone.
func (c *Core) leave(n *node, left *resource.Set) {
	if !c.shared {
		return
	}
	if c.changed == nil {
		c.changed = map[dcos.NodeID]*resource.Set{}
	}
	c.changed[n.id] = left
}

// room returns what the built-in scheduler must be told, or nil.
func (c *Core) room() *share.Room {
	shared := slices.ContainsFunc(c.members, func(m *member) bool {
		return m.f != c.builtin && (m.wants() || len(m.fresh) > 0 || !m.counted.IsZero())
	})
	r := &share.Room{Index: c.view.Index(), Whole: !c.shared, Nodes: c.changed}
	switch {
	case !shared && !c.shared:
		return nil
	case !shared:
		c.handover = handover{round: c.round}
		c.setWants(nil)
		return &share.Room{}
	case r.Whole:
		r.Nodes = make(map[dcos.NodeID]*resource.Set, len(c.nodes))
		for id, n := range c.nodes {
			r.Nodes[id] = new(n.left)
		}
	case len(r.Nodes) == 0 && !c.invited:
		return nil
	}
	c.round++
	r.Round, c.index = c.round, r.Index
	c.shared, c.changed, c.invited = true, nil, false
	return r
}
