package scaleup

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Exchange returns new machines that would do all that a node does: hold its work, and keep up the
// minimum and the spare room of its pool. It returns nil if the options have none. Work must have no Home.
func Exchange(v state.View, n *dcos.Node, work []Work, m Options) []Purchase {
	m.Supplies = slices.SortedStableFunc(slices.Values(m.Supplies), func(a, b Supply) int { return cmp.Compare(a.Pool.Order, b.Pool.Order) })
	p := newPlanner(v, NewTemplates(v), work, m)
	p.without = n.ID
	if p.serve(p.work); len(waiting(p.work)) > 0 {
		return nil
	}
	for i, s := range m.Supplies {
		if s.Pool.Name != n.Pool() {
			continue
		}
		p.keepSpare(i)
		p.keepMinimum(i)
		if s.Machines-p.allowed.pools[i].machines < s.AtLeast || dcos.SizeOf(s.Pool.Spare).Excess(p.spare(s.Pool)) != (dcos.Size{}) {
			return nil
		}
	}
	return p.purchases()
}
