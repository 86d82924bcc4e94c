package issuer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	lookTimeout  = 10 * time.Second
	maxAddresses = 8 // of one name
)

// lookout asks hosts for challenges as a CA does.
type lookout struct {
	resolve func(ctx context.Context, network, host string) ([]netip.Addr, error)
	proxy   func(*http.Request) (*url.URL, error)
	dial    dialer
}

func newLookout(dial dialer) lookout {
	return lookout{resolve: net.DefaultResolver.LookupNetIP, proxy: http.ProxyFromEnvironment, dial: dial}
}

// look returns what the leader finds under a name, and unless that is confirmed, why. The CA may
// pick any address of the name, so one wrong answer outweighs the others.
func (l lookout) look(ctx context.Context, host string, ch dcos.Challenge) (sighting, string) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/.well-known/acme-challenge/"+ch.Token, http.NoBody)
	if err != nil {
		return astray, "its name cannot be part of a URL"
	}
	if through, _ := l.proxy(r); through != nil { // a bad setting shows when the CA is called
		if seen, _ := visit(r, &http.Transport{Proxy: l.proxy, DialContext: l.dial}, ch.Answer); seen == confirmed {
			return confirmed, ""
		}
		return unsure, "the leader does not get to its edges through the proxy that HTTP_PROXY names"
	}
	addrs, err := l.resolve(ctx, "ip", host)
	if dns := (&net.DNSError{}); errors.As(err, &dns) && dns.IsNotFound {
		return astray, "its name has no address in DNS"
	} else if err != nil || len(addrs) == 0 {
		return unsure, "the leader cannot look its name up"
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	addrs = addrs[:min(len(addrs), maxAddresses)]
	seen, words := make([]sighting, len(addrs)), make([]string, len(addrs))
	var visits sync.WaitGroup
	for i, addr := range addrs {
		to := netip.AddrPortFrom(addr.Unmap(), 80).String()
		dial := func(ctx context.Context, network, _ string) (net.Conn, error) { return l.dial(ctx, network, to) }
		visits.Go(func() { seen[i], words[i] = visit(r.Clone(ctx), &http.Transport{DialContext: dial}, ch.Answer) })
	}
	visits.Wait()
	i := slices.Index(seen, astray)
	if i < 0 && slices.Contains(seen, confirmed) {
		return confirmed, ""
	}
	i = max(i, 0)
	return seen[i], fmt.Sprintf("its name leads to %s, %s", addrs[i].Unmap(), words[i])
}

// visit makes one request. It tells nothing of the answer but its status.
func visit(r *http.Request, t *http.Transport, want string) (sighting, string) {
	t.DisableKeepAlives, t.DisableCompression, t.MaxResponseHeaderBytes = true, true, 64<<10
	answer, err := t.RoundTrip(r)
	switch {
	case errors.Is(err, dcos.ErrDenied):
		return astray, "which cannot be an edge"
	case err != nil:
		return unsure, "where the leader gets no answer on port 80"
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 256)) // what is cut off does not match
	switch {
	case answer.StatusCode == http.StatusOK && strings.TrimSpace(string(body)) == want:
		return confirmed, ""
	case answer.StatusCode/100 == 3: // a CA follows it, perhaps to an edge
		return unsure, "where another server redirects"
	}
	return astray, fmt.Sprintf("where a server that is not one of its edges answers (status %d)", answer.StatusCode)
}
