package network

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/machine/nft"
)

// Origin returns the address at which a TCP connection began, before this machine
// translated it. from and to are what the connection's other end sees. It reports false
// if the kernel does not track such a connection.
func Origin(from, to netip.AddrPort) (netip.Addr, bool) {
	if !from.Addr().Is4() || !to.Addr().Is4() {
		return netip.Addr{}, false
	}
	// The library can only list all connections, and there may be a million.
	e := netlink.NewAttributeEncoder()
	e.ByteOrder = binary.BigEndian
	nft.Tuple(e, nl.CTA_TUPLE_REPLY, to, from)
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return netip.Addr{}, false
	}
	defer c.Close()
	if c.SetDeadline(time.Now().Add(time.Second)) != nil {
		return netip.Addr{}, false
	}
	found, _ := nft.Tracked(c, e) // nothing, after an error
	return netip.AddrFromSlice(attribute(found, nl.CTA_TUPLE_ORIG, nl.CTA_TUPLE_IP, nl.CTA_IP_V4_SRC))
}

// attribute returns the value at a path of nested attributes, or nil.
func attribute(b []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return b
	}
	first, rest := path[0], path[1:] //nolint:gosec // it is not empty
	d, err := netlink.NewAttributeDecoder(b)
	for err == nil && d.Next() {
		if d.Type() == first {
			return attribute(d.Bytes(), rest...)
		}
	}
	return nil
}
