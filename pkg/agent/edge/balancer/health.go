package balancer

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// HealthPath is answered by the edge itself, whatever the host.
const HealthPath = "/.well-known/dcos-edge/health"

// FloatingHeader is in that answer while the group has a floating address. It holds words:
// the address, then Holds and Willing if they apply.
const FloatingHeader = "Dcos-Floating"

// The words of FloatingHeader.
const (
	Holds   = "holds"   // the machine has the address
	Willing = "willing" // its agent can take the address and give it up
)

const (
	willingFor = 10 * time.Second
	lookEvery  = 200 * time.Millisecond // at the machine's addresses, at most
)

// floating is what the other members learn about this one. All its fields are guarded by mu.
type floating struct {
	mu            sync.Mutex
	until, looked time.Time
	addrs         []net.Addr
}

// SetWilling says whether the agent looks after the floating address. That lapses unless it
// is repeated every few seconds.
func (b *Balancer) SetWilling(willing bool) {
	b.floating.mu.Lock()
	defer b.floating.mu.Unlock()
	if b.floating.until = (time.Time{}); willing {
		b.floating.until = time.Now().Add(willingFor)
	}
}

// words asks the kernel and not the agent who holds the address: it outlives the agent.
func (f *floating) words(addr netip.Addr) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.looked) > lookEvery {
		if addrs, err := net.InterfaceAddrs(); err == nil {
			f.addrs, f.looked = addrs, time.Now()
		}
	}
	out := addr.String()
	if slices.ContainsFunc(f.addrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(addr.AsSlice())
	}) {
		out = fmt.Sprint(out, " ", Holds)
	}
	if time.Now().Before(f.until) {
		out = fmt.Sprint(out, " ", Willing)
	}
	return out
}

func (x *exchange) health() {
	if addr := x.rules.floating; addr.IsValid() {
		x.w.Header().Set(FloatingHeader, x.b.floating.words(addr))
	}
	if x.b.leaving.Load() {
		x.text(http.StatusServiceUnavailable, "this machine is about to reboot\n")
		return
	}
	x.text(http.StatusOK, "ok\n")
}

// text answers with the edge's own words.
func (x *exchange) text(status int, text string) {
	h := x.w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	x.begin(status)
	n, _ := io.WriteString(x.w, text) // the client may have gone
	x.bytes = int64(n)
}
