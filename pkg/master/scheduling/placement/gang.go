package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Add frees more on a node, ports aside, until its next Update.
func (x *Index) Add(id dcos.NodeID, more resource.Set) {
	free, _ := x.Free(id)
	x.setAmounts(id, free.Plus(more))
}

// Withhold takes from a node all that is free beyond some amounts, and returns that for Add. With
// shares, that includes what is left of GPUs that tasks share.
func (x *Index) Withhold(id dcos.NodeID, beyond resource.Set, shares bool) (part resource.Set) {
	free, _ := x.Free(id)
	beyond.Shares = nil
	if part = free.Excess(beyond.Excess(resource.Set{})); shares {
		part.Shares = free.Shares
	} else {
		part.Shares = nil
	}
	x.setAmounts(id, free.Minus(part))
	return part
}

func (x *Index) setAmounts(id dcos.NodeID, free resource.Set) {
	if slot, ok := x.slots[id]; ok {
		x.setFree(slot, amountsOf(free))
		x.gpus[slot] = resource.Set{GPUs: free.GPUs, Shares: free.Shares}
	}
}

// Seats returns how many tasks of a request a node has the amounts for, if more were free on it.
func (x *Index) Seats(id dcos.NodeID, r *Request, more resource.Set) int {
	slot, ok := x.slots[id]
	if !ok {
		return 0
	}
	s := search{x: x, need: amountsOf(r.Need), gap: r.Allocation().Gap(), borrow: r.Allocation().Borrowed()}
	return s.seats(slot, more)
}

func (s *search) seats(slot int32, more resource.Set) int {
	room, want, n := s.room(slot), s.want(), resource.Scalar(math.MaxInt32)
	for _, kind := range [...]struct{ has, want resource.Scalar }{
		{room.cpus + more.CPUs, want.cpus}, {room.mem + more.Mem, want.mem}, {room.disk + more.Disk, want.disk},
	} {
		if kind.has < kind.want {
			return 0
		}
		if kind.want > 0 {
			n = min(n, kind.has/kind.want)
		}
	}
	if want.gpus == 0 {
		return int(n)
	}
	gpus := s.x.gpus[slot].Plus(more)
	fit := resource.Whole(gpus.GPUs) / want.gpus
	if want.gpus < resource.Whole(1) { // no share spans two GPUs
		fit = resource.Scalar(gpus.GPUs) * (resource.Whole(1) / want.gpus)
		for _, h := range gpus.Shares {
			fit += h.Part / want.gpus
		}
	}
	return int(max(0, min(n, fit)))
}

// PlaceAll is Place for tasks that need each other: it places all n or none, and as close together
// as they fit. Of the values that a CLUSTER rule allows it takes the one with the least room that is
// enough, which leaves the larger ones to larger gangs.
func (x *Index) PlaceAll(r *Request, n int) []Placement {
	packed := *r
	packed.Wanted = math.MaxInt32 // nothing is gained by spreading
	for _, d := range x.domains(&packed, n) {
		if d.seats < n {
			continue
		}
		s := x.search(&packed, n)
		if i := s.cluster(); i >= 0 {
			s.tallies[i].pin = d.value
		}
		out := s.place(n, r.Seed)
		if s.end(); len(out) == n {
			return out
		}
		for _, p := range out { // the ports were too few
			x.Add(p.Node, r.Need)
		}
	}
	return nil
}

// Holds reports whether there is room for n tasks of a request together, and places none.
func (x *Index) Holds(r *Request, n int) bool {
	if n > 1 {
		return x.MostSeats(r) >= n
	}
	s := x.search(r, 1)
	defer s.end()
	_, ok := s.finder(1)()
	return ok
}

// MostSeats returns for how many tasks of a request there is room together, within its CLUSTER rule.
func (x *Index) MostSeats(r *Request) int {
	if all := x.domains(r, 1); len(all) > 0 {
		return all[len(all)-1].seats
	}
	return 0
}

// domain is the room on the nodes that have one value in the field of a CLUSTER rule.
type domain struct {
	value int32
	seats int
}

// domains returns those with any room, the smallest first. Without such a rule all nodes are one.
func (x *Index) domains(r *Request, n int) []domain {
	s := x.search(r, n)
	defer s.end()
	most, cluster := math.MaxInt32, s.cluster()
	if slices.ContainsFunc(s.tallies, func(t *tally) bool { return t.rule.op == dcos.Unique }) {
		most = 1
	}
	all := make([]domain, 1)
	if cluster >= 0 {
		all = make([]domain, len(s.tallies[cluster].cells))
	}
	for _, slot := range x.order {
		if !s.hasRoom(slot) || !s.fixedAllow(slot) || !s.countAllow(slot) {
			continue
		}
		value := int32(0)
		if cluster >= 0 {
			value = s.columns[cluster][slot]
		}
		all[value] = domain{value, all[value].seats + min(most, s.seats(slot, resource.Set{}))}
	}
	all = slices.DeleteFunc(all, func(d domain) bool { return d.seats == 0 })
	slices.SortStableFunc(all, func(a, b domain) int { return cmp.Compare(a.seats, b.seats) })
	return all
}

// cluster returns the index of the tally of a CLUSTER rule, or -1.
func (s *search) cluster() int {
	return slices.IndexFunc(s.tallies, func(t *tally) bool { return t.rule.op == dcos.Cluster })
}
