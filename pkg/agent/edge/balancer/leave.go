package balancer

import (
	"crypto/tls"
	"net"
	"net/http"
	"time"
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
