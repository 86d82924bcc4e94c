//go:build proof

package integration

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
)

// floatingHolders returns the names of the running hosts that have an address.
func floatingHolders(t *testing.T, addr string, all []*hosts.Host) (names []string) {
	t.Helper()
	for _, h := range all {
		if h.PID1() == 0 {
			continue
		}
		out, err := h.Enter("ip", "-o", "-4", "address")
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out, " "+addr+"/") {
			names = append(names, h.Name())
		}
	}
	return names
}

func TestTrafficFloatingAddressMovesWithoutAMaster(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	free := netip.MustParseAddr(s.net.OutsideIP()).As4()
	free[3] = 240
	addr, edges := netip.AddrFrom4(free).String(), s.agents[:2]
	// Each request has a new connection, and one that meets silence is given up soon.
	s.web = &http.Client{Timeout: patient(10 * time.Second), Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{Timeout: patient(500 * time.Millisecond)}).DialContext(ctx, network, addr+":80")
		},
	}}
	answers := func() error {
		_, err := s.post(t.Context(), "order")
		return err
	}
	heldBy := func(when string, holders ...*hosts.Host) {
		t.Helper()
		var want []string
		for _, h := range holders {
			want = append(want, h.Name())
		}
		began := time.Now()
		eventually(t, 20*time.Second, fmt.Sprintf("%s, the address is with %v", when, want), func() error {
			if got := floatingHolders(t, addr, edges); !slices.Equal(got, want) {
				return fmt.Errorf("it is with %v", got)
			}
			if len(want) == 0 {
				return nil
			}
			return answers()
		})
		t.Logf("%s: %v", when, time.Since(began).Round(100*time.Millisecond))
	}
	s.mustDcos(t, "edge", "set", "external", "--nodes", edges[0].Name()+","+edges[1].Name())
	s.deploy(t, "shop", 1, 0, s.agents[2])
	var order []string
	for id, h := range s.nodes {
		if slices.Contains(edges, h) {
			order = append(order, id)
		}
	}
	slices.Sort(order)
	first, second := s.nodes[order[0]], s.nodes[order[1]]

	s.mustDcos(t, "edge", "set", "external", "--floating", addr)
	heldBy("at the start", first)
	eventually(t, 20*time.Second, "the leader knows who holds it", func() error {
		groups, err := s.dcos(t, "edge", "list", "--json")
		if err == nil && strings.Count(groups, `"floating": true`) != 1 {
			err = fmt.Errorf("the edges are %s", groups)
		}
		return err
	})
	s.mustDcos(t, "edge", "set", "external", "--floating", "none")
	heldBy("without the setting")
	s.mustDcos(t, "edge", "set", "external", "--floating", addr, "--bind", addr)
	heldBy("with edges that listen only there", first)

	if err := s.masters[0].PowerOff(); err != nil {
		t.Fatal(err)
	}
	mustRun(t, first, "systemctl", "stop", "dcos") // it has no tasks
	throughout(t, 4*time.Second, "the address answers while the holder's agent is away", answers)
	mustRun(t, first, "systemctl", "start", "--no-block", "dcos")
	throughout(t, 3*time.Second, "the address answers while that agent starts", answers)
	heldBy("after a restart of the agent", first)

	var hung int
	if _, err := fmt.Sscan(mustRun(t, first, "pgrep", "-f", "^dcos shim-edge"), &hung); err != nil {
		t.Fatal(err)
	}
	if err := first.Kill(hung, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	heldBy("while the first edge hangs", second)
	eventually(t, time.Minute, "the agent has killed the edge that hangs", func() error {
		if first.Kill(hung, 0) == nil {
			return fmt.Errorf("process %d is there", hung)
		}
		return nil
	})
	heldBy("when that edge is replaced", second)
	first, second = second, first

	if err := first.PowerOff(); err != nil {
		t.Fatal(err)
	}
	heldBy("after the holder has lost power", second)

	mustRun(t, second, installer, "uninstall", "--yes")
	heldBy("after the uninstallation")
	if out, _, err := second.Run(t.Context(), "pgrep", "-af", "^dcos shim-edge"); err == nil {
		t.Errorf("the edge still runs: %s", out)
	}
}
