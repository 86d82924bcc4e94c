package placement

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Suitable returns the nodes that would take another task of the request if they had room for
// it, in the order of their ids.
func (x *Index) Suitable(r *Request) []*dcos.Node {
	s := x.search(r, 1)
	defer s.end()
	var out []*dcos.Node
	for _, slot := range x.order {
		st := x.status[slot]
		if s.accepts(slot) && st&(statusActive|s.beyond|s.barred) == statusActive && (!s.image || st&statusImages != 0) && x.has(slot, &s.needs) &&
			s.mayJoin(slot) && s.fixedAllow(slot) && s.countAllow(slot) {
			out = append(out, x.nodes[slot])
		}
	}
	return out
}

// Lacks returns the amounts that a task of the request lacks on a node with that much free and
// that slack, and the ports that it names and that are not free. It leaves out what a
// best-effort task borrows.
func (r *Request) Lacks(free resource.Set, slack dcos.Slack) resource.Set {
	need := r.Need
	need.Mem += slack.Widening(r.Allocation().Gap())
	lack := need.Excess(free)
	if len(r.Ports) > 0 {
		lack.Ports = newPortNeed(r).exact.Minus(free.Ports)
	}
	return lack
}

// Fit returns the host ports for a task of the request on a node with that much free and that
// slack, and whether it Lacks nothing there and finds enough ports.
func (r *Request) Fit(n *dcos.Node, free resource.Set, slack dcos.Slack) (ports []uint16, ok bool) {
	if !r.Lacks(free, slack).IsZero() {
		return nil, false
	}
	need, have := newPortNeed(r), newPortSet(free.Ports, NamedPorts(n))
	if !need.fits(&have) {
		return nil, false
	}
	return need.pick(&have, mix(r.Seed)), true
}
