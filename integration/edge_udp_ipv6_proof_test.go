//go:build proof

package integration

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/integration/hosts"
)

const udpappPath = "/usr/local/bin/udpapp"

func newUDPFront(t *testing.T) *storefront {
	t.Helper()
	server := buildProgram(t, "./testdata/udpapp")
	return storefrontOn(t, newClusterOn(t, 1, 3, func(_ context.Context, h *hosts.Host) error { return h.Copy(server, udpappPath) }))
}

func udpapp(id string, revision int, on []*hosts.Host, routes ...map[string]any) map[string]any {
	return map[string]any{
		"id": id, "cmd": "exec " + udpappPath, "instances": len(on), "cpus": 0.05, "mem": 32, "resourceLimits": map[string]any{"cpus": "unlimited"},
		"env": map[string]string{"REVISION": fmt.Sprint(revision)}, "constraints": onHosts(on...), "routes": routes,
		"portDefinitions": []map[string]any{{"port": 0, "protocol": "udp,tcp"}},
	}
}

// dialUDP returns a connected socket, which takes answers only from the address that it sends to.
func dialUDP(t *testing.T, host, port string) net.Conn {
	t.Helper()
	c, err := dialer.DialContext(t.Context(), "udp", net.JoinHostPort(host, port))
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// askUDP sends one datagram, and returns the task that answers.
func askUDP(c net.Conn, text string, limit time.Duration) (string, error) {
	_ = c.SetDeadline(time.Now().Add(limit))
	_, err := c.Write([]byte(text))
	for b := make([]byte, 2048); err == nil; {
		var n int
		n, err = c.Read(b)
		if task, got, _ := strings.Cut(string(b[:n]), " "); err == nil && got == text {
			return task, nil
		}
	}
	return "", err
}

func answersUDP(t *testing.T, host, port string) {
	t.Helper()
	c := dialUDP(t, host, port)
	eventually(t, time.Minute, "datagrams are answered at "+host, func() error { _, err := askUDP(c, "hello", time.Second); return err })
}

// printsAll waits until a command prints some texts.
func (s *storefront) printsAll(t *testing.T, command string, texts ...string) {
	t.Helper()
	eventually(t, time.Minute, fmt.Sprintf("dcos %s prints %q", command, texts), func() error {
		out, err := s.dcos(t, strings.Fields(command)...)
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
			return fmt.Errorf("it prints %s, %v", out, err) //nolint:errorlint // it may be nil
		}
		return nil
	})
}

func curlSays(ctx context.Context, want string, args ...string) error {
	out, err := exec.CommandContext(ctx, "curl", append([]string{"-sSg", "--noproxy", "*", "--max-time", "3"}, args...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		return fmt.Errorf("curl %v: %s, %v", args, out, err) //nolint:errorlint // it may be nil
	}
	return nil
}

func TestEdgeUDPLosesNoDatagramInARollingUpdate(t *testing.T) {
	parallel(t)
	s := newUDPFront(t)
	edge := s.edge.IP()
	roll := func(revision int) {
		s.create(t, udpapp("/logs", revision, s.workers, map[string]any{"listen": 514, "protocol": "udp"}, map[string]any{"listen": 514, "protocol": "http"}))
		s.settled(t, "/logs", 2)
	}
	roll(0)
	answersUDP(t, edge, "514")
	must(t, curlSays(t.Context(), "client "+s.net.OutsideIP(), "http://"+edge+":514/"))
	s.printsAll(t, "route list", "udp://"+edge+":514", "http://"+edge+":514")
	s.printsAll(t, "why udp://"+edge+":514", "nothing is in the way", "UDP port 514", ":514/udp leads to /logs")
	s.printsAll(t, "why udp://"+edge+":515", "no app has a route on UDP port 515")
	must(t, exec.CommandContext(t.Context(), "logger", "--udp", "--server", edge, "--port", "514", "a line for syslog").Run())
	s.printsAll(t, "task log /logs", "a line for syslog")

	load := &steadyLoad{tasks: make(map[string]bool)}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for range posters {
		c := dialUDP(t, edge, "514")
		clients.Go(func() {
			for n, pace := 0, time.Tick(10*time.Millisecond); t.Context().Err() == nil; n++ {
				load.note(askUDP(c, fmt.Sprint(n), patient(10*time.Second)))
				<-pace
			}
		})
	}
	survived := func(what string) {
		t.Helper()
		if failures := load.goesOn(t, 300); len(failures) > 0 {
			t.Fatalf("datagrams were lost during %s:\n%s", what, strings.Join(failures, "\n"))
		}
	}
	survived("the start")
	began := time.Now()
	roll(1)
	survived("a deployment")
	if took := time.Since(began); took > patient(25*time.Second) {
		t.Errorf("flows have held the deployment up: it took %v", took)
	}
	mustRun(t, s.edge, "systemctl", "restart", "dcos")
	survived("a restart of the agent")

	// On the edge's own node, and in a network of its own.
	inner := udpapp("/inner", 0, []*hosts.Host{s.edge}, map[string]any{"listen": 443, "protocol": "udp"})
	delete(inner, "portDefinitions")
	inner["env"], inner["networks"] = map[string]string{"INSIDE": "5000"}, []map[string]any{{"mode": "container/bridge"}}
	inner["container"] = map[string]any{"type": "MESOS", "portMappings": []map[string]any{{"containerPort": 5000, "hostPort": 0, "protocol": "udp"}}}
	s.create(t, inner)
	s.settled(t, "/inner", 1)
	answersUDP(t, edge, "443")
	survived("another route")
}

// prefix6 returns the IPv6 network that goes with an IPv4 address, as dcos prints it.
func prefix6(four [4]byte) string {
	return netip.MustParseAddr(fmt.Sprintf("2001:db8:%d::", four[2])).String()
}

func TestEdgeIPv6ClientsFollowTheFloatingAddresses(t *testing.T) {
	parallel(t)
	s := newUDPFront(t)
	free, edges := netip.MustParseAddr(s.net.OutsideIP()).As4(), s.agents[:2]
	free[3] = 240
	prefix := prefix6(free)
	four, six, self := netip.AddrFrom4(free).String(), prefix+"240", prefix+"100"
	own := map[*hosts.Host]string{edges[0]: prefix + "1", edges[1]: prefix + "2"}
	for h, addr := range own {
		mustRun(t, h, "ip", "address", "add", addr+"/64", "dev", "eth0", "nodad")
	}
	toHosts, err := netlink.RouteGet(net.ParseIP(s.edge.IP()))
	must(t, err)
	must(t, netlink.AddrAdd(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: toHosts[0].LinkIndex}},
		&netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(self), Mask: net.CIDRMask(64, 128)}, Flags: unix.IFA_F_NODAD}))

	s.mustDcos(t, "edge", "set", "external", "--nodes", edges[0].Name()+","+edges[1].Name(), "--floating", four+","+six)
	s.create(t, udpapp("/site", 0, s.agents[2:],
		map[string]any{"host": six, "allow": []string{prefix + "/64"}, "accessLog": true},
		map[string]any{"listen": 8000, "protocol": "http", "allow": []string{"2001:db8:ffff::/48"}},
		map[string]any{"listen": 514, "protocol": "udp"}))
	s.settled(t, "/site", 1)
	root, site := filepath.Join(t.TempDir(), "root.pem"), "http://["+six+"]/"
	s.printsAll(t, "route list", "https://["+six+"]", "own, until")
	must(t, os.WriteFile(root, []byte(s.mustDcos(t, "certificate", "ca")), 0o600))
	serves := func(limit time.Duration, when string) {
		t.Helper()
		began := time.Now()
		eventually(t, limit, when+", the site answers", func() error { return curlSays(t.Context(), "client "+self, "-L", "--cacert", root, site) })
		t.Logf("%s: %v", when, time.Since(began).Round(100*time.Millisecond))
		answersUDP(t, six, "514")
		answersUDP(t, four, "514")
	}
	serves(time.Minute, "at the start")
	var holder, other *hosts.Host
	for i, h := range edges {
		if answersUDP(t, own[h], "514"); strings.Contains(mustRun(t, h, "ip", "-6", "address"), six) {
			holder, other = h, edges[1-i]
		}
		if route := mustRun(t, h, "ip", "-6", "route", "get", prefix+"241"); !strings.Contains(route, "src "+own[h]+" ") {
			t.Errorf("%s would send by %s", h.Name(), route)
		}
	}
	must(t, curlSays(t.Context(), "does not allow requests from your address, "+self, "http://["+six+"]:8000/"))
	s.printsAll(t, "edge list", four+" (here)", six+" (here)")
	s.printsAll(t, "why https://["+six+"]/", "["+six+"] leads to /site", "own:["+six+"] is valid")
	s.printsAll(t, "node log "+holder.Name()+" --grep msg=access", "client="+self)

	s.mustDcos(t, "edge", "set", "external", "--bind", six)
	eventually(t, time.Minute, "the edges listen only at the floating addresses", func() error {
		for _, h := range edges {
			if out := mustRun(t, h, "ss", "-lnu"); !strings.Contains(out, "["+six+"]:514") || !strings.Contains(out, four+":514") {
				return fmt.Errorf("%s has %s", h.Name(), out)
			}
		}
		return nil
	})
	serves(time.Minute, "bound to them")
	if !strings.Contains(mustRun(t, holder, "ip", "-6", "address"), six) {
		holder, other = other, holder
	}
	must(t, holder.PowerOff())
	serves(15*time.Second, "after the holder has lost power") // without an advertisement, neighbours take longer
	s.mustDcos(t, "edge", "set", "external", "--floating", four, "--bind", "none")
	eventually(t, time.Minute, "the IPv6 address is given up", func() error {
		if out := mustRun(t, other, "ip", "-6", "address"); strings.Contains(out, six) {
			return fmt.Errorf("it has %s", out)
		}
		return nil
	})
}

func TestEdgeUDPDoctorFindsAFirewallAndDisturbsNoApp(t *testing.T) {
	all := bareHosts(t, "h1", "h2")
	d := &sshDesk{desk: newDesk(t, all[0]), fill: strings.NewReplacer()}
	d.must(append([]string{"install", "init"}, addresses(all)...)...)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	const serve = `$s = IO::Socket::INET->new(LocalPort => $ENV{PORT0}, Proto => "udp"); while (defined $s->recv($_, 999)) { $n++; $s->send("$n $_") }`
	d.put("count.json", fmt.Sprintf(`{"id": "/count", "args": ["perl", "-MIO::Socket::INET", "-e", %q], "cpus": 0.1, "mem": 64,
		"portDefinitions": [{"port": 0, "protocol": "udp"}], "routes": [{"listen": 5000, "protocol": "udp"}]}`, serve))
	d.must("marathon", "app", "add", "count.json")
	answersUDP(t, all[0].IP(), "5000")
	c := dialUDP(t, all[0].IP(), "5000")
	count := func(text string) (n int) {
		got, err := askUDP(c, text, patient(10*time.Second))
		must(t, err)
		_, err = fmt.Sscan(got, &n)
		must(t, err)
		return n
	}
	before := count("before")
	if said := d.obey("ports", all); said != "" {
		t.Errorf("the doctor finds:\n%s", said)
	}
	mustRun(t, all[0], "nft", `table inet filter { chain input { type filter hook input priority 0; udp dport 5000 drop; }; }`)
	mustContain(t, "the findings", d.obey("ports", all), "its edge at UDP port 5000")
	if after := count("after"); after != before+1 {
		t.Errorf("the app has got %d datagrams from the doctor", after-before-1)
	}
}
