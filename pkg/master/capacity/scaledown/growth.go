package scaledown

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// steadyCalms is for how many calm periods a growth is not undone under the same load.
const steadyCalms = 6

// growth is the last time that a machine had to be rented. Tasks that come and go leave gaps, so a
// load that moves could pack on fewer machines soon needs them again.
type growth struct {
	at   dcos.Time
	load dcos.Size
}

// note takes in the machines that are on their way.
func (g *growth) note(v state.View) {
	newest := g.at
	for r := range v.RentalsOf(state.AllPools) {
		if r.Coming() && len(r.For) > 0 {
			newest = max(newest, r.AskedAt)
		}
	}
	if newest != g.at {
		*g = growth{newest, overflow(v)}
	}
}

// ends returns from when on the growth no longer keeps a machine.
func (g *growth) ends(m *machine) dcos.Time { return g.at.Add(steadyCalms * m.calm()) }

// keeps reports whether a machine stays because the load has hardly fallen since the growth.
func (g *growth) keeps(m *machine, now dcos.Time, load dcos.Size) bool {
	if g.at == 0 || !m.work.any() || now < g.at || now >= g.ends(m) {
		return false
	}
	fall := g.load.Minus(load)
	return fall.CPUs < m.node.Total.CPUs/4 && fall.Mem < m.node.Total.Mem/4
}

// overflow returns what waits or is allocated on rented machines, less what is free on own ones.
func overflow(v state.View) (sum dcos.Size) {
	for n := range v.Nodes() {
		switch free, _ := v.Free(n.ID); {
		case n.Rented != nil:
			sum = sum.Plus(dcos.SizeOf(n.Total)).Minus(dcos.SizeOf(free))
		case n.Schedulable():
			sum = sum.Minus(dcos.SizeOf(free))
		}
	}
	for id, n := range v.WaitingApps() {
		if row, ok := v.App(id); ok {
			need, times := row.Allocation(row.App).Need, resource.Scalar(n)
			sum = sum.Plus(dcos.Size{CPUs: need.CPUs * times, Mem: need.Mem * times})
		}
	}
	return sum
}
