package rebalance

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// relieve moves tasks off overcommitted nodes until the rest fits.
func (p *planner) relieve() {
	for _, n := range p.nodes {
		if n.named || n.Drain != nil || !p.view.Overcommitted(n.ID) {
			continue
		}
		for n.overcommitted() {
			if !p.shed(n, state.MoveRelieve, n.lack(), n.lackWithout) {
				break
			}
		}
	}
}

func (n *node) lackWithout(t *task) float64 {
	rest := *n
	rest.free = n.free.plus(&t.holds)
	if t.gap > 0 && t.gap == n.burst {
		rest.burst = n.largestGap(t)
	}
	return rest.lack()
}

// cool moves one task off each hot node.
func (p *planner) cool() {
	for _, n := range p.nodes {
		if p.Use[n.ID].Hot && !n.named && n.Drain == nil && n.excess(n.use) > 0 {
			p.shed(n, state.MoveCool, n.excess(n.use), func(t *task) float64 { return n.excess(n.use.minus(t.use)) })
		}
	}
}

// shed moves one task off a node that has too much: the smallest that leaves no excess, or else
// the one that leaves the least. If none can move, it records why.
func (p *planner) shed(n *node, goal state.MoveGoal, excess float64, without func(*task) float64) bool {
	left := make(map[*task]float64)
	var helpful []*task
	for _, t := range n.tasks {
		if left[t] = without(t); left[t] < excess {
			helpful = append(helpful, t)
		}
	}
	w, size := wish{goal: goal, gentle: true}, func(t *task) float64 { return t.weight }
	if goal == state.MoveCool {
		w.accept = func(to *node) bool { return to.measured } // a node without figures may be hot too
		size = func(t *task) float64 { return above(t.use, &n.total, 0) }
	}
	slices.SortStableFunc(helpful, func(a, b *task) int { return cmp.Or(cmp.Compare(left[a], left[b]), cmp.Compare(size(a), size(b))) })
	try := func(t *task) bool { return t.movable() && p.relocate(t, w) }
	if slices.ContainsFunc(helpful, try) {
		return true
	}
	if w.gentle = false; goal == state.MoveRelieve && slices.ContainsFunc(helpful, try) {
		return true
	}
	switch i := slices.IndexFunc(helpful, (*task).movable); {
	case i >= 0:
		p.obstruct(n, goal, helpful[i], p.nowhere())
	case len(helpful) > 0:
		p.obstruct(n, goal, helpful[0], cmp.Or(helpful[0].pinned, p.nowhere()))
	default:
		p.obstruct(n, goal, nil, "none of its tasks can move")
	}
	return false
}

// spread evens out each app over zones, and then over hosts, as far as placement would have.
func (p *planner) spread() {
	for _, id := range slices.Sorted(maps.Keys(p.apps)) {
		g := p.apps[id]
		if g.pinned != "" || len(g.tasks) < 2 {
			continue
		}
		p.know(g)
		crowd := placement.Crowd(len(g.tasks))
		p.even(g, func(t *task, to *node) bool { return g.inZone[t.at.zone]-g.inZone[to.zone] > crowd })
		p.even(g, func(t *task, to *node) bool { return g.onHost[t.at]-g.onHost[to] > crowd })
	}
}

// even moves instances of an app for as long as there are better nodes for them, from the most
// crowded zones and hosts first.
func (p *planner) even(g *group, better func(*task, *node) bool) {
	var zones []*node // an open node of each zone, without an instance if there is one
	for _, n := range p.nodes {
		switch i := slices.IndexFunc(zones, func(o *node) bool { return o.zone == n.zone }); {
		case !n.open:
		case i < 0:
			zones = append(zones, n)
		case g.onHost[n] < g.onHost[zones[i]]:
			zones[i] = n
		}
	}
	p.effort -= len(p.nodes)
	hopeless := make(map[*node]bool)
	for p.effort > 0 {
		var next *task
		for _, t := range g.tasks {
			if !t.movable() || hopeless[t.at] || !slices.ContainsFunc(zones, func(n *node) bool { return better(t, n) }) {
				continue
			}
			if next == nil || cmp.Or(g.inZone[t.at.zone]-g.inZone[next.at.zone], g.onHost[t.at]-g.onHost[next.at]) > 0 {
				next = t
			}
		}
		if p.effort -= 10 * len(g.tasks); next == nil {
			return
		}
		from := next.at
		hopeless[from] = !p.spreadOne(next, better)
	}
}

// spreadOne prefers the zone with the fewest instances, so that no later plan finds a better one.
func (p *planner) spreadOne(t *task, better func(*task, *node) bool) bool {
	g := t.app
	counts := slices.Compact(slices.Sorted(slices.Values(append(slices.Collect(maps.Values(g.inZone)), 0))))
	return slices.ContainsFunc(counts, func(count int) bool {
		return p.relocate(t, wish{goal: state.MoveSpread, gentle: true, accept: func(to *node) bool {
			return g.inZone[to.zone] == count && better(t, to) && (!p.Cautious || p.now.Sub(to.Since) >= Steady)
		}})
	})
}
