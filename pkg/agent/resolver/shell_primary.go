package resolver

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// primaryTimeout is how long a lookup waits for an instance to say that it is the primary.
const primaryTimeout = time.Second

// stragglers is how long it waits for more standbys after the first.
const stragglers = 20 * time.Millisecond

// primary returns the answer with the candidate that says that it is the primary, if one does. For the
// name of the standbys, those come first. Lookups at the same time share their questions.
func (s *server) primary(candidates wire.Answer) (wire.Answer, bool) {
	found, _, _ := s.asking.Do(candidates.Name, func() (any, error) {
		if strings.HasPrefix(candidates.Name, "standby") {
			if hosts := claimants(candidates.Hosts, "standby", stragglers); hosts != nil {
				return hosts, nil
			}
		}
		return claimants(candidates.Hosts, "primary", 0), nil
	})
	hosts, _ := found.([]netip.AddrPort)
	return wire.Answer{Name: candidates.Name, Exists: true, Hosts: hosts}, len(hosts) > 0
}

// claimants returns the first candidate that claims a role, and those that follow within some time.
func claimants(candidates []netip.AddrPort, role string, more time.Duration) (found []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(context.Background(), primaryTimeout)
	defer cancel()
	claims := make(chan netip.AddrPort, len(candidates))
	for _, h := range candidates {
		go func() { // until ctx ends
			if !hasRole(ctx, h, role) {
				h = netip.AddrPort{}
			}
			claims <- h
		}()
	}
	for range candidates {
		if h := <-claims; h.IsValid() {
			if found = append(found, h); more == 0 {
				break
			}
			time.AfterFunc(more, cancel)
		}
	}
	slices.SortFunc(found, netip.AddrPort.Compare)
	return found
}

// hasRole does without net/http, whose initialization would cost every machine memory.
func hasRole(ctx context.Context, at netip.AddrPort, role string) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if _, err := io.WriteString(c, "GET /"+role+" HTTP/1.0\r\n\r\n"); err != nil {
		return false
	}
	status := make([]byte, len("HTTP/1.0 200"))
	_, err = io.ReadFull(c, status)
	return err == nil && (string(status) == "HTTP/1.0 200" || string(status) == "HTTP/1.1 200")
}
