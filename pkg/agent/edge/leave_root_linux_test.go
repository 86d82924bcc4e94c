//go:build root

package edge

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/edge/balancer"
)

func TestALeavingEdgeSendsClientsAwayUntilTheNextAgentComes(t *testing.T) {
	m, idle, fresh := newMachine(t), newClient(t, true, true), newClient(t, false, false)
	m.group.Settings.Floating = loopback.String()
	items := m.table(web, task(t, "one"))
	m.serve(items)
	post(idle, 7980, "/")
	m.setLeaving(t.Context(), true)
	if got := post(fresh, 7980, balancer.HealthPath); !strings.Contains(got, "about to reboot") {
		t.Errorf("the health check gets %s", got)
	}
	eventually(t, "the idle connection is closed", func() bool { _, open := m.setLeaving(t.Context(), true); return open == 0 })

	m.holdBack(loopback)
	if c, err := (&net.Dialer{Timeout: 200 * time.Millisecond}).DialContext(t.Context(), "tcp", netip.AddrPortFrom(loopback, 7980).String()); err == nil {
		c.Close()
		t.Error("a new connection was accepted")
	}
	m.restart("/proc/self/exe")
	m.serve(items)
	if got := post(fresh, 7980, balancer.HealthPath); !strings.Contains(got, "ok") {
		t.Errorf("with the next agent, the health check gets %s", got)
	}
}
