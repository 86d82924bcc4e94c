package integration

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// refuses runs a command that must fail with these words.
func (c *cluster) refuses(t *testing.T, command string, words ...string) {
	t.Helper()
	out, err := c.dcos(t, strings.Fields(command)...)
	if err == nil {
		t.Fatalf("dcos %s succeeds: %s", command, out)
	}
	mustContain(t, command, out+err.Error(), words...)
}

func TestTeamMachinesRebootAndKeepTheirVolumes(t *testing.T) {
	parallel(t)
	c, boots := newCluster(t, 1, 1), map[*hosts.Host]string{}
	for _, h := range c.all() {
		boots[h] = h.BootID()
		h.FollowReboots(t)
	}
	c.create(t, map[string]any{
		"id": "/db", "cmd": "echo >>data/lines; exec sleep 100000", "cpus": 0.1, "mem": 32,
		"container": json.RawMessage(`{"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}]}`),
	})
	c.running(t, time.Minute, "/db", 1)
	c.refuses(t, "node reboot --all --yes", "a1 runs /db", "m1 is needed for a majority", "--allow-downtime")
	c.refuses(t, "node reboot --all --allow-downtime", "--yes")

	var r client.Reboot
	out, err := c.dcosWithin(t, patient(setupLimit), "node", "reboot", "--all", "--yes", "--allow-downtime", "--json")
	if err != nil || json.Unmarshal([]byte(out), &r) != nil || r.Done != 2 {
		t.Fatalf("%v\n%s", err, out)
	}
	for h, before := range boots {
		if h.BootID() == before {
			t.Errorf("%s has not rebooted", h.Name())
		}
	}
	c.mustBeHealthy(t)
	c.says(t, "task exec /db wc data/lines", `^ *2 `)
}

// It runs on a test host, where a reboot would do no harm.
func TestTeamDevNeverRebootsItsMachine(t *testing.T) {
	parallel(t)
	h := bareHosts(t, "desk")[0]
	binary, err := builtBinary()
	must(t, err)
	must(t, h.Copy(binary, installer))
	mustRun(t, h, "systemd-run", "--unit", "dcos", "--service-type", "notify", "--setenv", "HOME=/root", installer, "dev")
	eventually(t, time.Minute, "the command line is attached", func() error {
		_, _, err := h.Run(t.Context(), installer, "node", "show", "desk")
		return err
	})
	out, _, err := h.Run(t.Context(), installer, "node", "reboot", "desk", "--allow-downtime")
	if mustContain(t, "the reboot", out, "skipped", "not run as an installed service"); err == nil || h.ShutDown() {
		t.Errorf("the command ends with %v; shut down: %t", err, h.ShutDown())
	}
}
