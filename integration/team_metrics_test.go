package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/client"
)

// shippedQueries returns the expressions of the rules, and those of the dashboard as Grafana sends them.
func shippedQueries(t *testing.T, rules, dashboard string) (ofRules, ofPanels []string) {
	t.Helper()
	type query struct{ Expr string }
	var doc struct {
		Groups []struct{ Rules []query }
		Panels []struct{ Targets []query }
	}
	if err := yaml.Unmarshal([]byte(rules), &doc); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(strings.NewReplacer("$job", "dcos", "$__rate_interval", "1m").Replace(dashboard)), &doc); err != nil {
		t.Fatal(err)
	}
	for _, g := range doc.Groups {
		for _, q := range g.Rules {
			ofRules = append(ofRules, q.Expr)
		}
	}
	for _, p := range doc.Panels {
		for _, q := range p.Targets {
			ofPanels = append(ofPanels, q.Expr)
		}
	}
	if len(ofRules) == 0 || len(ofPanels) == 0 {
		t.Fatalf("%d rules and %d queries of panels", len(ofRules), len(ofPanels))
	}
	return ofRules, ofPanels
}

func TestTeamPrometheusScrapesWithATokenAndRunsRulesAndDashboard(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	mustRun(t, c.masters[0], installer, "install", "--set", "snapshot_paths=[/mnt]")
	c.mustBeHealthy(t)
	const image = "prom/prometheus:v3.13.3" // made of Debian's package
	c.offer(t, image)
	rules, at := c.mustDcos(t, "metrics", "rules"), c.agents[0].IP()+":9090"
	c.create(t, map[string]any{
		"id": "/prometheus", "cpus": 0.5, "mem": 256, "container": map[string]any{"docker": map[string]any{"image": image}},
		"cmd": `cd /prometheus; echo "$RULES" >rules.yml; echo "$CA" >ca.crt; echo "$TOKEN" >token; echo "$CONFIG" >prometheus.yml; exec /bin/prometheus --config.file=prometheus.yml --storage.tsdb.path=data`,
		"env": map[string]string{
			"RULES": rules, "CA": string(c.ca), "TOKEN": c.mustDcos(t, "auth", "token", "create", "prometheus", "--scope", "/metrics=read"),
			"CONFIG": `{global: {scrape_interval: 2s, evaluation_interval: 2s}, rule_files: [rules.yml], scrape_configs: [{job_name: dcos, scheme: https,
  tls_config: {ca_file: ca.crt}, authorization: {credentials_file: token}, static_configs: [{targets: ["` + c.masters[0].IP() + `:8443"]}]}]}`,
		},
	})
	c.bringAboutAllMetrics(t)
	promHas(t, at, `ALERTS{alertname="DcosAppCrashing", app="/broken", alertstate="firing"}`)
	promHas(t, at, `dcos_app_healthy_tasks{app="/prometheus"} == 1 unless on (app) ALERTS`)
	for _, name := range []string{"api_request", "commit", "scheduler_turn", "task_placement", "task_start"} {
		promHas(t, at, "dcos_"+name+"_duration_seconds_sum > 0")
	}
	ofRules, ofPanels := shippedQueries(t, rules, c.mustDcos(t, "metrics", "dashboard"))
	if all := strings.Join(slices.Concat(ofRules, ofPanels), " "); len(regexp.MustCompile(`dcos_\w+\{job="dcos"`).FindAllString(all, -1)) != strings.Count(all, "dcos_") {
		t.Error("a query does not name the job, so an app's metrics could feed it")
	}
	names := regexp.MustCompile(`\b(dcos|process)_\w+`).FindAllString(strings.Join(slices.Concat(ofRules, ofPanels), " "), -1)
	for _, query := range slices.Concat(slices.Compact(slices.Sorted(slices.Values(names))), ofPanels) {
		promHas(t, at, query)
	}
	eventually(t, time.Minute, "all rules are evaluated", func() error {
		if got := fetches(t, c.masters[0], "http://"+at+"/api/v1/rules"); strings.Count(got, `"health":"ok"`) != len(ofRules) || strings.Contains(got, "error expanding") {
			return fmt.Errorf("want %d healthy rules: %s", len(ofRules), got)
		}
		return nil
	})
	c.mustDcos(t, "auth", "token", "revoke", "prometheus")
	promHas(t, at, `ALERTS{alertname="DcosDown"}`)
}

// bringAboutAllMetrics makes a snapshot, a crash loop with a route, a plan that waits, and a receiver of alerts.
func (c *cluster) bringAboutAllMetrics(t *testing.T) {
	t.Helper()
	c.mustDcos(t, "master", "snapshot", "schedule", "--to", "/mnt")
	c.mustDcos(t, "edge", "set", "external", "--nodes", c.agents[0].Name())
	c.create(t, map[string]any{"id": "/broken", "cmd": "sleep 0.2; exit 1", "cpus": 0.1, "mem": 32, "routes": []any{map[string]any{"host": "broken.test"}}})
	dir := putPackage(t, t.TempDir(), "slow", map[string]string{"service.yaml": `
pods:
  node: {image: "busybox:1", cpus: 0.1, mem: 32, command: [sleep, "3600"], ready: {command: "false"}}`})
	c.mustDcos(t, "package", "install", dir, "--yes", "--no-wait")
	if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		return api.AddReceiver(ctx, client.NewReceiver{Name: "chat", Kind: "slack", URL: "http://" + c.agents[0].IP() + ":9090/nothing"})
	}); err != nil {
		t.Fatal(err)
	}
}
