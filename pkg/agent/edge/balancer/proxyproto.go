package balancer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// The PROXY protocol lets a proxy name its client at the start of a connection.
const (
	proxyV1       = "PROXY "
	proxyV2       = "\r\n\r\n\x00\r\nQUIT\n"
	maxProxyV1    = 107
	maxProxyV2    = 4 << 10
	proxyV2Prefix = len(proxyV2) + 4
)

var (
	errNoProxyHeader  = errors.New("no PROXY header")
	errBadProxyHeader = errors.New("malformed PROXY header")
)

// proxyHeader holds the ends of the client's connection. They are invalid if the proxy speaks
// for itself.
type proxyHeader struct{ from, to netip.AddrPort }

// readProxy reads a header, and returns the bytes that it has read beyond. With
// errNoProxyHeader, those are all.
func readProxy(r io.Reader) (h proxyHeader, rest []byte, err error) {
	for b := []byte(nil); ; {
		b = slices.Grow(b, 256)
		got, readErr := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+got]
		h, n, err := parseProxy(b)
		if n > 0 || err != nil {
			return h, b[n:], err
		}
		if readErr != nil {
			return h, nil, readErr
		}
	}
}

// parseProxy returns the header at the start of b and its length, which is 0 while b is too short.
func parseProxy(b []byte) (h proxyHeader, n int, err error) {
	begins := func(sign string) bool { return strings.HasPrefix(sign, string(b[:min(len(b), len(sign))])) }
	switch {
	case begins(proxyV1):
		line, _, whole := bytes.Cut(b[:min(len(b), maxProxyV1)], []byte("\r\n"))
		if !whole && len(b) < maxProxyV1 {
			return h, 0, nil
		}
		if h, ok := parseProxyV1(string(line)); ok && whole {
			return h, len(line) + 2, nil
		}
	case !begins(proxyV2):
		return h, 0, errNoProxyHeader
	case len(b) < proxyV2Prefix:
		return h, 0, nil
	default:
		if n = proxyV2Prefix + int(binary.BigEndian.Uint16(b[proxyV2Prefix-2:])); n > maxProxyV2 {
			break
		}
		if len(b) < n {
			return h, 0, nil
		}
		if h, ok := parseProxyV2(b[len(proxyV2)], b[len(proxyV2)+1], b[proxyV2Prefix:n]); ok {
			return h, n, nil
		}
	}
	return h, 0, errBadProxyHeader
}

func parseProxyV1(line string) (h proxyHeader, ok bool) {
	f := strings.Split(line, " ")
	if len(f) >= 2 && f[1] == "UNKNOWN" {
		return h, true
	}
	if len(f) != 6 || f[1] != "TCP4" && f[1] != "TCP6" {
		return h, false
	}
	for i, end := range []*netip.AddrPort{&h.from, &h.to} {
		addr, err := netip.ParseAddr(f[2+i])
		port, portErr := strconv.ParseUint(f[4+i], 10, 16)
		if err != nil || portErr != nil || addr.Is4() != (f[1] == "TCP4") || addr.Zone() != "" {
			return h, false
		}
		*end = netip.AddrPortFrom(addr.Unmap(), uint16(port))
	}
	return h, true
}

func parseProxyV2(command, family byte, b []byte) (h proxyHeader, ok bool) {
	var size int
	switch {
	case command == 0x20 || command == 0x21 && family == 0:
		return h, true
	case command == 0x21 && family == 0x11:
		size = 4
	case command == 0x21 && family == 0x21:
		size = 16
	}
	if size == 0 || len(b) < 2*size+4 {
		return h, false
	}
	for i, end := range []*netip.AddrPort{&h.from, &h.to} {
		addr, _ := netip.AddrFromSlice(b[i*size:][:size])
		*end = netip.AddrPortFrom(addr.Unmap(), binary.BigEndian.Uint16(b[2*size+2*i:]))
	}
	return h, true
}

// encode returns the header in a version of the protocol, or nil for version 0.
func (h proxyHeader) encode(version uint8) []byte {
	from, to := h.from.Addr(), h.to.Addr()
	name, family := "TCP4", byte(0x11)
	if !from.Is4() || !to.Is4() {
		name, family, from, to = "TCP6", 0x21, netip.AddrFrom16(from.As16()), netip.AddrFrom16(to.As16())
	}
	switch version {
	case 0:
		return nil
	case 1:
		return fmt.Appendf(nil, "%s%s %s %s %d %d\r\n", proxyV1, name, from, to, h.from.Port(), h.to.Port())
	}
	b := append([]byte(proxyV2), 0x21, family, 0, byte(from.BitLen()/4+4))
	b = append(append(b, from.AsSlice()...), to.AsSlice()...)
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, h.from.Port()), h.to.Port())
}
