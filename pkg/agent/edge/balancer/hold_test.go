package balancer

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// sleeper returns an app that requests wake.
func sleeper(route dcos.Route, backends ...table.Backend) *table.Item {
	it := app("/web", route, backends...)
	it.App.Scaled, it.App.Wakes = true, true
	return it
}

// demands waits for a number of open and waiting requests, and returns how many have arrived.
func (r *rig) demands(open, waiting uint64) (arrived uint64) {
	r.t.Helper()
	eventually(r.t, "the demand is as expected", func() bool {
		var now table.Demand
		for _, now = range r.Status().Demand {
			arrived += now.Arrived
		}
		return now.Open == open && now.Waiting == waiting
	})
	return arrived
}

// post posts in the background, and yields the answer's text or the error's.
func post(ctx context.Context, c *http.Client, body string) <-chan string {
	out := make(chan string, 1)
	go func() {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://web.test/", strings.NewReader(body))
		res, err := c.Do(req)
		if err != nil {
			out <- err.Error()
			return
		}
		defer res.Body.Close()
		text, _ := io.ReadAll(res.Body)
		out <- string(text)
	}()
	return out
}

func TestRequestsWaitUntilASleepingAppHasAnInstance(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(sleeper(web))
	answers := map[string]<-chan string{}
	for i, body := range []string{"one", "two", strings.Repeat("3", 4*smallBody), strings.Repeat("4", 4*smallBody)} {
		answers[body] = post(t.Context(), r.client(i%2 == 0), body)
	}
	<-r.Waiting()
	if arrived := r.demands(4, 4); arrived != 4 {
		t.Errorf("%d requests have arrived, want 4", arrived)
	}
	r.serve(sleeper(web)) // another table without an instance
	r.serve(sleeper(web, task(t, "a", echo)))
	for body, answer := range answers {
		if got := <-answer; got != "POST web.test/ "+body {
			t.Errorf("%.10s got %.200s", body, got)
		}
	}
	if arrived := r.demands(0, 0); arrived != 0 {
		t.Errorf("%d requests were counted twice", arrived)
	}
}

func TestAConnectionWakesAnAppAndCountsWhileItIsOpen(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	route := dcos.Route{Protocol: dcos.RouteTCP, Listen: r.own.Port()}
	r.serve(sleeper(route))
	c := dial(t, r.own, "ping")
	r.demands(1, 1)
	r.serve(sleeper(route, rawTask(t, "a", func(c *net.TCPConn) { _, _ = io.Copy(c, c) })))
	got := make([]byte, 4)
	if _, err := io.ReadFull(c, got); err != nil || string(got) != "ping" {
		t.Fatalf("got %q, %v", got, err)
	}
	r.demands(1, 0)
	c.Close()
	r.demands(0, 0)
}

func TestAWaitEndsWithTheClientTheTimeoutOrTheApp(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(sleeper(web))
	ctx, leave := context.WithCancel(t.Context())
	post(ctx, r.client(false), "x")
	r.demands(1, 1)
	leave()
	r.demands(0, 0)

	for what, next := range map[string][]*table.Item{"suspended": {app("/web", web)}, "deleted": nil} {
		r.serve(sleeper(web))
		answer := post(t.Context(), r.client(false), "x")
		r.demands(1, 1)
		r.serve(next...)
		if got := <-answer; !strings.Contains(got, "no instance of its app is ready") {
			t.Errorf("once the app is %s: %s", what, got)
		}
	}

	r.serve(sleeper(dcos.Route{Host: web.Host, TimeoutSeconds: 1}))
	if a := r.get(web.Host, "/"); a.StatusCode != http.StatusServiceUnavailable || !strings.Contains(a.text, "no instance became ready within 1s") {
		t.Error(a)
	}
}

func TestRequestsThatTheEdgeRefusesWakeNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(sleeper(dcos.Route{Host: web.Host, Allow: []string{"192.0.2.1"}}))
	if a := r.get(web.Host, "/"); a.StatusCode != http.StatusForbidden {
		t.Error(a)
	}
	if st := r.Status(); len(st.Demand) > 0 || st.Over <= 0 {
		t.Errorf("the status is %+v", st)
	}
}

func TestOnlySoManyRequestsWaitButEachAppCanBeWoken(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.serve(sleeper(web))
	r.backlog.held.Add(maxHeld) // for other apps
	first := post(t.Context(), r.client(false), "x")
	r.demands(1, 1)
	crowded := func() {
		t.Helper()
		if a := r.get(web.Host, "/"); a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") == "" {
			t.Error(a)
		}
	}
	crowded()
	r.backlog.held.Add(-maxHeld)
	r.backlog.demands["/web"].waiting.Add(maxHeldOfApp - 1)
	crowded()
	r.serve(sleeper(web, task(t, "a", echo)))
	if got := <-first; got != "POST web.test/ x" {
		t.Error(got)
	}
}
