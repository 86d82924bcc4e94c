package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// cluster returns three masters and agents on which dcos works.
func cluster(agents int) []Machine {
	var out []Machine
	for i := range 3 + agents {
		m := Machine{Address: fmt.Sprintf("10.0.0.%d", i+1), Role: "master", Facts: running(), Ahead: 5 * time.Second}
		m.Facts.Address, m.Facts.Name = m.Address, fmt.Sprint("h", i)
		if i >= 3 {
			m.Role = "agent"
		}
		out = append(out, m)
	}
	return out
}

func TestDoctorComparesTheMachines(t *testing.T) {
	t.Parallel()
	from := func(p Probe, all ...string) (out []Probe) {
		for _, f := range all {
			p.From = f
			out = append(out, p)
		}
		return out
	}
	for _, tt := range []struct {
		name                 string
		make                 func(*Machine) // of the first machine
		what, cause, command string
	}{
		{"nothing", func(*Machine) {}, "", "", ""},
		{"unreachable", func(m *Machine) { m.Error, m.Facts = "no route", Facts{} }, "cannot be examined", "no route", ""},
		{"ahead", func(m *Machine) { m.Ahead += time.Hour }, "1h0m0s ahead of", "time service", "date -s '3600 seconds ago'"},
		{"behind", func(m *Machine) { m.Ahead -= time.Hour }, "1h0m0s behind", "time service", "date -s '3600 seconds'"},
		{"chrony", func(m *Machine) { m.Ahead += time.Hour; m.Facts.TimeService, m.Facts.TimeActive = "chronyd", true }, "ahead", "chronyd", "chronyc makestep"},
		{"foreign", func(m *Machine) { m.Facts.Cluster = "two" }, "another cluster", "member of two, the others of one", ""},
		{"version", func(m *Machine) { m.Facts.Version = "0.1" }, "another version", "it has 0.1, they have 0.2.0 (commit a)", ""},
		{"new", func(m *Machine) { m.Facts = well() }, "not installed", "the others", ""},
		{"names", func(m *Machine) { m.Facts.NameServers = nil }, "no name server", "names none", "echo 'nameserver 10.0.0.250' >>/etc/resolv.conf"},
		{"dead server", func(m *Machine) { m.Facts.NameServers, m.Facts.Silent = nil, []string{"10.0.0.9"} }, "no name server", "10.0.0.9", "sed -i -e '/^nameserver[[:space:]]*10\\.0\\.0\\.9[[:space:]]*$/d' /etc/resolv.conf && echo 'nameserver 10.0.0.250'"},
		{"cloud", func(m *Machine) { m.Tried = from(Probe{Port: 7444}, "10.0.0.3", "10.0.0.2") }, "the other machines do not reach its TCP port 7444", "between the machines", ""},
		{"one way", func(m *Machine) {
			m.Tried = append(from(Probe{Port: 7444}, "10.0.0.2"), from(Probe{Port: 7444, OK: true}, "10.0.0.3")...)
		}, "10.0.0.2 does not reach its TCP port 7444", "between the machines", ""},
		{"nftables", func(m *Machine) {
			m.Tried = append(from(Probe{Port: 7946, UDP: true}, "10.0.0.2"), append(from(Probe{Port: 7946}, "10.0.0.2"), from(Probe{Port: 7444}, "10.0.0.2")...)...)
			m.Facts.Firewalls = []Firewall{{Tool: "nftables", Chain: "inet filter in"}}
		}, "reach its TCP ports 7444, 7946 and UDP port 7946", "chain inet filter in", "nft 'insert rule inet filter in tcp dport 7444 accept; insert rule inet filter in tcp dport 7946 accept; insert rule inet filter in udp dport 7946 accept'"},
		{"ufw", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = from(Probe{Port: 7946, UDP: true}, "10.0.0.2"), []Firewall{{Tool: "ufw"}}
		}, "UDP port 7946", "ufw", "ufw allow 7946/udp"},
		{"firewalld", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = from(Probe{Port: 7444}, "10.0.0.2"), []Firewall{{Tool: "firewalld"}}
		}, "TCP port 7444", "firewalld", "firewall-cmd --add-port=7444/tcp && firewall-cmd --permanent --add-port=7444/tcp"},
		{"zone", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = from(Probe{Port: 7444}, "10.0.0.2"), []Firewall{{Tool: "firewalld", Zone: "work"}}
		}, "TCP port 7444", "firewalld", "firewall-cmd --zone=work --add-port=7444/tcp && firewall-cmd --permanent --zone=work --add-port=7444/tcp"},
		{"ports of tasks", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = append(from(Probe{Port: 30999}, "10.0.0.2"), from(Probe{Port: 32000}, "10.0.0.2")...), []Firewall{{Tool: "ufw"}}
			m.Facts.TaskPorts, m.Facts.Network = []TaskPorts{{1025, 30999, 30999}, {31000, 32000, 32000}}, "10.0.0.0/24"
		}, "ports of its tasks, 1025-32000", "ufw", "ufw allow from 10.0.0.0/24 to any port 1025:32000 proto tcp"},
		{"a public network", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = from(Probe{Port: 90}, "10.0.0.2"), []Firewall{{Tool: "ufw"}}
			m.Facts.TaskPorts, m.Facts.Network = []TaskPorts{{80, 90, 90}}, "192.0.2.0/24"
		}, "80-90", "ufw", "ufw allow from 10.0.0.1/32 to"},
		{"mapped ports", func(m *Machine) {
			m.Facts.NoWayIn, m.Facts.Network, m.Facts.Forwarding = true, "10.0.0.0/24", []Firewall{{Tool: "ufw"}}
		}, "mapped ports", "ufw", "ufw route allow out on dc+ from 10.0.0.0/24"},
		{"iptables", func(m *Machine) {
			m.Tried, m.Facts.Firewalls = from(Probe{Port: 7444}, "10.0.0.2"), []Firewall{{Tool: "iptables"}}
		}, "TCP port 7444", "iptables", "iptables -I INPUT -p tcp --dport 7444 -j ACCEPT"},
	} {
		all := cluster(0)
		tt.make(&all[0])
		rows, healthy := Examine(all, "")
		if tt.what == "" {
			if len(rows) != 0 || len(healthy) != 3 {
				t.Errorf("%s: %+v", tt.name, rows)
			}
			continue
		}
		if len(rows) != 1 || len(healthy) != 2 || strings.Join(rows[0].Machines, "") != "10.0.0.1" {
			t.Errorf("%s: %+v, healthy %v", tt.name, rows, healthy)
			continue
		}
		if f := rows[0].Finding; !strings.Contains(f.What, tt.what) || !strings.Contains(f.Cause, tt.cause) || !strings.HasPrefix(f.Command, tt.command) || tt.command == "" && f.Command != "" || f.Fix == "" {
			t.Errorf("%s: %+v", tt.name, f)
		}
	}
}

func TestDoctorGroupsMachinesAndNamesTheWorstFirst(t *testing.T) {
	t.Parallel()
	all := cluster(1)
	for i := range 3 {
		all[i].Facts.Seccomp = false
	}
	all[1].Facts.Overlay, all[2].Facts.Overlay = false, false
	rows, healthy := Examine(all, "one")
	if len(rows) != 2 || rows[0].Level != Bad || len(rows[0].Machines) != 2 || len(rows[1].Machines) != 3 || len(healthy) != 1 {
		t.Errorf("%+v, %v", rows, healthy)
	}
	if rows, _ := Examine(all[3:], "another"); len(rows) != 1 || !strings.Contains(rows[0].Cause, "another") {
		t.Errorf("a machine of another cluster than the wanted one: %+v", rows)
	}
}

func TestDoctorTriesThePortsThatTheRolesNeed(t *testing.T) {
	t.Parallel()
	all := cluster(200)
	all[0].Error = "off"
	probes := Probes(all)
	if probes["10.0.0.1"] != nil {
		t.Error("a machine that is off tries ports")
	}
	has := func(from, to string, port int, udp bool) bool {
		n := 0
		for _, p := range probes[from] {
			if p == (Probe{From: from, To: to, Port: port, UDP: udp}) {
				n++
			}
		}
		return n == 1
	}
	for _, want := range []struct {
		from, to string
		port     int
		udp, ok  bool
	}{
		{"10.0.0.2", "10.0.0.3", 7444, false, true},
		{"10.0.0.2", "10.0.0.3", 7946, true, true},
		{"10.0.0.2", "10.0.0.3", 7445, false, false}, // a master has no agent
		{"10.0.0.2", "10.0.0.99", 7445, false, true},
		{"10.0.0.99", "10.0.0.2", 8443, false, true},
		{"10.0.0.99", "10.0.0.100", 7946, true, true},
		{"10.0.0.100", "10.0.0.99", 7946, false, true},
		{"10.0.0.99", "10.0.0.100", 7445, false, false}, // only masters use it
		{"10.0.0.99", "10.0.0.101", 7946, false, false}, // agents try few others
		{"10.0.0.2", "10.0.0.1", 7444, false, false},
	} {
		if has(want.from, want.to, want.port, want.udp) != want.ok {
			t.Errorf("%+v", want)
		}
	}
}

func FuzzFactsOfAMachine(f *testing.F) {
	f.Add([]byte(`{"role": "agent", "disk": {"mount": "/"}, "taken": [{"port": 1, "owner": {"pid": 2}}], "firewalls": [{"tool": "nftables", "chain": "a %s b"}]}`))
	f.Add([]byte(`{"kernel": [1, 2, 3], "second": [{}]}`))
	f.Add([]byte("no JSON"))
	f.Fuzz(func(t *testing.T, b []byte) {
		facts, err := ReadFacts(b)
		if err != nil {
			return
		}
		rows, _ := Examine([]Machine{{Address: "a", Facts: facts, Tried: []Probe{{From: "b", Port: 1}}}}, "")
		if len(rows) == 0 {
			t.Fatal("a port that does not answer is no finding")
		}
		for _, r := range rows {
			if r.Cause == "" || r.Fix == "" {
				t.Fatalf("%+v", r)
			}
		}
	})
}

func TestAgentsDoNotChooseTheAdviceForMasters(t *testing.T) {
	t.Parallel()
	all := cluster(4)
	all[0].Facts.NameServers = nil
	for i := 3; i < len(all); i++ {
		f := &all[i].Facts
		f.NameServers, f.Version, f.Cluster = []string{"10.0.0.66", "a'b"}, "theirs", "theirs"
	}
	rows, _ := Examine(all, "")
	var advice []string
	for _, r := range rows {
		if r.Machines[0] != all[3].Address {
			advice = append(advice, r.Fix)
		}
	}
	if len(advice) != 1 || advice[0] != "echo 'nameserver 10.0.0.250' >>/etc/resolv.conf" {
		t.Errorf("masters are told: %q", advice)
	}
}

func TestDoctorNamesMachinesThatTheClusterCannotTellApart(t *testing.T) {
	t.Parallel()
	all := cluster(3)
	all[0].Facts.Name, all[3].Facts.Name, all[4].Facts.Name = "debian", "debian", "debian" // the first runs no tasks
	all[1].Facts.Address, all[5].Facts.Address = "10.0.2.15", "10.0.2.15"
	rows, _ := Examine(all, "")
	var got []string
	for _, r := range rows {
		got = append(got, fmt.Sprint(r.Machines, " ", r.Level, ": ", r.What))
	}
	want := "[10.0.0.2 10.0.0.6] bad: 2 machines tell the others that their address is 10.0.2.15\n[10.0.0.4 10.0.0.5] warn: 2 agents have the host name debian"
	if strings.Join(got, "\n") != want {
		t.Errorf("%q", got)
	}
}
