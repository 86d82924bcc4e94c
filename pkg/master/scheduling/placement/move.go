package placement

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Move finds the place for an instance that replaces the one on node from, which is among
// r.Placed. The constraints must hold both while the two run and after the old one has ended.
// Only the node to is considered, or every other node if to is "". The index does not change.
func (x *Index) Move(r *Request, from, to dcos.NodeID) (Placement, bool) {
	x.sort()
	slots := x.order
	if to != "" {
		slot, ok := x.slots[to]
		if !ok {
			return Placement{}, false
		}
		slots = []int32{slot}
	}
	if r.Rules != nil && len(r.Rules.counted) > 0 {
		during := x.search(r, 1)
		slots = slices.DeleteFunc(slices.Clone(slots), func(slot int32) bool { return !during.countAllow(slot) })
		during.end()
	}
	rest := *r
	if i := slices.Index(r.Placed, from); i >= 0 {
		rest.Placed = slices.Delete(slices.Clone(r.Placed), i, i+1)
	}
	s := x.search(&rest, 1)
	defer s.end()
	best, least := int32(-1), int64(0)
	for _, slot := range slots {
		if x.nodes[slot].ID == from || !s.hasRoom(slot) || !s.fixedAllow(slot) || !s.countAllow(slot) {
			continue
		}
		if cost := s.cost(slot) + s.zoneCost(x.zone[slot]); best < 0 || cost < least {
			best, least = slot, cost
		}
	}
	if best < 0 || s.noRole || s.quota != nil {
		return Placement{}, false
	}
	ports := x.ports[best]
	ports.owned = false // picks from a copy
	return Placement{Node: x.nodes[best].ID, Ports: s.ports.pick(&ports, mix(r.Seed^uint64(best)))}, true
}

// Crowd returns how many of an app's instances may share a host, and by how many its zones may
// differ, before spreading them matters more to placement than any packing.
func Crowd(instances int) int { return max(1, (instances+spread-1)/spread) }
