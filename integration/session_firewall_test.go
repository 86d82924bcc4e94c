//go:build proof

package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

func TestAgentBehindAFirewallKeepsItsTasks(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	h := c.agents[0]
	c.create(t, apart("/web", 1))
	first := c.running(t, time.Minute, "/web", 1)[0]
	mustRun(t, h, "nft", "add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in tcp dport 7445 drop")
	mustRun(t, c.masters[0], "systemctl", "restart", "dcos") // it remembers the port as open
	port := h.IP() + ":7445"
	named := func(want bool) func() error {
		return func() error {
			s, err := c.status(t.Context())
			if err == nil && strings.Contains(strings.Join(s.Problems, "\n"), port) != want {
				err = fmt.Errorf("problems: %q", s.Problems)
			}
			return err
		}
	}
	eventually(t, time.Minute, "the status names the closed port", named(true))
	mustRun(t, h, "sh", "-c", "systemctl stop dcos && sleep 4 && systemctl start dcos")
	c.mustBeHealthy(t)
	if now := c.running(t, time.Minute, "/web", 1)[0]; now.ID != first.ID {
		t.Errorf("%s is running after the restart, want %s", now.ID, first.ID)
	}
	_, report, err := h.Run(t.Context(), slices.Concat([]string{installer, "install"}, c.joinArgs["agent"], c.mirror())...)
	if err != nil || !strings.Contains(report, "masters do not reach its port 7445") {
		t.Errorf("dcos install: %v, want a report of the closed port:\n%s", err, report)
	}
	mustRun(t, h, "nft", "delete table inet wall")
	eventually(t, time.Minute, "the status does not report the open port", named(false))
	c.clear(t)
}

func TestAFirewallIsReportedOnceTheUpgradeIsFinished(t *testing.T) {
	parallel(t)
	old := binaryOf(t, "level4", level4)
	built, err := builtBinary()
	must(t, err)
	c := newClusterOn(t, 1, 2, func(_ context.Context, h *hosts.Host) error { return h.Copy(old, installer) })
	const problem = "drops the traffic of tasks"
	h := c.agents[0] // the other one stays old
	mustRun(t, h, "nft", "table inet wall { chain through { type filter hook forward priority 0; policy drop; }; }")
	replace(t, h, built)
	eventually(t, time.Minute, "the old master accepts the agent", func() error {
		return matchesAll(mustRun(t, h, "systemctl", "show", "--property=StatusText", "dcos"), "in session", problem)
	})
	c.upgrade(t, c.masters[0], built)
	c.create(t, apart("/web", 2))
	c.running(t, time.Minute, "/web", 2)
	c.mustDcos(t, "upgrade", "finish")
	eventually(t, time.Minute, "the status names the node", func() error {
		return matchesAll(fmt.Sprint(c.dcos(t, "status")), "node "+h.Name()+" "+problem)
	})
	c.clear(t)
}
