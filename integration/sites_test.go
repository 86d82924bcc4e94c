package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

const (
	// clearText is in all that a capture must not see.
	clearText  = "for-our-eyes-only"
	talkerPath = "/usr/local/bin/talker"
	shopPort   = 31000 // the talkers have the next ones
	// networkOf lists what tunnels may leave on a host.
	networkOf = "ls /sys/class/net; ip rule; ip -6 rule; ip -4 route show table all; nft list tables; ss -Hlun sport 7444; pgrep -af '^dcos shim-tunnel[s]' || true"
)

// spread is a cluster that a test installs machine by machine.
type spread struct {
	*cluster
	t *testing.T
}

func newSpread(t *testing.T, n *hosts.Net) spread {
	t.Helper()
	s := spread{&cluster{net: n, nodes: map[string]*hosts.Host{}}, t}
	s.registry = images.Serve(t, net.JoinHostPort(n.OutsideIP(), "0"), "busybox:1")
	t.Cleanup(func() {
		if s.http == nil {
			return
		}
		if t.Failed() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 5*time.Second)
			defer cancel()
			all, err := s.sites(ctx)
			t.Logf("sites: %+v, %v", all, err)
			s.logState(t)
		}
		s.http.CloseIdleConnections()
	})
	return s
}

// machine boots a host and installs it with settings. The first one founds the cluster.
func (s spread) machine(opt hosts.Options, role string, settings ...string) *hosts.Host {
	s.t.Helper()
	h, err := s.net.NewHost(s.t.Context(), opt)
	must(s.t, err)
	binary, err := builtBinary()
	must(s.t, err)
	must(s.t, h.Copy(binary, installer))
	s.enrol(h, role, settings...)
	return h
}

func (s spread) enrol(h *hosts.Host, role string, settings ...string) {
	s.t.Helper()
	args := append(slices.Clone(s.joinArgs[role]), "--role", role)
	if role != "agent" {
		s.masters = append(s.masters, h)
	}
	if role != "master" {
		s.agents, args = append(s.agents, h), append(args, "--set", fmt.Sprintf("image_mirrors=[%q]", s.registry.URL()))
	}
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	out, err := install(s.t.Context(), h, args...)
	must(s.t, err)
	if s.joinArgs == nil {
		must(s.t, s.login(s.t.Context()))
		s.joinArgs, err = s.readJoinArgs(s.t.Context(), out)
		must(s.t, err)
	}
	s.mustBeHealthy(s.t)
}

func (s spread) encrypt(what string) {
	s.t.Helper()
	began := time.Now()
	s.mustDcos(s.t, "network", "encrypt", what)
	s.t.Logf("the switch is at %s after %v", what, time.Since(began).Round(time.Millisecond))
}

func (s spread) sites(ctx context.Context) (client.Sites, error) {
	return answer(ctx, s.cluster, func(ctx context.Context, api *client.Client) (client.Sites, error) { return api.Sites(ctx) })
}

// sitesWhere waits for a view of the sites.
func (s spread) sitesWhere(what string, is func(client.Sites) bool) (all client.Sites) {
	s.t.Helper()
	eventually(s.t, 2*time.Minute, what, func() (err error) {
		if all, err = s.sites(s.t.Context()); err == nil && !is(all) {
			err = fmt.Errorf("%+v", all)
		}
		return err
	})
	return all
}

// talk is a steady load between two agents, on new and on long-lived connections.
type talk struct {
	t     *testing.T
	from  *hosts.Host
	every time.Duration // the pause between two requests of a flow
}

// talk starts tasks on the host's network, the bridge and the overlay. They send clearText to /shop and
// /store on another machine: through the edge, to virtual IPs and to names.
func (s spread) talk(from, to *hosts.Host) talk {
	s.t.Helper()
	return s.talkEvery(patient(100*time.Millisecond), from, to)
}

func (s spread) talkEvery(every time.Duration, from, to *hosts.Host) talk {
	t := s.t
	t.Helper()
	program := buildProgram(t, "./testdata/talker")
	putOn(t, from, program, talkerPath)
	putOn(t, to, program, talkerPath)
	app := func(id, mode string, on *hosts.Host, port int, targets ...string) map[string]any {
		a, vip := sleeper(id, 1), map[string]string{"VIP_0": id + ":80"}
		a["cmd"] = fmt.Sprintf("EVERY=%v exec %s %d %s %s", every, talkerPath, port, clearText, strings.Join(targets, " "))
		a["constraints"], a["resourceLimits"] = onHosts(on), map[string]any{"cpus": "unlimited"}
		if mode == "host" {
			a["requirePorts"], a["portDefinitions"] = true, []any{map[string]any{"port": port, "protocol": "udp,tcp", "labels": vip}}
			return a
		}
		bridged(a, map[string]any{"containerPort": port, "hostPort": port, "protocol": "udp,tcp", "labels": vip})
		if mode == "overlay" {
			a["networks"] = []any{map[string]any{"mode": "container", "name": "dcos"}}
		}
		return a
	}
	s.mustDcos(t, "edge", "set", "external", "--nodes", from.Name())
	routed := app("/shop", "host", to, shopPort)
	routed["routes"], routed["healthChecks"] = []any{map[string]any{"host": "shop.test", "redirect": false}}, []any{soon("HTTP", map[string]any{"maxConsecutiveFailures": 0})}
	s.create(t, routed)
	s.create(t, app("/store", "overlay", to, shopPort+1))
	s.vipReady(t, "shop"+vipZone, 1)
	s.vipReady(t, "store"+vipZone, 1)
	shop, store := fmt.Sprint("shop.dcos:", shopPort), fmt.Sprint("store.dcos:", shopPort+1)
	s.create(t, app("/on-host", "host", from, shopPort+2, net.JoinHostPort(from.IP(), "80"), shop, "shop"+vipZone+":80", store))
	s.create(t, app("/on-bridge", "bridge", from, shopPort+3, shop, "shop"+vipZone+":80"))
	s.create(t, app("/on-overlay", "overlay", from, shopPort+4, shop, store, "store"+vipZone+":80"))
	k := talk{t, from, every}
	k.recovers("the start")
	return k
}

// putOn copies a program to a host or a server.
func putOn(t *testing.T, h hosts.Login, local, remote string) {
	t.Helper()
	(&hosts.Server{Login: h}).Copy(t, local, remote)
}

// results returns what the flows have noted since the last call.
func (k talk) results() (map[string][]string, error) {
	all := map[string][]string{}
	for i, mode := range []string{"host", "bridge", "overlay"} {
		var flows map[string][]string
		out, _, err := k.from.Run(k.t.Context(), "sh", "-c", `nsenter -n -t "$(pgrep -nf "^$0 $1")" curl -sS -m 20 127.0.0.1:$1`, talkerPath, fmt.Sprint(shopPort+2+i))
		if err == nil {
			err = json.Unmarshal([]byte(out), &flows)
		}
		if err != nil {
			return all, err
		}
		for name, results := range flows {
			all[mode+" to "+name] = results
		}
	}
	return all, nil
}

// recovers waits until every flow has had some new answers in a row. It returns the failures since the last call.
func (k talk) recovers(what string) (failures []string) {
	k.t.Helper()
	row, look := map[string]int{}, time.Tick(5*k.every)
	eventually(k.t, 90*time.Second, "all flows go on after "+what, func() error {
		<-look
		flows, err := k.results()
		var silent []string
		for name, results := range flows {
			_, known := row[name]
			for _, failure := range results {
				if row[name]++; failure != "" {
					row[name], failures = 0, append(failures, name+": "+failure)
				}
			}
			if !known { // these are from before the call
				row[name] = 0
			}
			if row[name] < 3 {
				silent = append(silent, name)
			}
		}
		if slices.Sort(silent); err == nil && silent != nil {
			err = fmt.Errorf("%q do not:\n%s", silent, tail(strings.Join(failures, "\n"), 2000))
		}
		return err
	})
	return failures
}

// survived fails the test if a request has failed since the last look.
func (k talk) survived(what string) {
	k.t.Helper()
	if failures := k.recovers(what); len(failures) > 0 {
		k.t.Errorf("%d requests failed during %s:\n%s", len(failures), what, strings.Join(failures[:min(20, len(failures))], "\n"))
	}
}

// unseen fails the test if a capture has found its mark.
func unseen(t *testing.T, what string, capture func() []string) {
	t.Helper()
	if found := capture(); found != nil {
		t.Errorf("in the clear during %s:\n%s", what, strings.Join(found, "\n"))
	}
}

// travelsClear reports whether a ping's content shows on the WAN. The ping must be answered.
func travelsClear(t *testing.T, wan *hosts.WAN, from *hosts.Host, to string) bool {
	t.Helper()
	capture := wan.Capture("pingpingping")
	mustRun(t, from, "ping", "-c1", "-w20", "-p", fmt.Sprintf("%x", "ping"), to)
	return capture() != nil
}

// Each machine has a router of its own, so that the capture sees the traffic within a site too.
func TestSitesSwitchGoesOnAndOffWithoutAFailedRequest(t *testing.T) {
	parallel(t)
	n := hosts.NewNet(t)
	wan := n.WAN(hosts.Line{})
	at := []*hosts.Site{wan.Site(t, hosts.Routed), wan.Site(t, hosts.Routed), wan.Site(t, hosts.Routed)}
	s := newSpread(t, n)
	master := s.machine(hosts.Options{Name: "m1", Site: at[0]}, "master", "region=home")
	near := s.machine(hosts.Options{Name: "near", Site: at[1]}, "agent", "region=home")
	far := s.machine(hosts.Options{Name: "far", Site: at[2]}, "agent", "region=away")
	mustRun(t, far, "sysctl", "net.ipv4.conf.all.rp_filter=1")
	bare := networksOf(t, s.all())
	load := s.talk(near, far)
	loaded := networksOf(t, s.all())
	is := func(what string, clearWithin, clearBetween bool) {
		t.Helper()
		capture := wan.Capture(clearText)
		load.survived(what)
		if within, between := travelsClear(t, wan, master, near.IP()), travelsClear(t, wan, master, far.IP()); within != clearWithin || between != clearBetween || (capture() != nil) != clearBetween {
			t.Errorf("after %s the master's traffic is clear within the site: %v, between sites: %v; of the load: %q", what, within, between, capture())
		}
	}

	mustRun(t, master, "nft", "table inet wall { chain in { type filter hook input priority 0; udp dport 7444 drop; }; }")
	must(t, s.ask(t.Context(), func(ctx context.Context, api *client.Client) error {
		return api.SetEncryption(ctx, client.Encryption{Encrypt: "all"})
	}))
	s.sitesWhere("the change is stuck", func(v client.Sites) bool { return v.Sends == "off" && len(v.Waits) > 0 && v.Waits[0].Stuck })
	s.awaitOutput(t, "open UDP port 7444 on m1", "network", "sites")
	s.awaitOutput(t, "open UDP port 7444 on m1", "doctor", "--accept-new")
	is("a change that is held up", true, true)
	mustRun(t, master, "nft", "delete table inet wall")

	s.encrypt("all")
	is("the change to all", false, false)
	capture := wan.Capture(clearText)
	s.encrypt("sites")
	unseen(t, "the change to sites", capture)
	is("the change to sites", true, false)
	s.encrypt("off")
	is("the change to off", true, true)
	loaded("the switch is off")

	s.encrypt("sites")
	is("the change from off to sites", true, false)
	for _, h := range slices.Backward(s.all()) {
		mustRun(t, h, "dcos", "uninstall", "--yes")
	}
	bare("dcos is uninstalled")
}

// networksOf returns a function that waits until the hosts have no more in their networks than now.
func networksOf(t *testing.T, all []*hosts.Host) func(when string) {
	t.Helper()
	list := func() (lines []string) {
		for _, h := range all {
			for line := range strings.Lines(mustRun(t, h, "sh", "-c", networkOf)) {
				lines = append(lines, h.Name()+": "+line)
			}
		}
		return lines
	}
	before := list()
	return func(when string) {
		t.Helper()
		eventually(t, 30*time.Second, "nothing is left when "+when, func() error {
			if left := slices.DeleteFunc(list(), func(line string) bool { return slices.Contains(before, line) }); len(left) > 0 {
				return fmt.Errorf("there is\n%s", left)
			}
			return nil
		})
	}
}
