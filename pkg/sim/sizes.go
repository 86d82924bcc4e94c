package sim

import (
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/rebalance"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// In some runs a third of the users' apps are best-effort, and the others are right-sized.
// Sizes, settings and idle figures are drawn at random and from the state of any master, so
// the ledger meets wilder ones than a leader would propose.

// sizedMem is what such an app asks for: enough for room for a burst to decide placements.
var sizedMem = resource.Whole(6 << 10)

// withAllocation makes a definition best-effort or right-sized.
func (c *client) withAllocation(a *userApp, def *dcos.App) {
	if !c.w.rules.sizes || a.id == storeID || a.follows {
		return
	}
	if !a.pod {
		def.Need.Mem = sizedMem
	}
	if a.id[len(a.id)-1]%3 == 0 {
		def.Priority = dcos.PriorityBestEffort
	} else {
		def.Rightsize = dcos.RightsizeAll
	}
}

// changeSizes proposes sizes and idle figures until the faults are over, and then makes room.
func (c *client) changeSizes() {
	w := c.w
	if !w.rules.sizes {
		return
	}
	w.repeat(300*time.Millisecond, 3*time.Second, "sizes change", func() {
		var cmds []state.Command
		if m := c.any(); m.up && !w.calm {
			cmds = c.drawSizes(m.store.View())
		} else if m = w.aLeader(); m != nil && w.calm {
			cmds = roomAfterSizes(m.store.View())
		}
		for _, cmd := range cmds {
			c.send(cmd, func(state.Item, error) {})
		}
	})
}

func (c *client) drawSizes(v state.View) []state.Command {
	if v.CheckLevel(state.SetSizes{}) != nil { // the master has just begun
		return nil
	}
	g := &c.w.rng
	part := func(of resource.Set) dcos.Size {
		return dcos.Size{CPUs: of.CPUs * resource.Scalar(g.below(6)) / 5, Mem: of.Mem * resource.Scalar(g.below(6)) / 5}
	}
	var cmds []state.Command
	var sizes state.SetSizes
	for row := range v.Apps() {
		switch a := row.App; {
		case a.Rightsize == dcos.RightsizeUnset || g.one(2):
		case g.one(20):
			cmds = append(cmds, state.SetAppRightsize{App: a.ID, Rightsize: dcos.RightsizeCPU})
		default:
			sizes.Items = append(sizes.Items, state.AppSize{App: a.ID, Config: a.LastConfigChange, Size: part(a.Need)})
		}
	}
	var idle state.SetIdle
	for n := range v.Nodes() {
		if g.one(3) {
			idle.Items = append(idle.Items, state.Idle{Node: n.ID, Size: part(n.Total)})
		} else if g.one(8) {
			idle.Forget = append(idle.Forget, n.ID)
		}
	}
	return append(cmds, sizes, idle)
}

// roomAfterSizes ends the random idle figures: nodes lend all that they have. While tasks wait,
// the leader's policy relieves overcommitted nodes.
func roomAfterSizes(v state.View) (cmds []state.Command) {
	var idle state.SetIdle
	for n := range v.Nodes() {
		if all := dcos.SizeOf(n.Total); n.State != dcos.NodeLost && v.Slack(n.ID).Idle != all {
			idle.Items = append(idle.Items, state.Idle{Node: n.ID, Size: all})
		}
	}
	if len(idle.Items) > 0 {
		cmds = append(cmds, idle)
	}
	for range v.WaitingApps() {
		return append(cmds, new(rebalance.Steward).Step(v, v.Time(), nil)...)
	}
	return cmds
}

// burst returns the memory that a node must keep free for the largest gap of its tasks.
func (a *account) burst() (most int64) {
	for _, gap := range a.gaps { // the order does not matter
		most = max(most, gap)
	}
	return most
}

// addGap records by how much memory a task may exceed what it books.
func (a *account) addGap(k *dcos.Task, sign int64) {
	if gap := int64(k.Asked().Mem - k.Need.Mem); sign > 0 && gap > 0 && !k.BestEffort() {
		a.gaps[k.ID] = gap
	} else {
		delete(a.gaps, k.ID)
	}
}

// overdrawn reports whether more is taken of a node than it has.
func (a *account) overdrawn(t resource.Set) bool {
	return a.cpus > int64(t.CPUs) || a.mem+a.burst() > int64(t.Mem) || a.disk > int64(t.Disk) || a.gpus+int64(len(a.shared)) > t.GPUs
}

// reallocated notes that the size of a live task has changed. That alone may overdraw a node
// (docs/reference/efficiency.md#right-sizing).
func (c *checker) reallocated(a *account) {
	c.w.count("task booked anew")
	a.excused, c.roles.shifting = true, true
}

// checkAllocation judges a placement that the books have just entered.
func (c *checker) checkAllocation(k *dcos.Task) {
	n, a := c.books.nodes[k.Node], c.books.of(k.Node)
	if k.BestEffort() {
		c.w.count("task borrows")
	} else if a.gaps[k.ID] > 0 {
		c.w.count("task gets room for a burst")
	}
	if n != nil && a.excused && unreservedOf(k).CPUs > 0 && a.overdrawn(n.Total) {
		c.w.fail("task %s is placed on node %s, which then has more booked than its %s", k.ID, k.Node, n.Total)
	}
}

// hasRoomFor reports whether a node could take a task with that allocation and so many ports.
func hasRoomFor(v state.View, n *dcos.Node, b dcos.Allocation, ports int) bool {
	free, _ := v.Placeable(n.ID)
	free.Mem -= max(b.Gap()-v.Slack(n.ID).Burst, 0)
	return n.Schedulable() && b.Need.FitsIn(free) && free.Ports.Size() >= ports && b.Borrowed().Excess(v.Lendable(n.ID)) == dcos.Size{}
}
