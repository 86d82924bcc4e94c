package placement

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// tierCost is more than packing and spreading can cost together, so a node of a lower
// dcos.Node.Tier always wins. The tier is part of the class, where it costs a search nothing.
const tierCost = 1 << 28

// beyond returns the status of the nodes that a reach does not admit.
func beyond(r dcos.Reach) status {
	switch {
	case !r.Admits(&dcos.Node{Rented: &dcos.Rented{}}):
		return statusRented
	case !r.Admits(&dcos.Node{Rented: &dcos.Rented{Spot: true}}):
		return statusSpot
	}
	return 0
}

// leaving reports whether the node is rented and closed. GROUP_BY counts neither it nor its
// instances, or the last of them could never move home.
func (st status) leaving() bool { return st&statusRented != 0 && st&(statusDrained|statusClosed) != 0 }

func (x *Index) setStatus(slot int32, st status) {
	if x.status[slot]&statusRented != 0 {
		x.rented--
	}
	if x.status[slot] = st; st&statusRented != 0 {
		x.rented++
	}
}

// liveValues returns how many values of a column GROUP_BY spreads over. A machine that is rented
// for other work must not claim a share of an app that cannot use it, nor may own machines claim
// one of an app that requires a pool.
func (s *search) liveValues(r *rule, c *column) (live int) {
	if s.x.rented == 0 || r.op != dcos.GroupBy || r.n > 0 {
		return c.live
	}
	seen := make([]bool, len(c.values))
	for _, slot := range s.x.order {
		st, value := s.x.status[slot], c.of[slot]
		if value >= 0 && !seen[value] && st&(statusKnown|s.beyond) == statusKnown && !st.leaving() && s.claimsShare(slot) {
			seen[value], live = true, live+1
		}
	}
	return live
}

// claimsShare is fixedAllow for a rented node. For an own one it asks only the rules about pools.
func (s *search) claimsShare(slot int32) bool {
	for i := range s.fixed {
		if f := &s.fixed[i]; !f.allowed[f.of[slot]+1] && (f.field == dcos.FieldPool || s.x.status[slot]&statusRented != 0) {
			return false
		}
	}
	return true
}

// reachFilter returns the filter that rejects the nodes out of reach.
func (s *search) reachFilter() Filter {
	if s.beyond == statusRented {
		return FilterVolumes
	}
	return FilterSpot
}

// widen proposes to allow the nodes that are only out of reach. It never proposes to put data on
// spot machines.
func (v *survey) widen(r *Request, o obstacle, h *hit) (Change, bool) {
	c, changed := Change{Kind: ChangeReach, Filter: o.filter, Constraint: -1, weight: weighReach}, *r
	switch {
	case o.filter == FilterVolumes:
		changed.Reach = dcos.ReachRented
		c.Words = fmt.Sprintf("allow rented machines with the constraint [%s LIKE .*]; one that holds data is never returned", dcos.FieldPool)
	case r.Volumes:
		return c, false
	default:
		changed.Reach = dcos.ReachSpot
		c.Words = "allow spot machines, such as those of pool " + h.first.Pool() + " (spot: true)"
	}
	c.Nodes = v.s.x.fits(&changed)
	return c, c.Nodes > 0
}
