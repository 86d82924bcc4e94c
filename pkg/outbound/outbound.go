// Package outbound connects to addresses that users have chosen, such as those of
// downloads and webhooks. It keeps such connections from the cluster's own ports and
// from the metadata services of clouds. It does not read what the servers answer.
package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/outbound/proxy"
	"github.com/dcos-go/dcos/pkg/outbound/trust"
)

// ErrRedirect is wrapped by errors about redirects that are not followed.
var ErrRedirect = errors.New("redirects")

// Client returns an HTTP client for addresses that users have chosen. It connects to
// no metadata service of a cloud, no link-local address, and none of the addresses
// that refuse returns. It follows up to so many redirects, and none from https to
// http.
func Client(redirects int, refuse func() []netip.AddrPort) *http.Client {
	return ClientOf(Dialer(refuse).DialContext, http.ProxyFromEnvironment, redirects)
}

// ClientOf is Client with another dialer and choice of proxies.
func ClientOf(dial func(context.Context, string, string) (net.Conn, error), through func(*http.Request) (*url.URL, error), redirects int) *http.Client {
	return &http.Client{
		Transport: trust.Current(&http.Transport{
			Proxy: through, OnProxyConnectResponse: proxy.Check, DialContext: dial, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: 15 * time.Second, ResponseHeaderTimeout: time.Minute, DisableCompression: true,
			MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: time.Minute,
		}),
		CheckRedirect: func(r *http.Request, via []*http.Request) error {
			switch {
			case len(via) > redirects:
				return fmt.Errorf("%w: more than %d %w", dcos.ErrExhausted, redirects, ErrRedirect)
			case r.URL.Scheme != "https" && r.URL.Scheme != "http":
				return fmt.Errorf("%w: %w to an address with scheme %q", dcos.ErrDenied, ErrRedirect, r.URL.Scheme)
			case via[0].URL.Scheme == "https" && r.URL.Scheme != "https":
				return fmt.Errorf("%w: %w from https to http", dcos.ErrDenied, ErrRedirect)
			}
			r.Header.Del("Referer") // it contains the previous URL
			return nil
		},
	}
}

// Dialer returns the dialer of Client. What it refuses fails with dcos.ErrDenied.
func Dialer(refuse func() []netip.AddrPort) *net.Dialer {
	control := func(_, address string, _ syscall.RawConn) error { return checkAddress(address, refuse()) }
	return &net.Dialer{Timeout: 15 * time.Second, KeepAlive: 15 * time.Second, Control: control}
}

// checkAddress checks the address of a connection after name resolution. It refuses
// the metadata services of clouds, link-local addresses, and the given ports of
// masters and agents.
func checkAddress(address string, refuse []netip.AddrPort) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	ip := to.Addr().Unmap()
	if dcos.IsCloudService(ip) || ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		return fmt.Errorf("%w: %s is a link-local or multicast address or a cloud's metadata service", dcos.ErrDenied, ip)
	}
	for _, r := range refuse {
		same := r.Addr().Unmap() == ip || r.Addr().IsLoopback() && (ip.IsLoopback() || ip.IsUnspecified())
		if same && r.Port() == to.Port() {
			return fmt.Errorf("%w: %s is a port of the cluster itself", dcos.ErrDenied, to)
		}
	}
	return nil
}
