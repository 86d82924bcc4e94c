package resolver

import (
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// isolated holds the networks of this machine's tasks of teams, by their addresses.
type isolated map[netip.Addr]dcos.Networks

// An isolated travels to the server and its file as answers with this name, which no query can have.
// The first has no host, and each of the others is one task.
const isolatedName = "walled tasks.dcos"

func (w isolated) answers() []wire.Answer {
	all := []wire.Answer{{Name: isolatedName}}
	for ip, on := range w {
		all = append(all, wire.Answer{Name: isolatedName, Hosts: []netip.AddrPort{netip.AddrPortFrom(ip, 0)}, Only: on})
	}
	return all
}

// take undoes answers, and returns those that are about names.
func (w isolated) take(all []wire.Answer) (names []wire.Answer) {
	for _, a := range all {
		switch {
		case a.Name != isolatedName:
			names = append(names, a)
		case len(a.Hosts) == 0:
			clear(w)
		default:
			w[a.Hosts[0].Addr()] = a.Only
		}
	}
	return names
}

// shown returns an answer as an asker gets it. A hidden name looks like one that does not exist.
func (w isolated) shown(a wire.Answer, asker netip.Addr) wire.Answer {
	if a.Only == "" || w[asker] == "" {
		return a
	}
	on := w[asker].Names()
	if slices.ContainsFunc(a.Only.Names(), func(name string) bool { return slices.Contains(on, name) }) {
		return a
	}
	return wire.Answer{Name: a.Name}
}
