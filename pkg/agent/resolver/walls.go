package resolver

import (
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// walled holds the networks of this machine's tasks of teams, by their addresses.
type walled map[netip.Addr]dcos.Networks

// A walled travels to the server and its file as answers with this name, which no query can have.
// The first has no host, and each of the others is one task.
const walledName = "walled tasks.dcos"

func (w walled) answers() []wire.Answer {
	all := []wire.Answer{{Name: walledName}}
	for ip, on := range w {
		all = append(all, wire.Answer{Name: walledName, Hosts: []netip.AddrPort{netip.AddrPortFrom(ip, 0)}, Only: on})
	}
	return all
}

// take undoes answers, and returns those that are about names.
func (w walled) take(all []wire.Answer) (names []wire.Answer) {
	for _, a := range all {
		switch {
		case a.Name != walledName:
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
func (w walled) shown(a wire.Answer, asker netip.Addr) wire.Answer {
	if a.Only == "" || w[asker] == "" {
		return a
	}
	on := w[asker].Names()
	if slices.ContainsFunc(a.Only.Names(), func(name string) bool { return slices.Contains(on, name) }) {
		return a
	}
	return wire.Answer{Name: a.Name}
}
