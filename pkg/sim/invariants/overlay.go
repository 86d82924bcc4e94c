package invariants

import (
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// overlay checks the blocks against the tasks and the nodes.
func (c *checker) overlay() {
	held := c.addresses()
	inUse := len(held) > 0
	for row := range c.v.Apps() {
		inUse = inUse || row.App.Overlay != ""
	}
	cluster, _ := c.v.Cluster()
	all := cluster.OverlayPrefix()
	ofMachines := netip.PrefixFrom(all.Addr(), all.Bits()+dcos.MachineBits)
	machines, busy := map[dcos.NodeID]int{}, 0
	for b := range c.v.Blocks() {
		subnet, err := netip.ParsePrefix(b.Subnet)
		_, known := c.v.Node(b.Node)
		switch {
		case err != nil || !known || !all.Contains(subnet.Addr()) || ofMachines.Contains(subnet.Addr()) != (b.Network == ""):
			c.fail("block %s: its node %s is unknown, or it is outside its part of %s", b.Subnet, b.Node, all)
		case b.Network == "":
			if machines[b.Node]++; machines[b.Node] > 1 || !inUse {
				c.fail("node %s: a second address, or one although the overlay is not in use", b.Node)
			}
		default:
			busy++
			c.block(b, subnet, held)
		}
	}
	for ip, k := range held {
		c.fail("task %s: its address %s is in no block", k.ID, ip)
	}
	if used, _ := c.v.BlockUse(); used != busy {
		c.fail("%d blocks are in use, the view counts %d", busy, used)
	}
}

// addresses returns the live tasks on the overlay, by address.
func (c *checker) addresses() map[netip.Addr]*dcos.Task {
	held := map[netip.Addr]*dcos.Task{}
	for k := range c.v.Tasks() {
		if !k.Live() {
			continue
		}
		ip, _ := netip.ParseAddr(k.OverlayIP())
		if def, ok := c.v.AppVersion(k.App, k.Version); ok && ip.IsValid() != (def.Overlay != "") || held[ip] != nil {
			c.fail("task %s: its address on the overlay is %q, which is missing, unwanted or another's", k.ID, k.OverlayIP())
		}
		if ip.IsValid() {
			held[ip] = k
		}
	}
	return held
}

// block checks a block of tasks, and removes its addresses from held.
func (c *checker) block(b *dcos.Block, subnet netip.Prefix, held map[netip.Addr]*dcos.Task) {
	tasks, ip := 0, subnet.Addr()
	for i := range byte(dcos.BlockSize) {
		k := held[ip]
		if slices.Contains(b.Free, i) == (k != nil) {
			c.fail("block %s: %s is both free and held, or neither", b.Subnet, ip)
		}
		if k != nil {
			tasks++
			if def, ok := c.v.AppVersion(k.App, k.Version); k.Node != b.Node || ok && string(def.Overlay) != b.Network {
				c.fail("task %s on node %s: its address is in block %s of node %s and networks %s", k.ID, k.Node, b.Subnet, b.Node, b.Network)
			}
		}
		delete(held, ip)
		ip = ip.Next()
	}
	if tasks == 0 || tasks+len(b.Free) != dcos.BlockSize {
		c.fail("block %s is in use with %d tasks and %d free addresses", b.Subnet, tasks, len(b.Free))
	}
}
