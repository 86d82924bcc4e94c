package image

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func remoteOf(t *testing.T, h http.HandlerFunc) blob.Remote {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", s.Listener.Addr().String())
	}
}

func TestALayerComesFromItsRegistryUnlessAnotherAgentGivesTheRightOne(t *testing.T) {
	t.Parallel()
	registry, image := newServer(t), simple(t, "right")
	registry.push("library/web:1", image)
	layers, _ := image.Layers()
	digest, _ := layers[0].Digest()
	other, _ := simple(t, "wrong").Layers()
	wrong := compressed(t, other[0])

	pull := func(from blob.Source, agent blob.Remote) (s *Store, asked bool) {
		var downloads atomic.Int32
		s = newStore(t, Config{
			Mirrors: []string{registry.URL}, Agent: func(dcos.NodeID, string) blob.Remote { return agent },
			Leader: remoteOf(t, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(from) }),
			Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != registry.host() {
					return nil, net.ErrClosed
				} else if strings.HasSuffix(r.URL.Path, digest.Hex) {
					downloads.Add(1)
				}
				return registry.Client().Transport.RoundTrip(r)
			}),
		})
		if _, err := s.Ensure(t.Context(), "", "web:1", false, nil, noWait); err != nil {
			t.Fatal(err)
		}
		return s, downloads.Load() > 0
	}
	first, _ := pull(blob.Source{}, nil)
	for name, c := range map[string]struct {
		agent  blob.Remote
		ticket string
	}{
		"is sound":             {remoteOf(t, first.ServeLayer), ""},
		"wants another ticket": {remoteOf(t, first.ServeLayer), "guessed"},
		"lies":                 {remoteOf(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(wrong) }), ""},
		"is down":              {func(context.Context) (net.Conn, error) { return nil, net.ErrClosed }, ""},
	} {
		if _, asked := pull(blob.Source{Node: "a", Ticket: cmp.Or(c.ticket, first.ticket(digest.String()))}, c.agent); asked == (name == "is sound") {
			t.Errorf("the agent %s, and the registry was asked: %t", name, asked)
		}
	}
}
