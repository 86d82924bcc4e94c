package resolver

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

func TestTheNameOfAPrimaryFollowsItWithoutAMaster(t *testing.T) {
	t.Parallel()
	var primary, standby atomic.Int32
	var hosts []string
	for i := int32(1); i <= 3; i++ {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", fmt.Sprintf("127.0.0.%d:0", i))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		if hosts = append(hosts, l.Addr().String()); i == 1 {
			continue // it hangs
		}
		instance := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if map[string]int32{"/primary": primary.Load(), "/standby": standby.Load()}[r.URL.Path] != i {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		instance.Listener.Close()
		instance.Listener = l
		instance.Start()
		t.Cleanup(instance.Close)
	}
	s := newServer(openFile(t, "answers", ""), &upstreams{})
	s.cache.restore(time.Now(), []wire.Answer{answer("primary.db.dcos", hosts...), answer("standby.db.dcos", hosts...)})
	for i, want := range map[int32]string{1: "SERVFAIL", 2: "NOERROR; A 127.0.0.2", 3: "NOERROR; A 127.0.0.3"} {
		primary.Store(i)
		if got := short(s.answer(query("primary.db.dcos.", dns.TypeA), anybody, false)); got != want {
			t.Errorf("with the primary %d: %s, want %s", i, got, want)
		}
	}
	primary.Store(2)
	for i, want := range map[int32]string{1: "NOERROR; A 127.0.0.2", 3: "NOERROR; A 127.0.0.3"} {
		standby.Store(i)
		if got := short(s.answer(query("standby.db.dcos.", dns.TypeA), anybody, false)); got != want {
			t.Errorf("with the standby %d: %s, want %s", i, got, want)
		}
	}
}
