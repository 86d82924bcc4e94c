package node

import (
	"context"
	"net/netip"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/agent/container"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// tryFirewall finds out whether the node is firewalled or cannot join the overlay, before the masters
// give it any task. Mapped ports can wait, since they bar none.
func (a *localAgent) tryFirewall(ctx context.Context) {
	if n := a.runtime.Network(); n != nil {
		a.node.Firewall, _ = n.Firewalled(ctx, netip.Addr{}, a.names != nil) // watchFirewall tries again, and logs errors
		a.noteFirewall(a.node.Firewall)
		a.node.NoOverlay, a.node.NoOverlayIn = n.NoOverlay()
	}
}

// watchFirewall tells the masters when the firewall begins or ceases to drop the traffic of tasks.
func (a *localAgent) watchFirewall(ctx context.Context) error {
	if n := a.runtime.Network(); n != nil {
		own, _ := netip.ParseAddr(a.node.IP) // without one, mapped ports are not tried
		n.WatchFirewall(ctx, own, a.names != nil, func(dropped dcos.Firewall) {
			if a.noteFirewall(dropped) {
				a.core.FirewallChanged(dropped)
				select {
				case a.newStatus <- struct{}{}:
				default:
				}
			}
		})
	}
	<-ctx.Done()
	return nil
}

func (a *localAgent) noteFirewall(dropped dcos.Firewall) (changed bool) {
	switch dropped {
	case dcos.Firewall(a.firewall.Swap(uint32(dropped))):
		return false
	case dcos.DropsNothing:
		a.log.Info("the firewall lets the traffic of tasks through again")
	case dcos.DropsMapped:
		a.log.Info("the firewall keeps other machines from mapped ports")
	default:
		a.log.Warn(installer.Firewalled)
	}
	return true
}

// leaveFirewall takes back what lets tasks through Docker's rules.
func leaveFirewall(ctx context.Context, r *container.Runtime) error {
	if n := r.Network(); n != nil {
		return n.LeaveFirewall(ctx)
	}
	return nil
}
