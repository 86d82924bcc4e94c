package placement

import (
	"cmp"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Add changes the amounts that are free on a node, until its next Update. They may be negative.
func (x *Index) Add(id dcos.NodeID, more resource.Set) {
	if slot, ok := x.slots[id]; ok {
		x.setFree(slot, x.free[slot].minus(amounts{}.minus(amountsOf(more))))
	}
}

// Seats returns how many tasks of a request a node has the amounts for, if more were free on it.
func (x *Index) Seats(id dcos.NodeID, r *Request, more resource.Set) int {
	slot, ok := x.slots[id]
	if !ok {
		return 0
	}
	s := search{x: x, need: amountsOf(r.Need), gap: r.Allocation().Gap(), borrow: r.Allocation().Borrowed()}
	return s.seats(slot, amountsOf(more))
}

func (s *search) seats(slot int32, more amounts) int {
	room, want, n := s.room(slot), s.want(), int64(math.MaxInt32)
	for kind := range 4 {
		switch has := room.at(kind) + more.at(kind); {
		case has < want.at(kind):
			return 0
		case want.at(kind) > 0:
			n = min(n, has/want.at(kind))
		}
	}
	return int(n)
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
		all[value] = domain{value, all[value].seats + min(most, s.seats(slot, amounts{}))}
	}
	all = slices.DeleteFunc(all, func(d domain) bool { return d.seats == 0 })
	slices.SortStableFunc(all, func(a, b domain) int { return cmp.Compare(a.seats, b.seats) })
	return all
}

// cluster returns the index of the tally of a CLUSTER rule, or -1.
func (s *search) cluster() int {
	return slices.IndexFunc(s.tallies, func(t *tally) bool { return t.rule.op == dcos.Cluster })
}
