package balancer

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

func TestRoutesOnThePortsOfTheGroupGetTheHostsWithoutRoutes(t *testing.T) {
	r := newRig(t)
	own := httptest.NewTLSServer(http.HandlerFunc(echo))
	t.Cleanup(own.Close)
	rest := dcos.Route{Listen: r.plain.Port(), Protocol: dcos.RouteTCP}
	secure := app("/secure", dcos.Route{Listen: r.secure.Port(), Protocol: dcos.RouteTCP},
		table.Backend{Task: "secure", Addr: netip.MustParseAddrPort(own.Listener.Addr().String())})
	site := app("/web", dcos.Route{Host: "web.test", Path: "/a"}, task(t, "web", echo))
	r.serve(site, app("/rest", rest, task(t, "rest", echo)), secure)
	for _, tt := range []struct{ host, path, task string }{{"web.test", "/a", "web"}, {"other.test", "/a", "rest"}, {"web.test", "/b", ""}} {
		if got := r.get(tt.host, tt.path); got.Header.Get("Task") != tt.task {
			t.Errorf("%s%s: %s from %q, want it from %q", tt.host, tt.path, got, got.Header.Get("Task"), tt.task)
		}
	}
	reachesOwn := func(host string) bool {
		c := tls.Client(dial(t, r.secure, ""), &tls.Config{ServerName: host, InsecureSkipVerify: true})
		defer c.Close()
		return c.Handshake() == nil && c.ConnectionState().PeerCertificates[0].Equal(own.Certificate())
	}
	if !reachesOwn("other.test") || !reachesOwn("") || reachesOwn("web.test") {
		t.Error("exactly the hosts without routes must reach the task's own certificate")
	}
	rest.Allow = []string{"192.0.2.0/24"}
	r.serve(app("/rest", rest, task(t, "rest", echo)), secure)
	if got := r.get("other.test", "/"); got.StatusCode != http.StatusForbidden || !reachesOwn("web.test") {
		t.Errorf("a client that is not allowed has got %s, or TLS has not passed", got)
	}
}
