package cmdline

import (
	"slices"
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestAFullIDWinsOverTheEndOfOneAndOverAPackage(t *testing.T) {
	t.Parallel()
	rows := []client.Service{{ID: "/web"}, {ID: "/shop/web"}, {ID: "/shop/db", Package: "postgresql"}, {ID: "/blog/db"}, {ID: "/shop/api.v2"}}
	for name, want := range map[string][]string{
		"web": {"/web"}, "shop/web/": {"/shop/web"}, "shop": {"/shop"}, "/": {"/"}, "db": {"/blog/db", "/shop/db"}, "postgresql": {"/shop/db"},
		"shop.nightly": {"/shop/nightly"}, "nightly": {"/shop/nightly"}, "api.v2": {"/shop/api.v2"}, "/db": nil, "eb": nil,
	} {
		if got := Candidates(name, rows, []string{"/shop/nightly"}); !slices.Equal(got, want) {
			t.Errorf("%q stands for %q, want %q", name, got, want)
		}
	}
}

func TestATaskIsFoundByWhatThePageShows(t *testing.T) {
	t.Parallel()
	const instance = "shop_web.instance-1a2b3c4d-0000-4000-8000-000000000000"
	for _, c := range []struct {
		id, name string
		want     bool
	}{
		{instance + "._app.1", "1a2b3c4d.1", true},
		{instance + "._app.12", "1a2b3c4d", true},
		{instance + "._app.12", "1a2b3c4d.1", false},
		{instance + ".proxy.2", "proxy 1a2b3c4d.2", true},
		{instance + ".proxy.2", "proxy.1a2b3c4d.2", true},
		{instance + ".proxy.2", "proxy", false},
	} {
		if got := IsTask(c.id, c.name); got != c.want {
			t.Errorf("isTask(%q, %q) = %v", c.id, c.name, got)
		}
	}
}
