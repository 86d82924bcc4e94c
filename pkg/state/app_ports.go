package state

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// assignPorts replaces service ports of 0: first by ports of the previous
// definition that the new one does not name, then by the lowest ones that no
// app uses.
func (t *tables) assignPorts(a *dcos.App, before *AppRow) error {
	if a.Pod != nil {
		return nil // its endpoints have names instead of service ports
	}
	named := map[uint16]bool{}
	for _, p := range a.Ports {
		named[p.Port] = true
	}
	var own []uint16
	if before != nil {
		for _, p := range before.App.Ports {
			if MayAssignPort(p.Port) && !named[p.Port] {
				own = append(own, p.Port)
			}
		}
	}
	a.Ports = slices.Clone(a.Ports)
	next := firstServicePort
	for i := range a.Ports {
		if a.Ports[i].Port != 0 {
			continue
		}
		if len(own) > 0 {
			a.Ports[i].Port, own = own[0], own[1:]
			continue
		}
		next = t.freePort(next)
		for named[uint16(next)] || t.listenedOn(next) {
			next = t.freePort(next + 1)
		}
		if next > lastServicePort {
			return fmt.Errorf("%w: app %s: all service ports from %d to %d are in use: name a port, or remove apps",
				dcos.ErrExhausted, a.ID, firstServicePort, lastServicePort)
		}
		a.Ports[i].Port = uint16(next)
		next++
	}
	return nil
}

// MayAssignPort reports whether a service port is among those that apps get which name none.
func MayAssignPort(port uint16) bool { return port >= firstServicePort && port <= lastServicePort }

// freePort returns the lowest service port, starting at from, that no app uses.
func (t *tables) freePort(from int) int {
	t.servicePorts.Ascend(uint16(from), func(used uint16, _ int) bool {
		if int(used) != from {
			return false
		}
		from++
		return true
	})
	return from
}
