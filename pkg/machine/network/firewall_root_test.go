//go:build root

package network

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// shell runs a script in a namespace, and returns its output.
func shell(t *testing.T, ns uintptr, script string) string {
	t.Helper()
	var out []byte
	if err := within(ns, func() (err error) { out, err = exec.Command("sh", "-ec", script).CombinedOutput(); return err }); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// What Docker does when it starts, for a container that publishes its port 80.
const (
	dockerStarts = `echo 1 >/proc/sys/net/ipv4/ip_forward; iptables -P FORWARD DROP; iptables -N DOCKER; iptables -N DOCKER-USER
		iptables -A DOCKER -d 172.17.0.2 ! -i docker0 -o docker0 -p tcp --dport 80 -j ACCEPT
	`
	docker20 = dockerStarts + `iptables -I FORWARD -i docker0 ! -o docker0 -j ACCEPT; iptables -I FORWARD -o docker0 -j DOCKER
		iptables -I FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT; iptables -I FORWARD -j DOCKER-USER`
	docker28 = dockerStarts + `iptables -A DOCKER ! -i docker0 -o docker0 -j DROP; iptables -N DOCKER-FORWARD
		iptables -A DOCKER-FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT; iptables -A DOCKER-FORWARD -o docker0 -j DOCKER
		iptables -A DOCKER-FORWARD -i docker0 -j ACCEPT; iptables -I FORWARD -j DOCKER-FORWARD; iptables -I FORWARD -j DOCKER-USER`
)

func (s *site) firewalled(i int, want dcos.Firewall) {
	s.t.Helper()
	s.in(i, func() error {
		got, err := s.node(i).Firewalled(s.t.Context(), netip.Addr{}, true)
		if got != want {
			return firstOf(err, fmt.Errorf("firewalled: %d, want %d", got, want))
		}
		return err
	})
}

func TestTasksWorkBesideDocker(t *testing.T) {
	t.Parallel()
	for _, variant := range []string{"iptables-nft", "iptables-legacy"} {
		for version, docker := range map[string]string{"20": docker20, "28": docker28} {
			t.Run(variant+" "+version, func(t *testing.T) {
				t.Parallel()
				besideDocker(t, variant, docker)
			})
		}
	}
}

func besideDocker(t *testing.T, variant, docker string) {
	s := newSite(t)
	run := func(script string) string {
		return shell(t, s.node(1).ns, "export XTABLES_LOCKFILE="+t.TempDir()+"/lock; "+strings.ReplaceAll(script, "iptables", variant))
	}
	db, web := s.task("db", 1, dbAddr, "shop"), s.task("web", 2, webAddr, "shop")
	other, near := s.task("other", 1, otherAddr, "dcos"), s.task("near", 1, "", "", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
	stranger := s.node(4).ns
	var container *os.File
	s.in(1, func() (err error) {
		container, err = kernel{}.connect(pair{link: "docker0", ip: netip.MustParseAddr("172.17.0.2"), gate: netip.MustParseAddr("172.17.0.1")})
		return err
	})
	defer container.Close()
	serve(t, container.Fd(), 80, "published")
	serve(t, container.Fd(), 81, "private")
	serve(t, stranger, 80, "outside")
	before := run(docker + "; iptables -A INPUT -s 10.0.0.0/8 -i up0 -p tcp --dport 21:22 -j ACCEPT; iptables -A INPUT -s 100.64.0.0/10 ! -i vpn0 -j DROP; iptables -A INPUT -p tcp --dport 20:22 -j DROP; iptables -S")
	s.try(way{"with Docker's rules alone", web, dbAddr + ":80", ""})

	s.firewalled(1, dcos.DropsNothing)
	written := run("iptables -S")
	if again := run(`saved=$(iptables-save -t filter); echo "$saved" | iptables-restore; iptables -S`); again != written {
		t.Errorf("saved and restored:\n%s\nbefore:\n%s", again, written)
	}
	h, f := s.node(1), parseFilter(written)
	if change := f.change(h.chain(), f.admission(h.links, h.device(), f.gates())); change != "" {
		t.Errorf("the rules are\n%s\nand would be written again:\n%s", written, change)
	}
	s.try(
		way{"from another node", web, dbAddr + ":80", "db to " + webAddr},
		way{"to another node", db, webAddr + ":80", "web to " + dbAddr},
		way{"the way out", near, "192.0.2.4:80", "outside to 192.0.2.1"},
		way{"a mapped port", stranger, "192.0.2.1:31001", "near to 192.0.2.4"},
		way{"a mapped port from the same node", db, "192.0.2.1:31001", "near to 172.31.254.1"},
		way{"a container's published port", near, "172.17.0.2:80", "published to 172.17.0.1"},
		way{"its other port", near, "172.17.0.2:81", ""},
		way{"from a container", container.Fd(), dbAddr + ":80", ""},
		way{"another network", other, dbAddr + ":80", ""},
	)
	s.in(1, func() error { return h.LeaveFirewall(t.Context()) })
	if after := run("iptables -S"); after != before {
		t.Errorf("left behind:\n%s\nbefore:\n%s", after, before)
	}
}

// shut begins a rule in an INPUT that accepts only tasks otherwise.
const shut = "iptables -P INPUT DROP; iptables -A INPUT -i dc+ -j ACCEPT; iptables -A INPUT "

func TestANodeFindsOutThatItsMappedPortsAreClosedToTheCluster(t *testing.T) {
	t.Parallel()
	for from, want := range map[string]dcos.Firewall{
		"-s 192.0.2.0/24": dcos.DropsNothing, "-i up0": dcos.DropsNothing, "-p tcp --dport 31000:32000": dcos.DropsNothing, "-s 10.0.0.0/8": dcos.DropsMapped,
	} {
		s := newSite(t)
		shell(t, s.node(1).ns, docker28+"; "+shut+from+" -j ACCEPT")
		s.in(1, func() error {
			got, err := s.node(1).Firewalled(t.Context(), netip.MustParseAddr("192.0.2.1"), true)
			if got != want {
				t.Errorf("open for %s: it drops %d, want %d", from, got, want)
			}
			return err
		})
	}
}

func TestPortsThatAnOperatorHasClosedStayClosedBesideDocker(t *testing.T) {
	t.Parallel()
	for rules, open := range map[string]bool{
		"iptables -I DOCKER-USER -i up0 -j DROP":                                                         false,
		"iptables -A FORWARD -i up0 -j REJECT":                                                           false,
		"iptables -P INPUT DROP; iptables -A INPUT -i dc+ -j ACCEPT":                                     false,
		"iptables-legacy -w -A INPUT -i up0 -j DROP":                                                     false,
		"iptables -A INPUT -p tcp -m multiport --dports 25,31000:31005 -j DROP":                          false,
		"iptables -A INPUT -p tcp ! --dport 22 -j DROP":                                                  false,
		"iptables -A INPUT -p tcp --syn -j DROP":                                                         false,
		"nft 'table inet t { chain c { type filter hook input priority 0; iif up0 counter reject; }; }'": false,
		"iptables -A INPUT -s 192.0.2.4 -j DROP":                                                         false,
		"iptables -N own; iptables -A own -j REJECT; iptables -A INPUT -i up0 -g own":                    false,
		"iptables -A INPUT -i up0 -m comment --comment 'no --dport 22 -j LOG' -j DROP":                   false,
		"nft 'table inet t { chain c { type filter hook input priority 0; tcp dport 31001 drop; }; }'":   false,

		shut + "-s 192.0.2.8/29 -j ACCEPT":                                                  false,
		shut + "-p udp -j ACCEPT":                                                           false,
		shut + "-p tcp --dport 80 -j ACCEPT":                                                false,
		shut + "-m state --state ESTABLISHED -j ACCEPT":                                     false,
		shut + "-s 192.0.2.4 -j RETURN; iptables -A INPUT -j ACCEPT":                        false,
		shut + "-s 192.0.2.4 -j DROP; iptables -A INPUT -j ACCEPT":                          false,
		shut + "-j ACCEPT; iptables-legacy -w -A INPUT -i up0 -j DROP":                      false,
		shut + "-s 192.0.2.0/24 -j ACCEPT":                                                  true,
		shut + "-i up0 -j ACCEPT":                                                           true,
		shut + "-p tcp -m state --state NEW -m multiport --dports 22,31000:32000 -j ACCEPT": true,

		"iptables -A INPUT -i wan0 -j DROP; iptables -A INPUT -i wan1 -p tcp --dport 31001 -j DROP":        true,
		"nft 'table inet t { chain c { type filter hook input priority 0; }; }'":                           true,
		"nft 'table inet t { chain c { type filter hook input priority 0; counter; iif lo accept; }; }'":   true,
		"iptables -A INPUT -p tcp --tcp-flags ALL NONE -j DROP; iptables -A INPUT -p tcp ! --syn -j DROP":  true,
		"iptables -N ban; iptables -A ban -j REJECT; iptables -A INPUT -p tcp --dport 22 -j ban":           true,
		"iptables -A INPUT -s 192.0.2.9 -j DROP; iptables -A INPUT -m conntrack --ctstate INVALID -j DROP": true,
	} {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.task("near", 1, "", "", dcos.PortMap{Host: 31001, Task: 80, TCP: true})
			for _, script := range []string{docker20, rules} {
				shell(t, s.node(1).ns, script)
				s.firewalled(1, dcos.DropsNothing)
			}
			s.try(way{rules, s.node(4).ns, "192.0.2.1:31001", map[bool]string{true: "near to 192.0.2.4"}[open]})
		})
	}
}

func TestANodeFindsOutThatItDropsTheTrafficOfTasks(t *testing.T) {
	t.Parallel()
	for rules, cure := range map[string]string{
		"iptables-legacy -w -P FORWARD DROP":             "iptables-legacy -w -A FORWARD -i dc+ -j ACCEPT",
		"iptables -A INPUT -p udp -j DROP":               "iptables -I INPUT -i dc+ -j ACCEPT",
		docker28 + "; iptables -I DOCKER-USER -j REJECT": "iptables -F DOCKER-USER",
	} {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			shell(t, s.node(1).ns, rules)
			before := s.left(1)
			want := dcos.DropsAll
			if strings.Contains(rules, "INPUT") {
				want = dcos.DropsNames
			}
			s.firewalled(1, want)
			shell(t, s.node(1).ns, cure)
			s.firewalled(1, dcos.DropsNothing)
			if after := s.left(1); after != before {
				t.Errorf("left behind:\n%s\nbefore:\n%s", after, before)
			}
		})
	}
}

func TestTrialsOnOneMachineTakeTurns(t *testing.T) {
	t.Parallel()
	n := newSite(t).node(1)
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			var p Passage
			err := within(n.ns, func() (err error) {
				p, err = Try(t.Context(), n.c.Subnet, netip.MustParseAddr("192.0.2.1"))
				return err
			})
			if err != nil || p != (Passage{true, true, true}) {
				t.Errorf("without a firewall: %+v, %v", p, err)
			}
		})
	}
	all.Wait()
}

func TestLeavingRemovesTheTableOfAKilledTrial(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	shell(t, s.node(1).ns, "nft 'table ip "+tryTable+" { chain prerouting { }; }'")
	s.in(1, func() error { return s.node(1).LeaveFirewall(t.Context()) })
	if left := shell(t, s.node(1).ns, "nft list tables"); strings.Contains(left, tryTable) {
		t.Errorf("left behind:\n%s", left)
	}
}

func TestAMachineWithoutAFirewallIsLeftAlone(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.task("db", 1, dbAddr, "shop")
	shell(t, s.node(1).ns, "ip link add "+tryLinks+"000 type bridge") // no trial could begin
	const all = "nft list ruleset; cat /proc/net/ip_tables_names"
	before := shell(t, s.node(1).ns, all)
	s.firewalled(1, dcos.DropsNothing)
	if after := shell(t, s.node(1).ns, all); after != before {
		t.Errorf("the rules are:\n%s\nbefore:\n%s", after, before)
	}
}

func TestLegacyRulesChangeWithAPolicyButNotWithTraffic(t *testing.T) {
	s := newSite(t)
	after := func(options string) (rules string) {
		shell(t, s.node(1).ns, "iptables-legacy -w "+options)
		s.in(1, func() error { rules = string(legacyRules()); return nil })
		return rules
	}
	first := after("-A FORWARD -m limit --limit 1/s -j ACCEPT")
	s.firewalled(1, dcos.DropsNothing)
	if after("-S") != first {
		t.Error("packets have changed the rules")
	}
	if after("-P FORWARD DROP") == first {
		t.Error("the policy has not changed the rules")
	}
}
