package image

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/netip"
	"strings"
	"testing"
)

// connTo only has an address.
type connTo struct {
	net.Conn
	at string
}

func (c connTo) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.at)) }

func TestTeamRegistryLeadsOnlyToWhatTheTeamReaches(t *testing.T) {
	const outside, edge, inside = "198.51.100.1:443", "192.0.2.1:443", "192.0.2.1:9000"
	for name, row := range map[string]struct {
		at, to                string
		named, noTeam, denied bool
	}{
		"into the cluster":    {at: outside, to: inside, denied: true},
		"from behind a route": {at: edge, to: inside, denied: true},
		"to the outside":      {at: outside, to: outside},
		"to a route":          {at: outside, to: edge},
		"an in-house one":     {at: "192.0.2.2:443", to: inside},
		"a named one":         {at: outside, to: inside, named: true},
		"not for a team":      {at: outside, to: inside, noTeam: true},
	} {
		reached := false
		c := Config{Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
			if trace := httptrace.ContextClientTrace(r.Context()); trace != nil {
				trace.GotConn(httptrace.GotConnInfo{Conn: connTo{at: row.at}})
			}
			w := httptest.NewRecorder()
			if r.URL.Host == row.to {
				reached = true
				http.NotFound(w, r)
			} else if r.URL.Path != "/v2/" {
				http.Redirect(w, r, "https://"+row.to+"/blob", http.StatusFound)
			}
			return w.Result(), nil
		})}
		if row.named {
			c.Credentials = func(string) (Login, error) { return Login{User: "node"}, nil }
		}
		w := &Isolated{
			Store: newStore(t, c), Open: func(at netip.AddrPort) bool { return at.String() == edge },
			Closed: func(context.Context) ([]netip.Prefix, error) {
				return []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}, nil
			},
		}
		ensure := w.Ensure
		if row.noTeam {
			ensure = w.Store.Ensure
		}
		_, err := ensure(t.Context(), "", "registry.example/a/b:1", false, nil, noWait)
		if err == nil || reached == row.denied || strings.Contains(err.Error(), "closed to teams") != row.denied {
			t.Errorf("%s: reached: %t; %v", name, reached, err)
		}
	}
}
