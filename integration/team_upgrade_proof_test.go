//go:build proof

package integration

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestTeamAndNewKeysComeToAReleasedCluster(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level3", releases["level3"])
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 1, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	must(t, c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		grants := []client.Grant{{Path: "/apps", Actions: []string{"read", "write"}}, {Path: "/logs", Actions: []string{"read"}}}
		_, err := api.CreateUser(ctx, client.User{ID: someone, Password: password, Grants: grants})
		return err
	}))
	logIn := func() *cluster {
		user := *c
		user.token, err = answer(t.Context(), c, func(ctx context.Context, api *client.Client) (string, error) {
			return api.Login(ctx, someone, password)
		})
		must(t, err)
		return &user
	}
	user := logIn()
	start := func(id string) client.Task {
		user.create(t, map[string]any{"id": id, "cmd": "id; exec sleep 1000", "user": "root", "cpus": 0.1, "mem": 32})
		return user.running(t, time.Minute, id, 1)[0]
	}
	listUsers := func(ctx context.Context, api *client.Client) error {
		_, err := api.Users(ctx, client.Query{})
		return err
	}
	first := start("/shop/old")
	keepsGrants := func(id string) {
		t.Helper()
		task := start(id)
		eventually(t, time.Minute, id+" runs as root", func() error { return matchesAll(fmt.Sprint(user.dcos(t, "task", "log", task.ID)), "uid=0") })
		must(t, refused(user.ask(t.Context(), listUsers), http.StatusForbidden))
		if now := user.running(t, time.Minute, "/shop/old", 1)[0]; now.ID != first.ID {
			t.Errorf("the task %s was replaced by %s", first.ID, now.ID)
		}
	}

	c.upgrade(t, c.masters[0], built)
	replace(t, c.agents[0], built)
	mustRun(t, c.agents[0], "systemctl", "start", "dcos") // waits for the restart
	c.mustBeHealthy(t)
	mustContain(t, "an early team", fmt.Sprint(c.dcos(t, "team", "create", "shop")), "dcos upgrade finish")
	mustContain(t, "an early rotation", fmt.Sprint(c.dcos(t, "key", "rotate")), "dcos upgrade finish")
	keepsGrants("/upgraded")
	mustContain(t, "the upgrade", c.mustDcos(t, "upgrade", "finish"), "feature level is 5, was 3")

	member := c.teamMember(t, "shop", "--cpus", "2")
	member.mustDcos(t, "secret", "set", "/shop/word", "--file", c.file(t, "sesame"))
	member.mustDcos(t, "marathon", "app", "add", "--wait", c.file(t, `{"id": "/shop/web", "cpus": 0.1, "mem": 32, "cmd": "exec sleep 1000",
		"secrets": {"w": {"source": "/shop/word"}}, "env": {"WORD": {"secret": "w"}}}`))
	if _, err := member.dcos(t, "marathon", "app", "show", "/upgraded"); err == nil {
		t.Error("a member sees an app outside the team")
	}

	oldCA := c.ca
	c.mustDcos(t, "key", "rotate")
	mustContain(t, "the end of the grace", c.mustDcos(t, "key", "finish"), "old ones are refused")
	if must(t, c.login(t.Context())); bytes.Equal(c.ca, oldCA) {
		t.Error("the CA is the same")
	}
	user.http = c.http
	must(t, refused(user.ask(t.Context(), listUsers), http.StatusUnauthorized))
	for _, h := range c.all() {
		mustRun(t, h, "systemctl", "restart", "dcos")
	}
	c.mustBeHealthy(t)
	user = logIn()
	keepsGrants("/rotated")
	user.mustDcos(t, "marathon", "app", "show", "/shop/web")
	c.mustDcos(t, "marathon", "app", "restart", "/shop/web", "--wait")
	mustContain(t, "the team's secret", c.mustDcos(t, "task", "exec", "/shop/web", "printenv", "WORD"), "sesame")
}
