package image

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strconv"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Isolated is a store as the tasks of teams use it. Their registries cannot lead the agent to what
// those tasks do not reach, unless they are the operator's: named in the node's configuration, or
// themselves out of the tasks' reach.
type Isolated struct {
	*Store
	// Closed returns the addresses that the tasks do not reach, except for the sockets that are Open.
	Closed func(context.Context) ([]netip.Prefix, error)
	Open   func(netip.AddrPort) bool
}

// Ensure is like that of the Store.
func (w *Isolated) Ensure(ctx context.Context, task dcos.TaskID, ref string, force bool, logins *dcos.Logins, acquire func(context.Context) func()) (dcos.Unpacked, error) {
	return w.ensure(ctx, w, task, ref, force, logins, acquire)
}

// clientOf returns the client for a master's question, and the name in it.
func (w *Isolated) clientOf(q dcos.TagLookup) (taskClient, name.Reference, error) {
	var logins *dcos.Logins
	if q.Logins != "" {
		logins = &dcos.Logins{Config: []byte(q.Logins)}
	}
	isolation := w
	if !q.Isolated {
		isolation = nil
	}
	n, badName := parse(q.Image)
	as, err := w.clientFor(logins, isolation)
	return as, n, cmp.Or(badName, err)
}

// LookUp returns the digest of a tag, for a task of a team or any other.
func (w *Isolated) LookUp(ctx context.Context, q dcos.TagLookup) (string, error) {
	as, n, err := w.clientOf(q)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, LookupTimeout)
	defer cancel()
	digest, err := as.digest(ctx, n)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%s does not answer", n.Context().RegistryStr())
	}
	return digest, err
}

// withinWalls returns the request to send, or an error if a team's registry may not lead there.
//
// A name that resolves otherwise a moment later gains nothing: the server needs a certificate for it.
func (g *guard) withinWalls(r *http.Request) (*http.Request, error) {
	if g.isolation == nil || !g.foreign || g.inHouse.Load() {
		return r, nil
	}
	ranges, err := g.isolation.Closed(r.Context())
	if err != nil {
		return nil, err
	}
	closed := func(ip netip.Addr, port uint16) bool {
		ip = ip.WithZone("").Unmap()
		return slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(ip) }) && !g.isolation.Open(netip.AddrPortFrom(ip, port))
	}
	proxy, _ := http.ProxyFromEnvironment(r) // the transport reports a bad one
	if r.URL.Host == g.host {
		return r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
			at, _ := netip.ParseAddrPort(c.Conn.RemoteAddr().String()) // an invalid one is not closed
			g.inHouse.Store(proxy == nil && closed(at.Addr(), at.Port()))
		}})), nil
	}
	found, err := net.DefaultResolver.LookupNetIP(r.Context(), "ip", r.URL.Hostname())
	if err != nil && proxy == nil { // otherwise the proxy may know it
		return nil, err
	}
	port, _ := strconv.ParseUint(cmp.Or(r.URL.Port(), "443"), 10, 16) // the transport refuses a bad one
	if slices.ContainsFunc(found, func(ip netip.Addr) bool { return closed(ip, uint16(port)) }) {
		return nil, fmt.Errorf("%w: registry %s redirects to %s, which is closed to teams: if it is yours, name it in image_mirrors or image_credentials of the agent's configuration", dcos.ErrDenied, g.host, r.URL.Host)
	}
	return r, nil
}
