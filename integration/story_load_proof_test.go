//go:build proof

package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// visit is one request, which was sent once.
type visit struct {
	item         string
	to           *hosts.Host
	began, ended time.Time
	edgeError    string // the header Dcos-Edge-Error
	err          error
}

func (v visit) String() string {
	return fmt.Sprintf("%s to %s at %s, after %v: %v", v.item, v.to.Name(), v.began.Format("15:04:05.000"), v.ended.Sub(v.began), v.err)
}

// visitors post numbered items to a URL, and remember every outcome.
type visitors struct {
	url    string
	status int // of a success
	roots  *x509.CertPool

	items  atomic.Int64
	mu     sync.Mutex
	visits []visit // guarded by mu
}

// come starts a client that sends about three requests a second to a port of a host. The
// returned function waits for the request under way, and ends the client.
func (l *visitors) come(t *testing.T, to *hosts.Host, port int) (leave func()) {
	web := &http.Client{Timeout: patient(time.Minute), Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: l.roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, net.JoinHostPort(to.IP(), fmt.Sprint(port)))
		},
	}}
	return meanwhile(t, func(ctx context.Context) {
		defer web.CloseIdleConnections()
		for pause(ctx, 300*time.Millisecond) == nil {
			v := visit{item: fmt.Sprint("item-", l.items.Add(1)), to: to, began: time.Now()}
			v.edgeError, v.err = l.post(context.WithoutCancel(ctx), web, v.item)
			v.ended = time.Now()
			l.mu.Lock()
			l.visits = append(l.visits, v)
			l.mu.Unlock()
		}
	})
}

// meanwhile runs work until the test ends or stop is called, and then waits for it.
func meanwhile(t *testing.T, work func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { work(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func (l *visitors) post(ctx context.Context, web *http.Client, item string) (edgeError string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, l.url+"?item="+item, http.NoBody)
	if err != nil {
		return "", err
	}
	res, err := web.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != l.status {
		err = fmt.Errorf("status %d: %.200q", res.StatusCode, body)
	}
	return res.Header.Get("Dcos-Edge-Error"), err
}

// outcomes returns the requests so far.
func (l *visitors) outcomes() (served, failed []visit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range l.visits {
		if v.err == nil {
			served = append(served, v)
		} else {
			failed = append(failed, v)
		}
	}
	return served, failed
}

// areServed waits until each host has answered ten new requests.
func (l *visitors) areServed(t *testing.T, by ...*hosts.Host) {
	t.Helper()
	since := time.Now()
	for _, h := range by {
		eventually(t, 2*time.Minute, h.Name()+" serves "+l.url, func() error {
			served, failed := l.outcomes()
			if n := len(slices.DeleteFunc(served, func(v visit) bool { return v.to != h || v.began.Before(since) })); n < 10 {
				return fmt.Errorf("%d answers; the last failures: %v", n, failed[max(0, len(failed)-3):])
			}
			return nil
		})
	}
}

func noneFailed(t *testing.T, failed []visit) {
	t.Helper()
	for _, v := range failed[:min(len(failed), 30)] {
		t.Errorf("one of %d failed requests: %v", len(failed), v)
	}
}

// passedOn counts the requests in an edge's access log that went to a task and ended with a status.
func passedOn(t *testing.T, edge *hosts.Host, task string, status int) (n int) {
	t.Helper()
	for line := range strings.Lines(mustRun(t, edge, "journalctl", "-u", "dcos", "-o", "cat", "--no-pager")) {
		if words := strings.Fields(line); slices.Contains(words, "task="+task) && slices.Contains(words, fmt.Sprint("status=", status)) {
			n++
		}
	}
	return n
}

func (w *writes) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acknowledged)
}

// grow waits for a number of further acknowledgements.
func (w *writes) grow(t *testing.T, by int) {
	t.Helper()
	want := w.count() + by
	eventually(t, 2*time.Minute, "the masters acknowledge writes", func() error {
		if n := w.count(); n < want {
			return fmt.Errorf("%d of %d", n, want)
		}
		return nil
	})
}

// keepsDefining creates an app every other second, through any master.
func (s *story) keepsDefining(t *testing.T) (stop func()) {
	return meanwhile(t, func(ctx context.Context) {
		random := rand.New(rand.NewPCG(1, 2))
		for writer := 1 << 20; pause(ctx, 2*time.Second) == nil; writer++ { // above those of defining
			s.write(ctx, t, s.defined, s.defined.count()+1, writer, random)
		}
	})
}

// defining creates many apps through all masters while something happens. Some are acknowledged
// before it, and some after it.
func (s *story) defining(t *testing.T, happen func()) {
	t.Helper()
	writer := s.defined.count() // differs from that of every earlier call
	stop := meanwhile(t, func(ctx context.Context) { s.write(ctx, t, s.defined, 1<<30, writer, rand.New(rand.NewPCG(1, 1))) })
	defer stop()
	s.defined.grow(t, 5)
	happen()
	s.defined.grow(t, 5)
}
