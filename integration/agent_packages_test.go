//go:build proof

package integration

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// by runs a client program as a task, repeats it until it succeeds, and returns
// its output.
func (c *cluster) by(t *testing.T, name, command string) string {
	t.Helper()
	id := "/by-" + name
	c.create(t, map[string]any{
		"id": id, "cpus": 0.01, "mem": 64, "portDefinitions": []any{},
		"container": map[string]any{"type": "DOCKER", "docker": map[string]any{"image": "clients:1"}},
		"cmd":       "until out=$(" + command + "); do sleep 0.3; done; echo \"$out\"; echo row-end; exec sleep 100000",
	})
	k := c.running(t, 2*time.Minute, id, 1)[0]
	var text string
	eventually(t, 2*time.Minute, "the output of "+name, func() error {
		out, err := c.dcos(t, "task", "log", k.ID, "--lines", "1000")
		before, _, ended := strings.Cut(out, "row-end")
		if text = before; !ended || err != nil {
			errs, _ := c.dcos(t, "task", "log", k.ID, "stderr")
			return fmt.Errorf("stderr %q, %w, output so far %q", errs, err, out)
		}
		return nil
	})
	return strings.TrimSpace(text)
}

// program returns the oldest process of a task with the given name.
func (c *cluster) program(t *testing.T, k client.Task, name string) hosts.Process {
	t.Helper()
	groups, err := taskProcesses(c.nodes[k.Node])
	if err != nil {
		t.Fatal(err)
	}
	all := slices.DeleteFunc(groups[k.ID], func(p hosts.Process) bool { return p.Name != name })
	if len(all) == 0 {
		t.Fatalf("no %s among the processes of %s: %+v", name, k.ID, groups)
	}
	return slices.MinFunc(all, func(a, b hosts.Process) int { return cmp.Compare(a.PID, b.PID) })
}

// The rows of a PostgreSQL server must survive killing, restarting and
// reinstalling it.
func TestAgentPostgreSQLFindsItsRowsWhenItIsRedeployed(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.offer(t, "postgres:15", "clients:1")
	c.packageInstall(t, "postgresql", `{"postgresql": {"password": "first.word"}, "volume": {"size": 512}, "service": {"cpus": 0.2, "mem": 192}}`)
	psql := func(name string, k client.Task, password, sql string) string {
		t.Helper()
		return c.by(t, name, fmt.Sprintf("PGPASSWORD=%s PGCONNECT_TIMEOUT=5 psql -h %s -p %d -U postgres -v ON_ERROR_STOP=1 -Atq -c %q postgres", password, c.nodes[k.Node].IP(), k.Ports[0], sql))
	}
	first := c.running(t, 2*time.Minute, "/postgresql", 1)[0]
	rows := psql("first", first, "first.word", "begin; create table t (n int primary key, w text); insert into t select i, 'row ' || i from generate_series(1, 1000) i; commit; select count(*), max(w) from t")
	if want := "1000|row 999"; rows != want {
		t.Errorf("psql printed %q, want %q", rows, want)
	}
	volume := c.volumes(t)[0].ID
	const count = "insert into t values ((select max(n) + 1 from t), 'more'); select count(*), sum(n) from t"

	// The server is killed.
	if err := c.nodes[first.Node].Kill(c.program(t, first, "postgres").PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	second := c.follows(t, "/postgresql", first, volume)
	if got, want := psql("killed", second, "first.word", count), "1001|501501"; got != want {
		t.Errorf("after a kill: %q, want %q", got, want)
	}

	// Restarted without a change.
	if out, err := c.dcos(t, "marathon", "app", "restart", "/postgresql", "--wait"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	third := c.follows(t, "/postgresql", second, volume)
	if got, want := psql("restarted", third, "first.word", count), "1002|502503"; got != want {
		t.Errorf("after a restart: %q, want %q", got, want)
	}

	// Uninstalled, and installed again with other settings.
	if out, err := c.dcos(t, "package", "uninstall", "postgresql", "--yes"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out, err := c.dcos(t, "volume", "list"); err != nil || !strings.Contains(out, volume) {
		t.Errorf("want the volume to be listed after the service was uninstalled: %v\n%s", err, out)
	}
	c.packageInstall(t, "postgresql", `{"postgresql": {"password": "other.word", "max_connections": 33, "config": "work_mem = '7MB'"}, "volume": {"size": 512}, "service": {"cpus": 0.2, "mem": 256}}`)
	fourth := c.follows(t, "/postgresql", third, volume)
	if got, want := psql("anew", fourth, "other.word", count+"; show max_connections; show work_mem; show shared_buffers"), "1003|503506\n33\n7MB\n64MB"; got != want {
		t.Errorf("after reinstalling: %q, want %q", got, want)
	}
	wrong := c.by(t, "refused", fmt.Sprintf("! PGPASSWORD=first.word psql -h %s -p %d -U postgres -c 'select 1' 2>&1", c.nodes[fourth.Node].IP(), fourth.Ports[0]))
	if !strings.Contains(wrong, "password authentication failed") {
		t.Errorf("psql with the old password printed %q, want an authentication error", wrong)
	}
	if out, err := c.dcos(t, "package", "uninstall", "postgresql", "--yes"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.clear(t)
	if out, err := c.dcos(t, "volume", "destroy", volume); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	eventually(t, time.Minute, "the volume is removed", func() error {
		if all := c.volumes(t); len(all) > 0 {
			return fmt.Errorf("volumes %+v", all)
		}
		return nil
	})
}

// nginx must serve a host directory with the given configuration, and memcached
// must store what its client sends. Both are the real software.
func TestAgentNginxServesItsVolumeAndMemcachedItsItems(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.offer(t, "nginx:1.30", "memcached:1.6-trixie", "clients:1")
	for _, h := range []*hosts.Host{c.masters[0], c.agents[0]} {
		mustRun(t, h, "sh", "-c", "mkdir -p /srv/www/sub && echo 'of the volume' >/srv/www/sub/page.txt && echo 'host_paths: [/srv/www]' >>/etc/dcos/config.yaml && systemctl restart dcos")
	}
	if err := c.waitHealthy(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.packageInstall(t, "nginx", `{"content": {"host_path": "/srv/www"}, "nginx": {"workers": 2, "server": "add_header X-Made-By \"dcos\";\nlocation /told {\n  return 200 \"$request_method\";\n}"}}`)
	c.packageInstall(t, "nginx", `{"service": {"name": "welcome"}, "content": {"page": "<p>it's \"mine\"</p>"}}`)
	c.packageInstall(t, "memcached", `{"memcached": {"item_mb": 2}}`)
	address := func(app string) string {
		k := c.running(t, 2*time.Minute, app, 1)[0]
		return fmt.Sprintf("%s:%d", c.nodes[k.Node].IP(), k.Ports[0])
	}
	web := address("/nginx")
	got := c.by(t, "volume", fmt.Sprintf("curl -sSi http://%s/sub/page.txt | tr -d '\\r' && curl -sS -X DELETE http://%s/told && curl -sS -o /dev/null -w ' %%{http_code}' http://%s/none", web, web, web))
	for _, want := range []string{"HTTP/1.1 200 OK", "Content-Type: text/plain", "X-Made-By: dcos", "\n\nof the volume\n", "DELETE 404"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in the response of nginx:\n%s", want, got)
		}
	}
	if got := c.by(t, "page", fmt.Sprintf("curl -sS http://%s/", address("/welcome"))); got != `<p>it's "mine"</p>` {
		t.Errorf("nginx with its own page returned %q", got)
	}
	cache := address("/memcached")
	got = c.by(t, "items", fmt.Sprintf("cd /tmp && echo kept >item && head -c 1500000 /dev/zero >large && memccp --servers=%s item large && memccat --servers=%s item && memccat --servers=%s large | wc -c", cache, cache, cache))
	if f := strings.Fields(got); len(f) != 2 || f[0] != "kept" || !strings.HasPrefix(f[1], "150000") {
		t.Errorf("memcached returned %q", got)
	}
	if got := c.by(t, "limit", fmt.Sprintf("memcstat --servers=%s | tr -d '\\t ' | grep limit_maxbytes", cache)); got != "limit_maxbytes:100663296" { // three quarters of 128 MiB
		t.Errorf("memcached's limit: %q", got)
	}
	for _, id := range []string{"nginx", "welcome", "memcached"} {
		name := map[string]string{"welcome": "nginx"}[id]
		if name == "" {
			name = id
		}
		if out, err := c.dcos(t, "package", "uninstall", name, "--app-id", "/"+id, "--yes"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	c.clear(t)
	c.idle(t)
}
