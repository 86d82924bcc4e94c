//go:build proof

package integration

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestApplicationGoMarathonCreatesScalesRollsBackAndDeletesAGroup(t *testing.T) {
	program := filepath.Join(t.TempDir(), "gomarathon")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "testdata/gomarathon", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	d := startDev(t)
	out, err := exec.CommandContext(t.Context(), program, d.url, d.token(t)).CombinedOutput() // with a token, it appends /marathon
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := matchesAll(string(out), `^created: 2 apps, 1 of "sleep 3601"`, `^scaled: 2 apps, 3 of`, `^locked: true deployments: 1$`,
		`^rolled back: 2 apps, 3 of "sleep 3601"`, `^exists: false$`); err != nil {
		t.Fatal(err)
	}
	if tasks := regexp.MustCompile(`first task \S+`).FindAllString(string(out), -1); tasks[1] != tasks[2] {
		t.Errorf("the rollback has replaced a task: %q", tasks)
	}
	d.allEnded(t)
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}

func TestApplicationGroupDeploymentOutlivesItsLeader(t *testing.T) {
	c := sharedCluster(t)
	res, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.DeploymentResult, error) {
		return api.CreateGroup(ctx, []byte(`{"id": "/tiers", "apps": [
			{"id": "a", "cmd": "sleep 3600", "cpus": 0.01, "mem": 16,
			 "healthChecks": [{"protocol": "COMMAND", "command": {"value": "test -e up"}, "intervalSeconds": 2, "timeoutSeconds": 1}]},
			{"id": "b", "cmd": "sleep 3600", "cpus": 0.01, "mem": 16, "dependencies": ["a"]}]}`), client.Write{})
	})
	if err != nil {
		t.Fatal(err)
	}
	read := func(ctx context.Context, api *client.Client) (client.GroupDeployment, error) {
		return api.GroupDeployment(ctx, res.DeploymentID)
	}
	first := c.mustLeader(t)
	if d, err := answer(t.Context(), c, read); err != nil || d.CurrentStep != 1 {
		t.Fatalf("before the leader is killed: %+v, %v", d, err)
	}
	c.killUnit(t, first)
	api, err := c.on(c.otherLeader(t, first))
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	eventually(t, time.Minute, "a runs", func() error {
		_, err := c.dcos(t, "exec", "/tiers/a", "true")
		return err
	})
	if b, err := api.Service(t.Context(), "/tiers/b"); err == nil {
		t.Fatalf("b exists before a is healthy: %+v", b)
	}
	c.mustDcos(t, "exec", "/tiers/a", "touch", "up")
	ctx, cancel := context.WithTimeout(t.Context(), patient(2*time.Minute))
	defer cancel()
	if d, err := api.WaitGroupDeployment(ctx, res.DeploymentID, nil); err != nil || d.CurrentStep != 2 {
		t.Fatalf("after the leader was killed: %+v, %v", d, err)
	}
	if a, b := c.running(t, time.Minute, "/tiers/a", 1)[0], c.running(t, time.Minute, "/tiers/b", 1)[0]; a.Attempt != 1 || b.CreatedAt < a.StartedAt {
		t.Errorf("a: %+v; b: %+v", a, b)
	}
	if _, err := api.DeleteGroup(ctx, "/tiers", client.Write{}); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	c.clear(t)
}
