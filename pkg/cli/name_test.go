package cli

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
		if got := candidates(name, rows, []string{"/shop/nightly"}); !slices.Equal(got, want) {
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
		if got := isTask(c.id, c.name); got != c.want {
			t.Errorf("isTask(%q, %q) = %v", c.id, c.name, got)
		}
	}
}

func TestTheLogsOfAnAppAreThoseOfItsLiveTasksOrOfItsLastOne(t *testing.T) {
	t.Parallel()
	var got []string
	for _, k := range logged([]client.Task{
		{ID: "old", App: "/a", Node: "n", State: "failed", CreatedAt: "1", EndedAt: "2"},
		{ID: "live", App: "/a", Node: "n", State: "running", CreatedAt: "3"},
		{ID: "first", App: "/b", Node: "n", State: "failed", CreatedAt: "4", EndedAt: "5"},
		{ID: "last", App: "/b", Node: "n", State: "failed", CreatedAt: "6", EndedAt: "7"},
		{ID: "waiting", App: "/b", State: "waiting", CreatedAt: "8"},
	}, false) {
		got = append(got, k.ID)
	}
	if want := []string{"live", "last"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
