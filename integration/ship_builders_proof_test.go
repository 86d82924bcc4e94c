//go:build proof

package integration

import (
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/images"
)

func TestShipBuildersFitTheQuotaAndAreConfinedLater(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.canBuild(t)
	shop, p := c.teamMember(t, "shop", "--mem", "1600", "--disk", "4000"), newProject(t, "src", "Dockerfile", siteDockerfile)
	chosen := c.agents[1]
	mustRun(t, chosen, "sh", "-ec", `echo 'attributes: {builds: "true"}' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	c.mustBeHealthy(t)
	c.mustDcos(t, "node", "deactivate", chosen.Name())
	c.in(t, p, "dcos build -t ops/web")
	shop.in(t, p, "dcos build -t shop/web")
	c.says(t, "marathon app show /dcos/builders/shop", `"mem": 400`, `"size": 1000`)
	c.mustDcos(t, "node", "reactivate", chosen.Name())

	c.mustDcos(t, "package", "update", "buildkit", "--app-id", "/dcos/buildkit", "--yes", "--options", c.file(t, `{"service": {"node_attribute": "builds"}}`))
	shop.in(t, p, "dcos build -t shop/web")
	for _, builder := range []string{"/dcos/builders/shop", "/dcos/buildkit"} {
		if c.hostOfApp(t, builder) != chosen {
			t.Errorf("%s has stayed with its cache", builder)
		}
	}
	eventually(t, time.Minute, "the old caches are gone", func() error {
		return matchesAll(c.mustDcos(t, "volume", "list"), `\A.*\n(.* `+chosen.Name()+` .*\n?){2}\z`)
	})
}

func TestShipBuildersGoOnWhenAnotherBuildOfTheirBaseEnds(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	must(t, c.registry.Push(t.Context(), "base:1", shopImage(t, "slow", 30<<20)))
	p := newProject(t, "src", "Dockerfile", siteDockerfile, "a", "FROM base:1\nRUN echo a", "b", "FROM base:1\nRUN echo b")
	c.in(t, p, "dcos build -t shop/web")
	c.registry.Break(images.Fault{BytesPerSecond: 2 << 20})
	c.in(t, p, `exec 3< <(exec "$0" build -t shop/a -f a 2>&1); first=$!; grep -m1 'B / 3[0-9.]*MB' <&3
		exec 4< <(exec "$0" build -t shop/b -f b 2>&1); grep -m1 'resolve .* done' <&4; kill $first; cat <&4`, "^images.dcos/shop/b")
}
