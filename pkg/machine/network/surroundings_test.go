//go:build root

package network

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
)

// answered reports whether a datagram from a port gets an answer.
func answered(t *testing.T, from uintptr, port int, to *net.UDPAddr) bool {
	t.Helper()
	var c *net.UDPConn
	check(t, within(from, func() (err error) { c, err = net.DialUDP("udp4", &net.UDPAddr{Port: port}, to); return err }))
	defer c.Close()
	_, err := c.Write([]byte("?"))
	check(t, firstOf(err, c.SetDeadline(time.Now().Add(2*time.Second))))
	_, err = c.Read(make([]byte, 100))
	return err == nil
}

// The kernel would take what another node sends to the overlay's port for answers to the task.
func TestNoTaskSendsFromItsNodesPortOfTheOverlay(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	serve(t, s.node(1).ns, 80, "node")
	node := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 80}
	for name, task := range map[string]uintptr{"the overlay": s.task("far", 2, farAddr, "dcos"), "a bridge": s.task("away", 3, "", "")} {
		if !answered(t, task, Port+1, node) {
			t.Errorf("a task on %s gets no answer at another port", name)
		}
		if answered(t, task, Port, node) {
			t.Errorf("a task on %s gets what is sent to its node's port %d", name, Port)
		}
	}
}

// The other nodes accept its packets all the same.
func TestTasksOfANodeThatStaysOutDoNotSendToThePortOfTheOverlay(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.in(1, func() error {
		return netlink.RouteAdd(&netlink.Route{Dst: &net.IPNet{IP: net.IPv4(10, 200, 0, 0).To4(), Mask: net.CIDRMask(16, 32)}, Gw: net.IPv4(192, 0, 2, 4)})
	})
	serve(t, s.node(4).ns, Port, "server")
	task, server := s.task("near", 1, "", ""), &net.UDPAddr{IP: net.IPv4(192, 0, 2, 4), Port: Port}
	for _, n := range []table.Network{{}, s.table, {}} {
		overlay := n.Ranges.Overlay.IsValid()
		s.in(1, func() error {
			if err := s.node(1).Follow(t.Context(), n); (err != nil) != overlay {
				t.Errorf("with an overlay: %t; the node says: %v", overlay, err)
			}
			return nil
		})
		if answered(t, task, 0, server) == overlay {
			t.Errorf("with an overlay: %t; the task reaches the port: %[1]t", overlay)
		}
	}
}

// Operators save their firewall with nft, and a table that does not load would take all of it along.
func TestSavedRulesOfTheOverlayLoadAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.task("db", 1, dbAddr, "1st,shop", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
	web, other := s.task("web", 2, webAddr, "shop"), s.task("other", 1, otherAddr, "dcos")
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", "nft list ruleset >saved; nft flush ruleset; nft -f saved")
	cmd.Dir = t.TempDir()
	s.in(1, func() error {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	s.try(way{"the same network", web, dbAddr + ":80", "db to " + webAddr}, way{"another network", other, dbAddr + ":80", ""})
}

// udev replaces a hardware address that the kernel has drawn, perhaps after the task has learned it.
func TestUdevHasNoReasonToChangeTheAddressOfAGateway(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.task("near", 1, "", "")
	const drawn = "1" // NET_ADDR_RANDOM
	s.in(1, func() error {
		// sysfs shows the namespace in which it was mounted.
		script := `mount -t sysfs none "$0"; cat "$0/class/net/$1/addr_assign_type"`
		out, err := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-ec", script, t.TempDir(), s.node(1).Link("near")).CombinedOutput()
		if err != nil || strings.TrimSpace(string(out)) == drawn {
			t.Errorf("addr_assign_type: %s %v", out, err)
		}
		return nil
	})
}
