package app

import (
	"cmp"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// shares returns the limits of a rolling upgrade: how many instances must stay
// healthy, and how many there may be in total.
func shares(a *dcos.App) (minHealthy, maxCap int) {
	const million = 1_000_000 // rounds off the binary error of decimal fractions
	n := int64(a.Instances)
	least, over := int64(math.Round(a.Upgrade.MinHealth*million)), int64(math.Round(a.Upgrade.MaxOver*million))
	minHealthy, maxCap = int((n*least+million-1)/million), int(n*(million+over)/million)
	if a.EveryNode { // a node has room for one instance only, so the old one ends first
		minHealthy, maxCap = min(minHealthy, max(0, int(n)-1)), int(n)
	}
	return minHealthy, maxCap
}

// resize changes the size of running instances if nothing else differs from the
// current configuration and their node has room. The others are replaced.
func (c *census) resize() {
	if c.row.App.Resize != dcos.ResizeInPlace {
		return
	}
	for _, r := range c.regular {
		if !c.current(r.version) {
			c.choose = true
			return
		}
	}
	var ids []dcos.TaskID
	taken := make(map[dcos.NodeID]resource.Set) // by instances resized before
	resizable := c.view.Resizable(c.row)
	for i := range c.members {
		m := &c.members[i]
		restarted := dcos.Index(m.task.Epoch) < c.row.RestartAt // asks for a new process
		if m.current || m.moving || restarted || resizable(m.task) != nil {
			continue
		}
		if n, ok := c.view.Node(m.task.Node); ok && !launch.Resize.In(n.Features()) {
			m.why = "replaced: dcos " + n.Version + " on its node cannot " + launch.Resize.Words
			continue
		}
		if more := c.row.Allocation(c.row.App).Need.Excess(m.task.Need); !more.IsZero() {
			free, _ := c.view.Free(m.task.Node)
			free.Mem += m.task.Allocation().Gap() // its room for a burst may come free; Apply checks each task exactly
			more = more.Plus(taken[m.task.Node])
			if !more.FitsIn(free) {
				continue
			}
			taken[m.task.Node] = more
		}
		m.current = true
		ids = append(ids, m.task.ID)
	}
	for _, part := range inParts(ids) {
		c.emit(state.ResizeTasks{Tasks: part, Version: c.row.App.Version})
	}
}

// replace replaces instances that do not stay, because they have an earlier
// configuration or are moving, as far as the upgrade strategy
// allows at the moment. Like Marathon, it keeps minimumHealthCapacity healthy and
// stays within maximumOverCapacity. It is a function of the state rather than of a
// sequence of events, so that a new leader can continue. versionStays is the same as
// stays for regular instances.
func (c *census) replace(stays func(member) bool, versionStays func(dcos.Version) bool, why string) {
	wanted := int(c.row.App.Instances)
	var fresh, old, over []member
	var reg regulars
	for _, r := range c.regular {
		reg.add(r, versionStays(r.version))
	}
	for _, m := range c.members {
		switch {
		case stays(m):
			fresh = append(fresh, m)
		case m.task.Live() && !m.dying():
			old = append(old, m)
		default: // it runs nothing that is worth keeping
			over = append(over, m)
		}
	}
	if extra := len(fresh) + reg.fresh - wanted; extra > 0 && reg.fresh > 0 || reg.idle > 0 {
		c.choose = true
		return
	} else if extra > 0 {
		slices.SortStableFunc(fresh, c.killOrder)
		over = append(over, fresh[:extra]...)
		fresh = fresh[extra:]
	}
	minHealthy, maxCap := shares(c.row.App)
	running := reg.running
	for _, m := range fresh {
		if m.running() && c.reachable(m.task) {
			running++
		}
	}
	olds := len(old) + reg.old
	if minHealthy == maxCap && olds+running >= maxCap {
		// The upgrade could not move at all. Like Marathon, allow one instance
		// more, or one less if the app must not run twice.
		if !c.row.App.StopFirst() {
			maxCap++
		} else {
			minHealthy--
		}
	}
	slices.SortStableFunc(old, c.killOrder)
	if i := slices.IndexFunc(old, func(m member) bool { return c.rebalanced(m.task) }); i >= 0 {
		// Nothing forces the move, so it must cost no capacity at all: its instance is the last to stop.
		minHealthy, old = wanted, slices.Concat(old[:i], old[i+1:], old[i:i+1])
	}
	if c.blocksItself() {
		minHealthy = 0
	}
	kill := max(0, olds+running-minHealthy, olds-wanted)
	if c.moving == 0 && len(c.view.MissingSecrets(c.row.App)) > 0 { // no successor could start
		kill = max(0, olds+running-wanted)
	}
	kill = min(kill, olds)
	if kill > 0 && reg.old > 0 {
		c.choose = true
		return
	}
	c.stop(append(over, c.replaceable(old, kill, olds+len(fresh)+reg.fresh-wanted)...), why)

	// Every task that may still run counts, even if it was just told to stop.
	room := maxCap - c.leaving - reg.fresh - reg.old
	for _, m := range c.members {
		if m.task.Live() || stays(m) && !m.ended() {
			room--
		}
	}
	ended := slices.DeleteFunc(slices.Clone(fresh), func(m member) bool { return !m.ended() })
	ended = ended[:max(0, min(len(ended), room))]
	c.retry(ended, 0)
	c.add(min(wanted-len(fresh)-reg.fresh, room-len(ended)))
}

// rolled reports whether a restart step is done.
func (c *census) rolled() bool {
	if c.size() != int(c.row.App.Instances) || c.leaving > 0 {
		return false
	}
	for _, r := range c.regular {
		if r.waiting+r.coming > 0 || !c.current(r.version) {
			return false
		}
	}
	for _, m := range c.members {
		if !m.current || !m.running() || m.moving {
			return false
		}
	}
	return true
}

// victims chooses n instances to stop when an app is scaled down, in Marathon's
// order: first those without a process, then those that keep GROUP_BY even, then
// those least far on their way to running, then by age according to the app's kill
// selection. An app with autoscale shrinks unattended, and age alone could leave all
// of it in one zone. So its ready instances keep zones, and then hosts, even.
// Among ready instances, those that autoscaling has found idle go first, then those on
// rented machines.
func (c *census) victims(n int) (victims, rest []member) {
	order := slices.Clone(c.members)
	slices.SortStableFunc(order, c.killOrder)
	var ready, rented, own []member // that are ready
	if i := slices.IndexFunc(order, func(m member) bool { return c.weight(m) == weightReady && m.current }); i >= 0 && i < n {
		ready = order[i:]
		rented, own = c.rentedFirst(ready)
	}
	if field, grouped := c.groupField(); grouped {
		c.idleFirst(ready)
		if i := slices.IndexFunc(order, func(m member) bool { return m.task.Live() }); i >= 0 && i < n {
			c.keepEven(order[i:], field)
		}
	} else if c.row.App.Scaled() {
		c.keepEven(rented, "@zone")
		c.keepEven(own, dcos.FieldNode)
		c.keepEven(own, "@zone")
		c.idleFirst(ready)
	}
	return order[:n], order[n:]
}

// idleFirst moves the instances to the front that had little work when the app was scaled down.
func (c *census) idleFirst(order []member) {
	idle := c.view.IdleInstances(c.row.App)
	if len(idle) == 0 {
		return
	}
	work := func(m member) int {
		if _, found := slices.BinarySearch(idle, m.task.Ordinal); found {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(order, func(a, b member) int { return work(a) - work(b) })
}

// rentedFirst moves the instances on rented machines to the front, and returns both parts. The last
// pool comes first, and one machine after the other, so that whole machines become empty.
func (c *census) rentedFirst(order []member) (rented, own []member) {
	tiers, n := make(map[dcos.NodeID]int64), 0
	for _, m := range order {
		if node, ok := c.view.Node(m.task.Node); ok && node.Rented != nil {
			tiers[node.ID], n = node.Tier(), n+1
		}
	}
	if n > 0 {
		slices.SortStableFunc(order, func(a, b member) int { return cmp.Compare(tiers[b.task.Node], tiers[a.task.Node]) })
		slices.SortStableFunc(order[:n], func(a, b member) int {
			return cmp.Or(cmp.Compare(tiers[b.task.Node], tiers[a.task.Node]), cmp.Compare(b.task.Node, a.task.Node))
		})
	}
	return order[:n], order[n:]
}

// keepEven reorders instances so that stopping the first ones leaves the others spread evenly over
// the values of a field of their nodes.
func (c *census) keepEven(order []member, field string) {
	groups := make([]string, len(order))
	for i, m := range order {
		if node, ok := c.view.Node(m.task.Node); ok {
			groups[i], _ = node.Attribute(field)
		}
	}
	before := slices.Clone(order)
	for to, from := range fullestFirst(groups) {
		order[to] = before[from]
	}
}

// fullestFirst returns the order in which to remove elements, given the group of
// each, so that the next one is always the first of the largest group.
func fullestFirst(groups []string) []int {
	sizes := make(map[string]int)
	size := make([]int, len(groups)) // of its group when the element is removed
	order := make([]int, len(groups))
	for i, g := range slices.Backward(groups) {
		sizes[g]++
		order[i], size[i] = i, sizes[g]
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(size[b], size[a]) })
	return order
}

func (c *census) groupField() (string, bool) {
	for _, k := range c.row.App.Constraints {
		if k.Operator == dcos.GroupBy {
			return k.Field, true
		}
	}
	return "", false
}

// killOrder compares instances by which is to be stopped first.
func (c *census) killOrder(a, b member) int {
	if by := cmp.Compare(c.weight(a), c.weight(b)); by != 0 {
		return by
	}
	if a.current != b.current { // an old one may have been unreachable during an upgrade
		if b.current {
			return -1
		}
		return 1
	}
	byAge := cmp.Or(cmp.Compare(since(a.task), since(b.task)), cmp.Compare(a.task.Ordinal, b.task.Ordinal))
	if c.row.App.KillSelection == dcos.OldestFirst {
		return byAge
	}
	return -byAge
}

// weightReady is the weight of an instance that is ready and stays where it is.
const weightReady = 6

// weight returns how much an instance is worth keeping.
func (c *census) weight(m member) int {
	switch {
	case m.task.State.Terminal() || m.dying():
		return 0
	case m.task.State == dcos.TaskWaiting:
		return 1
	case !c.reachable(m.task):
		return 2
	case m.task.State == dcos.TaskStarting:
		return 4
	case m.task.State == dcos.TaskRunning && m.task.Health.NotReady():
		return 4 // not healthy or not ready
	case m.task.State == dcos.TaskRunning && m.moving:
		return 5
	case m.task.State == dcos.TaskRunning:
		return weightReady
	}
	return 3 // placed or staging
}

func (c *census) reachable(t *dcos.Task) bool {
	n, ok := c.view.Node(t.Node)
	return ok && n.State == dcos.NodeActive
}

// since returns when a task started, or else was placed, or else was created.
func since(t *dcos.Task) dcos.Time {
	switch {
	case t.StartedAt != 0:
		return t.StartedAt
	case t.PlacedAt != 0:
		return t.PlacedAt
	}
	return t.CreatedAt
}
