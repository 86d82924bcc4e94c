package scaleup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// maxRounds is how often the work is packed that the rules have refused where it was meant to go.
	maxRounds = 8
	// strictRounds is in how many of them a machine is left out that cannot take its whole load.
	strictRounds = 4
	// named is how many apps the reason of a purchase names.
	named = 3
)

// offer is a kind of machine that may be asked for.
type offer struct {
	Kind
	supply int
}

// offersOf returns what a supply has that is not barred.
func (p *planner) offersOf(supply int) (out []*offer) {
	s := &p.supplies[supply]
	for i := range s.Pool.Types {
		for _, zone := range Zones(s.Pool) {
			if t := &s.Pool.Types[i]; s.Barred == nil || !s.Barred(t.Name, zone) {
				out = append(out, &offer{Kind{t, zone}, supply})
			}
		}
	}
	return out
}

func (p *planner) affords(o *offer) bool { return p.allowed.has(o.supply, o.Type.Hourly) }

func (p *planner) imagine(id dcos.NodeID, o *offer) *dcos.Node {
	return p.show.Node(id, p.supplies[o.supply].Pool, o.Type, o.Zone)
}

// unbounded stands for a number of tasks that only a machine's room bounds.
const unbounded = math.MaxInt32

// probe returns the room of a new machine, and how many tasks of each work the rules allow on it.
func (p *planner) probe(o *offer, work []*pending) (room vector, most []int) {
	n := p.imagine(sample, o)
	defer p.index.Remove(sample)
	empty := pattern{room: vectorOf(p.show.Set(p.index, n))}
	most = make([]int, len(work))
	for i, w := range work {
		fit := min(w.Count, empty.fit(&shape{need: w.need, gap: w.gap()}))
		if most[i] = len(p.index.PlaceAt(sample, &w.Request, fit)); most[i] == 0 {
			continue
		}
		if most[i] == fit {
			most[i] = unbounded
		}
		p.show.Set(p.index, n)
	}
	return empty.room, most
}

func (w *pending) gap() float64 { return float64(w.Request.Allocation().Gap()) }

// problem is some work and offers in the terms of the packer.
type problem struct {
	bins   []bin
	offers [][]*offer // by bin: one type in the zones that make no difference to the work
	shapes []shape
	work   [][]lot // by shape: the tasks that no machine's load has yet
}

func (p *planner) problemOf(offers []*offer, work []*pending) (q problem) {
	var most [][]int // by bin and work
	for _, o := range offers {
		if !p.affords(o) {
			continue
		}
		room, allowed := p.probe(o, work)
		if last := len(q.bins) - 1; last >= 0 && q.offers[last][0].Type == o.Type && q.bins[last].room == room && slices.Equal(most[last], allowed) {
			q.offers[last] = append(q.offers[last], o)
			continue
		}
		q.bins, q.offers, most = append(q.bins, bin{room, o.Type.Hourly, o.supply}), append(q.offers, []*offer{o}), append(most, allowed)
	}
	alike := map[[2]vector][]int{} // shapes without a bound of their own
	for i, w := range work {
		s, bounded := shape{need: w.need, gap: w.gap(), most: make([]int, len(most))}, false
		for b := range most {
			s.most[b] = most[b][i]
			bounded = bounded || s.most[b] > 0 && s.most[b] < unbounded
		}
		if !slices.ContainsFunc(s.most, func(n int) bool { return n > 0 }) {
			continue
		}
		key, at := [2]vector{s.need, {s.gap}}, len(q.shapes)
		if j := slices.IndexFunc(alike[key], func(j int) bool { return slices.Equal(q.shapes[j].most, s.most) }); j >= 0 {
			at = alike[key][j]
		} else if q.shapes, q.work = append(q.shapes, s), append(q.work, nil); !bounded {
			alike[key] = append(alike[key], at)
		}
		q.shapes[at].count += w.Count
		q.work[at] = append(q.work[at], lot{w, w.Count})
	}
	return q
}

// loadOf hands out the tasks for a pattern, the first in line first.
func (q *problem) loadOf(m *pattern) (load []lot) {
	for _, part := range m.parts {
		for part.count > 0 {
			next := &q.work[part.shape][0]
			n := min(part.count, next.count)
			load = append(load, lot{next.work, n})
			if part.count, next.count = part.count-n, next.count-n; next.count == 0 {
				q.work[part.shape] = q.work[part.shape][1:]
			}
		}
	}
	return load
}

// buy adds machines for as much of the work as the offers can hold. The packer knows what the
// rules allow on one machine, but not what they say of several, or of two apps that want the same
// port. Tasks that are refused for that are packed again.
func (p *planner) buy(offers []*offer, work []*pending) {
	for round := 0; round < maxRounds && p.bytes < maxLoadBytes; round++ {
		if work = waiting(work); len(work) == 0 {
			return
		}
		q := p.problemOf(offers, work)
		if len(q.shapes) == 0 {
			return
		}
		patterns, steps := pack(q.shapes, q.bins, p.allowed, p.steps)
		p.steps = max(p.steps-steps, maxSteps/20)
		before := len(p.machines)
		for i := range patterns {
			if p.bytes < maxLoadBytes {
				p.add(q.offers[patterns[i].bin], q.loadOf(&patterns[i]), round < strictRounds && len(p.machines) > before)
			}
		}
		if len(p.machines) == before {
			return
		}
		p.useGaps(p.machines[before:], work)
	}
}

// add adds a machine for a load, in the zone where most of it may run. It adds none if nothing
// may, or if whole is set and not all may.
func (p *planner) add(offers []*offer, load []lot, whole bool) {
	all := 0
	for _, l := range load {
		all += l.count
	}
	var best *offer
	most, id := 0, p.nextID()
	for _, o := range p.emptiestZoneFirst(offers) {
		if n := p.try(p.imagine(id, o), load); n > most {
			best, most = o, n
		}
		if most == all {
			break
		}
	}
	if most == 0 || whole && most < all {
		p.index.Remove(id)
		return
	}
	m := p.take(best)
	for _, l := range load {
		p.put(m, l.work, l.count)
	}
}

// try returns how many tasks of a load a new node takes. It leaves the node in the index.
func (p *planner) try(n *dcos.Node, load []lot) (placed int) {
	p.show.Set(p.index, n)
	for _, l := range load {
		placed += len(p.index.PlaceAt(n.ID, &l.work.Request, min(l.count, l.work.Count)))
	}
	return placed
}

func (p *planner) nextID() dcos.NodeID { return dcos.NodeID(fmt.Sprintf("new-%d", len(p.machines))) }

// take adds an empty machine.
func (p *planner) take(o *offer) *machine {
	m := &machine{node: p.imagine(p.nextID(), o), offer: o}
	p.show.Set(p.index, m.node)
	p.allowed.take(o.supply, o.Type.Hourly)
	p.machines = append(p.machines, m)
	return m
}

// emptiestZoneFirst sorts offers of one pool by how many machines it has in their zones.
func (p *planner) emptiestZoneFirst(offers []*offer) []*offer {
	if len(offers) == 1 {
		return offers
	}
	supply, in := offers[0].supply, map[string]int{}
	for r := range p.view.RentalsOf(p.supplies[supply].Pool.Name) {
		in[r.Zone]++
	}
	for _, m := range p.machines {
		if m.offer != nil && m.offer.supply == supply {
			in[m.offer.Zone]++
		}
	}
	return slices.SortedStableFunc(slices.Values(offers), func(a, b *offer) int { return cmp.Compare(in[a.Zone], in[b.Zone]) })
}

// purchases returns the machines to ask for.
func (p *planner) purchases() (out []Purchase) {
	for _, m := range p.machines {
		o := m.offer
		if o == nil {
			continue
		}
		b := Purchase{Pool: p.supplies[o.supply].Pool.Name, Type: o.Type.Name, Zone: o.Zone, Hourly: o.Type.Hourly, Why: m.why}
		if lots := lotsOf(m.load); len(lots) > 0 {
			b.Why, b.For = reason(lots)
		}
		if lots := lotsOf(slices.DeleteFunc(m.load, func(l lot) bool { return l.work.Queued })); !m.contested {
			b.Load = lots[:min(len(lots), dcos.MaxLots)]
		}
		out = append(out, b)
	}
	return out
}

// lotsOf returns a load by app, the most tasks first.
func lotsOf(load []lot) (lots []dcos.Lot) {
	at := map[dcos.AppID]int{}
	for _, l := range load {
		i, ok := at[l.work.App]
		if !ok {
			i, at[l.work.App] = len(lots), len(lots)
			lots = append(lots, dcos.Lot{App: l.work.App})
		}
		lots[i].Count += uint32(l.count)
	}
	slices.SortFunc(lots, func(a, b dcos.Lot) int { return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.App, b.App)) })
	return lots
}

func reason(lots []dcos.Lot) (why string, apps []dcos.AppID) {
	var names []string
	tasks := uint32(0)
	for i, l := range lots {
		if tasks += l.Count; i < named {
			apps, names = append(apps, l.App), append(names, string(l.App))
		}
	}
	if why = fmt.Sprintf("%d tasks of ", tasks); tasks == 1 {
		why = "1 task of "
	}
	if why += strings.Join(names, ", "); len(lots) > named {
		why += fmt.Sprintf(" and %d more", len(lots)-named)
	}
	return why + " found no room", apps
}
