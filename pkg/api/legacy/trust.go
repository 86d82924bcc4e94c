package legacy

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// fromBrowser reports whether a browser may have made a request, for a page of any site.
// A page can leave out some of these signs, but not all: forms and scripts cannot send
// a write without Origin, and nothing changes User-Agent without asking the server first.
func fromBrowser(r *http.Request) bool {
	h := r.Header
	return len(h["Origin"])+len(h["Referer"])+len(h["Sec-Fetch-Site"]) > 0 ||
		strings.HasPrefix(r.UserAgent(), "Mozilla/") || r.URL.RawQuery != "" && r.URL.Query().Has("jsonp")
}

// proxied reports whether a proxy has passed a request on. Edges and /service/ always
// add X-Forwarded-For.
func proxied(r *http.Request) bool {
	h := r.Header
	return len(h["X-Forwarded-For"])+len(h["Forwarded"])+len(h["X-Real-Ip"])+len(h["Via"]) > 0
}

// trusted returns the user that a request without a login acts as. An app's entry comes
// before those of networks, and a smaller network before a larger one.
func (d *Server) trusted(r *http.Request, v state.View, c caller) (*dcos.User, error) {
	const advice = "send the name and password of a dcos user (Basic)"
	if !c.from.IsValid() {
		return nil, fmt.Errorf("%w: a request needs a login on this port, or if it comes through a proxy: %s", dcos.ErrUnauthenticated, advice)
	}
	entry, err := d.appOf(r.Context(), v, c)
	if err != nil {
		return nil, err
	}
	if entry == nil {
		entry = networkOf(d.c.Trust, c.from.Addr())
	}
	if entry == nil {
		return nil, fmt.Errorf("%w: a request from %s needs a login: %s, or have the operator list its network or app in the masters' mesos_trust", dcos.ErrUnauthenticated, c.from.Addr(), advice)
	}
	if name := (&url.URL{Host: r.Host}).Hostname(); !d.ownName(v, name) {
		return nil, fmt.Errorf("%w: a request without a login may not call this machine %.80q: use its IP address, or have the operator add the name to the masters' mesos_names", dcos.ErrUnauthenticated, name)
	}
	u, ok := v.User(entry.User)
	if !ok {
		return nil, fmt.Errorf("%w: mesos_trust names the user %s for this client, and there is no such user: `dcos user create` makes one", dcos.ErrUnauthenticated, entry.User)
	}
	return u, nil
}

// networkOf returns the entry of the smallest network with an address, or nil.
func networkOf(all []config.Trust, a netip.Addr) (best *config.Trust) {
	for i := range all {
		if t := &all[i]; t.Network.Contains(a) && (best == nil || t.Network.Bits() > best.Network.Bits()) {
			best = t
		}
	}
	return best
}

// ownName reports whether a host name is one that no stranger controls. With a name of
// its own that it points at this machine, a web page would count as this port's origin.
func (d *Server) ownName(v state.View, name string) bool {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	is := func(own string) bool { return strings.EqualFold(own, name) }
	if _, err := netip.ParseAddr(name); err == nil || name == "" || name == "localhost" || strings.HasSuffix(name, ".mesos") || slices.ContainsFunc(d.c.Names, is) {
		return true
	}
	for m := range v.Masters() {
		if is(m.Name) {
			return true
		}
	}
	return false
}
