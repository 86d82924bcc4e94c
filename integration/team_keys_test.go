package integration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestTeamKeysAreRotatedAndTheOldOnesRefused(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	master, agent := c.masters[0], c.agents[0]
	c.mustDcos(t, "secret", "set", "/word", "--file", c.file(t, "sesame"))
	start := func(id string) client.Task {
		c.mustDcos(t, "marathon", "app", "add", "--wait", c.file(t, `{"id": "`+id+`", "cpus": 0.1, "mem": 32, "cmd": "exec sleep 1000",
			"secrets": {"w": {"source": "/word"}}, "env": {"WORD": {"secret": "w"}}}`))
		return c.running(t, time.Minute, id, 1)[0]
	}
	task, oldCA, oldToken := start("/before"), c.ca, c.token
	curl := func(ca []byte, token string) string {
		must(t, agent.WriteFile("/root/ca.crt", ca, 0o600))
		out, errs, _ := agent.Run(t.Context(), "curl", "-sS", "-o", "/dev/null", "-w", "status %{http_code}", "--cacert", "/root/ca.crt",
			"-H", "Authorization: Bearer "+token, apiURL(master)+"/dcos/v1/me")
		return out + errs
	}

	mustContain(t, "the dry run", c.mustDcos(t, "key", "rotate", "--dry-run"), "all join tokens")
	mustContain(t, "the status", c.mustDcos(t, "key", "status"), "never been rotated")
	mustContain(t, "the rotation", c.mustDcos(t, "key", "rotate"), "Step 5 of 6", "dcos key finish")
	newCA, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) ([]byte, error) { return api.CA(ctx) })
	must(t, err)
	mustContain(t, "the old CA during the grace", curl(oldCA, oldToken), "status 200")
	mustContain(t, "the new CA during the grace", curl(newCA, oldToken), "status 200")

	mustContain(t, "the end of the grace", c.mustDcos(t, "key", "finish"), "old ones are refused")
	mustContain(t, "the old CA", curl(oldCA, oldToken), "certificate")
	mustContain(t, "the old login", curl(newCA, oldToken), "status 401")
	pinned, err := client.New(client.Config{URL: apiURL(master), CA: oldCA})
	must(t, err)
	defer pinned.Close()
	var refusal *client.Error
	if _, err := pinned.Login(t.Context(), "admin", "wrong"); !errors.As(err, &refusal) || refusal.Status != http.StatusUnauthorized {
		t.Errorf("a client that knows the old CA does not reach the master: %v", err)
	}
	must(t, c.login(t.Context()))
	mustContain(t, "the join tokens", fmt.Sprint(c.dcos(t, "token", "list", "--json")), "[]")

	for _, h := range c.all() {
		mustRun(t, h, "systemctl", "restart", "dcos")
	}
	must(t, c.waitHealthy(t.Context()))
	mustContain(t, "the secret", c.mustDcos(t, "task", "exec", start("/after").ID, "printenv", "WORD"), "sesame")
	if now := c.running(t, time.Minute, "/before", 1)[0]; now.ID != task.ID {
		t.Errorf("the task %s was replaced by %s", task.ID, now.ID)
	}
}
