//go:build proof

package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestReleasedClusterOfLevel4UpgradesWhole(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 2, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	for _, h := range c.all() {
		mustRun(t, h, "sh", "-ec", "mkdir -p -m 777 /srv/backups; echo 'host_paths: [/srv/backups]' >>/etc/dcos/config.yaml; systemctl restart dcos")
	}
	c.mustBeHealthy(t)
	member, edge := c.teamMember(t, "shop", "--cpus", "2"), c.agents[0]
	c.mustDcos(t, "edge", "set", "external", "--nodes", edge.Name())
	member.mustDcos(t, "secret", "set", "/shop/word", "--file", c.file(t, "sesame"))
	member.mustDcos(t, "job", "add", c.file(t, `{"id": "shop.nightly", "schedules": [{"id": "leap", "cron": "0 3 29 2 *"}], "run": {"cmd": "test $WORD = sesame",
		"cpus": 0.1, "mem": 32, "secrets": {"w": {"source": "/shop/word"}}, "env": {"WORD": {"secret": "w"}}}}`))
	c.mustDcos(t, "marathon", "app", "add", "--wait", c.file(t, `{"id": "/web", "cmd": "exec \"$DCOS_BINARY\" hello-world", "cpus": 0.1, "mem": 64,
		"portDefinitions": [{}], "routes": [{"host": "web.test", "redirect": false}]}`))
	c.create(t, keeper("/db", 1, nil))
	web, first := c.running(t, time.Minute, "/web", 1)[0], c.running(t, time.Minute, "/db", 1)[0]
	c.says(t, "task log /db data/lines", first.ID)
	c.mustDcos(t, "volume", "move", c.soleVolume(t).ID, "--wait")
	db := c.replaced(t, time.Minute, "/db", first)
	c.mustDcos(t, "backup", "set", "/db", "--to", "/srv/backups", "--keep", "3")
	whole := func(when string) {
		t.Helper()
		c.mustBeHealthy(t)
		eventually(t, time.Minute, "the same task answers at its route "+when, func() error {
			return matchesAll(fmt.Sprint(edge.Enter("curl", "-sS", "-m", "5", "-H", "Host: web.test", edge.IP())), web.ID)
		})
		if now := c.running(t, time.Minute, "/db", 1)[0]; now.ID != db.ID {
			t.Errorf("%s, %s was replaced by %s", when, db.ID, now.ID)
		}
		member.mustDcos(t, "job", "run", "shop.nightly", "--wait")
		member.says(t, "job schedule show shop.nightly", "0 3 29 2")
		if _, err := member.dcos(t, "marathon", "app", "show", "/db"); err == nil {
			t.Errorf("%s, a member sees an app outside the team", when)
		}
	}
	whole("before the upgrade")

	c.upgrade(t, c.masters[0], built)
	whole("with old agents")
	c.mustDcos(t, "backup", "now", "/db")
	newKey := []string{"backup", "key", "new", "--save-key", filepath.Join(t.TempDir(), "recovery.key")}
	if _, err := c.dcos(t, newKey...); err == nil || !strings.Contains(err.Error(), "upgrade finish") {
		t.Errorf("a recovery key at level 4: %v", err)
	}
	push := "image push " + savedShop(t, "one") + " shop/web:1"
	member.refuses(t, push, "upgrade finish")
	for _, h := range c.agents {
		replace(t, h, built)
		mustRun(t, h, "systemctl", "start", "dcos") // waits for the restart
	}
	c.mustBeHealthy(t)
	mustContain(t, "the upgrade", c.mustDcos(t, "upgrade", "finish"), "feature level is 5, was 4")
	member.mustDcos(t, strings.Fields(push)...)
	mustRun(t, c.masters[0], "systemctl", "restart", "dcos")
	whole("after the upgrade")
	mustContain(t, "the run", c.mustDcos(t, "run", "--image", "images.dcos/shop/web:1", "--", "env"), "RELEASE=one")
	c.says(t, "status", "Nothing needs attention")

	c.mustDcos(t, "node", "deactivate", first.Node) // only the other one has the target
	c.mustDcos(t, "backup", "restore", "/db", "--as", "/copy")
	c.says(t, "task log /copy data/lines", first.ID)
	c.mustDcos(t, "backup", "now", "/db")
	c.mustDcos(t, "marathon", "app", "restart", "/db", "--wait")
	c.says(t, "task log "+c.replaced(t, time.Minute, "/db", db).ID+" data/lines", first.ID, db.ID)

	plain := regexp.MustCompile(`\d{8}T\d{6}Z`).FindString(c.mustDcos(t, "backup", "list", "/db"))
	c.mustDcos(t, newKey...)
	mustRun(t, c.masters[0], "systemctl", "restart", "dcos")
	c.mustBeHealthy(t)
	c.mustDcos(t, "backup", "now", "/db")
	c.mustDcos(t, "backup", "restore", "/db", "--as", "/encrypted")
	c.says(t, "task log /encrypted data/lines", first.ID, db.ID)
	c.mustDcos(t, "backup", "restore", "/db", plain, "--as", "/plain")
	c.says(t, "task log /plain data/lines", first.ID)
}
