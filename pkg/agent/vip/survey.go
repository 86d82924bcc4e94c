package vip

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

// route is a route or an address of the machine that is not of this package.
type route struct {
	to   netip.Prefix
	what string // for the operator
}

// wide reports whether the route stands for the rest of the world. VPNs add two halves of
// the default route.
func (r route) wide() bool { return r.to.Bits() < 8 }

// survey says which virtual IPs the machine's routes leave room for.
type survey struct {
	asked    netip.Prefix // the cluster's range
	named    netip.Prefix // the same; invalid if the machine uses some of it
	literals map[netip.Addr]standing
	problem  string
}

// standing is what becomes of a literal address on this machine.
type standing uint8

const (
	shared   standing = iota + 1 // its other ports stay what they were
	unrouted                     // the machine has no way to it, so it needs a route
	refused
)

// literalsOf returns the literal addresses in a table, sorted.
func literalsOf(n table.Network) []netip.Addr {
	var out []netip.Addr
	for addr, vip := range n.VIPs {
		if vip != nil && addr.Is4() && !n.Ranges.VIPs.Contains(addr) {
			out = append(out, addr)
		}
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return out
}

func examine(n table.Network, routes []route) *survey {
	s := &survey{asked: n.Ranges.VIPs, named: n.Ranges.VIPs, literals: make(map[netip.Addr]standing)}
	inWay := func(p netip.Prefix) int {
		return slices.IndexFunc(routes, func(r route) bool { return !r.wide() && r.to.Overlaps(p) })
	}
	if i := inWay(s.asked); i >= 0 {
		s.named = netip.Prefix{}
		s.problem = fmt.Sprintf("named virtual IPs do not work on this machine, because their range %s overlaps %s: choose another with `dcos network set --vip-range`",
			s.asked, routes[i].what)
	}
	for _, addr := range literalsOf(n) {
		switch i := inWay(netip.PrefixFrom(addr, 32)); {
		case i >= 0:
			if s.literals[addr] = refused; s.problem == "" {
				s.problem = fmt.Sprintf("the virtual IP %s has no effect on this machine, because it belongs to %s: give the app a name or another address", addr, routes[i].what)
			}
		case slices.ContainsFunc(routes, func(r route) bool { return r.to.Contains(addr) }):
			s.literals[addr] = shared
		default:
			s.literals[addr] = unrouted
		}
	}
	return s
}

// covers reports whether the survey was made for the range and the literal addresses of n.
func (s *survey) covers(n table.Network) bool {
	literals := literalsOf(n)
	return s != nil && s.asked == n.Ranges.VIPs && len(literals) == len(s.literals) &&
		!slices.ContainsFunc(literals, func(a netip.Addr) bool { return s.literals[a] == 0 })
}

func (s *survey) equal(o *survey) bool {
	return s.named == o.named && s.problem == o.problem && maps.Equal(s.literals, o.literals)
}

func (s *survey) err() error {
	if s.problem == "" {
		return nil
	}
	return errors.New(s.problem)
}

// entries returns what the table must hold.
func (s *survey) entries(n table.Network) map[netip.Addr]entry {
	out := make(map[netip.Addr]entry, len(n.VIPs))
	for addr, vip := range n.VIPs {
		if how := s.literals[addr]; s.named.Contains(addr) || how == shared || how == unrouted {
			out[addr] = entry{vip: vip, closed: how != shared}
		}
	}
	return out
}

// routes returns what must be routed to the loopback interface.
func (s *survey) routes() []netip.Prefix {
	var out []netip.Prefix
	if s.named.IsValid() {
		out = append(out, s.named)
	}
	for addr, how := range s.literals {
		if how == unrouted {
			out = append(out, netip.PrefixFrom(addr, 32))
		}
	}
	return out
}
