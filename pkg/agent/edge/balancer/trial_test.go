package balancer

import (
	"net/http"
	"testing"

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
