package fetch

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// Outside returns a fetcher for the tasks of teams. It connects neither to this machine nor to
// the addresses that inside returns, and waits while that returns nil.
func (f *Fetcher) Outside(inside func() []netip.Prefix) *Fetcher {
	return &Fetcher{conf: f.conf, cache: f.cache, inside: inside}
}

// Closed returns the addresses to which the fetcher must not connect.
func (f *Fetcher) Closed(ctx context.Context) ([]netip.Prefix, error) {
	if f.inside == nil {
		return nil, nil
	}
	all := f.inside()
	for ; all == nil; all = f.inside() {
		if !sleep.For(ctx, 50*time.Millisecond) {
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

// checkOutside returns dcos.ErrDenied if an address is among the plan's closed ones.
func (p *plan) checkOutside(all ...netip.Addr) error {
	for _, ip := range all {
		ip = ip.WithZone("").Unmap()
		if slices.ContainsFunc(p.Closed, func(closed netip.Prefix) bool { return closed.Contains(ip) }) {
			return fmt.Errorf("%w: %s is inside the cluster, and the files of teams are fetched only from outside: let the task download it", dcos.ErrDenied, ip)
		}
	}
	return nil
}

// client returns the client for a plan. The operator's proxy may have a closed address, and what
// is asked of it is judged as far as this machine can resolve it.
func (p *plan) client() *http.Client {
	refuse := func() []netip.AddrPort { return p.Refuse }
	if p.Closed == nil {
		return outbound.Client(p.Limits.Redirects, refuse)
	}
	toProxy, direct := outbound.Dialer(refuse), outbound.Dialer(refuse)
	direct.Control = func(network, address string, c syscall.RawConn) error {
		to, _ := netip.ParseAddrPort(address) // the other check refuses what is none
		return cmp.Or(p.checkOutside(to.Addr()), toProxy.Control(network, address, c))
	}
	var proxies sync.Map // their hosts
	through := func(r *http.Request) (*url.URL, error) {
		proxy, err := http.ProxyFromEnvironment(r)
		if proxy != nil {
			proxies.Store(proxy.Hostname(), true)
		}
		found, unknown := net.DefaultResolver.LookupNetIP(r.Context(), "ip", r.URL.Hostname())
		if proxy == nil { // otherwise the proxy may know it
			err = cmp.Or(err, unknown)
		}
		return proxy, cmp.Or(err, p.checkOutside(found...))
	}
	return outbound.ClientOf(func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		if _, ok := proxies.Load(host); ok {
			return toProxy.DialContext(ctx, network, address)
		}
		return direct.DialContext(ctx, network, address)
	}, through, p.Limits.Redirects)
}
