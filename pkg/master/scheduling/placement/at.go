package placement

import "github.com/dcos-go/dcos/pkg/dcos"

// PlaceAt is Place with only one node to choose from.
func (x *Index) PlaceAt(id dcos.NodeID, r *Request, n int) []Placement {
	slot, ok := x.slots[id]
	if !ok || n <= 0 {
		return nil
	}
	s := x.search(r, n)
	defer s.end()
	if s.noRole || s.quota != nil || !s.fixedAllow(slot) {
		return nil
	}
	var out []Placement
	for len(out) < n && s.hasRoom(slot) && s.countAllow(slot) {
		out = append(out, s.take(slot, mix(r.Seed+uint64(len(out)))))
	}
	return out
}

// Local reports whether it takes no other node to tell if a node may run a task of the request.
func (r *Request) Local() bool {
	if r.Rules == nil {
		return true
	}
	for i := range r.Rules.counted {
		if c := &r.Rules.counted[i]; !isHost(c.field) || c.op != dcos.Unique && c.op != dcos.MaxPer {
			return false
		}
	}
	return true
}
