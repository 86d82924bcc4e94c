package doctor

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

const dropsBetween = "something between the machines drops or refuses the packets, such as a security group or a router"

func dropsHere(walls []Firewall) string {
	return "the firewall of the machine drops the packets (" + walls[0].String() + ")"
}

// judgeReach says which ports of a machine others do not reach, and what opens them.
func judgeReach(out *findings, m *Machine) {
	type port struct {
		number int
		udp    bool
	}
	tried, failed := map[port]int{}, map[port][]string{}
	for _, p := range m.Tried {
		if p.Kind != "" || slices.ContainsFunc(m.Facts.TaskPorts, func(r TaskPorts) bool { return r.Free == p.Port }) {
			continue
		}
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
			f.Cause = dropsBetween
			f.Fix = "allow " + portsText(tcp, udp) + " between the machines of the cluster there"
		} else {
			f.Cause = dropsHere(m.Facts.Firewalls)
			f.Command = openPorts(m.Facts.Firewalls, tcp, udp)
			f = persist(f, m.Facts.Firewalls)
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
			var changes []string
			for _, p := range tcp {
				changes = append(changes, fmt.Sprintf("--add-port=%d/tcp", p))
			}
			for _, p := range udp {
				changes = append(changes, fmt.Sprintf("--add-port=%d/udp", p))
			}
			commands = append(commands, w.firewalld(changes))
		case "nftables":
			each("nft insert rule "+strings.ReplaceAll(w.chain(), "%", "%%")+" %s dport { %s } accept", ", ")
		default:
			each("iptables -I INPUT -p %s -m multiport --dports %s -j ACCEPT", ",")
		}
	}
	return strings.Join(commands, " && ")
}

// persist completes a finding whose command changes rules only until the next boot.
func persist(f Finding, walls []Firewall) Finding {
	if walls[0].Tool == "nftables" || walls[0].Tool == "iptables" {
		f.Fix = f.Command + ", and add the rule where the machine loads its rules from when it starts"
	}
	return f
}

// chain returns the chain of nftables as words of a command.
func (w Firewall) chain() string {
	var words []string
	for word := range strings.FieldsSeq(w.Chain) {
		words = append(words, quote(word))
	}
	return strings.Join(words, " ")
}

// firewalld returns the command that changes the zone of the cluster's interface for good.
func (w Firewall) firewalld(changes []string) string {
	if w.Zone != "" {
		changes = append([]string{"--zone=" + quote(w.Zone)}, changes...)
	}
	return "firewall-cmd --permanent " + strings.Join(changes, " ") + " && firewall-cmd --reload"
}

// judgeTaskPorts says which ports of tasks other machines do not reach. It is a warning, since
// an operator may open only those in use. Many services ask for no password, so the command
// admits only the cluster's machines.
func judgeTaskPorts(out *findings, m *Machine, machines []netip.Addr) {
	var closed [][2]int
	for _, r := range m.Facts.TaskPorts {
		if !slices.ContainsFunc(m.Tried, func(p Probe) bool { return p.Kind == "" && p.Port == r.Free && !p.OK }) {
			continue
		}
		if n := len(closed) - 1; n >= 0 && closed[n][1]+1 == r.First {
			closed[n][1] = r.Last
		} else {
			closed = append(closed, [2]int{r.First, r.Last})
		}
	}
	if len(closed) == 0 {
		return
	}
	var names []string
	for _, r := range closed {
		names = append(names, fmt.Sprintf("%d-%d", r[0], r[1]))
	}
	ports := strings.Join(names, ", ")
	f := Finding{
		Area: "ports", What: "other machines do not reach the ports of its tasks, " + ports,
		Cause: dropsBetween, Fix: "allow the ports " + ports + " between the machines of the cluster there, and from the clients of the tasks",
	}
	if walls := m.Facts.Firewalls; len(walls) > 0 {
		f.Cause = dropsHere(walls)
		if from := sources(m.Facts.Network, machines); len(from) > 0 {
			f.Command = openTaskPorts(walls, from, names)
			f.Fix = f.Command + ", and admit the clients of the tasks in the same way"
			f = persist(f, walls)
		}
	}
	out.check(false, true, f)
}

// sources returns what a rule must admit for some machines: a machine's own network if that is
// private, and those that are outside of it.
func sources(network string, machines []netip.Addr) []netip.Prefix {
	var out []netip.Prefix
	if own, err := netip.ParsePrefix(network); err == nil && own.Addr().IsPrivate() {
		out = append(out, own)
	}
	for _, a := range machines {
		if !slices.ContainsFunc(out, func(p netip.Prefix) bool { return p.Contains(a) }) {
			out = append(out, netip.PrefixFrom(a, a.BitLen()))
		}
	}
	return out
}

// openTaskPorts returns a command that lets TCP and UDP through to ranges such as 80-90.
func openTaskPorts(walls []Firewall, from []netip.Prefix, ranges []string) string {
	var commands []string
	for _, w := range walls {
		var rules []string
		for _, source := range from {
			family, ip, iptables := "ipv4", "ip", "iptables"
			if source.Addr().Is6() {
				family, ip, iptables = "ipv6", "ip6", "ip6tables"
			}
			for _, ports := range ranges {
				colon := strings.ReplaceAll(ports, "-", ":")
				for _, proto := range []string{"tcp", "udp"} {
					switch w.Tool {
					case "ufw":
						commands = append(commands, fmt.Sprintf("ufw allow from %s to any port %s proto %s", source, colon, proto))
					case "firewalld":
						rules = append(rules, fmt.Sprintf("--add-rich-rule='rule family=%s source address=%s port port=%s protocol=%s accept'", family, source, ports, proto))
					case "nftables":
						commands = append(commands, fmt.Sprintf("nft insert rule %s %s saddr %s %s dport %s accept", w.chain(), ip, source, proto, ports))
					default:
						commands = append(commands, fmt.Sprintf("%s -I INPUT -s %s -p %s --dport %s -j ACCEPT", iptables, source, proto, colon))
					}
				}
			}
		}
		if len(rules) > 0 {
			commands = append(commands, w.firewalld(rules))
		}
	}
	return strings.Join(commands, " && ")
}

// judgeBridge says what the firewall takes from tasks with their own network.
func (f *Facts) judgeBridge(out *findings) {
	var lacks, commands []string
	var walls []Firewall
	add := func(what string, all []Firewall, forward bool) {
		lacks, walls = append(lacks, what), append(walls, all...)
		for _, w := range all {
			commands = append(commands, w.admitTasks(forward))
		}
	}
	if f.NoNames {
		add("no DNS", f.Firewalls, false)
	}
	if f.NoWayOut {
		add("no way out", f.Forwarding, true)
	}
	if len(lacks) == 0 {
		return
	}
	found := Finding{
		Area: "ports", What: "tasks with their own network have " + strings.Join(lacks, " and "),
		Cause: "a firewall on the machine drops their packets", Fix: "let it accept all packets from and to the interfaces dc*",
	}
	if len(walls) > 0 {
		found.Cause, found.Fix, found.Command = dropsHere(walls), "", strings.Join(slices.Compact(commands), " && ")
		found = persist(found, walls)
	}
	cut := f.NoWayOut && f.OverlayAddress != ""
	if cut {
		found.What += ", and are cut off from the overlay"
	}
	out.check(cut, true, found)
}

// admitTasks returns the command that accepts what the interfaces of tasks send to the
// machine, or what it forwards for them. It accepts all, since the rules of dcos confine tasks.
func (w Firewall) admitTasks(forward bool) string {
	nft := "nft insert rule " + w.chain()
	switch {
	case w.Tool == "firewalld":
		return "firewall-cmd --permanent --zone=trusted --add-interface=dc+ && firewall-cmd --reload"
	case w.Tool == "ufw" && forward:
		return "ufw route allow in on dc+ && ufw route allow out on dc+"
	case w.Tool == "ufw":
		return "ufw allow in on dc+"
	case w.Tool == "nftables" && forward:
		return nft + ` iifname '"dc*"' accept && ` + nft + ` oifname '"dc*"' accept`
	case w.Tool == "nftables":
		return nft + ` iifname '"dc*"' accept`
	case forward:
		return "iptables -I FORWARD -i dc+ -j ACCEPT && iptables -I FORWARD -o dc+ -j ACCEPT"
	}
	return "iptables -I INPUT -i dc+ -j ACCEPT"
}
