package network

import (
	"context"
	"net/netip"
	"os"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// PlugIsolated is like PlugOverlay, for a task of a team. Inside the cluster, it reaches only the
// tasks of its networks, its node's name server and table.Isolation.Open.
func (h *Host) PlugIsolated(ctx context.Context, key string, b dcos.Bridge) (Plug, *os.File, error) {
	return h.plugOverlay(ctx, key, b, true)
}

// Isolated returns the networks of the tasks of teams, by their addresses. h may be nil.
func (h *Host) Isolated() map[netip.Addr]dcos.Networks {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	all := make(map[netip.Addr]dcos.Networks)
	for _, p := range h.plugs {
		if p.Isolated {
			all[p.IP] = p.Networks
		}
	}
	return all
}

// OpenToTeams reports whether a socket is among table.Isolation.Open. h may be nil.
func (h *Host) OpenToTeams(at netip.AddrPort) bool {
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.overlay.isolation != nil && slices.Contains(h.overlay.isolation.Open, at)
}

// Inside returns the addresses of the cluster's machines, tasks and virtual IPs. It returns nil
// until the node has the table of the overlay.
func (h *Host) Inside() []netip.Prefix {
	h.mu.Lock()
	defer h.mu.Unlock()
	o := &h.overlay
	if !o.all.IsValid() {
		return nil
	}
	machines := map[netip.Addr]bool{}
	for _, b := range o.blocks {
		machines[b.At] = true
	}
	if o.isolation != nil {
		for _, ip := range o.isolation.Closed {
			machines[ip] = true
		}
	}
	all := slices.Concat([]netip.Prefix{o.all, h.c.Subnet, h.node.Subnet}, o.virtual, h.c.Closed)
	for ip := range machines {
		all = append(all, netip.PrefixFrom(ip, ip.BitLen()))
	}
	return all
}

func virtualIPs(n table.Network) []netip.Prefix {
	all := []netip.Prefix{n.Ranges.VIPs}
	for ip := range n.VIPs {
		if !n.Ranges.VIPs.Contains(ip) {
			all = append(all, netip.PrefixFrom(ip, ip.BitLen()))
		}
	}
	return all
}
