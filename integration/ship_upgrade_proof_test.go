//go:build proof

package integration

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestShipAReleasedProjectGoesOnAndGainsWhatIsNew(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 1, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	c.pushSite(t)
	const services = `volumes: {site: {x-dcos: {size: 32m}}}
x-base: &base {image: 'site:1', mem_limit: 32m, restart: always, stop_grace_period: 0s, command: sleep 100000, environment: [EDIT]}
services:
  db: {<<: *base, expose: [1], volumes: ['site:/site'], command: "sh -c 'echo row$$EDIT >>/site/up; exec sleep 100000'"}
  ill: {<<: *base, expose: [1]}
`
	p := newProject(t, "shop", "compose.yaml", services, "preview.txt", "{id: /pr/web, cmd: exec sleep 1000, cpus: 0.1, mem: 32}",
		"Dockerfile", siteDockerfile, "more.txt", services+"  reader: {<<: *base, privileged: true, volumes: ['site:/site']}")
	c.in(t, p, old+" apply .")
	db := c.running(t, time.Minute, "/shop/db", 1)[0]

	c.upgrade(t, c.masters[0], built)
	c.in(t, p, "dcos diff; dcos apply", "Nothing to change")
	for _, early := range []string{"apply preview.txt -e pr --expire 1h", "apply more.txt", "build -t shop/web"} {
		c.in(t, p, "! dcos "+early, "upgrade finish")
	}
	replace(t, c.agents[0], built)
	mustRun(t, c.agents[0], "systemctl", "start", "dcos") // waits for the restart
	c.mustBeHealthy(t)
	c.mustDcos(t, "upgrade", "finish")
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-ec", "echo 'privileges: [/shop/reader=privileged]' >>/etc/dcos/config.yaml; systemctl restart dcos")
	}
	c.mustBeHealthy(t)
	c.in(t, p, old+" diff .; mv more.txt compose.yaml; dcos apply; dcos apply preview.txt -e pr --expire 1h")
	if now := c.running(t, time.Minute, "/shop/db", 1)[0]; now.ID != db.ID {
		t.Errorf("%s was replaced by %s", db.ID, now.ID)
	}

	mustRun(t, c.masters[0], "systemctl", "restart", "dcos")
	c.mustBeHealthy(t)
	eventually(t, 3*time.Minute, "a task fails the check of its image", func() error { return matchesAll(c.mustDcos(t, "task", "list"), "unhealthy") })
	c.in(t, p, "EDIT=2 dcos apply; dcos marathon app show /shop/db; dcos environment list", "/shop/ill fails the HEALTHCHECK", `HEALTHCHECK": "on"`, ` pr +20\d\d-`)
	if got := c.shellIn(t, "/shop/reader", "mount -t tmpfs x /tmp; cat /site/up"); !strings.Contains(got, "row\nrow2") {
		t.Errorf("the shared volume has %q", got)
	}
}

func TestShipATeamMakesPreviewsWithoutAnOperator(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.offer(t, "busybox:1")
	shop, blog := c.teamMember(t, "shop"), c.teamMember(t, "blog")
	p := newProject(t, "notes", "compose.yaml", `services:
  db: &base {image: "busybox:1", mem_limit: 32m, stop_grace_period: 0s, restart: always, command: "sh -c 'echo in${DCOS_SUFFIX} >/tmp/who; exec httpd -f -h /tmp'"}
  web: *base`, "spy.txt", "{id: /blog/spy, cmd: sleep 9, cpus: 0.1, mem: 32, networks: [{name: shop--notes-pr-default--env}]}")
	shop.in(t, p, "dcos apply --name shop/notes; dcos apply --name shop/notes -e pr --expire 1h")
	for _, suffix := range []string{"", "-pr"} {
		eventually(t, time.Minute, "each finds only its own db", func() error {
			return matchesAll(shop.shellIn(t, "/shop/notes"+suffix+"/web", "echo $(for i in $(seq 20); do timeout 2 wget -qO- db/who 2>&1; done | sort -u)"), "^in"+suffix+"$")
		})
	}
	blog.in(t, p, "! dcos apply spy.txt", "/networks/shop--notes-pr-default--env")
	shop.in(t, p, "dcos down --name shop/notes -e pr --yes; dcos diff --name shop/notes", "^- app /shop/notes-pr/db")
}
