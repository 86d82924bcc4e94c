package scaleup

import (
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
)

// coverGuarantees adds the machines without which guarantees would keep work off those that are
// planned for it. It returns the work less that for which the limits do not allow them: its
// machines would stand empty, and be returned and rented for ever.
func (p *planner) coverGuarantees(work []Work) []Work {
	var lack vector
	for i, w := range p.work {
		if w.Count < work[i].Count {
			for d, short := range vectorOf(w.Shortfall) {
				lack[d] = max(lack[d], short)
			}
		}
	}
	if lack == (vector{}) {
		return work
	}
	grown := p.growth()
	if i := slices.IndexFunc(p.machines, func(m *machine) bool { return m.offer != nil }); i >= 0 {
		grown = p.growTo(p.machines[i].offer.supply, grown, lack) // another pool may be for special work, and dear
	}
	for supply := range p.supplies {
		grown = p.growTo(supply, grown, lack)
	}
	if lack.within(grown) {
		return work
	}
	return slices.DeleteFunc(slices.Clone(work), func(w Work) bool { return !vectorOf(w.Shortfall).within(grown) })
}

// growth returns the room of the machines that have yet to join.
func (p *planner) growth() (sum vector) {
	empty := placement.New()
	for _, m := range p.machines {
		if _, joined := p.view.Node(m.node.ID); !joined {
			for d, room := range vectorOf(p.show.Set(empty, m.node)) {
				sum[d] += room
			}
		}
	}
	return sum
}

// growTo adds machines of a supply until the growth is as wanted, and returns what it has become.
func (p *planner) growTo(supply int, grown, wanted vector) vector {
	offers, rooms := p.offersOf(supply), map[*offer]vector{}
	for _, o := range offers {
		rooms[o] = vectorOf(p.show.Set(placement.New(), p.imagine(sample, o)))
	}
	for !wanted.within(grown) {
		o := p.cheapest(offers, func(o *offer) (needed float64) {
			for d := range wanted {
				if wanted[d] > grown[d] {
					needed = max(needed, math.Ceil((wanted[d]-grown[d])/max(rooms[o][d], 0)))
				}
			}
			return needed
		})
		if o == nil {
			break
		}
		p.take(o).why = "waiting work may run only once the guarantees of other roles have room"
		for d, room := range rooms[o] {
			grown[d] += room
		}
	}
	return grown
}
