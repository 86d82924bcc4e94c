package rebalance

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/state"
)

// On full nodes the free room is scattered in gaps that nothing fits into, and two tasks cannot
// swap, since each needs its room before the other gives it up. So one larger gap, the hole,
// travels: its node is filled as well as possible from a single donor, whose own gap joins the
// room that those tasks leave. Whatever the hole has gathered beyond its working size goes to the
// tasks of the victim, the node that is to be emptied.

var (
	// HoleTasks is the working size of the hole, in average tasks.
	HoleTasks = 3.0
	// MoveCost is what a move must gain to be preferred, as a share of an average task.
	MoveCost = 0.01
	// Patience is how many times in a row the hole may travel without gain.
	Patience = 3
	// Starts is how many tasks of a donor are tried as the first to move.
	Starts = 8
	// Donors is how many donors are compared.
	Donors = 48
)

// squeeze is one journey of a hole.
type squeeze struct {
	*planner
	hole, victim *node
	working      float64 // size of the hole
	cost         float64 // of a move
	barred       map[barrier]bool
}

// barrier is a move that placement has refused.
type barrier struct {
	app *group
	to  *node
}

// tighten sends holes on their way for as long as that empties nodes.
func (p *planner) tighten() {
	tasks, weight := 0, 0.0
	for _, n := range p.nodes {
		tasks, weight = tasks+len(n.tasks), weight+p.weightOn(n)
	}
	average := weight / float64(max(1, tasks))
	for before := p.used + 1; p.used < before; {
		before = p.used
		for _, hole := range p.holes() {
			s := squeeze{planner: p, hole: hole, working: min(HoleTasks*average, 0.3), cost: MoveCost * average, barred: make(map[barrier]bool)}
			if s.run(); p.used < before {
				break
			}
		}
	}
}

// holes returns where a hole may start: on the used node with the most room, or else on the
// smallest empty one, which then stands in for another.
func (p *planner) holes() (out []*node) {
	var used, empty *node
	for _, n := range p.nodes {
		switch room := p.price.of(&n.free); {
		case !n.open:
		case len(n.tasks) > 0 && (used == nil || room > p.price.of(&used.free)):
			used = n
		case len(n.tasks) == 0 && room >= 0.5 && (empty == nil || room < p.price.of(&empty.free)):
			empty = n
		}
	}
	return slices.DeleteFunc([]*node{used, empty}, func(n *node) bool { return n == nil })
}

// run adds the moves up to the last one that has emptied a node.
func (s *squeeze) run() {
	start, fewest := len(s.steps), s.used
	var best []step
	for idle := 0; idle <= Patience && s.effort > 0 && s.chooseVictim(); {
		mark := len(s.steps)
		if s.evacuate(s.victim) {
			if s.used < fewest {
				fewest, best = s.used, slices.Clone(s.steps[start:])
			}
			if s.price.of(&s.hole.free) >= s.working {
				continue
			}
			s.undo(mark) // the hole would be too small to go on
		}
		if s.unload(); len(s.victim.tasks) == 0 {
			continue
		}
		gain, ok := s.travel()
		if idle++; !ok {
			break
		} else if gain > 0 {
			idle = 0
		}
	}
	s.undo(start)
	for _, one := range best {
		s.do(one)
	}
}

// chooseVictim keeps the victim until it is empty. The next is the node with the least on it, where
// a large task counts twice, because it needs a large hole.
func (s *squeeze) chooseVictim() bool {
	if s.victim != nil && s.emptiable(s.victim) {
		return true
	}
	s.victim = nil
	least := 0.0
	for _, n := range s.nodes {
		if n == s.hole || !s.emptiable(n) {
			continue
		}
		if w := s.weightOn(n) + n.tasks[0].weight; s.victim == nil || w < least {
			s.victim, least = n, w
		}
	}
	return s.victim != nil
}

// unload moves tasks of the victim into the hole, as long as it keeps its working size.
func (s *squeeze) unload() {
	for _, t := range slices.Clone(s.victim.tasks) {
		if s.price.of(&s.hole.free)-t.weight >= s.working && s.welcome(t) {
			s.move(t, s.hole, state.MovePack)
		}
	}
}

func (s *squeeze) welcome(t *task) bool {
	return t.movable() && s.hole.fits(t) && !s.crowds(t, s.hole) && !s.hole.warmWith(t) &&
		(len(s.barred) == 0 || !s.barred[barrier{t.app, s.hole}])
}

// travel fills the hole from the donor that makes it grow most, and returns by how much.
func (s *squeeze) travel() (gain float64, ok bool) {
	for s.effort > 0 && len(s.steps) < s.most {
		donor, tasks, gain := s.bestDonor()
		if donor == nil {
			return 0, false
		}
		mark := len(s.steps)
		refused := slices.IndexFunc(tasks, func(t *task) bool { return !s.welcome(t) || !s.move(t, s.hole, state.MoveRoom) })
		if refused < 0 {
			s.hole = donor
			return gain, true
		}
		s.barred[barrier{tasks[refused].app, s.hole}] = true
		s.undo(mark)
	}
	return 0, false
}

func (s *squeeze) bestDonor() (best *node, tasks []*task, gain float64) {
	var donors []candidate
	for _, n := range s.nodes {
		if n.open && n != s.hole && n != s.victim && len(n.tasks) > 0 {
			donors = append(donors, candidate{n, s.price.of(&n.free)})
		}
	}
	s.effort -= 10 * len(s.nodes)
	slices.SortFunc(donors, func(a, b candidate) int {
		if a.left != b.left {
			return cmp.Compare(b.left, a.left)
		}
		return cmp.Compare(a.ID, b.ID)
	})
	tried := 0
	var offered []*task
	for _, d := range donors {
		if best != nil && (d.left <= gain || tried >= Donors && gain > 0) {
			break
		}
		offered = offered[:0]
		for _, t := range d.tasks {
			if s.welcome(t) {
				offered = append(offered, t)
			}
		}
		if s.effort -= len(d.tasks); len(offered) == 0 {
			continue
		}
		tried++
		if some, waste := s.fillFrom(offered); best == nil || d.left-waste > gain {
			best, tasks, gain = d.node, some, d.left-waste
		}
	}
	return best, tasks, gain
}

// fillFrom chooses the tasks that fill the hole best. waste is what they leave of it, plus the cost
// of moving them.
func (s *squeeze) fillFrom(offered []*task) (best []*task, waste float64) {
	taken := make([]bool, len(offered))
	var chosen []*task
	for first := range min(len(offered), Starts) {
		clear(taken)
		chosen = chosen[:0]
		free, burst := s.hole.free, s.hole.burst
		for next := first; next >= 0; next = s.aligned(offered, taken, &free, burst) {
			t := offered[next]
			taken[next], chosen = true, append(chosen, t)
			free, burst = free.minus(&t.needs), max(burst, t.gap)
		}
		if w := s.price.of(&free) + s.cost*float64(len(chosen)); best == nil || w < waste {
			best, waste = slices.Clone(chosen), w
		}
	}
	return best, waste
}

// aligned returns the task that fits and has most of what is free, or -1.
func (s *squeeze) aligned(offered []*task, taken []bool, free *vec, burst int64) int {
	best, most := -1, 0.0
	s.effort -= len(offered)
	for i, t := range offered {
		if taken[i] || !t.fitsIn(free, burst) {
			continue
		}
		if d := s.price.dot(&t.needs, free); d > most {
			best, most = i, d
		}
	}
	return best
}
