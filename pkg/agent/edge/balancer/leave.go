package balancer

import (
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/traffic"
)

// quietFor is how long a connection must have been idle to be closed without an answer that says so.
const quietFor = 2 * time.Second

// SetLeaving makes health checks fail and tells clients to close their connections, because the
// machine is about to go down. It then closes the idle HTTP connections to the floating address, and
// returns how many others there are.
func (b *Balancer) SetLeaving(leaving bool) (open int) {
	if b.leaving.Store(leaving); !leaving {
		return 0
	}
	for key := range b.afloat.Range {
		c, _ := key.(*client)
		if since := c.idle.Load(); since != 0 && time.Since(time.Unix(0, since)) > quietFor {
			c.Close()
		} else {
			open++
		}
	}
	return open
}

// Patience returns how long an edge that ends must wait for what is open now.
func (b *Balancer) Patience() time.Duration {
	longest := traffic.LeastPatience
	for _, be := range b.backends {
		if be.hasRequests() {
			longest = max(longest, be.patience.Requests)
		} else if be.active.Load() > 0 {
			longest = max(longest, be.patience.Tunnels)
		}
	}
	return longest
}

// Unfinished reports whether the edge leaves, and has requests that take more than a glance.
func (b *Balancer) Unfinished() bool { return b.leaving.Load() && b.slow.Load() > 0 }

func (x *exchange) setSlow(is bool) {
	if is && !x.slow {
		x.b.slow.Add(1)
	} else if !is && x.slow {
		x.b.slow.Add(-1)
	}
	x.slow = is
}

// track follows the HTTP connections that a move of the floating address would break.
func (b *Balancer) track(conn net.Conn, state http.ConnState) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	c, ok := conn.(*client)
	if !ok || !c.afloat {
		return
	}
	switch state {
	case http.StateNew:
		c.idle.Store(time.Now().UnixNano())
		b.afloat.Store(c, nil)
	case http.StateIdle:
		c.idle.Store(time.Now().UnixNano())
	case http.StateActive:
		c.idle.Store(0)
	case http.StateHijacked, http.StateClosed:
		b.afloat.Delete(c)
	}
}
