package monitoring

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func TestANameIsComparedWithTheEdges(t *testing.T) {
	t.Parallel()
	lookup := func(ctx context.Context, host string) ([]string, error) {
		switch host {
		case "silent.example":
			<-ctx.Done()
			return nil, ctx.Err()
		case "missing.example":
			return nil, &net.DNSError{IsNotFound: true}
		}
		return map[string][]string{"shop.example": {"192.0.2.1"}, "old.example": {"192.0.2.9"}, "half.example": {"192.0.2.1", "2001:db8::1"}}[host], nil
	}
	synctest.Test(t, func(t *testing.T) {
		for host, want := range map[string]string{
			"Shop.example":    "ok ",
			"192.0.2.2":       "ok ",
			"old.example":     "bad old.example points at 192.0.2.9, which is not an edge of this cluster; point old.example at 192.0.2.1 or 192.0.2.2",
			"half.example":    "warn half.example points at 192.0.2.1, 2001:db8::1, but no edge has 2001:db8::1",
			"missing.example": "bad missing.example has no address",
			"silent.example":  "warn this computer's DNS server gives no answer",
		} {
			hop := nameHop(t.Context(), lookup, host, []string{"192.0.2.1", "192.0.2.2"})
			if got := hop.Result + " " + hop.Text + "; " + hop.Try; !strings.HasPrefix(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
