package app

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// portNetworks is the field networkNames of a port.
type portNetworks struct {
	path  string
	names []string
}

// networkName reads the name of a network of the overlay.
func (d *draft) networkName(path string, v any) string {
	if v == nil || v == "" {
		return dcos.DefaultNetwork
	}
	name, ok := d.text(path, v)
	switch {
	case !ok:
	case name == "dcos6":
		d.unsupported(path, `"dcos6" stands for IPv6, which the overlay does not have; use "dcos"`)
	case !dcos.ValidNetwork(name):
		d.rule(path, "got %q, expected up to 63 small letters, digits and dashes, with no dash at either end", cut(name))
	}
	return name
}

// networkNames reads the networks that a port names.
func (d *draft) networkNames(at string, o *object) {
	p, v := portNetworks{path: at + "/networkNames"}, o.values["networkNames"]
	if v == nil || isEmpty(v) {
		return
	}
	for i, e := range d.list(p.path, v) {
		name, _ := d.text(fmt.Sprintf("%s(%d)", p.path, i), e)
		p.names = append(p.names, name)
	}
	d.net.ofPorts = append(d.net.ofPorts, p)
}

// settleOverlay sets the networks of the app, once its mode is known.
func (d *draft) settleOverlay() {
	a := &d.app
	if a.Network == dcos.NetworkOverlay {
		a.Overlay = cmp.Or(dcos.NetworksOf(d.net.names...), a.Overlay, dcos.DefaultNetwork)
	} else {
		a.Overlay, a.Isolated = "", false
	}
	d.checkAliases()
	joined := a.Overlay.Names()
	for _, p := range d.net.ofPorts {
		if i := slices.IndexFunc(p.names, func(name string) bool { return !slices.Contains(joined, name) }); i >= 0 {
			d.rule(p.path, `%q is not among the networks with mode "container"`, cut(p.names[i]))
		} else if dcos.NetworksOf(p.names...) != a.Overlay {
			d.noEffect(p.path, "an instance has one address, and its ports are open on all of its networks")
		}
	}
}

// firstChosenPort is the first container port for mappings that have neither that nor a
// host port to take it from.
const firstChosenPort = 8080

// settleMappings decides what a mapping without hostPort gets: none on the overlay, any
// elsewhere.
func (d *draft) settleMappings() {
	ports := slices.Clone(d.app.Ports)
	next := uint16(firstChosenPort)
	for i := range ports {
		p := &ports[i]
		if p.Private = p.Private && d.app.Network == dcos.NetworkOverlay; !p.Private || p.ContainerPort != 0 {
			continue
		}
		for slices.ContainsFunc(ports, func(other dcos.PortDef) bool { return cmp.Or(other.ContainerPort, other.HostPort) == next }) {
			next++
		}
		p.ContainerPort = next
	}
	d.app.Ports = ports
}

// settlePodNetwork sets the network of a pod, and decides about its endpoints without
// hostPort as settleMappings does.
func (d *draft) settlePodNetwork() {
	if d.net.mode != nil {
		d.app.Network = *d.net.mode
	}
	d.settleOverlay()
	for _, c := range d.app.Pod.Containers {
		for i := range c.Endpoints {
			e := &c.Endpoints[i]
			e.Private = e.Private && d.app.Network == dcos.NetworkOverlay
			e.Mapped = !e.Private
		}
	}
}

// renderNetworks returns the field networks of an app or a pod.
func renderNetworks(a *dcos.App) []client.Network {
	switch a.Network {
	case dcos.NetworkHost:
		return []client.Network{{Mode: "host"}}
	case dcos.NetworkBridge:
		return []client.Network{{Mode: "container/bridge"}}
	}
	var out []client.Network
	for _, name := range a.Overlay.Names() {
		out = append(out, client.Network{Mode: "container", Name: name})
	}
	return out
}
