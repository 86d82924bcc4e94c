package placement

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/resource"
)

// portSet holds the free ports of a node. It shares the ranges with the state until
// the first port is taken.
type portSet struct {
	free  resource.Ranges
	size  int32
	owned bool
	// named are those of the free ports that only tasks get that ask for them by
	// number. They are not part of the other fields.
	named resource.Ranges
}

// newPortSet returns the set of a node's free ports. named may include ports that are
// in use.
func newPortSet(free, named resource.Ranges) portSet {
	var p portSet
	if len(named) > 0 {
		drawn := free.Minus(named)
		p.named, free = free.Minus(drawn), drawn
	}
	p.free, p.size = free, int32(free.Size())
	return p
}

// take removes one port, which must be in the set.
func (p *portSet) take(port uint16) {
	if p.named.Has(port) {
		p.named = p.named.Minus(resource.PortSet(port))
		return
	}
	if !p.owned {
		p.free, p.owned = append(make(resource.Ranges, 0, len(p.free)+4), p.free...), true
	}
	i, _ := slices.BinarySearchFunc(p.free, port, func(r resource.Range, port uint16) int {
		if r.Last < port {
			return -1
		} else if r.First > port {
			return 1
		}
		return 0
	})
	r := &p.free[i]
	switch {
	case r.First == r.Last:
		p.free = slices.Delete(p.free, i, i+1)
	case r.First == port:
		r.First++
	case r.Last == port:
		r.Last--
	default:
		last := r.Last
		r.Last = port - 1
		p.free = slices.Insert(p.free, i+1, resource.Range{First: port + 1, Last: last})
	}
	p.size--
}

// at returns the i-th port of those that any task may get.
func (p *portSet) at(i int) uint16 {
	for _, r := range p.free {
		n := int(r.Last) - int(r.First) + 1
		if i < n {
			return r.First + uint16(i)
		}
		i -= n
	}
	panic("placement: port index out of range")
}

// portNeed holds the host ports that each task of a request needs.
type portNeed struct {
	fixed  []uint16 // in the order of the definitions; 0 means any port
	exact  resource.Ranges
	exacts int32 // ports in exact
	total  int32
}

func newPortNeed(r *Request) portNeed {
	var n portNeed
	n.total = int32(len(r.Ports))
	n.fixed = make([]uint16, len(r.Ports))
	var exact []uint16
	for i, d := range r.Ports {
		port := d.HostPort
		if port == 0 && r.RequirePorts {
			port = d.Port
		}
		if port != 0 {
			n.fixed[i] = port
			exact = append(exact, port)
		}
	}
	if exact == nil {
		return n
	}
	n.exact = resource.PortSet(exact...)
	n.exacts = int32(n.exact.Size())
	return n
}

// fits reports whether the set has the ports.
func (n *portNeed) fits(p *portSet) bool {
	if n.exacts == 0 || len(p.named) == 0 {
		return p.size >= n.total && (n.exacts == 0 || p.free.Contains(n.exact))
	}
	drawn := n.total
	for _, port := range n.fixed {
		switch {
		case port == 0:
		case p.named.Has(port):
			drawn--
		case !p.free.Has(port):
			return false
		}
	}
	return p.size >= drawn
}

// pick takes the ports from the set. The seed decides which of the free ports are
// used, so that a port that was just freed is seldom used next.
func (n *portNeed) pick(p *portSet, seed uint64) []uint16 {
	if n.total == 0 {
		return nil
	}
	out := make([]uint16, n.total)
	if n.exacts > 0 {
		for i, port := range n.fixed {
			if port == 0 {
				continue
			}
			if !slices.Contains(out[:i], port) {
				p.take(port)
			}
			out[i] = port
		}
	}
	for i := range out {
		if out[i] == 0 {
			seed = mix(seed)
			out[i] = p.at(int(seed % uint64(p.size)))
			p.take(out[i])
		}
	}
	return out
}

// mix hashes x (splitmix64).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
