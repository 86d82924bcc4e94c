//go:build proof

package integration

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
)

const fromBase = "FROM images.dcos/public/base:1\n"

func (c *cluster) hostOfApp(t *testing.T, app string) *hosts.Host {
	t.Helper()
	node := c.running(t, time.Minute, app, 1)[0].Node
	return c.agents[slices.IndexFunc(c.agents, func(h *hosts.Host) bool { return c.nodeOf(t, h) == node })]
}

func TestShipTeamsBuildApartAndWithinTheirQuotas(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 2)
	c.canBuild(t)
	shop, blog, tiny := c.teamMember(t, "shop", "--mem", "600"), c.teamMember(t, "blog"), c.teamMember(t, "tiny", "--mem", "100")
	c.mustDcos(t, "package", "install", "buildkit", "--yes", "--options", c.file(t, `{"service": {"instances": 0, "mem": 400, "disk": 512}}`))
	p := newProject(t, "src", "token", "from-a-local-file", "Dockerfile", fromBase+`ARG WHO
RUN --mount=type=cache,target=/cache touch "/cache/$WHO"; echo has $(ls /cache)`)
	c.in(t, p, "! dcos build -t ops/web", "builder is stopped")
	shop.in(t, p, "dcos build -t shop/web --build-arg WHO=shop; dcos build -t shop/web --build-arg WHO=a,b", "has a,b shop$")
	blog.in(t, p, "dcos build -t blog/web --build-arg WHO=blog", "has blog$")
	tiny.in(t, p, "! dcos build -t tiny/web", "raise the limit of role tiny")
	blog.in(t, p, "! dcos build -t shop/web", "no grant")
	blog.in(t, p.with(t, "other", "FROM images.dcos/shop/web\n"), "! dcos build -t blog/web -f other", "403|denied")
	builder := c.running(t, time.Minute, "/dcos/builders/shop", 1)[0]
	shop.refuses(t, "task exec "+builder.ID+" true")
	shop.refuses(t, "apply "+c.file(t, `{"id": "/shop/root", "cpus": 0.1, "container": {"docker": {"image": "busybox:1", "privileged": true}}}`), "privileged")

	shop.in(t, p.with(t, "Dockerfile", fromBase+fmt.Sprintf(`RUN --mount=type=secret,id=a --mount=type=secret,id=b cat /run/secrets/* | tr a-z A-Z; echo; cat /run/secrets/b
RUN nc -w 2 %s 8443 </dev/null || echo no master; mount -t tmpfs x /tmp || echo no mount; nslookup web.shop.dcos | grep -c Server`, c.masters[0].IP())),
		"printf of-the-cluster | dcos secret set /shop/key; dcos build -t shop/web --secret id=a,src=token --secret id=b,secret=/shop/key",
		"FROM-A-LOCAL-FILEOF-THE-CLUSTER$", ` \*\*\*$`, `\d no master$`, `\d no mount$`)
	blog.in(t, p, "! dcos build -t blog/web --secret id=b,secret=/shop/key", "no grant")
	shop.in(t, p.with(t, "Dockerfile", fromBase+"RUN dd if=/dev/zero of=/dev/null bs=600M count=1"), "! dcos build -t shop/web", "memory")

	lost := c.hostOfApp(t, "/dcos/builders/shop")
	must(t, lost.PowerOff())
	eventually(t, 2*time.Minute, "the node is lost", func() error { return c.nodeIs(t.Context(), lost, "lost") })
	shop.in(t, p.with(t, "Dockerfile", siteDockerfile), "dcos build -t shop/web", "^images.dcos/shop/web:latest@")
}

func TestShipBadBuildsEndInTimeAndLeaveNothing(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	p := newProject(t, "src", "Dockerfile", fromBase+"COPY . /src\nRUN readlink /src/out; cat /src/out || true", "endless", fromBase+"RUN echo began; exec sleep 77777")
	c.in(t, p, "ln -s /etc/machine-id out; dcos build -t shop/web", "out is a link that leaves the context", "can't open '/src/out'")
	c.in(t, p, "truncate -s 10G big; dcos build -t shop/web || rm big", "with big, the context has more than 2 GiB")
	c.in(t, p, "head -c 50M /dev/urandom >big; dcos build -t shop/web; rm big", "Sending 1 new file")
	c.in(t, p.with(t, "far", "FROM ruby:3\n"), "! dcos build -t shop/web -f far --build-timeout 90s", "Error:.*ruby:3")
	noSteps := func() {
		t.Helper()
		eventually(t, time.Minute, "the step has ended", func() error {
			return matchesAll(mustRun(t, c.agents[0], "sh", "-c", "cat /proc/[0-9]*/cmdline | grep -ac 'sleep.7777[7]' || true"), "^0$")
		})
	}
	c.in(t, p, "! dcos build -t shop/web -f endless --build-timeout 5s", "stopped after 5s")
	noSteps()
	const during = `exec 3< <(exec "$0" build -t shop/web -f endless 2>&1); grep -m1 '[0-9] began' <&3; `
	c.in(t, p, during+"kill -9 $!")
	noSteps()
	c.in(t, p, "dcos build -t shop/web; dcos exec /dcos/buildkit -- sh -c 'echo in it: $(ls $DCOS_BUILD_HOME)'", "^in it: files$")
	c.in(t, p, during+"dcos app restart /dcos/buildkit; cat <&3; dcos build -t shop/web", "^Error: the build", "^images.dcos/shop/web")
	noSteps()
	c.mustDcos(t, "package", "uninstall", "buildkit", "--yes")
	eventually(t, time.Minute, "the builder's control groups are gone", func() error {
		return matchesAll(mustRun(t, c.agents[0], "sh", "-c", "find /sys/fs/cgroup -name '*buildkit*' | wc -l"), "^0$")
	})
}

func TestShipComposeBuildsAndItsPreviewExpires(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	p := newProject(t, "notes", ".env", "WORD=live", ".env.pr-7", "WORD=draft", "app/README", "one", "app/Dockerfile", fromBase+`FROM images.dcos/public/base:1 AS wanted
ARG WORD
RUN echo $WORD >/word
FROM scratch`, "compose.yaml", `services:
  web:
    build: {context: app, target: wanted, args: [WORD]}
    image: notes
    command: httpd -f -p 8000
    stop_grace_period: 0s
    expose: [8000]
    volumes: [./app:/code, "rows:/data"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {image: notes, command: cat /word}
volumes: {rows: {x-dcos: {size: 10m}}}`)
	c.in(t, p, "dcos init; dcos apply; dcos job log notes.migrate", "live$", "notes.localhost")
	c.in(t, p.with(t, "app/README", "two"), "dcos apply; dcos diff", "Building", "Nothing to change")
	c.in(t, p, "dcos apply --rebuild", "^~ app /notes/web", "migrate has run")
	c.in(t, p, "dcos apply -e pr-7 --expire 1h; dcos exec /notes-pr-7/web cat /word", "^draft$", "notes-pr-7.localhost")
	c.in(t, p, "! dcos apply --name notes-pr-7", "belongs to the environment pr-7")
	c.in(t, p, "dcos apply -e pr-7 --expire 1s --no-wait")
	c.running(t, time.Minute, "/notes-pr-7/web", 0)
	c.in(t, p, "dcos down --name notes --yes; dcos job list", "^- job /notes/migrate", "keeps its volumes: notes_web", "no jobs")
	c.says(t, "volume list", "notes-pr-7", "/notes/web")
}

func TestShipPrivilegesAreOnlyForChosenApps(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.offer(t, "busybox:1")
	p := newProject(t, "lab", "compose.yaml", `services:
  root: &base {image: "busybox:1", command: sleep 99999, restart: always, stop_grace_period: 0s, privileged: true}
  plain: *base
  vpn: {<<: *base, privileged: false, cap_add: [NET_ADMIN], devices: ["/dev/net/tun:/dev/net/other"]}`,
		"job.txt", `{id: lab.once, run: {cmd: "mount -t tmpfs x /tmp", cpus: 0.1, mem: 32, docker: {image: "busybox:1", privileged: true}}}`)
	c.in(t, p, "! dcos apply job.txt", "/lab/once=privileged")
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-ec", `mkdir -p /dev/net; test -c /dev/net/tun || mknod /dev/net/tun c 10 200
			echo 'privileges: [/lab/root=privileged, /lab/once=privileged, /lab/vpn=NET_ADMIN, /lab/vpn=/dev/net]' >>/etc/dcos/config.yaml; systemctl restart dcos`)
	}
	must(t, c.waitHealthy(t.Context()))
	if out := c.in(t, p, "dcos apply; dcos apply job.txt; dcos job run lab.once --follow", "/lab/plain=privileged"); strings.Count(out, "not granted") != 1 {
		t.Error("expected one warning")
	}
	mount, network := map[string]string{"mount": "mount -t tmpfs x /tmp"}, map[string]string{"address": "ip address add 127.0.0.9/8 dev lo", "device": "set -- /dev/net/*; : <$1"}
	must(t, c.tryInside(t, "/lab/root", true, mount))
	must(t, c.tryInside(t, "/lab/root", true, network))
	must(t, c.tryInside(t, "/lab/vpn", false, mount))
	must(t, c.tryInside(t, "/lab/vpn", true, network))
	must(t, c.tryInside(t, "/lab/plain", false, mount))
	must(t, c.tryInside(t, "/lab/plain", false, network))
}

// TestShipSpeedBesideBuildctl takes turns with buildctl, which builds the same change in the same
// builder, and pushes nothing. It asserts no times.
func TestShipSpeedBesideBuildctl(t *testing.T) {
	c := newCluster(t, 1, 2)
	c.canBuild(t)
	c.mustDcos(t, "edge", "set", "external", "--nodes", c.agents[0].Name())
	site := newProject(t, "site", "Dockerfile", "FROM scratch\nCOPY . /\nRUN [\"/busybox\", \"cp\", \"/line\", \"/index.html\"]\nEXPOSE 80\nSTOPSIGNAL KILL\nCMD [\"/busybox\", \"httpd\", \"-f\"]\n", "line", "0")
	c.mustDcos(t, "package", "install", "buildkit", "--yes")
	c.in(t, site, `dcos exec buildkit cat /usr/bin/busybox >busybox; chmod +x busybox; dcos init; dcos apply
		tar -C .. -c site | dcos exec -i buildkit -- tar -x`)
	const round = `echo %d >line; began=$EPOCHREALTIME; dcos apply >../log 2>&1 &
		for _ in $(seq 3000); do [ "$(curl -s --noproxy '*' --connect-to ::%s:80 site.localhost)" != %[1]d ] || break; sleep 0.02; done
		echo $began $EPOCHREALTIME; wait $!
		dcos exec buildkit -- sh -c 'echo own %[1]d >site/line; time -f %%e buildctl build --progress=quiet --frontend=dockerfile.v0 --local=context=site --local=dockerfile=site --output=type=image'`
	var ours, theirs []float64
	for n := range 7 {
		var began, answered, alone float64
		_, err := fmt.Sscan(c.in(t, site, fmt.Sprintf(round, n+1, c.agents[0].IP())), &began, &answered, &alone)
		must(t, err)
		ours, theirs = append(ours, answered-began), append(theirs, alone)
	}
	slices.Sort(ours)
	slices.Sort(theirs)
	t.Logf("from a changed line to its answer: %.2f s; buildctl alone: %.2f s; the medians differ by %.2f s (budget: 1.5)", ours, theirs, ours[3]-theirs[3])
}

func TestServerBuildsAFolder(t *testing.T) {
	r := newServerRoom(t, hosts.ServerOptions{Name: "s1"})
	image, err := images.Get(t.Context(), images.BuildKit)
	must(t, err)
	must(t, r.registry.Push(t.Context(), images.BuildKit, image))
	r.install()
	r.must("image", "push", savedShop(t, "base"), "public/base:1")
	site := string(newProject(t, "site", "Dockerfile", siteDockerfile+"RUN wget -qO /www/index.html "+r.registry.URL()+"/v2/ && echo built >/www/index.html"))
	r.must("init", site)
	t.Log(r.must("apply", site, "--timeout", emulated.String()))
	mustContain(t, "the page", r.must("exec", "/site/web", "--", "wget", "-qO-", "--header", "Host: site.localhost", r.servers[0].IP()), "built")

	steps := string(newProject(t, "steps", "Dockerfile", fromBase+"ARG STEP\nRUN $STEP", "options", `{"service": {"mem": 256}}`))
	r.must("package", "update", "buildkit", "--yes", "--options", steps+"/options")
	build := []string{"build", steps, "--tag", "site/step", "--build-arg"}
	r.refuses("option mem", append(build, "STEP=dd if=/dev/zero of=/dev/null bs=300M count=1")...)
	ended := make(chan error, 1)
	go func() { _, _, err := r.run(append(build, "STEP=sleep 77777")...); ended <- err }()
	shows := func(script, pattern string) {
		t.Helper()
		eventually(t, emulated, script, func() error {
			out, _, err := r.servers[0].Run(t.Context(), "sh", "-c", script)
			return cmp.Or(err, matchesAll(out, pattern))
		})
	}
	const groups = "for p in $(grep -la '^7777[7]' -z /proc/[0-9]*/cmdline); do cat ${p%/*}/cgroup; done"
	shows(groups, `^0::/dcos/.+/buildkit/\w+$`)
	shows("kill -9 $(pidof buildkitd)", "")
	shows(groups+"; find /sys/fs/cgroup -name buildkit", `\A\z`)
	if <-ended == nil {
		t.Error("a build has outlived its builder")
	}
	eventually(t, emulated, "the next builder works", func() error { _, _, err := r.run("build", site, "--tag", "site/again"); return err })
}
