package rebalance

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/state"
)

// The shares of a node, in percent, that packing keeps to.
const (
	// PackUpTo is how full it makes a node, unless it is tight. The rest lets apps grow without
	// moving back.
	PackUpTo = 90
	// PackBelow is how full a node may be that a cautious plan empties.
	PackBelow = 50
)

// closeNamed returns the nodes that are to be emptied, which take nothing from now on.
func (p *planner) closeNamed() (named []*node) {
	for _, id := range p.Empty {
		switch n := p.byID[id]; {
		case n == nil:
			p.obstacles = append(p.obstacles, Obstacle{Node: id, Goal: state.MoveEmpty, Words: "it is lost"})
		case !n.named:
			n.named, n.open = true, false
			named = append(named, n)
		}
	}
	return named
}

// empty moves all tasks off a named node, or none.
func (p *planner) empty(n *node) bool {
	if i := slices.IndexFunc(n.tasks, func(t *task) bool { return !t.movable() }); i >= 0 {
		p.obstruct(n, state.MoveEmpty, n.tasks[i], n.tasks[i].pinned)
		return false
	}
	if p.view.KeepsData(n.ID) {
		p.obstruct(n, state.MoveEmpty, nil, "it has volumes or reservations")
		return false
	}
	var stuck *task
	for _, gentle := range []bool{true, false} {
		mark := len(p.steps)
		if stuck = p.moveAll(n, func(t *task) bool {
			return gentle && p.relocate(t, wish{goal: state.MoveEmpty, gentle: true}) || p.relocate(t, wish{goal: state.MoveEmpty})
		}); stuck == nil {
			return true
		}
		p.undo(mark)
	}
	if p.Tight {
		if p.tighten(n); len(n.tasks) == 0 {
			return true
		}
	}
	p.obstruct(n, state.MoveEmpty, stuck, p.nowhere())
	return false
}

// nowhere says why a task that may move has found no target.
func (p *planner) nowhere() string {
	if p.limited || p.effort <= 0 {
		return "the plan has reached its limit"
	}
	return "no other node has room for it within its constraints"
}

// moveAll moves the tasks of a node, the largest first. It returns the first that stays, if any.
func (p *planner) moveAll(n *node, move func(*task) bool) *task {
	for len(n.tasks) > 0 {
		if t := n.tasks[0]; !t.movable() || !move(t) {
			return t
		}
	}
	return nil
}

// evacuate moves all tasks of a node to other nodes that are in use, or none.
func (p *planner) evacuate(n *node) bool {
	mark := len(p.steps)
	stuck := p.moveAll(n, func(t *task) bool {
		return p.relocate(t, wish{goal: n.goal(), gentle: true, accept: func(to *node) bool {
			return len(to.tasks) > 0 && (p.Tight || to.keepsHeadroom(t))
		}})
	})
	if stuck != nil {
		p.undo(mark)
	}
	return stuck == nil
}

// goal returns that of the moves that empty a node.
func (n *node) goal() state.MoveGoal {
	if n.named {
		return state.MoveEmpty
	}
	return state.MovePack
}

func (n *node) keepsHeadroom(t *task) bool {
	const rest = 100 - PackUpTo
	return (n.free[cpus]-t.needs[cpus])*100 >= n.total[cpus]*rest &&
		(n.free[mem]-t.needs[mem]-max(n.burst, t.gap))*100 >= n.total[mem]*rest
}

// emptiable reports whether packing may empty a node.
func (p *planner) emptiable(n *node) bool {
	return len(n.tasks) > 0 && n.fixed == 0 && !n.named && (!p.Cautious || n.fill()*100 < PackBelow)
}

func (p *planner) weightOn(n *node) float64 { return p.price.of(&n.total) - p.price.of(&n.free) }

// pack empties nodes, those with the least on them first.
func (p *planner) pack() {
	order := slices.Clone(p.nodes)
	slices.SortStableFunc(order, func(a, b *node) int { return cmp.Compare(p.weightOn(a), p.weightOn(b)) })
	for _, n := range order {
		if p.emptiable(n) && p.effort > 0 {
			p.evacuate(n)
		}
	}
	if p.Tight {
		p.tighten(nil)
	}
}
