//go:build root

package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
)

func TestTheOriginOfATranslatedConnectionIsFound(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	shell(t, s.node(4).ns, `ip link set lo up; nft 'add table ip t; add chain ip t c { type nat hook postrouting priority 100; }; add rule ip t c snat to 127.0.0.9'`)
	s.in(4, func() error {
		l, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer l.Close()
		near, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 5)}}).Dial("tcp4", l.Addr().String())
		if err != nil {
			return err
		}
		defer near.Close()
		far, err := l.Accept()
		if err != nil {
			return err
		}
		defer far.Close()
		from, to := netip.MustParseAddrPort(far.RemoteAddr().String()), netip.MustParseAddrPort(l.Addr().String())
		if got, _ := Origin(from, to); got.String() != "127.0.0.5" || from.Addr().String() != "127.0.0.9" {
			return fmt.Errorf("the connection from %s began at %s, want 127.0.0.9 and 127.0.0.5", from, got)
		}
		if _, ok := Origin(to, to); ok {
			return errors.New("a connection that does not exist has an origin")
		}
		return nil
	})
}
