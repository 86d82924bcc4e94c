package traffic_test

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestAPathWithALoginDoesNotFallToTheOpenRouteOfItsApp(t *testing.T) {
	t.Parallel()
	a := labelled("0_VHOST", "a.example", "1_VHOST", "a.example,b.example", "1_PATH", "/admin", "1_AUTH", "realm:ann:secret")
	routes := traffic.Routes(a)
	if got := addressesOf(a); got != "a.example :10000 a.example/admin" {
		t.Fatalf("routes %s", got)
	}
	allow := routes[traffic.Match(routes, "a.example", "/admin/users")].Allow
	if len(allow) != 1 {
		t.Fatalf("it allows %q", allow)
	}
	if _, err := traffic.ParseRange(allow[0]); err == nil {
		t.Errorf("it allows %q", allow)
	}
}
