//go:build proof

package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// countingService appends the next number to its file, and goes on for as long as it may after SIGTERM.
// It acknowledges each number in a directory of its machine.
func countingService(name string) string {
	return strings.ReplaceAll(`
  NAME:
    <<: *site
    volumes: ['site:/site', '/srv/out:/out']
    command: [sh, -c, 'trap "" TERM; touch /site/up /site/NAME; n=$$(wc -l </site/NAME); while [ $$n -lt 99999 ]; do n=$$((n+1)); echo $$n >>/site/NAME && echo $$n >>/out/NAME; sleep 0.01; done']`, "NAME", name)
}

func TestShipSharersMoveTogetherAndLoseNoWrite(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.pushSite(t)
	for _, h := range append(c.masters[:1:1], c.agents...) {
		mustRun(t, h, "sh", "-c", "mkdir -p /srv/out && echo 'host_paths: [/srv/out]' >>/etc/dcos/config.yaml && systemctl restart dcos")
	}
	eventually(t, time.Minute, "the master answers", func() error { _, err := c.dcos(t, "volume", "list"); return err })
	apply := func(services string) { t.Log(c.mustDcos(t, "apply", siteOf(t, services), "--name", "shop", "--prune")) }
	volume := func() (v client.Volume) {
		eventually(t, time.Minute, "there is one volume", func() error {
			all, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) ([]client.Volume, error) {
				return client.All(ctx, api.Volumes, client.Query{})
			})
			if len(all) != 1 {
				return fmt.Errorf("%v: %w", all, err)
			}
			v = all[0]
			return nil
		})
		return v
	}
	apply(countingService("a"))
	apply(countingService("a") + countingService("b"))
	c.refuses(t, "marathon app update /shop/a instances=2", "other apps share its volumes")
	c.mustDcos(t, "volume", "move", volume().ID, "--wait")
	c.running(t, time.Minute, "/shop/b", 1)

	apply(countingService("b") + countingService("c"))
	v := volume()
	c.mustDcos(t, "node", "drain", v.Node)
	c.says(t, "why /shop/b", "shares with /shop/a are on .* dcos volume move")
	c.mustDcos(t, "volume", "move", v.ID, "--wait")
	for _, app := range []string{"/shop/a", "/shop/b", "/shop/c"} {
		c.running(t, time.Minute, app, 1)
	}

	c.mustDcos(t, "backup", "key", "new", "--save-key", filepath.Join(t.TempDir(), "recovery.key"))
	c.mustDcos(t, "backup", "set", "/shop/a", "--to", "/srv/out", "--schedule", "never")
	c.mustDcos(t, "backup", "now", "/shop/a")
	c.says(t, "backup list /shop/a", "paused|reflink")
	c.mustDcos(t, "marathon", "app", "remove", "/shop/a", "--wait")
	c.refuses(t, "volume destroy "+volume().ID, "is shared with task")

	apply(" {reader: *site}")
	for _, name := range []string{"a", "b", "c"} {
		kept := map[string]bool{}
		for n := range strings.FieldsSeq(c.shellIn(t, "/shop/reader", "cat /site/"+name)) {
			kept[n] = true
		}
		written := len(kept)
		for _, h := range c.agents {
			for n := range strings.FieldsSeq(mustRun(t, h, "sh", "-c", "touch $0; cat $0", "/srv/out/"+name)) {
				if !kept[n] {
					t.Fatalf("write %s of %s was lost", n, name)
				}
				delete(kept, n)
			}
		}
		if len(kept) == written {
			t.Errorf("%s has acknowledged no write", name)
		}
	}

	c.mustDcos(t, "marathon", "app", "stop", "/shop/reader", "--wait")
	c.mustDcos(t, "marathon", "app", "remove", "/shop/a", "--wait")
	c.mustDcos(t, "volume", "destroy", volume().ID)
	c.says(t, "volume list --json", `^\[\]`)
	c.mustDcos(t, "marathon", "app", "update", "/shop/reader", "instances=1")
	c.mustDcos(t, "backup", "restore", "/shop/a", "--as", "/shop/a")
	must(t, matchesAll(c.shellIn(t, "/shop/reader", "stat -c '%n %u' /site /site/seed; test -s /site/c"), "/site 33", "seed 33"))
}
