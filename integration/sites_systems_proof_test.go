//go:build proof

package integration

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

// Two machines are installed over SSH, and one with the join command.
func TestSitesMachinesWithOnlyIPv6FormACluster(t *testing.T) {
	n := hosts.NewNet(t)
	must(t, n.OnlyIPv6())
	s, all := newSpread(t, n), bareHostsOn(t, n, "m1", "near")
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)
	d.must("install", "--hosts", "cluster.yaml", "--accept-new")
	s.masters, s.agents = all[:1], all
	must(t, s.login(t.Context()))
	s.joinArgs = map[string][]string{"agent": parseJoinCommand(d.must("token", "create", "agent"))}
	far := s.machine(hosts.Options{Name: "far"}, "agent")
	s.settledOn(t, 3, time.Minute)
	app := overlayApp("/web", "dcos", far)
	app["cmd"] = fmt.Sprint("echo started; ", app["cmd"])
	d.must("doctor", "--hosts", "cluster.yaml")
	s.encrypt("all")
	s.create(t, app)
	s.deployed(t, "/web")
	s.says(t, "task log /web", "started")
	load := s.talk(all[1], far)
	s.carriesBulk()
	mustRun(t, far, "systemctl", "restart", "dcos") // it now has addresses of IPv4, which it must not advertise
	s.mustBeHealthy(t)
	load.survived("the restart of an agent")
	s.says(t, "node list", far.IP())
	s.says(t, "status", "Nothing needs attention")
	d.must("doctor", "--hosts", "cluster.yaml")
}

// onServers adds the agents near and far, each at a site of that name, after a script has run on them.
func (s spread) onServers(system hosts.System, script string) []*hosts.Server {
	s.t.Helper()
	s.t.Setenv("DCOS_TEST_PATIENCE", "10")
	binary, err := builtBinary()
	must(s.t, err)
	servers := s.net.Servers(s.t, hosts.ServerOptions{Name: "near", System: system}, hosts.ServerOptions{Name: "far", System: system})
	for _, server := range servers {
		server.Copy(s.t, binary, installer)
		server.Sh(s.t, script)
		s.enrol(server.Login.(*hosts.Host), "agent", "region="+server.Name())
	}
	return servers
}

// cutApart leaves the two agents no way but through the master.
func (s spread) cutApart() {
	s.t.Helper()
	must(s.t, s.net.Cut(s.agents[0], s.agents[1]))
	must(s.t, s.net.Cut(s.agents[1], s.agents[0]))
	s.pairIs("near", "far", "relayed", func(p client.SitePair) bool { return p.Relayed > 0 && p.Direct == 0 })
}

// implementation returns the WireGuard that both agents run.
func (s spread) implementation() string {
	s.t.Helper()
	of := map[string]string{}
	s.sitesWhere("the agents run the same WireGuard", func(v client.Sites) bool {
		for _, m := range v.Machines {
			of[m.Name] = m.Implementation
		}
		return of["near"] != "" && of["near"] == of["far"]
	})
	return of["near"]
}

func TestSitesOnStockServers(t *testing.T) {
	s := newSpread(t, hosts.NewNet(t))
	s.machine(hosts.Options{Name: "m1"}, "master")
	servers := s.onServers(hosts.Debian13, "systemctl enable --now docker")
	// One request a second in each flow saturates emulated servers. Connecting then takes longer than the edge waits.
	load := s.talkEvery(4*time.Second, s.agents[0], s.agents[1])
	s.encrypt("all")
	load.survived("the change to all")
	if got := s.implementation(); got != "kernel" {
		t.Fatalf("the servers run %s", got)
	}
	s.pairIs("near", "far", "direct", allDirect)
	s.carriesBulk()

	s.cutApart() // so nothing gets through in the clear
	load.recovers("the loss of the direct way")
	s.carriesBulk()
	for _, server := range servers {
		server.Sh(t, "systemctl restart systemd-networkd; /lib/systemd/systemd-networkd-wait-online --any")
	}
	load.survived("a restart of systemd-networkd")
	servers[1].Reboot(t)
	s.mustBeHealthy(t)
	load.recovers("a reboot")

	must(t, s.net.HealAll())
	s.pairIs("near", "far", "direct", allDirect)
	s.encrypt("off")
	load.survived("the direct way's return, and the change to off")
}

// TestSitesSpeed prints rates, and fails only if it cannot measure them.
func TestSitesSpeed(t *testing.T) {
	t.Run("hosts", func(t *testing.T) {
		s := newSpread(t, hosts.NewNet(t))
		s.machine(hosts.Options{Name: "m1"}, "master")
		system, err := hosts.Base(t.Context())
		must(t, err)
		system, err = hosts.With(t.Context(), system, []string{"iperf3", "wireguard-tools"}, nil)
		must(t, err)
		program := buildProgram(t, "golang.zx2c4.com/wireguard")
		for _, name := range []string{"near", "far"} {
			putOn(t, s.machine(hosts.Options{Name: name, Root: &system}, "agent", "region="+name), program, "/usr/local/bin/wireguard-go")
		}
		s.besideWireGuard()
	})
	t.Run("servers", func(t *testing.T) {
		s := newSpread(t, hosts.NewNet(t))
		s.machine(hosts.Options{Name: "m1"}, "master")
		s.onServers(hosts.Debian13WithWireGuard, "true")
		s.besideWireGuard()
	})
}

// byHand sets up WireGuard between addresses of its own, which dcos' tunnels leave alone. Its
// arguments are the implementation, the numbers of this and the other machine, and the other's key.
const byHand = `ip address add 198.51.100.$1/24 dev $(ip route show default | cut -d' ' -f5)
if [ $0 = kernel ]; then ip link add wg0 type wireguard; else wireguard-go wg0 >/dev/null 2>&1; fi
wg set wg0 listen-port 51820 private-key /root/key peer $3 endpoint 198.51.100.$2:51820 allowed-ips 203.0.113.$2
ip address add 203.0.113.$1/24 dev wg0
ip link set wg0 up
iperf3 --server --daemon --port 5202`

func (s spread) besideWireGuard() {
	t := s.t
	t.Helper()
	s.encrypt("all")
	kind, near, far := s.implementation(), s.agents[0], s.agents[1]
	var keys []string
	for _, h := range s.agents {
		keys = append(keys, strings.TrimSpace(mustRun(t, h, "sh", "-ec", "wg genkey | tee /root/key | wg pubkey")))
	}
	for i, h := range s.agents {
		mustRun(t, h, "sh", "-ec", byHand, kind, fmt.Sprint(1+i), fmt.Sprint(2-i), keys[1-i])
	}
	rate := func(to string) float64 {
		var result struct {
			End struct {
				Sum struct {
					Rate float64 `json:"bits_per_second"`
				} `json:"sum_received"`
			}
		}
		mustRun(t, near, "ping", "-c2", "-i0.3", "-w20", to)
		out := mustRun(t, near, "iperf3", "--client", to, "--port", "5202", "--time", "3", "--omit", "1", "--json")
		if err := json.Unmarshal([]byte(out), &result); err != nil || result.End.Sum.Rate == 0 {
			t.Fatalf("iperf3: %v\n%s", err, out)
		}
		return result.End.Sum.Rate / 1e6
	}
	rate(far.IP())
	s.pairIs("near", "far", "direct", allDirect)
	const rounds = 5
	var ours, theirs, relayed []float64
	for range rounds {
		theirs, ours = append(theirs, rate("203.0.113.2")), append(ours, rate(far.IP()))
	}
	s.cutApart()
	for range rounds {
		relayed = append(relayed, rate(far.IP()))
	}
	middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[rounds/2] }
	t.Logf("%s, Mbit/s, median and rounds:\nby hand %6.0f %.0f\ndcos    %6.0f %.0f, %.2f times that\nrelayed %6.0f %.0f",
		kind, middle(theirs), theirs, middle(ours), ours, middle(ours)/middle(theirs), middle(relayed), relayed)
}
