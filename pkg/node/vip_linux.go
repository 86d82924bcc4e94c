package node

import (
	"context"
	"errors"
	"net/netip"
	"path/filepath"

	"github.com/dcos-go/dcos/pkg/agent/vip"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/network"
)

func vipMarker(dataDir string) string { return filepath.Join(dataDir, "agent", "vips") }

// virtualIPs returns what keeps the virtual IPs in force on this node.
func (a *localAgent) virtualIPs() *vip.Host {
	bridge, _ := netip.ParsePrefix(a.c.BridgeSubnet) // it may be "none"
	return vip.New(vip.Config{
		Node: a.files.ID, Addr: a.machine().Addr, Links: network.Links(string(a.files.ID)), Bridge: bridge, Marker: vipMarker(a.c.DataDir), Log: a.log,
		Watch: func(add, drop []netip.Addr) { a.tables.Watch(add, drop) }, Recheck: func() { a.tables.Recheck() },
	})
}

// removeVIPs takes the virtual IPs of a node out of the kernel.
func removeVIPs(dataDir string, id dcos.NodeID) error {
	return vip.New(vip.Config{Node: id, Marker: vipMarker(dataDir)}).Remove()
}

// stopTraffic removes the virtual IPs of a dev cluster that has no tasks, and its way through
// Docker's rules. On other machines they stay, since the agent will be back.
func (a *localAgent) stopTraffic(ctx context.Context) error {
	if tasks, err := a.runtime.List(); err != nil || len(tasks) > 0 || !a.dev {
		return err
	}
	return errors.Join(removeVIPs(a.c.DataDir, a.files.ID), leaveFirewall(ctx, a.runtime))
}
