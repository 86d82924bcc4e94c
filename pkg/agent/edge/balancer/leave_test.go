package balancer

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAnEdgeThatEndsHasMorePatienceWithRequestsThanWithTunnels(t *testing.T) {
	r := newRig(t)
	slow := app("/a", dcos.Route{Host: "slow.test", TimeoutSeconds: 120}, task(t, "slow", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	chat := app("/b", web, rawTask(t, "chat", switching))
	slow.App.Grace, chat.App.Grace = 90*time.Second, 45*time.Second
	r.serve(slow, chat)
	if _, err := dial(t, r.plain, upgrading+"\r\n").Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	c := dial(t, r.plain, "GET / HTTP/1.1\r\nHost: slow.test\r\n\r\n")
	eventually(t, "the request is slow", func() bool { return r.slow.Load() == 1 })
	r.SetLeaving(true)
	r.serve()
	if st := r.Status(); len(st.Busy) != 2 || !slices.Equal(st.Tunnels, []dcos.TaskID{"chat"}) || !r.Unfinished() || r.Patience() != 210*time.Second {
		t.Errorf("%+v, with a patience of %v", st, r.Patience())
	}
	c.Close()
	eventually(t, "only the tunnel counts", func() bool { return !r.Unfinished() && r.Patience() == 45*time.Second })
}

func TestOnlyAnEventSourceCountsAsATunnel(t *testing.T) {
	for ask, want := range map[[2]string]int{{"GET", "text/event-stream"}: 1, {"GET", "*/*"}: 0, {"POST", "text/event-stream"}: 0} {
		r := newRig(t)
		r.serve(app("/a", web, task(t, "events", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		})))
		c := dial(t, r.plain, ask[0]+" / HTTP/1.1\r\nAccept: "+ask[1]+"\r\nHost: web.test\r\n\r\n")
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		if r.serve(); len(r.Status().Tunnels) != want {
			t.Errorf("%s: %+v", ask, r.Status())
		}
		c.Close()
	}
}
