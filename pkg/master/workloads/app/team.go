package app

import (
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// inTeam reports whether an id lies in the group of a team.
func (r *Reading) inTeam(id dcos.AppID) bool { return r.State != nil && r.State.TeamOf(id) != nil }

// settleTeam gives a definition in a team the team's network, unless it asks for the host's or
// names others. old is the definition that it succeeds, or nil. What is older than its team stays
// without isolation until it is moved, so that creating a team restarts nothing.
func (d *draft) settleTeam(old *dcos.App) {
	n, team := &d.net, string(dcos.GroupRole(d.app.ID))
	switch {
	case old != nil && old.Isolated: // also after the team is removed
	case !d.how.inTeam(d.app.ID):
		return
	case old != nil && (len(n.names) == 0 || !d.partial && dcos.NetworksOf(n.names...) == old.Overlay):
		return
	}
	asked := n.mode
	if !d.given["networks"] || isEmpty(d.top.values["networks"]) {
		asked = n.old
	}
	switch {
	case asked == nil && d.app.Isolated && d.app.Network == dcos.NetworkOverlay: // an update keeps its networks
	case asked != nil && *asked == dcos.NetworkHost:
		return
	case asked != nil && *asked == dcos.NetworkBridge:
		d.warn("/networks", "asks for a bridge, and gets the network of the team "+team)
		fallthrough
	default:
		d.app.Overlay = dcos.Networks(team)
	}
	for i, name := range n.names {
		if ofProjectIn(team, name) || name == dcos.DefaultNetwork && n.unnamed {
			n.names[i] = team
		}
	}
	d.app.Isolated, n.old = true, nil
	d.setMode(dcos.NetworkOverlay)
	d.mapDefinedPorts()
}

// ofProjectIn reports whether a network is the default one of a compose project in or below a team's
// group. In its name, two dashes stand for a slash.
func ofProjectIn(team, network string) bool {
	project, ok := strings.CutSuffix(network, dcos.ProjectNetwork)
	return ok && (project == team || strings.HasPrefix(project, team+"--"))
}

// countMemory makes a service of a compose file in a team ask for all the memory that it may use.
// In such files a limit reserves nothing, and there is none by default.
func (d *draft) countMemory(labels map[string]string) {
	a := &d.app
	if !a.Isolated || d.partial || labels[traffic.LabelCompose] == "" || a.Limits == nil {
		return
	}
	if a.Limits.Mem == dcos.NoLimit {
		d.warn("/mem", "is "+a.Need.Mem.String()+" MiB, which in a team is also the limit: for more, set mem_limit")
	}
	a.Need.Mem = max(a.Need.Mem, a.Limits.Mem)
	a.Limits = &dcos.ResourceLimits{CPUs: a.Limits.CPUs, Mem: a.Need.Mem}
}

// mapDefinedPorts turns the ports of a document that was written for the host's network into ports
// of the task's own address.
func (d *draft) mapDefinedPorts() {
	defined := d.app.Ports
	switch {
	case d.app.Pod != nil || len(d.net.maps) > 0 || d.net.addrMaps != nil:
		return
	case d.given["portDefinitions"]:
	case d.legacy != nil && !d.partial:
		defined = d.legacy
	case !d.partial || d.net.maps != nil:
		return
	case d.app.Network != dcos.NetworkHost: // they are mappings already, and outlast a new container
		d.net.maps = append([]dcos.PortDef{}, defined...)
		return
	}
	d.net.maps = append([]dcos.PortDef{}, defined...)
	for i := range d.net.maps {
		p := &d.net.maps[i]
		if p.Private = true; d.app.RequirePorts {
			p.ContainerPort = p.Port
		}
	}
}
