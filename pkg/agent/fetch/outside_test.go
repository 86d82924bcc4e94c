package fetch

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestTeamFetchesThroughAProxyOnlyFromOutside(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/back" {
			http.Redirect(w, r, "http://"+r.URL.RawQuery+"/x", http.StatusFound)
		}
	}))
	defer proxy.Close()
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("NO_PROXY", "")
	t.Setenv("no_proxy", "")
	free := fetcher(t, Config{Limits: Limits{Tries: 1}})
	isolated := free.Outside(func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("203.0.113.1/32")} })
	for uri, want := range map[string]error{
		"http://203.0.113.2/x": nil,
		"http://203.0.113.1/x": dcos.ErrDenied,
		"http://203.0.113.2/back?" + proxy.Listener.Addr().String(): dcos.ErrDenied,
	} {
		all := []dcos.Artifact{{URI: uri, Cache: true}}
		if err := free.Fetch(t.Context(), sandbox(t), all); err != nil {
			t.Errorf("%s without walls: %v", uri, err)
		}
		if err := isolated.Fetch(t.Context(), sandbox(t), all); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", uri, err, want)
		}
	}
}
