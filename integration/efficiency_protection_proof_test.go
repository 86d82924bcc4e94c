//go:build proof

package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// lendingCluster returns a cluster with one master and one agent, which has these resources.
func lendingCluster(t *testing.T, resources string) (*cluster, *lender, *hosts.Host) {
	t.Helper()
	c := newCluster(t, 1, 0)
	h := c.more(t, "a1")[0]
	c.agents = append(c.agents, h)
	if _, err := install(t.Context(), h, slices.Concat(c.joinArgs["agent"], []string{"--set", "resources=" + resources, "--set", "lend_window_seconds=2"})...); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	api, err := c.on(c.masters[0])
	if err != nil {
		t.Fatal(err)
	}
	return c, &lender{api: api, sandboxes: "/var/lib/dcos/agent/sandboxes", shell: func(script string) (string, error) {
		out, _, err := h.Run(t.Context(), "sh", "-c", script)
		return out, err
	}}, h
}

func TestEfficiencyARestartedAgentEvictsWithAllMastersOff(t *testing.T) {
	parallel(t)
	c, l, h := lendingCluster(t, "cpus:1;mem:160")
	l.reserve(t, 160, 120)
	run := l.borrow(t, "nightly", 64)
	c.holdDown(t, c.masters[0])
	old, err := mainPid(h)
	if err != nil {
		t.Fatal(err)
	}
	c.killUnit(t, h)
	c.restarted(t, h, old, time.Minute)
	l.wake(t)
	c.letUp(t, c.masters[0])
	l.rest(t)
	l.finish(t, run, "evicted", "finished")
	c.clear(t)
}

// The node offers more than its machine has, so the common bound is no help either.
func TestEfficiencyTheKernelTakesBestEffortMemoryFirstWhileTheAgentIsOff(t *testing.T) {
	parallel(t)
	c, l, h := lendingCluster(t, "cpus:1;mem:1024")
	if err := h.SetMemory(512 << 20); err != nil {
		t.Fatal(err)
	}
	l.reserve(t, 1024, 360)
	run := l.borrow(t, "nightly", 200)
	c.holdDown(t, h)
	l.wake(t)
	c.letUp(t, h)
	l.rest(t)
	l.finish(t, run, "evicted", "finished")
	c.clear(t)
}
