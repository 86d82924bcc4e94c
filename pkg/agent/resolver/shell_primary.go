package resolver

import (
	"context"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// primaryTimeout is how long a lookup waits for an instance to say that it is the primary.
const primaryTimeout = time.Second

// primary returns the answer with the candidate that says that it is the primary, if one does.
// Lookups at the same time share their questions.
func (s *server) primary(candidates wire.Answer) (wire.Answer, bool) {
	found, _, _ := s.asking.Do(candidates.Name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), primaryTimeout)
		defer cancel()
		claims := make(chan []netip.AddrPort, len(candidates.Hosts))
		for _, h := range candidates.Hosts {
			go func() { // until ctx ends
				var claim []netip.AddrPort
				if isPrimary(ctx, h) {
					claim = append(claim, h)
				}
				claims <- claim
			}()
		}
		var claim []netip.AddrPort
		for i := 0; i < len(candidates.Hosts) && claim == nil; i++ {
			claim = <-claims
		}
		return claim, nil
	})
	hosts, _ := found.([]netip.AddrPort)
	return wire.Answer{Name: candidates.Name, Exists: true, Hosts: hosts}, len(hosts) > 0
}

// isPrimary does without net/http, whose initialization would cost every machine memory.
func isPrimary(ctx context.Context, at netip.AddrPort) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if _, err := io.WriteString(c, "GET /primary HTTP/1.0\r\n\r\n"); err != nil {
		return false
	}
	status := make([]byte, len("HTTP/1.0 200"))
	_, err = io.ReadFull(c, status)
	return err == nil && (string(status) == "HTTP/1.0 200" || string(status) == "HTTP/1.1 200")
}
