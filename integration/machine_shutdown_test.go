package integration

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// shutDown begins a plain reboot of a host, and switches it off once its units have stopped.
func shutDown(t *testing.T, h *hosts.Host) {
	t.Helper()
	_, _, _ = h.Run(t.Context(), "systemctl", "--no-block", "reboot") // the connection may end first
	eventually(t, 3*time.Minute, h.Name()+" has stopped its units", func() error {
		if !h.ShutDown() {
			return errors.New("it has not")
		}
		return nil
	})
	if left, err := taskProcesses(h); err != nil || len(left) > 0 {
		t.Errorf("tasks still run on %s: %+v, %v", h.Name(), left, err)
	}
	must(t, h.PowerOff())
}

func TestMachinePlainRebootStopsTasksInOrderAndLosesNoRequest(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	s.deploy(t, "shop", 1, 0, s.workers...)
	h := s.nodes[s.running(t, time.Minute, "/shop", 1)[0].Node]
	s.create(t, map[string]any{
		"id": "/db", "cpus": 0.1, "mem": 32, "constraints": onHosts(h), "taskKillGracePeriodSeconds": 60,
		"cmd":       "trap 'cat /tmp/client >>data/log; sleep 1; echo -n flushed, >>data/log; exit' TERM; echo -n started, >>data/log; sleep 100000 & wait",
		"container": json.RawMessage(`{"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 8}}]}`),
	})
	s.create(t, map[string]any{
		"id": "/client", "cpus": 0.1, "mem": 32, "constraints": onHosts(h), "taskKillGracePeriodSeconds": 60,
		"cmd": "trap 'sleep 2; echo -n alone, >/tmp/client; exit' TERM; sleep 100000 & wait",
	})
	s.running(t, time.Minute, "/client", 1)
	s.running(t, time.Minute, "/db", 1)
	load := s.load(t)

	mustRun(t, h, "systemctl", "restart", "dcos") // which touches no task
	s.mustBeHealthy(t)
	shutDown(t, h)
	if failures := load.goesOn(t, 60); len(failures) > 0 {
		t.Errorf("requests failed:\n%s", strings.Join(failures, "\n"))
	}
	s.says(t, "why /db", "was shut down", "waits for the node")

	must(t, h.Boot(t.Context()))
	s.mustBeHealthy(t)
	s.running(t, time.Minute, "/db", 1)
	s.says(t, "task exec /db cat data/log", "^started,alone,flushed,started,$")
}
