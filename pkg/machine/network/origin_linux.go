package network

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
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
	e.Nested(nl.CTA_TUPLE_REPLY, func(e *netlink.AttributeEncoder) error {
		e.Nested(nl.CTA_TUPLE_IP, func(e *netlink.AttributeEncoder) error {
			e.Bytes(nl.CTA_IP_V4_SRC, to.Addr().AsSlice())
			e.Bytes(nl.CTA_IP_V4_DST, from.Addr().AsSlice())
			return nil
		})
		e.Nested(nl.CTA_TUPLE_PROTO, func(e *netlink.AttributeEncoder) error {
			e.Uint8(nl.CTA_PROTO_NUM, unix.IPPROTO_TCP)
			e.Uint16(nl.CTA_PROTO_SRC_PORT, to.Port())
			e.Uint16(nl.CTA_PROTO_DST_PORT, from.Port())
			return nil
		})
		return nil
	})
	tuple, err := e.Encode()
	if err != nil {
		return netip.Addr{}, false
	}
	c, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return netip.Addr{}, false
	}
	defer c.Close()
	if c.SetDeadline(time.Now().Add(time.Second)) != nil {
		return netip.Addr{}, false
	}
	// The kernel marks its answer as a part, so only an acknowledgement ends the wait for more.
	head := []byte{unix.AF_INET, unix.NFNETLINK_V0, 0, 0}
	found, err := c.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_CTNETLINK<<8 | nl.IPCTNL_MSG_CT_GET, Flags: netlink.Request | netlink.Acknowledge},
		Data:   append(head, tuple...),
	})
	if err != nil || len(found) == 0 || len(found[0].Data) < len(head) {
		return netip.Addr{}, false
	}
	return netip.AddrFromSlice(attribute(found[0].Data[len(head):], nl.CTA_TUPLE_ORIG, nl.CTA_TUPLE_IP, nl.CTA_IP_V4_SRC))
}

// attribute returns the value at a path of nested attributes, or nil.
func attribute(b []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return b
	}
	first, rest := path[0], path[1:]
	d, err := netlink.NewAttributeDecoder(b)
	for err == nil && d.Next() {
		if d.Type() == first {
			return attribute(d.Bytes(), rest...)
		}
	}
	return nil
}
