package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Machine is what is known of one machine of a cluster.
type Machine struct {
	Address string
	Role    string // master, agent or both
	Error   string // why it could not be examined; the fields below are then empty
	Facts   Facts
	Ahead   time.Duration // of its clock, compared with the clock here
	Tried   []Probe       // attempts of other machines to reach this one
}

// Probe is an attempt to reach a port of another machine.
type Probe struct {
	From string `json:"from"`
	To   string `json:"to"`
	Port int    `json:"port"`
	UDP  bool   `json:"udp"`
	OK   bool   `json:"ok"`
}

// Row is a finding that some machines have in common.
type Row struct {
	Machines []string `json:"machines"`
	Finding
}

// Configuration keys of the ports that other machines use.
const (
	apiPort    = "api_port"
	peerPort   = "peer_port"
	agentPort  = "agent_port"
	gossipPort = "gossip_port"
)

// Needs returns the configuration keys of the ports that a role uses. All of them are
// TCP ports, and gossip_port is also a UDP port.
func Needs(role string) []string {
	switch role {
	case "master":
		return []string{apiPort, peerPort, gossipPort}
	case "agent":
		return []string{agentPort, gossipPort}
	}
	return []string{apiPort, peerPort, agentPort, gossipPort}
}

// Probes returns what each machine has to try, by its address. Masters and all others
// reach each other; agents, of which there may be thousands, also try their neighbours.
func Probes(all []Machine) map[string][]Probe {
	out := map[string][]Probe{}
	var up []*Machine
	for i := range all {
		if all[i].Error == "" {
			up = append(up, &all[i])
		}
	}
	for i, from := range up {
		for j, to := range up {
			neighbours := j == (i+1)%len(up) || i == (j+1)%len(up)
			if i == j || from.Role == "agent" && to.Role == "agent" && !neighbours {
				continue
			}
			for _, key := range Needs(to.Role) {
				port := to.Facts.Ports[key]
				if port == 0 || key == agentPort && from.Role == "agent" {
					continue
				}
				p := Probe{From: from.Address, To: to.Address, Port: port}
				out[from.Address] = append(out[from.Address], p)
				if key == gossipPort {
					p.UDP = true
					out[from.Address] = append(out[from.Address], p)
				}
			}
		}
	}
	return out
}

// Examine returns what is wrong with the machines, the worst first, and the addresses of
// those that have no finding. cluster is the id of the cluster to which they should
// belong; "" means that of most masters.
func Examine(all []Machine, cluster string) (rows []Row, healthy []string) {
	c := common(all, cluster)
	for i := range all {
		m := &all[i]
		well := true
		for _, f := range c.judge(m) {
			if f.Level == OK {
				continue
			}
			well = false
			at := slices.IndexFunc(rows, func(r Row) bool { return r.Finding == f })
			if at < 0 {
				rows = append(rows, Row{Finding: f})
				at = len(rows) - 1
			}
			rows[at].Machines = append(rows[at].Machines, m.Address)
		}
		if well {
			healthy = append(healthy, m.Address)
		}
	}
	slices.SortStableFunc(rows, func(a, b Row) int { return cmp.Compare(a.Level, b.Level) }) // bad, warn
	return rows, healthy
}

// shared is what most machines have in common. Whatever ends up in advice for other machines
// comes from masters only: root on an agent must not choose what the operator runs elsewhere.
type shared struct {
	cluster, version, server string
	ahead                    time.Duration
	installed                bool
}

func common(all []Machine, cluster string) shared {
	var clusters, versions, servers []string
	var clocks []time.Duration
	out := shared{}
	for i := range all {
		m := &all[i]
		if m.Error != "" {
			continue
		}
		clocks = append(clocks, m.Ahead)
		out.installed = out.installed || m.Facts.Unit.Installed
		if m.Role == "agent" {
			continue
		}
		clusters, versions = append(clusters, m.Facts.Cluster), append(versions, m.Facts.Version)
		for _, s := range m.Facts.NameServers {
			if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" && !a.IsLoopback() { // others mean nothing elsewhere
				servers = append(servers, s)
			}
		}
	}
	out.cluster, out.version, out.server = cmp.Or(cluster, most(clusters)), most(versions), most(servers)
	if slices.Sort(clocks); len(clocks) > 0 {
		out.ahead = clocks[len(clocks)/2]
	}
	return out
}

// most returns the text that occurs most often, apart from "".
func most(texts []string) string {
	n, best := map[string]int{}, ""
	for _, t := range texts {
		if t == "" {
			continue
		}
		if n[t]++; n[t] > n[best] {
			best = t
		}
	}
	return best
}

func (c shared) judge(m *Machine) []Finding {
	if m.Error != "" {
		return []Finding{{Area: "ssh", Level: Bad, What: "the machine cannot be examined", Cause: m.Error, Fix: "correct what the cause says: the ssh command must reach it from here"}}
	}
	f := &m.Facts
	out := findings(f.Judge())
	if len(f.NameServers) == 0 && c.server != "" && !f.NamesLinked {
		for i := range out {
			if out[i].Area == "names" && out[i].Cause != "" && strings.HasPrefix(out[i].What, "no name server") {
				out[i].Command = "echo 'nameserver " + c.server + "' >>/etc/resolv.conf"
				if len(f.Silent) > 0 {
					out[i].Command = withoutServers(f.Silent) + " && " + out[i].Command
				}
				out[i].Fix = out[i].Command
			}
		}
	}
	c.judgeClock(&out, m)
	out.check(f.Cluster != "" && c.cluster != "" && f.Cluster != c.cluster, false, Finding{
		Area: "cluster", What: "it belongs to another cluster", Cause: "it is a member of " + f.Cluster + ", the others of " + c.cluster,
		Fix: "take it off the list of machines; only if you can lose everything that dcos stores on it, run `dcos uninstall` there and install it again",
	})
	out.check(false, c.installed && !f.Unit.Installed, Finding{
		Area: "cluster", What: "dcos is not installed", Cause: "the others have it", Fix: "run `dcos install --hosts FILE` here: it leaves the others as they are",
	})
	out.check(false, f.Version != "" && c.version != "" && f.Version != c.version, Finding{
		Area: "cluster", What: "it has another version of dcos than most masters", Cause: "it has " + f.Version + ", they have " + c.version,
		Fix: "run `dcos upgrade --to FILE` here with the binary of the masters: it leaves machines that have it as they are",
	})
	judgeReach(&out, m)
	return out
}

// maxClockDifference is how much clocks may differ.
const maxClockDifference = time.Minute

func (c shared) judgeClock(out *findings, m *Machine) {
	d := (m.Ahead - c.ahead).Round(time.Second)
	word, back := "ahead of", " ago"
	if d < 0 {
		word, back = "behind", ""
	}
	f := Finding{
		Area: "clock", What: fmt.Sprintf("its clock is %s %s those of the others", d.Abs(), word), Cause: "no time service has set it",
		Command: fmt.Sprintf("date -s '%d seconds%s'", int(d.Abs().Seconds()), back),
	}
	if m.Facts.TimeActive {
		f.Cause = m.Facts.TimeService + " corrects large differences only slowly, or has no server"
		if strings.HasPrefix(m.Facts.TimeService, "chrony") {
			f.Command = "chronyc makestep"
		}
	}
	out.check(d.Abs() > maxClockDifference, false, f)
}

// judgeReach says which ports of a machine others do not reach, and what opens them.
func judgeReach(out *findings, m *Machine) {
	type port struct {
		number int
		udp    bool
	}
	tried, failed := map[port]int{}, map[port][]string{}
	for _, p := range m.Tried {
		at := port{p.Port, p.UDP}
		tried[at]++
		if !p.OK {
			failed[at] = append(failed[at], p.From)
		}
	}
	by := map[string][2][]int{} // TCP and UDP ports, by who does not reach them
	for at, from := range failed {
		who := "the other machines do not reach"
		if len(from) < tried[at] {
			slices.Sort(from)
			who = strings.Join(from, ", ") + map[bool]string{true: " does not reach", false: " do not reach"}[len(from) == 1]
		}
		ports := by[who]
		kind := 0
		if at.udp {
			kind = 1
		}
		ports[kind] = append(ports[kind], at.number)
		by[who] = ports
	}
	for _, who := range slices.Sorted(maps.Keys(by)) {
		tcp, udp := by[who][0], by[who][1]
		slices.Sort(tcp)
		slices.Sort(udp)
		f := Finding{Area: "ports", What: who + " its " + portsText(tcp, udp)}
		if len(m.Facts.Firewalls) == 0 {
			f.Cause = "something between the machines drops or refuses the packets, such as a security group or a router"
			f.Fix = "allow " + portsText(tcp, udp) + " between the machines of the cluster there"
		} else {
			f.Cause = "the firewall of the machine drops the packets (" + m.Facts.Firewalls[0].String() + ")"
			f.Command = openPorts(m.Facts.Firewalls, tcp, udp)
			if m.Facts.Firewalls[0].Tool == "nftables" || m.Facts.Firewalls[0].Tool == "iptables" {
				f.Fix = f.Command + ", and add the rule where the machine loads its rules from when it starts"
			}
		}
		out.check(true, false, f)
	}
}

func portsText(tcp, udp []int) string {
	var parts []string
	for _, one := range []struct {
		name  string
		ports []int
	}{{"TCP", tcp}, {"UDP", udp}} {
		if len(one.ports) > 0 {
			word := " port "
			if len(one.ports) > 1 {
				word = " ports "
			}
			parts = append(parts, one.name+word+joinPorts(one.ports, ", "))
		}
	}
	return strings.Join(parts, " and ")
}

func joinPorts(ports []int, by string) string {
	words := make([]string, len(ports))
	for i, p := range ports {
		words[i] = strconv.Itoa(p)
	}
	return strings.Join(words, by)
}

// String describes a firewall for users.
func (w Firewall) String() string {
	if w.Chain != "" {
		return w.Tool + ", chain " + w.Chain
	}
	return w.Tool
}

// openPorts returns a command that lets packets to these ports through.
func openPorts(walls []Firewall, tcp, udp []int) string {
	var commands []string
	each := func(format string, by string) {
		for _, one := range []struct {
			name  string
			ports []int
		}{{"tcp", tcp}, {"udp", udp}} {
			if len(one.ports) > 0 {
				commands = append(commands, fmt.Sprintf(format, one.name, joinPorts(one.ports, by)))
			}
		}
	}
	for _, w := range walls {
		switch w.Tool {
		case "ufw":
			for _, p := range tcp {
				commands = append(commands, fmt.Sprintf("ufw allow %d/tcp", p))
			}
			for _, p := range udp {
				commands = append(commands, fmt.Sprintf("ufw allow %d/udp", p))
			}
		case "firewalld":
			line := "firewall-cmd --permanent"
			for _, p := range tcp {
				line += fmt.Sprintf(" --add-port=%d/tcp", p)
			}
			for _, p := range udp {
				line += fmt.Sprintf(" --add-port=%d/udp", p)
			}
			commands = append(commands, line, "firewall-cmd --reload")
		case "nftables":
			var words []string
			for word := range strings.FieldsSeq(w.Chain) {
				words = append(words, quote(word))
			}
			each("nft insert rule "+strings.ReplaceAll(strings.Join(words, " "), "%", "%%")+" %s dport { %s } accept", ", ")
		default:
			each("iptables -I INPUT -p %s -m multiport --dports %s -j ACCEPT", ",")
		}
	}
	return strings.Join(commands, " && ")
}
