package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

// makeBundle runs `dcos bundle` with arguments such as --image busybox:1, and returns its file. It
// asks only the given registry.
func makeBundle(t *testing.T, from *images.Registry, args ...string) string {
	t.Helper()
	d := &desk{t: t, home: t.TempDir()}
	t.Log(d.must(append([]string{"bundle", "--mirror", from.URL()}, args...)...))
	return filepath.Join(d.home, "dcos-bundle.tar")
}

// installFromBundle makes a cluster of up to five hosts, which all run tasks. Their mirror never
// answers, like a registry behind a firewall that drops packets.
func installFromBundle(t *testing.T, bundle string, names ...string) *premises {
	t.Helper()
	net := hosts.NewNet(t)
	silent := images.Serve(t, net.OutsideIP()+":0")
	silent.Break(images.Fault{Hang: true})
	p := newPremises(t, &cluster{net: net, registry: silent}, t.TempDir(), bareHostsOn(t, net, names...))
	if p.masters = slices.Clone(p.agents[:1]); len(names) >= 3 {
		p.masters = slices.Clone(p.agents[:3])
	}
	p.list(t)
	t.Log(p.desk.must("install", "--hosts", "cluster.yaml", "--accept-new", "--bundle", bundle))
	p.enter(t)
	return p
}

func TestShipBundleInstallsAndRunsWithoutARegistry(t *testing.T) {
	parallel(t)
	outside := images.Serve(t, "127.0.0.1:0", "redis:7.2")
	must(t, outside.Push(t.Context(), "shop:1", shopImage(t, "one", 100)))
	c := installFromBundle(t, makeBundle(t, outside, "--package", "redis", "--image", "shop:1"), "h1", "h2")
	c.mustDcos(t, "package", "install", "redis", "--yes")
	c.running(t, time.Minute, "/redis", 1)
	apply := []string{"apply", "--name", "shop", shopOf(t, "shop:1", 2)}
	c.mustDcos(t, apply...)
	c.shopRuns(t, "one", 2)
	c.refuses(t, "image remove public/docker.io/library/redis:7.2", "/redis")

	must(t, outside.Push(t.Context(), "shop:1", shopImage(t, "two", 100)))
	next := makeBundle(t, outside, "--image", "shop:1")
	c.desk.must("bundle", "load", next, "--dry-run")
	mustContain(t, "the load", c.desk.must("bundle", "load", next), "in place of sha256:")
	mustContain(t, "a second load", c.desk.must("bundle", "load", next, "--json"), `"sentBytes": 0`)
	mustContain(t, "apply", c.mustDcos(t, apply...), "has moved")
	c.shopRuns(t, "two", 2)
	c.mustDcos(t, "rollback", "/shop/web")
	c.shopRuns(t, "one", 2)
	if asked := c.registry.Requests(); len(asked) > 0 {
		t.Errorf("the cluster has waited for a registry:\n%s", strings.Join(asked, "\n"))
	}

	must(t, os.Truncate(next, 10<<20))
	c.desk.refuses("no intact bundle", "install", "--hosts", "cluster.yaml", "--bundle", next)
}
