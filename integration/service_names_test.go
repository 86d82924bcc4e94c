package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// seesName waits until the loop of asksForever has written a new answer.
func seesName(t *testing.T, h *hosts.Host, want string) {
	t.Helper()
	mustRun(t, h, "rm", "-f", "/root/answer")
	eventually(t, 2*time.Second, "the name leads to "+want, func() error {
		out, _, err := h.Run(t.Context(), "cat", "/root/answer")
		if err != nil || strings.TrimSpace(out) != want {
			return fmt.Errorf("the answer is %q, %w", out, err)
		}
		return nil
	})
}

const asksForever = `while sleep 0.1; do getent hosts web.shop.dcos | cut -d" " -f1 >/root/next; mv /root/next /root/answer; done`

func TestServiceNamesFollowTasksWithoutMastersAndAgents(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	h, far := c.agents[0], c.agents[1]
	web := map[string]any{"id": "/shop/web", "cmd": "exec sleep 10000", "cpus": 0.1, "mem": 32, "constraints": onHosts(far)}
	c.create(t, web)
	c.create(t, map[string]any{"id": "/client", "cmd": asksForever, "cpus": 0.1, "mem": 32, "constraints": onHosts(h)})
	box := imageApp("/box", "busybox:1")
	box["cmd"], box["constraints"] = "exec sleep 10000", onHosts(h)
	c.create(t, bridged(box))
	for _, app := range []string{"/shop/web", "/client", "/box"} {
		c.running(t, time.Minute, app, 1)
	}
	seesName(t, h, far.IP())
	for _, name := range []string{"web.shop.dcos", "web-shop.marathon.mesos"} {
		if out := c.mustDcos(t, "task", "exec", "/box", "nslookup", name); !strings.Contains(out, far.IP()) {
			t.Errorf("busybox finds %s for %s, want %s", out, name, far.IP())
		}
	}
	if out := c.mustDcos(t, "task", "exec", "/box", "nslookup", "leader.mesos"); !strings.Contains(out, c.masters[0].IP()) {
		t.Errorf("leader.mesos is %s, want %s", out, c.masters[0].IP())
	}

	// The task moves to another machine.
	c.mustDcos(t, "marathon", "app", "update", "/shop/web", fmt.Sprintf(`constraints=[["hostname","LIKE","%s"]]`, h.Name()))
	c.running(t, time.Minute, "/shop/web", 1)
	seesName(t, h, h.IP())

	mustRun(t, c.masters[0], "systemctl", "stop", "dcos")
	seesName(t, h, h.IP())
	mustRun(t, h, "systemctl", "stop", "dcos")
	seesName(t, h, h.IP())
	mustRun(t, h, "systemctl", "start", "dcos")
	mustRun(t, c.masters[0], "systemctl", "start", "dcos")
	c.mustBeHealthy(t)
	seesName(t, h, h.IP())
	c.clear(t)
}
