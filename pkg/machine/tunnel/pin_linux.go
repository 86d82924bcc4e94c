package tunnel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	socket "github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/machine/nft"
)

// From linux/netfilter/nfnetlink_conntrack.h and its neighbours.
const (
	ctaNATSource, ctaNATDestination  = 6, 13
	ctaNATAddr, ctaNATProto, ctaPort = 1, 3, 1
	ctaTCPOriginal, ctaTCPReply      = 4, 5
	answeredAssuredConfirmed         = 0b1110
	liberal                          = 8 // accepts any sequence number
)

// pin keeps the open connections of tasks to some machines alive when they move into tunnels. The kernel
// forgets a masqueraded connection whose interface changes, so each is replaced by one with a fixed
// translation. Its packets are dropped for that moment, since they would be answered with a reset.
func pin(own netip.Addr, machines []netip.Addr) error {
	flows, err := nft.Dump(func() ([]*netlink.ConntrackFlow, error) {
		return netlink.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET)
	})
	if err != nil {
		return fmt.Errorf("list connections: %w", err)
	}
	flows = slices.DeleteFunc(flows, func(f *netlink.ConntrackFlow) bool {
		tcp, ok := f.ProtoInfo.(*netlink.ProtoInfoTCP)
		return !ok || tcp.State >= nl.TCP_CONNTRACK_LAST_ACK || f.Zone != 0 ||
			addrOf(f.Forward.SrcIP) == own || addrOf(f.Reverse.DstIP) != own || !slices.Contains(machines, addrOf(f.Reverse.SrcIP))
	})
	c, err := socket.Dial(unix.NETLINK_NETFILTER, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	_, held := setsOf(tableOf(own))
	for some := range slices.Chunk(flows, nft.Batch/2) {
		var ports []nftables.SetElement
		for _, f := range some {
			for _, p := range []uint16{f.Forward.SrcPort, f.Reverse.DstPort} {
				ports = append(ports, nftables.SetElement{Key: nft.PortBytes(p)[:2], Timeout: time.Second}) // in case this process dies
			}
		}
		err := transact(func(c *nftables.Conn) error { return c.SetAddElements(held, ports) })
		for i := 0; i < len(some) && err == nil; i++ {
			err = replace(c, some[i])
		}
		if err := errors.Join(err, transact(func(c *nftables.Conn) error { c.FlushSet(held); return nil })); err != nil {
			return err
		}
	}
	return nil
}

func replace(c *socket.Conn, f *netlink.ConntrackFlow) error {
	at := func(ip []byte, port uint16) netip.AddrPort { return netip.AddrPortFrom(addrOf(ip), port) }
	from, to := at(f.Forward.SrcIP, f.Forward.SrcPort), at(f.Forward.DstIP, f.Forward.DstPort)
	e := socket.NewAttributeEncoder()
	e.ByteOrder = binary.BigEndian
	nft.Tuple(e, nl.CTA_TUPLE_ORIG, from, to)
	if err := nft.Conntrack(c, nl.IPCTNL_MSG_CT_DELETE, 0, e); nft.Absent(err) {
		return nil
	}
	nft.Tuple(e, nl.CTA_TUPLE_REPLY, to, from)
	e.Uint32(nl.CTA_STATUS, answeredAssuredConfirmed)
	e.Uint32(nl.CTA_TIMEOUT, f.TimeOut)
	e.Uint32(nl.CTA_MARK, f.Mark)
	for kind, outside := range map[uint16]netip.AddrPort{ctaNATSource: at(f.Reverse.DstIP, f.Reverse.DstPort), ctaNATDestination: at(f.Reverse.SrcIP, f.Reverse.SrcPort)} {
		e.Nested(kind, func(e *socket.AttributeEncoder) error {
			e.Bytes(ctaNATAddr, outside.Addr().AsSlice())
			e.Nested(ctaNATProto, func(e *socket.AttributeEncoder) error { e.Uint16(ctaPort, outside.Port()); return nil })
			return nil
		})
	}
	e.Nested(nl.CTA_PROTOINFO, func(e *socket.AttributeEncoder) error {
		e.Nested(nl.CTA_PROTOINFO_TCP, func(e *socket.AttributeEncoder) error {
			e.Uint8(nl.CTA_PROTOINFO_TCP_STATE, nl.TCP_CONNTRACK_ESTABLISHED)
			e.Bytes(ctaTCPOriginal, []byte{liberal, liberal})
			e.Bytes(ctaTCPReply, []byte{liberal, liberal})
			return nil
		})
		return nil
	})
	if err := nft.Conntrack(c, nl.IPCTNL_MSG_CT_NEW, socket.Create|socket.Excl, e); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("connection from %s to %s: %w", from, to, err)
	}
	return nil
}
