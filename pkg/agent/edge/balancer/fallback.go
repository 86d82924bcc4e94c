package balancer

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"
)

// A route that listens on the group's port for HTTP or HTTPS gets the clients that ask for a
// host without routes: their requests on the one, their bytes on the other.

// hasSite reports whether some route has a host.
func (rs *rules) hasSite(host string) bool {
	return len(rs.sites[host]) > 0 || len(rs.sites[wildcard(host)]) > 0
}

// wantsSite reports whether a client begins TLS with a host that has routes. What it reads is
// kept for the next reader.
func (c *client) wantsSite(rs *rules, limit time.Duration) bool {
	if len(rs.sites) == 0 {
		return false
	}
	var seen bytes.Buffer // package tls bounds the size of a hello
	wants := false
	peek := tls.Server(listening{c, io.TeeReader(c, &seen)}, &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			host, _ := splitHost(hello.ServerName)
			wants = rs.hasSite(cmp.Or(host, c.local.Addr().String()))
			return nil, errors.ErrUnsupported
		},
	})
	_ = c.SetReadDeadline(time.Now().Add(limit)) // the next reader finds out if the connection is broken
	_ = peek.HandshakeContext(c.b.ctx)           // it always fails
	_ = c.SetReadDeadline(time.Time{})
	c.early = append(seen.Bytes(), c.early...)
	return wants
}

// listening is a connection that sends nothing.
type listening struct {
	net.Conn
	from io.Reader
}

// Read implements net.Conn.
func (l listening) Read(p []byte) (int, error) { return l.from.Read(p) }

// Write implements net.Conn.
func (listening) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
