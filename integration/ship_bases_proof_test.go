//go:build proof

package integration

import (
	"testing"
	"time"
)

// The hosts have no route out, so the base images can come only from the agents' mirror.
func TestShipBuildsPullAsTasksDo(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	base := shopImage(t, "mirrored", 30<<20)
	digest, err := base.Digest()
	must(t, err)
	must(t, c.registry.Push(t.Context(), "base:1", base))
	must(t, c.registry.Push(t.Context(), "docker.io/registry.example_5000/tools:1", shopImage(t, "tools", 100)))
	c.mustDcos(t, "package", "install", "buildkit", "--yes", "--options",
		c.file(t, `{"service": {"instances": 0, "mem": 400, "disk": 1024}, "buildkit": {"proxy": "http://127.0.0.1:3128"}}`))
	shop := c.teamMember(t, "shop")
	p := newProject(t, "src", "Dockerfile", `FROM base:1
COPY --from=registry.example:5000/tools:1 /etc/passwd /tools
COPY --from=images.dcos/public/base:1 /etc/passwd /own
RUN echo $RELEASE by $https_proxy but $no_proxy`,
		"web.yaml", `{id: /shop/web, cmd: sleep 9999, cpus: 0.1, mem: 32, container: {docker: {build: .}}}`)
	shop.in(t, p, "dcos apply web.yaml", `mirrored by http://127.0.0.1:3128 but localhost,127`)
	c.running(t, time.Minute, "/shop/web", 1)
	shop.in(t, p, "dcos build -t shop/web", `RUN echo.*\n#\d+ CACHED`)
	shop.in(t, p, "dcos build -t shop/web --rebuild --build-arg no_proxy=mine", `but mine$`)
	shop.in(t, p.with(t, "Dockerfile", "FROM base:1@"+digest.String()+"\nRUN --mount=type=secret,id=A --mount=type=secret,id=b cat /run/secrets/*"),
		"A=one B=two dcos build -t shop/web --secret id=A --secret type=env,id=b,src=B", "onetwo")
	c.mustDcos(t, "image", "push", savedShop(t, "bundled"), "public/docker.io/library/base:1")
	shop.in(t, p.with(t, "Dockerfile", "FROM base:1\nRUN echo $RELEASE"), "dcos build -t shop/web", `\d bundled$`)
	shop.in(t, p.with(t, "Dockerfile", "FROM base:2"), "! dcos build -t shop/web", `^Error:.*base image docker.io/library/base:2.*has no library/base:2`)
	shop.in(t, p.with(t, "Dockerfile", "# syntax=docker/dockerfile:1-labs\nFROM scratch"), "! dcos build -t shop/web", "has no docker/dockerfile:1-labs")
	shop.in(t, p.with(t, "Dockerfile", "FROM localhost:5000/base"), "! dcos build -t shop/web", "localhost:5000 is closed to this build")
}
