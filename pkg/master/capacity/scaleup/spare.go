package scaleup

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/resource"
)

// keepSpare adds machines until a pool has its spare room.
func (p *planner) keepSpare(supply int) {
	pool := p.supplies[supply].Pool
	if pool.Spare.IsZero() {
		return
	}
	offers := p.offersOf(supply)
	rooms := make(map[*offer]dcos.Size, len(offers))
	for _, o := range offers {
		rooms[o] = dcos.SizeOf(p.show.Set(p.index, p.imagine(sample, o)))
	}
	p.index.Remove(sample)
	for lack := dcos.SizeOf(pool.Spare).Excess(p.spare(pool)); lack != (dcos.Size{}); {
		o := p.cheapest(offers, func(o *offer) float64 {
			return math.Ceil(max(times(lack.CPUs, rooms[o].CPUs), times(lack.Mem, rooms[o].Mem)))
		})
		if o == nil {
			return
		}
		p.take(o).why = fmt.Sprintf("the pool keeps %s cpus and %s MiB free", pool.Spare.CPUs, pool.Spare.Mem)
		lack = lack.Excess(rooms[o])
	}
}

// times returns how often it takes room to make up for a lack.
func times(lack, room resource.Scalar) float64 {
	if lack == 0 {
		return 0
	}
	return float64(lack) / float64(max(room, 0))
}

// spare returns what will be free on the own nodes and on a pool's.
func (p *planner) spare(pool *dcos.Pool) (sum dcos.Size) {
	counted := map[dcos.NodeID]bool{p.without: true}
	add := func(x *placement.Index, n *dcos.Node) {
		if !n.Schedulable() || counted[n.ID] || n.Rented != nil && n.Rented.Pool != pool.Name {
			return
		}
		free, ok := x.Free(n.ID)
		if !ok {
			free, _ = p.view.Prospect(n.ID, nil)
		}
		sum = sum.Plus(dcos.SizeOf(free).Excess(dcos.Size{}))
	}
	for _, m := range p.machines {
		add(p.index, m.node)
		counted[m.node.ID] = true
	}
	for n := range p.view.Nodes() {
		add(p.nodes, n)
	}
	return sum
}

// keepMinimum adds the cheapest machines until a pool has its minimum.
func (p *planner) keepMinimum(supply int) {
	s, offers := &p.supplies[supply], p.offersOf(supply)
	for s.Machines-p.allowed.pools[supply].machines < s.AtLeast {
		o := p.cheapest(offers, func(*offer) float64 { return 1 })
		if o == nil {
			return
		}
		p.take(o).why = "the pool was below its minimum"
	}
}

// cheapest returns the offer of one pool that costs least if so many of its machines are needed,
// or nil. Those of which the pool may not have so many come last.
func (p *planner) cheapest(offers []*offer, needed func(*offer) float64) *offer {
	offers = slices.DeleteFunc(slices.Clone(offers), func(o *offer) bool { return !p.affords(o) || math.IsInf(needed(o), 1) })
	if len(offers) == 0 {
		return nil
	}
	most := float64(p.allowed.pools[offers[0].supply].machines)
	cost := func(o *offer) float64 {
		return needed(o) * (&bin{room: vectorOf(o.Type.Size), hourly: o.Type.Hourly}).cost()
	}
	return slices.MinFunc(p.emptiestZoneFirst(offers), func(a, b *offer) int {
		return cmp.Or(cmp.Compare(max(needed(a), most), max(needed(b), most)), cmp.Compare(cost(a), cost(b)))
	})
}
