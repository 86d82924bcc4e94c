package integration

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// gaugedPackage has a pod for each source of figures.
const gaugedPackage = `
level: 4
pods:
  node:
    count: 2
    parallel: true
    image: busybox:1
    cpus: 0.2
    mem: 32
    command: [sleep, "3600"]
    figures:
      command: echo lag {{ add .pod.index 2 }}
      values:
        lag: {title: Replication lag, unit: seconds, total: max}
        all: {title: Pending compactions, sample: lag}
        absent: {title: Missing blocks}
  log:
    image: busybox:1
    cpus: 0.2
    mem: 32
    command: until [ -e /tmp/stop ]; do echo used:4096 >/tmp/f; sleep 1; done; touch -t 200001010000 /tmp/f; exec sleep 3600
    figures: {file: /tmp/f, values: {used: {title: Log size, unit: bytes, match: 'used:(\d+)'}}}`

// showsFigures waits until `dcos service figures` has all of the texts, with single blanks.
func (c *cluster) showsFigures(t *testing.T, name string, texts ...string) {
	t.Helper()
	eventually(t, time.Minute, "the figures of "+name, func() error {
		out, err := c.dcos(t, "service", "figures", name)
		for _, want := range texts {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				return errors.Join(err, fmt.Errorf("want %q in:\n%s", want, out), pause(t.Context(), time.Second))
			}
		}
		return err
	})
}

// promHas waits until a query has a result.
func promHas(t *testing.T, address, query string) {
	t.Helper()
	direct := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	get := func(path string) string {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/api/v1/"+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		res, err := direct.Do(req)
		if err != nil {
			return err.Error()
		}
		defer res.Body.Close()
		text, _ := io.ReadAll(res.Body) // a part has no result
		return string(text)
	}
	eventually(t, time.Minute, query, func() error {
		if got := get("query?query=" + url.QueryEscape(query)); !strings.Contains(got, `"value"`) {
			return fmt.Errorf("%s\ntargets: %s", got, get("targets"))
		}
		return nil
	})
}

func TestDataFiguresAndLabelledPortsReachPrometheus(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.offer(t, "prom/prometheus:v3.13.3")
	dir := putPackage(t, t.TempDir(), "gauged", map[string]string{"service.yaml": gaugedPackage})
	c.mustDcos(t, "package", "install", dir, "--yes")
	c.showsFigures(t, "gauged", "Replication lag 3 s node-0: 2 s, node-1: 3 s", "Pending compactions 5", "Missing blocks unknown", "Log size 4096 B")
	c.mustDcos(t, "marathon", "app", "add", c.file(t, `{"id": "/shop", "cpus": 0.1, "mem": 32, "container": {"docker": {"image": "busybox:1"}},
		"cmd": "echo orders 7 >/tmp/m.txt; exec httpd -f -p $PORT1 -h /tmp",
		"portDefinitions": [{"port": 0}, {"port": 0, "labels": {"DCOS_METRICS_FORMAT": "prometheus", "DCOS_METRICS_ENDPOINT": "/m.txt"}}]}`))
	prom := &service{c, "prometheus"}
	prom.install(t, `{"servers": {"mem": 256, "disk": 512}, "prometheus": {"interval": 5, "alertmanagers": ["127.0.0.1:1"],
		"rule_groups": [{"name": "g", "rules": [{"record": "twice", "expr": "2 * orders > 0"}]}],
		"scrape_configs": [{"job_name": "more", "static_configs": [{"targets": ["127.0.0.1:9090"]}]}]}}`, 2*time.Minute, 1)
	defer func() {
		if t.Failed() {
			t.Log(c.dcos(t, "task", "log", "/prometheus/server-0", "stderr"))
		}
	}()
	at := prom.endpoint(t, "http")[0]
	promHas(t, at, `dcos_service_figure{service="/gauged",member="log-0",figure="used"} == 4096`)
	promHas(t, at, `twice{app="/shop"} == 14`)
	promHas(t, at, `prometheus_rule_group_rules{rule_group=~".*;dcos-apps"} > 0`)
	c.showsFigures(t, "prometheus", "Targets 4 ")

	// A file that nobody writes any more gives no figure, and new figures restart nothing.
	c.mustDcos(t, "task", "exec", "/gauged/log-0", "touch", "/tmp/stop")
	putPackage(t, dir, "gauged", map[string]string{"service.yaml": strings.Replace(gaugedPackage, "total: max", "total: min", 1)})
	before := c.running(t, time.Minute, "/gauged/node-0", 1)[0]
	c.mustDcos(t, "package", "update", dir, "--yes")
	c.showsFigures(t, "gauged", "Replication lag 2 s", "Log size unknown")
	if after := c.running(t, time.Minute, "/gauged/node-0", 1)[0]; after.ID != before.ID {
		t.Error("a change of the figures has restarted the instance")
	}
	promHas(t, at, `dcos_service_unread_instances{service="/gauged"} == 1 unless on() dcos_service_figure{figure="used"}`)
	c.checkMetricsLogin(t)
}

// checkMetricsLogin checks that the login of Prometheus reads only metrics, ends with the
// service, and is given to nobody who lacks the grant.
func (c *cluster) checkMetricsLogin(t *testing.T) {
	t.Helper()
	status := func(token, path string, more ...string) string {
		out, errs, err := c.masters[0].Run(t.Context(), append([]string{
			"curl", "-sSk", "-w", "%{http_code}", "-H", "Authorization: Bearer " + token, apiURL(c.masters[0]) + path,
		}, more...)...)
		if err != nil {
			t.Fatal(err, errs)
		}
		return out
	}
	token := strings.TrimSpace(c.mustDcos(t, "task", "exec", "/prometheus/server-0", "cat", "/etc/prometheus/dcos.token"))
	for _, one := range [][3]string{
		{token, "/dcos/v1/metrics/targets", "200"},
		{token, "/dcos/v1/tasks", "403"},
		{token, "/dcos/v1/figures/gauged", "403"},
		{token + "x", "/metrics", "401"},
		{"service:/gauged:", "/metrics", "401"},
	} {
		if got := status(one[0], one[1]); !strings.HasSuffix(got, one[2]) {
			t.Errorf("%s: %s, want %s", one[1], got, one[2])
		}
	}
	c.mustDcos(t, "package", "uninstall", "prometheus", "--yes")
	eventually(t, time.Minute, "the login ends", func() error {
		if got := status(token, "/dcos/v1/metrics/targets"); !strings.HasSuffix(got, "401") {
			return errors.New(got)
		}
		return nil
	})
	c.mustDcos(t, "user", "create", "packer", "--grant", "/packages=full", "--grant", "/apps=full", "--password-file", c.file(t, "a long password"))
	login := status("none", "/acs/api/v1/auth/login", "-H", "Content-Type: application/json", "-d", `{"uid": "packer", "password": "a long password"}`)
	const media = "application/vnd.dcos.package.install-"
	got := status(strings.Split(login, `"`)[3], "/package/install", "-d", `{"packageName": "prometheus", "options": {"servers": {"mem": 256, "disk": 512}}}`,
		"-H", "Content-Type: "+media+"request+json;charset=utf-8;version=v1", "-H", "Accept: "+media+"response+json;charset=utf-8;version=v2")
	if !strings.Contains(got, "no grant for read on /metrics") {
		t.Errorf("an installation without the grant: %s", got)
	}
}
