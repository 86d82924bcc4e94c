package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// app returns an app.
func (c *cluster) app(ctx context.Context, id string) (client.App, error) {
	return answer(ctx, c, func(ctx context.Context, api *client.Client) (client.App, error) { return api.App(ctx, id) })
}

// web returns an app that serves a web page on its port.
func web(id string, instances int) map[string]any {
	return map[string]any{
		"id": id, "cmd": `exec "$DCOS_BINARY" hello-world`, "instances": instances, "cpus": 0.1, "mem": 64,
		"portDefinitions": []map[string]any{{"port": 0, "name": "web"}},
	}
}

// soon returns a health check that runs every half second from the start.
func soon(protocol string, more map[string]any) map[string]any {
	check := map[string]any{"protocol": protocol, "intervalSeconds": 0.5, "delaySeconds": 0, "timeoutSeconds": 5, "gracePeriodSeconds": 20}
	maps.Copy(check, more)
	return check
}

// command returns a health check that runs a shell command.
func command(text string, more map[string]any) map[string]any {
	check := soon("COMMAND", more)
	check["command"] = map[string]any{"value": text}
	return check
}

func TestAgentHealthOfEveryProbe(t *testing.T) {
	c := sharedCluster(t)
	app := web("/probed", 2)
	app["user"] = "nobody"
	app["env"] = map[string]string{"WORD": "kept"}
	app["healthChecks"] = []any{
		soon("HTTP", nil), soon("MESOS_HTTP", map[string]any{"path": "/any"}), soon("TCP", nil), soon("MESOS_TCP", nil),
		command(`test "$WORD" = kept && test "$(id -un)" = nobody && test "$PWD" = "$MESOS_SANDBOX" && test -r "/proc/1/comm"`, nil),
	}
	app["check"] = map[string]any{"exec": map[string]any{"command": map[string]any{"shell": "exit 7"}}, "intervalSeconds": 1, "delaySeconds": 0}
	c.create(t, app)
	c.running(t, time.Minute, "/probed", 2)
	eventually(t, time.Minute, "both instances are healthy by all checks", func() error {
		a, err := c.app(t.Context(), "/probed")
		if err != nil {
			return err
		}
		if a.TasksHealthy != 2 || a.TasksUnhealthy != 0 {
			return fmt.Errorf("%d healthy, %d unhealthy: %+v", a.TasksHealthy, a.TasksUnhealthy, a.Tasks)
		}
		for _, k := range *a.Tasks {
			if len(k.HealthCheckResults) != 5 || k.CheckResult == nil || k.CheckResult.Command == nil || k.CheckResult.Command.ExitCode != 7 {
				return fmt.Errorf("task %s: %+v, check %+v", k.ID, k.HealthCheckResults, k.CheckResult)
			}
		}
		return nil
	})
	c.clear(t)
}

func TestAgentUnhealthyTaskIsKilledAndSaysWhy(t *testing.T) {
	c := sharedCluster(t)
	app := sleeper("/sick", 1)
	app["cmd"] = `sleep 4; touch sick; exec sleep 100000`
	app["healthChecks"] = []any{command(`test ! -e sick || { echo "fever of 40"; exit 3; }`, map[string]any{"maxConsecutiveFailures": 2})}
	c.create(t, app)
	first := c.running(t, time.Minute, "/sick", 1)[0]
	second := c.replaced(t, time.Minute, "/sick", first)
	was, err := c.task(t.Context(), first.ID)
	want := "unhealthy: health check (command) failed 2 times in a row: exit code 3: fever of 40"
	if err != nil || was.State != "killed" || was.Reason != "TASK_HEALTH_CHECK_STATUS_UPDATED" || !strings.HasPrefix(was.Message, want) {
		t.Errorf("the unhealthy task is %s with reason %s: %q, %v; want %q", was.State, was.Reason, was.Message, err, want)
	}
	a, err := c.app(t.Context(), "/sick")
	if err != nil || a.LastTaskFailure == nil || a.LastTaskFailure.TaskID != first.ID || a.LastTaskFailure.State != "TASK_KILLED" {
		t.Errorf("the app's last failure: %+v, %v", a.LastTaskFailure, err)
	}
	if second.Attempt != first.Attempt+1 {
		t.Errorf("attempt is %d after attempt %d", second.Attempt, first.Attempt)
	}
	c.clear(t)
}

// A check that hangs, floods its output or leaves processes behind is killed at
// its timeout together with everything that it started, and reported as failed.
func TestAgentChecksThatMisbehaveAreBounded(t *testing.T) {
	c := sharedCluster(t)
	app := sleeper("/bounded", 1)
	short := map[string]any{"timeoutSeconds": 0.5, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0}
	app["healthChecks"] = []any{
		command("sleep 54321 & sleep 54321; true", short),
		command("setsid sleep 54322 >/dev/null 2>&1 & exit 0", short),
		command("yes floods; exit 0", short),
	}
	c.create(t, app)
	k := c.running(t, time.Minute, "/bounded", 1)[0]
	eventually(t, time.Minute, "the hanging checks are reported as failed", func() error {
		a, err := c.app(t.Context(), "/bounded")
		if err != nil {
			return err
		}
		for _, one := range *a.Tasks {
			if r := one.HealthCheckResults; len(r) != 3 || r[0].Alive || !r[1].Alive || r[2].Alive || r[0].ConsecutiveFailures < 3 ||
				!strings.Contains(r[0].LastFailureCause, "did not end within") {
				return fmt.Errorf("%+v", r)
			}
		}
		return nil
	})
	host := c.nodes[k.Node]
	peak := 0
	for range 20 {
		groups, err := taskProcesses(host)
		if err != nil {
			t.Fatal(err)
		}
		peak = max(peak, len(groups[k.ID]))
		if err := pause(t.Context(), 100*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	// The task, its shim's init, and at most one run of each check.
	if peak > 16 {
		t.Errorf("the task and its checks had %d processes at a time, want at most 16", peak)
	}
	if now, err := c.live(t.Context(), "/bounded"); err != nil || len(now) != 1 || now[0].ID != k.ID {
		t.Errorf("live tasks: %+v, %v; want only the first one", now, err)
	}
	c.clear(t) // fails if processes are left
}

// If the new instances do not become healthy, a deployment keeps the old ones. A
// change that fixes the problem succeeds.
func TestAgentDeploymentWaitsForHealthAndReadiness(t *testing.T) {
	c := sharedCluster(t)
	c.create(t, web("/gated", 2))
	old := c.running(t, time.Minute, "/gated", 2)
	c.deployed(t, "/gated")

	app := web("/gated", 2)
	app["upgradeStrategy"] = map[string]any{"minimumHealthCapacity": 1, "maximumOverCapacity": 0.5}
	app["healthChecks"] = []any{command("exit 1", map[string]any{"maxConsecutiveFailures": 0, "gracePeriodSeconds": 0})}
	c.create(t, app)
	eventually(t, time.Minute, "the new instance is unhealthy", func() error {
		a, err := c.app(t.Context(), "/gated")
		if err == nil && a.TasksUnhealthy != 1 {
			err = fmt.Errorf("%d unhealthy", a.TasksUnhealthy)
		}
		return err
	})
	if err := pause(t.Context(), 3*time.Second); err != nil {
		t.Fatal(err)
	}
	live, err := c.live(t.Context(), "/gated")
	if err != nil || len(live) != 3 {
		t.Errorf("%d live tasks (%v), want both old ones and a new one: %v", len(live), err, ids(live))
	}
	for _, k := range old {
		if now, err := c.task(t.Context(), k.ID); err != nil || now.State != "running" {
			t.Errorf("old task %s is %s, %v", k.ID, now.State, err)
		}
	}
	if out := c.mustDcos(t, "why", "/gated"); !strings.Contains(out, "health check (command) failed") || !strings.Contains(out, "exit code 1") {
		t.Errorf("dcos why printed:\n%s", out)
	}

	app["healthChecks"] = []any{command("exit 0", nil)}
	app["readinessChecks"] = []any{map[string]any{"portName": "web", "path": "/", "intervalSeconds": 1, "timeoutSeconds": 0.9}}
	c.create(t, app)
	c.deployed(t, "/gated")
	a, err := c.app(t.Context(), "/gated")
	if err != nil || a.TasksHealthy != 2 || a.TasksRunning != 2 {
		t.Errorf("after the change: %+v, %v", a.AppCounts, err)
	}
	c.clear(t)
}

// deployed waits until an app's deployment has finished.
func (c *cluster) deployed(t *testing.T, id string) {
	t.Helper()
	eventually(t, time.Minute, "the deployment of "+id+" finishes", func() error {
		a, err := c.app(t.Context(), id)
		if err == nil && a.Deployments != nil && len(*a.Deployments) > 0 {
			err = errors.New("it is still in progress")
		}
		return err
	})
}

// A restarted agent adopts its tasks with their health and continues the checks.
// Time without an agent does not count as failures.
func TestAgentHealthChecksContinueAfterARestart(t *testing.T) {
	c := sharedCluster(t)
	app := sleeper("/steady", 1)
	app["healthChecks"] = []any{command("test ! -e sick", map[string]any{"maxConsecutiveFailures": 3})}
	c.create(t, app)
	k := c.running(t, time.Minute, "/steady", 1)[0]
	isHealthy := func() error {
		now, err := c.task(t.Context(), k.ID)
		if err == nil && (now.Health != "healthy" || now.State != "running") {
			err = fmt.Errorf("state %s, health %q", now.State, now.Health)
		}
		return err
	}
	eventually(t, time.Minute, "the task is healthy", isHealthy)
	host := c.nodes[k.Node]
	for range 3 {
		eventually(t, time.Minute, "the agent is killed", func() error { return killUnit(host) })
		eventually(t, time.Minute, "the node is back", func() error { return c.nodeIs(t.Context(), host, "active") })
		if err := isHealthy(); err != nil {
			t.Errorf("after the agent was killed: %v", err)
		}
	}
	out, _, err := host.Run(t.Context(), "sh", "-c", "touch /var/lib/dcos/agent/sandboxes/"+k.ID+"/sick")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.replaced(t, time.Minute, "/steady", k)
	c.clear(t)
}

// Health checks continue, and stop unhealthy tasks, while there is no master.
func TestAgentChecksNeedNoMaster(t *testing.T) {
	c := sharedCluster(t)
	app := sleeper("/alone", 1)
	app["healthChecks"] = []any{command("test ! -e sick", map[string]any{"maxConsecutiveFailures": 2})}
	c.create(t, app)
	k := c.running(t, time.Minute, "/alone", 1)[0]
	eventually(t, time.Minute, "the task is healthy", func() error {
		now, err := c.task(t.Context(), k.ID)
		if err == nil && now.Health != "healthy" {
			err = fmt.Errorf("its health is %q", now.Health)
		}
		return err
	})
	host := c.nodes[k.Node]
	for _, m := range c.masters {
		if out, _, err := m.Run(t.Context(), "systemctl", "stop", "dcos"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if out, _, err := host.Run(t.Context(), "sh", "-c", "touch /var/lib/dcos/agent/sandboxes/"+k.ID+"/sick"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	eventually(t, time.Minute, "the unhealthy task is stopped without a master", func() error {
		groups, err := taskProcesses(host)
		if err == nil && len(groups[k.ID]) > 0 {
			err = fmt.Errorf("it still has %d processes", len(groups[k.ID]))
		}
		return err
	})
	for _, m := range c.masters {
		if out, _, err := m.Run(t.Context(), "systemctl", "start", "dcos"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	c.mustBeHealthy(t)
	c.replaced(t, time.Minute, "/alone", k)
	if was, err := c.task(t.Context(), k.ID); err != nil || !strings.HasPrefix(was.Message, "unhealthy: ") {
		t.Errorf("the task is %s: %q, %v; want it unhealthy", was.State, was.Message, err)
	}
	c.clear(t)
}
