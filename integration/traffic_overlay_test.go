package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// overlayApp returns an app on a network that answers with its id at port 80, also behind a
// virtual IP with its name.
func overlayApp(id, network string, on ...*hosts.Host) map[string]any {
	app := bridged(imageApp(id, "busybox:1"), map[string]any{"containerPort": 80, "labels": map[string]string{"VIP_0": id + ":80"}})
	app["cmd"] = "mkdir /www; echo $MESOS_TASK_ID >/www/index.html; exec httpd -f -p $PORT0 -h /www"
	app["networks"] = []map[string]any{{"mode": "container", "name": network}}
	app["constraints"], app["instances"], app["taskKillGracePeriodSeconds"] = append(onHosts(on...), []string{"hostname", "UNIQUE"}), len(on), 0
	app["healthChecks"] = []map[string]any{{"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "maxConsecutiveFailures": 0}}
	return app
}

// overlayGet fetches the page of a host from inside a task.
func (c *cluster) overlayGet(t *testing.T, from client.Task, host string) string {
	t.Helper()
	return strings.TrimSpace(c.mustDcos(t, "task", "exec", from.ID, "--", "sh", "-c", "timeout 2 wget -q -O - http://"+host+"/ 2>/dev/null || echo closed"))
}

// overlayLeft lists what a host has of the overlay.
func overlayLeft(ctx context.Context, h *hosts.Host) error {
	out, _, err := h.Run(ctx, "sh", "-c", "{ ip -o link; ip route; nft list tables; } | grep -E 'dcv|overlay|10[.]19[26][.]' || true")
	if err == nil && out != "" {
		err = fmt.Errorf("%s still has\n%s", h.Name(), out)
	}
	return err
}

// A database moves over three hosts. Wherever it is, the tasks of its network and the machines
// reach it by address, name and virtual IP, and the tasks of another network do not.
func TestTrafficOverlayKeepsNetworksApartWhileTasksMove(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 3)
	const vip = "db.marathon.l4lb.thisdcos.directory"
	c.create(t, overlayApp("/web", "shop", c.agents...))
	c.create(t, overlayApp("/spy", "dcos", c.agents[:2]...))
	c.create(t, overlayApp("/db", "shop", c.agents[0]))
	webs, spies := c.running(t, 2*time.Minute, "/web", 3), c.running(t, 2*time.Minute, "/spy", 2)
	reaches := func(from client.Task, host string, want client.Task) {
		t.Helper()
		eventually(t, 30*time.Second, fmt.Sprintf("%s on %s reaches %s", from.ID, from.Hostname, host), func() error {
			return matchesAll(c.overlayGet(t, from, host), want.ID)
		})
	}
	var db client.Task
	apart := func() {
		t.Helper()
		for _, spy := range spies {
			for _, host := range []string{db.OwnIP, vip} {
				if got := c.overlayGet(t, spy, host); got != "closed" {
					t.Errorf("another network's task on %s gets %q from %s on %s", spy.Hostname, got, host, db.Hostname)
				}
			}
		}
	}
	for i, h := range c.agents {
		if i > 0 {
			c.overlayMove(t, "/db", h)
		}
		eventually(t, time.Minute, "the database is healthy on "+h.Name(), func() error {
			live, err := c.live(t.Context(), "/db")
			if err != nil || len(live) != 1 || live[0].Hostname != h.Name() || live[0].Health != "healthy" {
				return fmt.Errorf("its tasks are %+v: %w", live, err)
			}
			db = live[0]
			return nil
		})
		for _, web := range webs {
			reaches(web, db.OwnIP, db)
			reaches(web, vip, db)
			fetches(t, c.nodes[web.Node], "http://"+db.OwnIP)
		}
		reaches(webs[i], "db.marathon.containerip.dcos.thisdcos.directory", db)
		if i == 0 {
			apart()
		}
	}
	reaches(spies[0], spies[1].OwnIP, spies[1])

	for _, h := range c.agents {
		mustRun(t, h, "sh", "-ec", `nft flush ruleset; ip link del "$(ls /sys/class/net | grep ^dcv)"`)
	}
	for _, web := range webs {
		reaches(web, vip, db)
	}
	apart()
	mustContain(t, "the table", mustRun(t, c.agents[2], "nft", "list", "ruleset"), "set net-shop", "@mapped")
	mustContain(t, "the networks", c.mustDcos(t, "network", "list"), "/db /web", "5 of 57344 blocks")

	c.clear(t)
	for _, h := range c.agents {
		eventually(t, 30*time.Second, "nothing is left", func() error { return overlayLeft(t.Context(), h) })
	}
}

func (c *cluster) overlayMove(t *testing.T, app string, to *hosts.Host) {
	t.Helper()
	if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		_, err := api.PutApp(ctx, app, fmt.Appendf(nil, `{"constraints": [["hostname", "IS", %q]]}`, to.Name()), client.Write{Force: true})
		return err
	}); err != nil {
		t.Fatal(err)
	}
}
