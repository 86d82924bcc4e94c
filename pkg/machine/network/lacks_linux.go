package network

import (
	"errors"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Lacks names what the kernel cannot do for the networks of tasks: veth, VXLAN or nftables.
// It tries each in a namespace of its own, which loads their modules and leaves nothing else
// behind. Without the right to try, it names nothing.
func Lacks() (out []string) {
	ns, err := newNamespace()
	if err != nil {
		return nil
	}
	defer ns.Close()
	try := func(name string, do func() error) {
		if err := inNamespace(ns, do); err != nil && !errors.Is(err, unix.EPERM) {
			out = append(out, name)
		}
	}
	try("veth", func() error {
		return netlink.LinkAdd(&netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "one"}, PeerName: "other"})
	})
	try("VXLAN", func() error {
		return netlink.LinkAdd(&netlink.Vxlan{LinkAttrs: netlink.LinkAttrs{Name: "tunnel"}, VxlanId: 1})
	})
	try("nftables", func() error { return tryExpressions(&nftables.Conn{NetNS: int(ns.Fd())}) })
	return out
}

// tryExpressions writes a rule with each expression that tasks' networks and virtual IPs use, and
// that is a module of its own.
func tryExpressions(c *nftables.Conn) error {
	table := c.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: "try"})
	c.AddChain(&nftables.Chain{Table: table, Name: "nat", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookOutput, Priority: nftables.ChainPriorityNATDest})
	c.AddRule(&nftables.Rule{Table: table, Chain: c.AddChain(&nftables.Chain{Table: table, Name: "unused"}), Exprs: []expr.Any{
		&expr.Ct{Register: 1, Key: expr.CtKeySTATE},
		&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true},
		&expr.Numgen{Register: 1, Modulus: 2},
		&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1},
		&expr.Masq{},
		&expr.Reject{},
	}})
	return c.Flush()
}
