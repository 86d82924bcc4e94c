package nft

import (
	"cmp"
	"errors"
	"net/netip"
	"os"
	"syscall"

	socket "github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Tuple adds one direction of a TCP connection over IPv4 to an encoder, which must be big-endian.
func Tuple(e *socket.AttributeEncoder, direction uint16, from, to netip.AddrPort) {
	e.Nested(direction, func(e *socket.AttributeEncoder) error {
		e.Nested(nl.CTA_TUPLE_IP, func(e *socket.AttributeEncoder) error {
			e.Bytes(nl.CTA_IP_V4_SRC, from.Addr().AsSlice())
			e.Bytes(nl.CTA_IP_V4_DST, to.Addr().AsSlice())
			return nil
		})
		e.Nested(nl.CTA_TUPLE_PROTO, func(e *socket.AttributeEncoder) error {
			e.Uint8(nl.CTA_PROTO_NUM, unix.IPPROTO_TCP)
			e.Uint16(nl.CTA_PROTO_SRC_PORT, from.Port())
			e.Uint16(nl.CTA_PROTO_DST_PORT, to.Port())
			return nil
		})
		return nil
	})
}

// Conntrack changes one such connection.
func Conntrack(c *socket.Conn, kind socket.HeaderType, flags socket.HeaderFlags, e *socket.AttributeEncoder) error {
	m, err := request(kind, socket.Acknowledge|flags, e)
	if err == nil {
		_, err = c.Execute(m)
	}
	return err
}

// Tracked returns the attributes of one such connection, or nil if the kernel does not track it.
func Tracked(c *socket.Conn, e *socket.AttributeEncoder) ([]byte, error) {
	m, err := request(nl.IPCTNL_MSG_CT_GET, 0, e)
	if err != nil {
		return nil, err
	}
	if _, err := c.Send(m); err != nil {
		return nil, err
	}
	// The kernel marks its only answer as a part, so the library would wait for more.
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	b, n := make([]byte, os.Getpagesize()), 0
	waited := raw.Read(func(fd uintptr) bool {
		n, err = unix.Read(int(fd), b)
		return !errors.Is(err, unix.EAGAIN)
	})
	if err = cmp.Or(waited, err); err != nil {
		return nil, err
	}
	got, err := syscall.ParseNetlinkMessage(b[:n])
	if err != nil || len(got) == 0 || got[0].Header.Type == unix.NLMSG_ERROR || len(got[0].Data) < nl.SizeofNfgenmsg {
		return nil, err
	}
	return got[0].Data[nl.SizeofNfgenmsg:], nil
}

func request(kind socket.HeaderType, flags socket.HeaderFlags, e *socket.AttributeEncoder) (socket.Message, error) {
	attributes, err := e.Encode()
	return socket.Message{
		Header: socket.Header{Type: unix.NFNL_SUBSYS_CTNETLINK<<8 | kind, Flags: socket.Request | flags},
		Data:   append([]byte{unix.AF_INET, unix.NFNETLINK_V0, 0, 0}, attributes...),
	}, err
}
