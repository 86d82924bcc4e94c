//go:build root

package resolver

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// ask asks a server for the address of web.dcos.
func ask(t *testing.T, server, network string) string {
	t.Helper()
	c := dns.Client{Net: network, Timeout: time.Second}
	for deadline := time.Now().Add(20 * time.Second); ; {
		m, _, err := c.Exchange(query("web.dcos.", dns.TypeA), server+":53")
		switch {
		case err == nil:
			return short(m)
		case time.Now().After(deadline):
			return err.Error()
		}
	}
}

// agentOf starts what an agent does, and returns the function that ends it. The server goes
// on.
func agentOf(t *testing.T, dir string) (r *Resolver, end func()) {
	t.Helper()
	var first *Resolver
	var ready sync.WaitGroup
	ready.Add(1)
	r, err := Start(Config{Dir: dir, Log: slog.New(slog.DiscardHandler), Ask: func(w wire.Watch) {
		ready.Wait()
		for _, name := range w.Add {
			first.Answer(wire.Answers{Answers: []wire.Answer{answer(name, "10.0.0.1:0")}})
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	first = r
	ready.Done()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- r.Run(ctx) }()
	return r, func() {
		t.Helper()
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func pidOf(t *testing.T, r *Resolver) int {
	t.Helper()
	lock, running, err := openLock(r.c.Dir + "/" + lockFile)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(lock)
	if !running {
		return 0
	}
	return readStatus(lock).Pid
}

func TestServerOutlivesTheAgentAndKeepsItsAddresses(t *testing.T) {
	if os.Getuid() != 0 {
		t.Fatal("this test listens on port 53: run it as root")
	}
	dir := t.TempDir()
	t.Cleanup(func() {
		if err := Stop(context.Background(), dir); err != nil {
			t.Error(err)
		}
	})
	r, end := agentOf(t, dir)
	host := r.Host().String()
	const want = "NOERROR; A 10.0.0.1"
	for _, network := range []string{"udp", "tcp"} {
		if got := ask(t, host, network); got != want {
			t.Fatalf("%s: %s", network, got)
		}
	}
	first := pidOf(t, r)
	end()
	if got := ask(t, host, "udp"); got != want {
		t.Errorf("without an agent: %s", got)
	}

	// The next agent finds it. For another address a new server takes over.
	r, end = agentOf(t, dir)
	defer func() { end() }()
	if r.Host().String() != host || pidOf(t, r) != first {
		t.Errorf("the next agent uses %s and process %d, want %s and %d", r.Host(), pidOf(t, r), host, first)
	}
	other := netip.MustParseAddr("127.0.55.1")
	for range 2 {
		if err := r.Serve(other); err != nil {
			t.Fatal(err)
		}
	}
	second := pidOf(t, r)
	if second == first {
		t.Error("the first server still runs")
	}
	for _, at := range []string{host, other.String()} {
		if got := ask(t, at, "udp"); got != want {
			t.Errorf("%s: %s", at, got)
		}
	}

	// A server that was killed is started again.
	if err := unix.Kill(second, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if got := ask(t, other.String(), "udp"); got != want {
		t.Errorf("after the server was killed: %s", got)
	}
	if r.Host().String() != host || !slices.Contains(r.addrs, other.String()) {
		t.Errorf("the server's addresses are %v", r.addrs)
	}
	end()
	end = func() {}
	if err := Stop(t.Context(), dir); err != nil || pidOf(t, r) != 0 {
		t.Errorf("the server still runs: %v", err)
	}
}
