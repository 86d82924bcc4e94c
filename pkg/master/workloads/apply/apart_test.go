package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/traffic"
)

func TestShipEnvironmentsShareNeitherRequestsNorData(t *testing.T) {
	t.Parallel()
	const (
		vip   = "portDefinitions: [{labels: {VIP_0: '/%s:80'}}]"
		route = "portDefinitions: [{port: 0}], routes: [{host: shop.test, path: /%s}]"
		nfs   = "container: {volumes: [{containerPath: d, mode: %s, external: {name: nas/a, provider: dvdi, shared: true, options: {dvdi/driver: nfs}}}]}"
		host  = "container: {volumes: [{containerPath: d, mode: %s, hostPath: /srv/a}]}"
	)
	for _, c := range []struct{ field, live, bad, good string }{
		{vip, "db", "db", "db-pr"}, {route, "", "admin", "pr"}, {nfs, "RW", "RW", "RO"}, {host, "RW", "RW", "RO"},
	} {
		w := newWorld(t)
		doc := func(id, value string) string { return app(id, "instances: 0", fmt.Sprintf(c.field, value)) }
		w.apply(w.environment("", 0, doc("/shop/web", c.live)), "create /shop/web")
		for folder, id := range map[string]string{"shop": "/pr/new", "checkout": "/shop-pr/web"} {
			r := w.environment("pr", 0, doc(id, c.bad))
			r.Source.Name = folder
			if _, err := w.plan(r); !strings.Contains(fmt.Sprint(err), "/shop/web of another environment") {
				t.Errorf("%s: got %v", doc(id, c.bad), err)
			}
		}
		w.apply(w.environment("pr", 0, doc("/shop-pr/web", c.good)), "create /shop-pr/web")
		w.apply(w.environment("", 0, doc("/shop/web", c.live)))
	}
}

func TestShipAnEnvironmentLeavesAPublishedPortToTheFirst(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	doc := func(group, more string) string {
		return app("/"+group+"/web", "labels: {"+traffic.LabelCompose+": x}, portDefinitions: [{port: 0}], routes: [{listen: 8099}"+more+"]")
	}
	w.apply(w.environment("", 0, doc("shop", "")), "create /shop/web")
	for name, more := range map[string]string{"a": "", "b": ", {host: b.test}"} {
		plan := w.apply(w.environment(name, 0, doc(name, more)), "create /"+name+"/web")
		if !strings.Contains(fmt.Sprint(plan.Warnings), "port 8099 is not opened") {
			t.Errorf("got the warnings %v", plan.Warnings)
		}
		w.apply(w.environment(name, 0, doc(name, more)))
	}
	if routes := w.app("/b/web").Routes; len(routes) != 1 || routes[0].Host != "b.test" {
		t.Errorf("got the routes %v", routes)
	}
}

func TestShipAnEnvironmentGetsOnlyItsOwnKeptVolumes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for name, id := range map[string]string{"": "/shop/db", "pr": "/shop-pr/db"} {
		down := w.environment(name, 0)
		down.Remove = true
		for range 2 {
			w.apply(w.environment(name, 0, app(id, withVolume)), "create "+id)
			w.apply(down, "delete "+id)
		}
	}
	r := w.environment("pr", 0, app("/shop/db", withVolume))
	if _, err := w.plan(r); !strings.Contains(fmt.Sprint(err), "has left volumes") {
		t.Errorf("got %v", err)
	}
	r.Force = true
	w.apply(r, "create /shop/db")
}
