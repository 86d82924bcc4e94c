package fetch

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Outside returns a fetcher for the tasks of teams. It connects neither to this machine nor to
// the addresses that inside returns, and waits while that returns nil.
func (f *Fetcher) Outside(inside func() []netip.Prefix) *Fetcher {
	return &Fetcher{conf: f.conf, cache: f.cache, inside: inside}
}

// closed returns the addresses to which the fetcher must not connect.
func (f *Fetcher) closed(ctx context.Context) ([]netip.Prefix, error) {
	if f.inside == nil {
		return nil, nil
	}
	all := f.inside()
	for ; all == nil; all = f.inside() {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return nil, fmt.Errorf("fetch: wait for the addresses of the cluster: %w", context.Cause(ctx))
		}
	}
	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("fetch: list this machine's addresses: %w", err)
	}
	for _, a := range own {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, netip.PrefixFrom(p.Addr(), p.Addr().BitLen()))
		}
	}
	return append(all, netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("::/127")), nil
}

// avoiding makes a Dialer refuse some more addresses.
func avoiding(d *net.Dialer, closed []netip.Prefix) *net.Dialer {
	others := d.Control
	d.Control = func(network, address string, c syscall.RawConn) error {
		to, _ := netip.ParseAddrPort(address) // others refuses what is none
		ip := to.Addr().WithZone("").Unmap()
		if slices.ContainsFunc(closed, func(p netip.Prefix) bool { return p.Contains(ip) }) {
			return fmt.Errorf("%w: %s is inside the cluster, and the files of teams are fetched only from outside: let the task download it", dcos.ErrDenied, ip)
		}
		return others(network, address, c)
	}
	return d
}
