package state

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// SetOverlayRange changes the range of the overlay. It is refused while tasks have
// addresses from the old one.
type SetOverlayRange struct {
	Range string `cbor:"1,keyasint,omitempty"` // in CIDR form; "" means the default
}

func (SetOverlayRange) isCommand() {}

// The lengths that the prefix of the overlay may have.
const widestOverlay, narrowestOverlay = 8, 24

func (x *txn) setOverlayRange(c SetOverlayRange) error {
	info := x.t.cluster
	p, err := netip.ParsePrefix(cmp.Or(c.Range, dcos.DefaultOverlayRange))
	switch {
	case info.ID == "":
		return fmt.Errorf("%w: there is no cluster yet", dcos.ErrConflict)
	case err != nil || !p.Addr().Is4() || p.Bits() < widestOverlay || p.Bits() > narrowestOverlay:
		return fmt.Errorf("%w: overlay range %.64q: expected an IPv4 network from /%d to /%d, such as %s", dcos.ErrInvalid, c.Range, widestOverlay, narrowestOverlay, dcos.DefaultOverlayRange)
	case p != p.Masked():
		return fmt.Errorf("%w: overlay range %s does not begin at its first address: did you mean %s?", dcos.ErrInvalid, p, p.Masked())
	case p == info.OverlayPrefix():
		return nil
	}
	if err := x.t.checkOverlayRange(p); err != nil {
		return err
	}
	if n := x.t.overlay.busy(); n > 0 {
		return fmt.Errorf("%w: tasks have addresses from %s: first scale the apps that `dcos network list` shows to 0", dcos.ErrConflict, info.OverlayPrefix())
	}
	for _, b := range slices.Collect(blockRows.in(x.t).All()) {
		x.setBlock(b, nil)
	}
	info.OverlayRange = p.String()
	x.setCluster(info)
	return nil
}

// checkOverlayRange returns an error if the cluster uses addresses of a range otherwise, or
// does not fit into it.
func (t *tables) checkOverlayRange(p netip.Prefix) error {
	refuse := func(format string, args ...any) error {
		return fmt.Errorf("%w: overlay range %s %s: choose another", dcos.ErrInvalid, p, fmt.Sprintf(format, args...))
	}
	holds := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && p.Contains(ip)
	}
	if why := traffic.Reserved(p); why != "" {
		return refuse("has addresses that are reserved for %s", why)
	}
	if vips := t.cluster.VIPPrefix(); p.Overlaps(vips) {
		return refuse("overlaps the range of virtual IPs, %s", vips)
	}
	v, nodes := View{t}, uint32(0)
	for vip := range v.VirtualIPs() {
		if vip.Literal() && holds(vip.Addr) {
			return refuse("contains the virtual IP %s", vip.Addr)
		}
	}
	for m := range v.Masters() {
		if at, err := netip.ParseAddrPort(m.Peer); err == nil && p.Contains(at.Addr()) {
			return refuse("contains %s, the address of master %s", at.Addr(), m.Name)
		}
	}
	for n := range v.Nodes() {
		if nodes++; holds(n.IP) {
			return refuse("contains %s, the address of node %s", n.IP, n.Hostname)
		}
	}
	if machines, _ := overlayRoom(p); nodes >= machines {
		return refuse("has room for %d nodes, and the cluster has %d", machines-1, nodes)
	}
	return nil
}

// overlayFeatures is the feature version from which an agent keeps its tasks from forging
// packets of the overlay. Nodes accept such packets only from machines with an address.
const overlayFeatures = 3

// settleMachines gives every node an address while the overlay is in use, and none
// otherwise. An app counts even without tasks, so that one that restarts does not make all
// nodes leave the overlay and join it again.
func (x *txn) settleMachines() {
	switch o := &x.t.overlay; {
	case o.apps == 0 && o.busy() == 0:
		for o.machines.Len() > 0 {
			_, b, _ := o.machines.Min()
			x.setBlock(b, nil)
		}
	case o.machines.Len() == 0:
		for n := range (View{x.t}).Nodes() {
			x.settleMachine(n.ID)
		}
	default:
		for _, ch := range x.changes { // not those that this loop adds
			if ch.Table == TableNodes {
				x.settleMachine(dcos.NodeID(ch.Key))
			}
		}
	}
}

func (x *txn) settleMachine(id dcos.NodeID) {
	n, exists := View{x.t}.Node(id)
	wanted, has := exists && n.Features() >= overlayFeatures, slices.Collect(x.t.overlay.of(id, ""))
	if !wanted && len(has) > 0 {
		x.setBlock(has[0], nil)
	}
	if !wanted || len(has) > 0 {
		return
	}
	if ip, ok := x.t.freeMachineAddress(); ok { // otherwise its agent says that it has none
		x.setBlock(nil, &dcos.Block{Subnet: netip.PrefixFrom(ip, 32).String(), Node: id})
	}
}

// freeMachineAddress returns the address after the highest one, or else the lowest free one.
func (t *tables) freeMachineAddress() (netip.Addr, bool) {
	all := t.cluster.OverlayPrefix()
	room, _ := overlayRoom(all)
	first := overlayNumber(all.Addr())
	if last, _, ok := t.overlay.machines.Max(); ok && last+1 < first+room {
		return overlayAddr(last + 1), true
	}
	next := first + 1
	t.overlay.machines.Scan(func(used uint32, _ *dcos.Block) bool {
		if used != next {
			return false
		}
		next++
		return true
	})
	return overlayAddr(next), next < first+room
}
