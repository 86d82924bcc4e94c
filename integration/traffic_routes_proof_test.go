//go:build proof

package integration

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// That release stored the labels of marathon-lb, and did nothing with them.
func TestTrafficLabelsOfAnUpgradedClusterBecomeRoutes(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { noGroups(t, dir) })
	d := devOf(t, binaryOf(t, "level3", releases["level3"]), dir)
	service := routesFreePort(t)
	for _, app := range [][2]string{
		{"/old", `"HAPROXY_0_VHOST": "old.localhost", "HAPROXY_0_PORT": "` + service + `"`},
		{"/twin", `"HAPROXY_0_VHOST": "old.localhost", "HAPROXY_0_PORT": "` + service + `"`},
		{"/private", `"HAPROXY_0_VHOST": "private.localhost", "HAPROXY_0_AUTH": "ann:x"`},
	} {
		doc := fmt.Sprintf(`{"id": %q, "cmd": "exec \"$DCOS_BINARY\" hello-world", "cpus": 0.1, "mem": 64, "portDefinitions": [{}, {}],
			"labels": {"HAPROXY_GROUP": "external", "HAPROXY_1_ENABLED": "false", %s}}`, app[0], app[1])
		if _, errs, code := d.run(t, doc, "marathon", "app", "add", "--wait"); code != 0 {
			t.Fatal(errs)
		}
	}
	task := d.runningTasks(t, "/old", 1)[0].ID
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}

	l := &lesson{dev: startDev(t, "--data-dir", dir)}
	l.await(t, "route list", "no effect until the upgrade is finished")
	if _, errs, _ := l.run(t, "", "upgrade", "finish", "--dry-run"); !strings.Contains(errs, "labels of marathon-lb") {
		t.Errorf("no word of the routes to come: %s", errs)
	}
	l.must(t, "upgrade", "finish")
	port := l.edge(t).HTTPPort
	routesAwait(t, fmt.Sprintf("http://old.localhost:%d", port), task)
	routesAwait(t, "http://127.0.0.1:"+service, task)
	routesAwait(t, fmt.Sprintf("http://private.localhost:%d", port), "^404 ")
	l.await(t, fmt.Sprintf("why http://private.localhost:%d", port), "HAPROXY_0_AUTH cannot be read")
	l.await(t, "why /twin", "the older app /old has the same route")
	for _, app := range []string{"/twin", "/private"} {
		l.must(t, "marathon", "app", "update", app, "instances=2", "--wait")
	}
	l.end(t)
}

// The machine joins as a follower, so the leader has only its master's word.
func TestTrafficAMachineThatIsMasterAndAgentBecomesAnEdge(t *testing.T) {
	c := newCluster(t, 1, 1)
	c.create(t, map[string]any{
		"id": "/shop", "cmd": `exec "$DCOS_BINARY" hello-world`, "cpus": 0.1, "mem": 64, "acceptedResourceRoles": []string{"slave_public"},
		"routes": []map[string]any{{"host": "shop.test", "redirect": false}},
	})
	eventually(t, time.Minute, "why names both consequences of having no edges", func() error {
		return matchesAll(c.mustDcos(t, "why", "/shop"), "not an edge node", "route shop.test: the group external has no edges")
	})
	both := c.more(t, "b1")[0]
	if _, err := install(t.Context(), both, append(slices.Clone(c.joinArgs["master"]), "--role", "both")...); err != nil {
		t.Fatal(err)
	}
	eventually(t, 2*time.Minute, "the new machine runs the app and serves it", func() error {
		out, _, err := c.agents[0].Run(t.Context(), "curl", "-fsS", "-m", "5", "-H", "Host: shop.test", "http://"+both.IP())
		if err != nil {
			return err
		}
		return matchesAll(out, "of app /shop on "+both.Name())
	})
	if out := c.mustDcos(t, "edge", "list"); strings.Count(out, "\n") != 2 || !strings.Contains(out, both.IP()) {
		t.Errorf("want one edge:\n%s", out)
	}
}
