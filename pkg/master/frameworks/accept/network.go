package accept

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/resource"
)

// bridgeNetwork is the name of the bridge in DC/OS. Any other name is a network of the overlay.
const bridgeNetwork = "mesos-bridge"

func anyPort() resource.Ranges { return resource.Ranges{{Last: math.MaxUint16}} }

// network reads the networks and port mappings of a container, which may be nil.
func (d *definition) network(c *mesospb.ContainerInfo) {
	const at = "container.network_infos"
	a, names := &d.app, d.networkNames(c)
	switch bridge := slices.Contains(names, bridgeNetwork); {
	case bridge && len(names) > 1 || len(names) > dcos.MaxNetworks:
		d.refuse(at, "expected %s alone, or up to %d other networks", bridgeNetwork, dcos.MaxNetworks)
	case bridge:
		a.Network = dcos.NetworkBridge
	case len(names) > 0:
		a.Network, a.Overlay = dcos.NetworkOverlay, dcos.NetworksOf(names...)
	}
	switch mode := c.GetDocker().GetNetwork(); {
	case mode == mesospb.ContainerInfo_DockerInfo_NONE:
		d.refuse("container.docker.network", "there are no tasks without a network: use HOST, BRIDGE or USER")
	case mode == mesospb.ContainerInfo_DockerInfo_USER && len(names) == 0:
		d.refuse("container.docker.network", "USER needs the name of a network in %s", at)
	case mode == mesospb.ContainerInfo_DockerInfo_BRIDGE && a.Network == dcos.NetworkOverlay:
		d.refuse("container.docker.network", "must be USER for the network %.64q", names[0])
	case mode == mesospb.ContainerInfo_DockerInfo_BRIDGE:
		a.Network = dcos.NetworkBridge
	}
	d.aliases()
	for _, m := range c.GetDocker().GetPortMappings() {
		d.mapping("container.docker.port_mappings", m.GetHostPort(), m.GetContainerPort(), m.GetProtocol())
	}
	for _, n := range c.GetNetworkInfos() {
		for _, m := range n.PortMappings {
			d.mapping(at+".port_mappings", m.GetHostPort(), m.GetContainerPort(), m.GetProtocol())
		}
	}
}

// aliases turns Docker's options for short names into those of the app.
func (d *definition) aliases() {
	a := &d.app
	if a.Container == nil {
		return
	}
	a.Container.Parameters = slices.DeleteFunc(a.Container.Parameters, func(p dcos.Parameter) bool {
		switch at, name := "container.docker.parameters "+p.Key, strings.ToLower(p.Value); {
		case p.Key != "net-alias" && p.Key != "network-alias":
			return false
		case name == "", slices.Contains(a.Aliases, name):
		case a.Network != dcos.NetworkOverlay:
			d.noEffect(at, "only networks of the overlay have short names")
		case !dnsname.ValidAlias(name) || len(a.Aliases) == dcos.MaxAliases:
			d.refuse(at, "got %.64q, expected at most %d short host names outside the cluster's own domains", name, dcos.MaxAliases)
		default:
			a.Aliases = append(a.Aliases, name)
		}
		return true
	})
}

// networkNames returns the names of a container's networks. An entry without one means the node's.
func (d *definition) networkNames(c *mesospb.ContainerInfo) (names []string) {
	const at = "container.network_infos."
	for _, n := range c.GetNetworkInfos() {
		for _, address := range n.IpAddresses {
			if address.GetIpAddress() != "" || address.GetProtocol() == mesospb.NetworkInfo_IPv6 {
				d.refuse(at+"ip_addresses", "a task gets one IPv4 address, which it cannot choose")
			}
		}
		if len(n.Groups) > 0 {
			d.refuse(at+"groups", "to keep tasks apart, give them networks with different names")
		}
		if len(n.Labels.GetLabels()) > 0 {
			d.noEffect(at+"labels", "networks have no settings")
		}
		if n.GetName() != "" {
			names = append(names, n.GetName())
		}
	}
	return names
}

// mapping forwards a host port to a port of the container.
func (d *definition) mapping(at string, host, inside uint32, protocol string) {
	p := dcos.PortDef{HostPort: uint16(host), ContainerPort: uint16(inside), Protocol: cmp.Or(strings.ToLower(protocol), "tcp")}
	if d.app.Network == dcos.NetworkHost {
		d.noEffect(at, "the task uses the network of its node")
		return
	}
	if d.countPort(at); d.err != nil {
		return
	}
	switch i := slices.IndexFunc(d.app.Ports, func(o dcos.PortDef) bool { return o.HostPort == p.HostPort }); {
	case host == 0 || host > math.MaxUint16 || !d.ports.Has(p.HostPort):
		d.refuse(at, "host_port %d is not among the ports in resources", host)
	case inside > math.MaxUint16 || p.Protocol != "tcp" && p.Protocol != "udp":
		d.refuse(at, "got container_port %d and protocol %.16q, expected a port and tcp or udp", inside, protocol)
	case i < 0:
		d.addPort(p, 0)
	case d.app.Ports[i].ContainerPort != p.ContainerPort:
		d.refuse(at, "host_port %d leads to two ports of the container", host)
	default:
		addProtocol(&d.app.Ports[i], p.Protocol)
	}
}

// countPort bounds the mappings and the announced ports together.
func (d *definition) countPort(at string) {
	if d.portsRead++; d.portsRead > dcos.MaxPorts {
		d.refuse(at, "expected at most %d mappings and ports in discovery together", dcos.MaxPorts)
	}
}

func (d *definition) addPort(p dcos.PortDef, owner int) {
	d.app.Ports, d.portOwners = append(d.app.Ports, p), append(d.portOwners, owner)
}

func addProtocol(p *dcos.PortDef, protocol string) {
	if p.Protocol != protocol {
		p.Protocol = "udp,tcp"
	}
}

// discover gives names and labels to the ports that a task announces, so that DNS and virtual
// IPs lead to them. The rest of the message is only shown. owner is the index of the task.
func (d *definition) discover(info *mesospb.DiscoveryInfo, owner int) {
	for _, given := range info.GetPorts().GetPorts() {
		if d.countPort("discovery.ports"); d.err != nil {
			return
		}
		protocol := "tcp" // also for http and the like
		if strings.EqualFold(given.GetProtocol(), "udp") {
			protocol = "udp"
		}
		i := d.announced(given.GetNumber(), protocol, owner)
		if i < 0 {
			d.noEffect("discovery.ports", "other machines cannot reach a port that is neither among the task's resources nor mapped")
			continue
		}
		p, name := &d.app.Ports[i], given.GetName()
		if p.Name == "" && len(name) <= dcos.MaxName && !slices.ContainsFunc(d.app.Ports, func(o dcos.PortDef) bool { return o.Name == name }) {
			p.Name = name
		}
		for key, value := range convert.LabelsOf(given.Labels) {
			if isVIP(key) {
				put(&p.Labels, key, value)
			}
		}
		d.portOwners[i] = owner
	}
}

// announced returns the index of the port with a number, which it adds if it can, or else -1.
func (d *definition) announced(number uint32, protocol string, owner int) int {
	if number == 0 || number > math.MaxUint16 {
		return -1
	}
	a, port := &d.app, uint16(number)
	if i := slices.IndexFunc(a.Ports, func(p dcos.PortDef) bool { return p.HostPort == port || p.ContainerPort == port }); i >= 0 {
		if a.Network == dcos.NetworkHost || a.Ports[i].Private { // a mapping has said its protocols
			addProtocol(&a.Ports[i], protocol)
		}
		return i
	}
	switch {
	case a.Network == dcos.NetworkOverlay:
		d.addPort(dcos.PortDef{ContainerPort: port, Protocol: protocol, Private: true}, owner)
	case a.Network == dcos.NetworkHost && d.ports.Has(port):
		d.addPort(dcos.PortDef{HostPort: port, Protocol: protocol}, owner)
	default:
		return -1
	}
	return len(a.Ports) - 1
}

func isVIP(key string) bool { return strings.HasPrefix(key, "VIP") || strings.HasPrefix(key, "vip") }

func hasVIP(info *mesospb.DiscoveryInfo) bool {
	return slices.ContainsFunc(info.GetPorts().GetPorts(), func(p *mesospb.Port) bool {
		return slices.ContainsFunc(p.Labels.GetLabels(), func(l *mesospb.Label) bool { return isVIP(l.GetKey()) })
	})
}
