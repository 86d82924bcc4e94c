package rebalance

import (
	"cmp"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/state"
)

// On full nodes the free room is scattered in gaps that nothing fits into, and two tasks cannot
// swap, since each needs its room before the other gives it up. So one larger gap, the hole,
// travels: its node is filled as well as possible from a single donor, whose own gap joins the
// room that those tasks leave. Whatever the hole has gathered beyond its working size goes to the
// tasks of the victim, the node that is to be emptied.

const (
	// moveCost is what a move must gain, in average tasks.
	moveCost = 0.01
	// patience is how many times in a row the hole may travel without growing.
	patience = 5
	// maxStarts is how many tasks of a donor are tried as the first to move.
	maxStarts = 8
	// maxDonors is how many donors are compared, if one of them makes the hole grow.
	maxDonors = 48
)

// workingSizes are tried in turn, in average tasks. A small hole needs few moves, and a large one
// finds more donors.
var workingSizes = [...]float64{3, 6}

// shape is the CPUs and the memory of an average task.
type shape [mem + 1]float64

// room returns for how many average tasks there is room, roughly. It follows the kind that runs
// out first, but more of the other counts a little, which guides the search.
func (a *shape) room(free *vec) float64 {
	const offset = 0.5
	sum := 0.0
	for k := range a {
		if a[k] > 0 {
			x := float64(max(0, free[k]))/a[k] + offset
			sum += 1 / (x * x * x * x)
		}
	}
	return 1/math.Sqrt(math.Sqrt(sum)) - offset
}

// dot is large if a task has much of what is free.
func (a *shape) dot(need, free *vec) (sum float64) {
	for k := range a {
		if a[k] > 0 {
			sum += float64(need[k]) * float64(free[k]) / (a[k] * a[k])
		}
	}
	return sum
}

// squeeze is one journey of a hole.
type squeeze struct {
	*planner
	average      shape
	working      float64 // size of the hole
	hole, victim *node
	only         *node // see tighten
	barred       map[barrier]bool
}

// barrier is a move that placement has refused.
type barrier struct {
	app *group
	to  *node
}

// tighten sends holes on their way for as long as that empties nodes. If only is not nil, no other
// node is emptied.
func (p *planner) tighten(only *node) {
	s := squeeze{planner: p, only: only, barred: make(map[barrier]bool)}
	tasks := 0.0
	for _, n := range p.nodes {
		for _, t := range n.tasks {
			tasks++
			s.average[cpus] += float64(t.holds[cpus])
			s.average[mem] += float64(t.holds[mem])
		}
	}
	if s.average == (shape{}) {
		return
	}
	s.average[cpus], s.average[mem] = s.average[cpus]/tasks, s.average[mem]/tasks
	for _, size := range workingSizes {
		s.working = size * min(1, tasks/float64(p.used)/12) // at most half of an average node
		for again := true; again; {
			again = slices.ContainsFunc(s.holes(), s.run)
		}
	}
}

// holes returns where a hole may start: on the used node with the most room, or else on the
// smallest empty one, which then stands in for another.
func (s *squeeze) holes() []*node {
	var used, empty *node
	for _, n := range s.nodes {
		switch room := s.average.room(&n.free); {
		case !n.open:
		case len(n.tasks) > 0 && (used == nil || room > s.average.room(&used.free)):
			used = n
		case len(n.tasks) == 0 && room >= 2*s.working && (empty == nil || room < s.average.room(&empty.free)):
			empty = n
		}
	}
	return slices.DeleteFunc([]*node{used, empty}, func(n *node) bool { return n == nil })
}

// run adds the moves up to the last one that has emptied a node, and reports whether there is one.
func (s *squeeze) run(hole *node) bool {
	s.hole, s.victim = hole, nil
	start, fewest := len(s.steps), s.used
	var best []step
	for idle := 0; idle <= patience && s.effort > 0 && s.chooseVictim(); {
		mark := len(s.steps)
		if s.evacuate(s.victim) {
			if s.used < fewest {
				fewest, best = s.used, slices.Clone(s.steps[start:])
			}
			if s.average.room(&s.hole.free) >= s.working {
				continue
			}
			s.undo(mark) // the hole would be too small to go on
		}
		if s.unload(); len(s.steps) > mark {
			idle = 0
		}
		before := s.average.room(&s.hole.free)
		if !s.travel() {
			break
		}
		if s.average.room(&s.hole.free) <= before {
			idle++
		} else {
			idle = 0
		}
	}
	s.undo(start)
	for _, one := range best {
		s.do(one)
	}
	return best != nil
}

// chooseVictim keeps the victim until it is empty. The next is the node with the least on it, where
// the largest task counts twice, because it needs a large hole.
func (s *squeeze) chooseVictim() bool {
	if s.only != nil {
		s.victim = s.only
		return len(s.only.tasks) > 0 && s.enoughFor(s.only)
	}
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
	return s.victim != nil && s.enoughFor(s.victim)
}

// enoughFor reports whether the other nodes in use have room for a node's tasks together.
func (s *squeeze) enoughFor(victim *node) bool {
	var spare vec
	for _, n := range s.nodes {
		if n.open && n != victim && len(n.tasks) > 0 {
			spare = spare.plus(&n.free)
		}
	}
	for _, t := range victim.tasks {
		spare = spare.minus(&t.needs)
	}
	return slices.Min(spare[:priced]) >= 0
}

// unload moves tasks of the victim into the hole, as long as it keeps its working size. The last
// one is left to evacuate.
func (s *squeeze) unload() {
	for _, t := range slices.Clone(s.victim.tasks) {
		if rest := s.hole.free.minus(&t.needs); len(s.victim.tasks) > 1 && s.average.room(&rest) >= s.working && s.welcome(t) {
			s.move(t, s.hole, s.victim.goal())
		}
	}
}

func (s *squeeze) welcome(t *task) bool {
	return t.movable() && s.hole.fits(t) && s.suits(t, s.hole) &&
		(len(s.barred) == 0 || !s.barred[barrier{t.app, s.hole}])
}

// travel fills the hole from the donor that is left with the most room.
func (s *squeeze) travel() bool {
	for s.effort > 0 && len(s.steps) < s.most {
		donor, tasks := s.bestDonor()
		if donor == nil {
			return false
		}
		mark := len(s.steps)
		refused := slices.IndexFunc(tasks, func(t *task) bool { return !s.welcome(t) || !s.move(t, s.hole, state.MoveRoom) })
		if refused < 0 {
			s.hole = donor
			return true
		}
		s.barred[barrier{tasks[refused].app, s.hole}] = true
		s.undo(mark)
	}
	s.limited = s.limited || s.effort > 0
	return false
}

func (s *squeeze) bestDonor() (best *node, tasks []*task) {
	var donors []candidate // with the most room that each can be left with
	for _, n := range s.nodes {
		if n.open && n != s.hole && n != s.victim && len(n.tasks) > 0 {
			both := n.free.plus(&s.hole.free)
			donors = append(donors, candidate{n, s.average.room(&both)})
		}
	}
	s.effort -= 10 * len(s.nodes)
	slices.SortFunc(donors, func(a, b candidate) int {
		if a.left != b.left {
			return cmp.Compare(b.left, a.left)
		}
		return cmp.Compare(a.ID, b.ID)
	})
	tried, most, now := 0, 0.0, s.average.room(&s.hole.free)
	var offered []*task
	for _, d := range donors {
		if best != nil && (d.left <= most || tried >= maxDonors && most > now) {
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
		if some, room := s.fillFrom(d.node, offered); best == nil || room > most {
			best, tasks, most = d.node, some, room
		}
	}
	return best, tasks
}

// fillFrom chooses tasks of a donor that fit into the hole, and returns the room that they leave
// it with, less the cost of moving them.
func (s *squeeze) fillFrom(donor *node, offered []*task) (best []*task, most float64) {
	taken := make([]bool, len(offered))
	var chosen []*task
	for first := range min(len(offered), maxStarts) {
		clear(taken)
		chosen = chosen[:0]
		free, burst, left := s.hole.free, s.hole.burst, donor.free
		for next := first; next >= 0; next = s.aligned(offered, taken, &free, burst) {
			t := offered[next]
			taken[next], chosen = true, append(chosen, t)
			free, burst, left = free.minus(&t.needs), max(burst, t.gap), left.plus(&t.holds)
			if room := s.average.room(&left) - moveCost*float64(len(chosen)); best == nil || room > most {
				best, most = append(best[:0], chosen...), room
			}
		}
	}
	return best, most
}

// aligned returns the task that fits and has most of what is free, or -1.
func (s *squeeze) aligned(offered []*task, taken []bool, free *vec, burst int64) int {
	best, most := -1, 0.0
	s.effort -= len(offered)
	for i, t := range offered {
		if taken[i] || !t.fitsIn(free, burst) {
			continue
		}
		if d := s.average.dot(&t.needs, free); d > most {
			best, most = i, d
		}
	}
	return best
}
