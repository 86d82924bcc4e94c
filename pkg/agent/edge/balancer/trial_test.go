package balancer

import (
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// onTrial serves an old task that works, and a canary that is always asked first.
func (r *rig) onTrial(h http.HandlerFunc) {
	bird := task(r.t, "new", h)
	bird.Canary = true
	it := app("/a", web, task(r.t, "old", echo), bird)
	it.App.Trial = &table.Trial{Share: 100}
	r.serve(it)
}

func TestACanaryIsBlamedForARequestThatAnotherTaskHasSaved(t *testing.T) {
	r := newRig(t)
	r.onTrial(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	if a := r.get("web.test", "/"); a.Header.Get("Task") != "old" {
		t.Fatal(a)
	}
	if use := r.counted(2); use[canary].Errors != 1 || use[stable].Errors != 0 {
		t.Errorf("counted %+v", use)
	}
}

func TestACanaryIsBlamedForARequestThatItsClientHasGivenUp(t *testing.T) {
	r, arrived := newRig(t), make(chan bool)
	r.onTrial(func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	})
	c := dial(t, r.plain, "GET / HTTP/1.1\r\nHost: web.test\r\n\r\n")
	<-arrived
	c.Close()
	if use := r.counted(1); use[canary].Errors != 1 {
		t.Errorf("counted %+v", use)
	}
}

func TestTheEdgesOwnAnswersAreCountedApartFromTheAppsRefusals(t *testing.T) {
	r := newRig(t)
	r.serve(app("/a", web, task(t, "one", http.NotFound)), app("/b", dcos.Route{Host: "empty.test"}),
		app("/c", dcos.Route{Host: "closed.test", Allow: []string{"192.0.2.0/24"}}),
		app("/d", dcos.Route{Host: "call.test", Protocol: dcos.RouteHTTP2}, task(t, "two", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Grpc-Status", "5") })))
	for host, want := range map[string][3]uint64{"web.test": {0, 0, 1}, "call.test": {0, 0, 1}, "empty.test": {1, 1, 0}, "closed.test": {1, 0, 0}} {
		r.get(host, "/")
		if u := r.counted(1)[stable]; [3]uint64{u.Own, u.OwnErrors, u.Refused} != want {
			t.Errorf("%s: counted %+v", host, u)
		}
	}
	r.serve(app("/a", web, rawTask(t, "silent", func(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c) })))
	r.raw("PUT / HTTP/1.1\r\nHost: web.test\r\nTransfer-Encoding: chunked\r\n\r\nno chunk\r\n")
	if u := r.counted(1)[stable]; u.Own != 1 {
		t.Errorf("a malformed upload: counted %+v", u)
	}
}
