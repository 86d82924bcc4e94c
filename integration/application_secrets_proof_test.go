//go:build proof

package integration

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// holdersOn returns the files of a host that hold a text, on its disk and in its memory.
func holdersOn(t *testing.T, h *hosts.Host, text string) (disk, memory []string) {
	t.Helper()
	const search = `grep -rlsFa -f - /var/lib/dcos /var/log /var/tmp /etc /tmp /run/dcos /run/log /dev/shm || true`
	out, _, err := h.RunInput(t.Context(), strings.NewReader(text), "sh", "-c", search)
	if err != nil {
		t.Fatal(err)
	}
	for file := range strings.FieldsSeq(out) {
		if strings.HasPrefix(file, "/run/dcos/secrets/") || strings.HasPrefix(file, "/dev/shm/dcos-secrets-") {
			memory = append(memory, file)
		} else {
			disk = append(disk, file)
		}
	}
	return disk, memory
}

// TestApplicationSecretsOutliveTheAgentButNotItsMachine kills an agent while its master is
// down, changes a secret while the agent is, crashes the machine, and uninstalls it.
func TestApplicationSecretsOutliveTheAgentButNotItsMachine(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	master, agent, mark := c.masters[0], c.agents[0], rand.Text()
	set := func(id, value string) {
		t.Helper()
		if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
			_, err := api.SetSecret(ctx, id, []byte(mark+value))
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	sees := func(task client.Task, want string, values int) {
		t.Helper()
		eventually(t, time.Minute, "the task has its secrets", func() error {
			out, err := c.dcos(t, "task", "exec", task.ID, "sh", "-c", "echo $KEY $(cat /etc/live)")
			if err == nil && out != mark+"key "+mark+want+"\n" {
				err = fmt.Errorf("it sees %q", out)
			}
			return err
		})
		for _, h := range c.all() {
			if disk, memory := holdersOn(t, h, mark); len(disk) > 0 || h == agent && len(memory) != values {
				t.Errorf("%s: secrets are in %q, and in memory in %q", h.Name(), disk, memory)
			}
		}
	}
	set("/key", "key")
	set("/live", "first")
	app := sleeper("/keeper", 1)
	app["secrets"] = map[string]any{"key": map[string]any{"source": "key"}, "live": map[string]any{"source": "live", "onChange": "update"}}
	app["env"] = map[string]any{"KEY": map[string]any{"secret": "key"}}
	app["container"] = map[string]any{"type": "MESOS", "docker": map[string]any{"image": "busybox:1"}, "volumes": []any{map[string]any{"containerPath": "/etc/live", "secret": "live"}}}
	app["healthChecks"] = []any{map[string]any{
		"protocol": "COMMAND", "intervalSeconds": 1, "delaySeconds": 0, "command": map[string]any{"value": `test -n "$KEY" && touch $MESOS_SANDBOX/checked`},
	}}
	c.create(t, app)
	tasks := c.running(t, time.Minute, "/keeper", 1)
	sees(tasks[0], "first", 2)

	c.holdDown(t, master)
	c.holdDown(t, agent)
	checked := "/var/lib/dcos/agent/sandboxes/*/checked"
	mustRun(t, agent, "sh", "-c", "rm -f "+checked)
	c.letUp(t, agent)
	eventually(t, time.Minute, "the health check has the variable, without a master", func() error {
		_, _, err := agent.Run(t.Context(), "sh", "-c", "ls "+checked)
		return err
	})

	c.holdDown(t, agent)
	c.letUp(t, master)
	set("/live", "second")
	c.letUp(t, agent)
	sees(tasks[0], "second", 3) // the former value stays, to be hidden in the timeline

	if err := agent.Crash(); err != nil {
		t.Fatal(err)
	}
	if err := agent.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	sees(c.replaced(t, 2*time.Minute, "/keeper", tasks[0]), "second", 2)

	mustRun(t, agent, "/usr/local/bin/dcos", "uninstall", "--yes")
	if left := slices.Concat(holdersOn(t, agent, mark)); len(left) > 0 {
		t.Errorf("after the uninstall, secrets are in %q", left)
	}
}

// TestApplicationSecretsReachPlainProcessesWithoutRoot runs `dcos dev` as nobody.
func TestApplicationSecretsReachPlainProcessesWithoutRoot(t *testing.T) {
	parallel(t)
	c := bareCluster(t, "laptop")
	h, mark := c.agents[0], rand.Text()
	mustRun(t, h, "sh", "-c", "install -m 755 "+installer+" /usr/local/bin/dcos && install -d -o nobody /var/tmp/home")
	mustRun(t, h, "systemd-run", "--unit=dev", "--uid=nobody", "--setenv=HOME=/var/tmp/home", "--setenv=TMPDIR=/var/tmp/home", "/usr/local/bin/dcos", "dev")
	prints := func(input, want string, args ...string) {
		t.Helper()
		eventually(t, time.Minute, "dcos "+args[0]+" "+args[1], func() error {
			out, errs, err := h.RunInput(t.Context(), strings.NewReader(input), slices.Concat([]string{"env", "HOME=/var/tmp/home", "/usr/local/bin/dcos"}, args)...)
			if err == nil && !strings.Contains(out, want) {
				err = fmt.Errorf("it prints %q %s", out, errs)
			}
			return err
		})
	}
	prints(mark+"first", "", "secret", "set", "/key", "--file", "-")
	prints(mark+"variable", "", "secret", "set", "/variable", "--file", "-")
	prints(`{"id": "/keeper", "cmd": "exec sleep 100000", "cpus": 0.1, "mem": 32, "env": {"KEY": {"secret": "variable"}},
		"container": {"type": "MESOS", "volumes": [{"containerPath": "conf/key", "secret": "key"}]},
		"secrets": {"key": {"source": "key", "onChange": "update"}, "variable": {"source": "variable"}}}`, "", "marathon", "app", "add")
	prints(mark+"second", "", "secret", "set", "/key", "--file", "-")
	prints("", mark+"variable "+mark+"second", "task", "exec", "/keeper", "sh", "-c", "echo $KEY $(cat conf/key)")
	_, _, _ = h.Run(t.Context(), "env", "HOME=/var/tmp/home", "/usr/local/bin/dcos", "task", "download", "/keeper", "--target-dir", "/tmp/sandbox") // it may refuse the link
	mustRun(t, h, "test", "-e", "/tmp/sandbox/stdout")
	if disk, memory := holdersOn(t, h, mark); len(disk) > 0 || len(memory) != 3 { // with the former value
		t.Errorf("secrets are in %q, and in memory in %q", disk, memory)
	}
	mustRun(t, h, "systemctl", "stop", "dev")
	if left := slices.Concat(holdersOn(t, h, mark)); len(left) > 0 {
		t.Errorf("after the end, secrets are in %q", left)
	}
}
