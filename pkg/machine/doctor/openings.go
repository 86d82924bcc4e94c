package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/lazy"
)

// opening is what one rule of a firewall accepts. Its zero fields match everything.
type opening struct {
	forward      bool // packets on their way through the machine, instead of those for it
	from         netip.Prefix
	proto, ports string // such as tcp, and 80 or 80-90
	// The rules of dcos confine tasks, so a firewall may accept all that they send. New
	// connections to them are those to mapped ports.
	fromTasks, toTasks bool
	answers            bool // only packets of existing connections
}

// portOpenings returns the openings of single ports for everybody.
func portOpenings(tcp, udp []int) (all []opening) {
	for _, p := range tcp {
		all = append(all, opening{proto: "tcp", ports: fmt.Sprint(p)})
	}
	for _, p := range udp {
		all = append(all, opening{proto: "udp", ports: fmt.Sprint(p)})
	}
	return all
}

// open completes a finding with the command that makes openings in the machine's firewalls. It
// leaves the finding as it is if there is no such command.
func (f *Facts) open(found Finding, all ...opening) Finding {
	var names, commands []string
	lasts := true
	for i, w := range slices.Concat(f.Firewalls, f.Forwarding) {
		var rules []string
		for _, o := range all {
			if rule := w.rule(o); rule != "" && o.forward == (i >= len(f.Firewalls)) {
				rules = append(rules, rule)
			}
		}
		if len(rules) > 0 {
			command, kept := w.command(rules)
			names, commands, lasts = append(names, w.String()), append(commands, command), lasts && kept
		}
	}
	if len(commands) == 0 {
		return found
	}
	found.Cause = "the firewall of the machine drops the packets (" + strings.Join(slices.Compact(names), "; ") + ")"
	found.Command = strings.Join(slices.Compact(commands), " && ")
	if found.Fix = found.Command; !lasts {
		found.Fix += ", and add the rules to whatever sets up this firewall at boot, or a reboot removes them"
	}
	return found
}

func when(is bool, text string) string {
	if is {
		return text
	}
	return ""
}

// rule returns an opening in the words of a firewall, or "" if it is not for that one. No rule
// has a set: iptables-save leaves out those of nft, and saves a rule that accepts everything.
func (w Firewall) rule(o opening) string {
	source, sourced, ported := o.from.String(), o.from.IsValid(), o.ports != ""
	colon, v6 := strings.ReplaceAll(o.ports, "-", ":"), o.from.Addr().Is6()
	only4 := strings.HasPrefix(w.Tool, "iptables") || strings.HasPrefix(w.Chain, "ip ")
	only6 := strings.HasPrefix(w.Tool, "ip6tables") || strings.HasPrefix(w.Chain, "ip6 ")
	needs4 := o.from.Addr().Is4() || o.fromTasks || o.toTasks
	switch {
	case v6 && (only4 || needs4), needs4 && only6, w.Tool == "nftables" && !plainChain().MatchString(w.Chain):
		return ""
	case w.Docker && !sourced: // the agent does it, and keeps tasks from Docker's containers
		return ""
	case w.Tool == "firewalld" && !ported: // it accepts answers and mapped ports by itself
		return when(o.fromTasks, trustTasks)
	case w.Tool == "firewalld" && sourced:
		return fmt.Sprintf("--add-rich-rule='rule family=ipv%s source address=%s port port=%s protocol=%s accept'", when(v6, "6")+when(!v6, "4"), source, o.ports, o.proto)
	case w.Tool == "firewalld":
		return "--add-port=" + o.ports + "/" + o.proto
	case w.Tool == "ufw" && ported && !sourced:
		return "allow " + colon + "/" + o.proto
	case w.Tool == "ufw": // it accepts answers by itself
		return when(!o.answers, when(o.forward, "route ")+"allow"+when(o.fromTasks, " in on dc+")+when(o.toTasks, " out on dc+")+
			when(sourced, " from "+source)+when(ported, " to any port "+colon+" proto "+o.proto))
	case w.Tool == "nftables":
		return "insert rule " + w.Chain + when(o.fromTasks, ` iifname "dc*"`) + when(o.toTasks, ` oifname "dc*"`) + when(sourced, " ip"+when(v6, "6")+" saddr "+source) +
			when(o.answers, " ct state established,related") + when(ported, " "+o.proto+" dport "+o.ports) + " accept"
	}
	return when(o.forward, "FORWARD") + when(!o.forward, "INPUT") + when(sourced, " -s "+source) + when(o.fromTasks, " -i dc+") + when(o.toTasks, " -o dc+") +
		when(o.answers, " -m conntrack --ctstate RELATED,ESTABLISHED") + when(ported, " -p "+o.proto+" --dport "+colon) + " -j ACCEPT"
}

// plainChain matches the names of chains that mean nothing else in a script of nft.
var plainChain = lazy.Regexp(`^\w+( [\w./-]+){2}$`)

const trustTasks = "--zone=trusted --add-interface=dc+"

// command returns the command that adds rules, and whether they outlast a reboot. It neither
// saves nor reloads the whole firewall, which would keep or lose the temporary rules of others.
func (w Firewall) command(rules []string) (command string, lasts bool) {
	switch w.Tool {
	case "ufw":
		return "ufw " + strings.Join(rules, " && ufw "), true
	case "firewalld":
		options := when(w.Zone != "" && rules[0] != trustTasks, "--zone="+quote(w.Zone)+" ") + strings.Join(rules, " ")
		return "firewall-cmd " + options + " && firewall-cmd --permanent " + options, true
	case "nftables":
		if w.Saved == "" {
			return "nft " + quote(strings.Join(rules, "; ")), false
		}
		// A file that names a missing chain would not load at all. Existing ones stay as they are.
		script := "add table " + w.Chain[:strings.LastIndex(w.Chain, " ")] + "; add chain " + w.Chain + "; " + strings.Join(rules, "; ")
		return "rules=" + quote(script) + ` && nft "$rules" && printf '\n%s\n' "$rules" >>` + quote(w.Saved), true
	}
	tool, verb := quote(w.Tool), "-I "
	if w.Docker {
		verb = "-A " // after the operator's rules in DOCKER-USER
	}
	command = tool + " " + verb + strings.Join(rules, " && "+tool+" "+verb)
	switch {
	case w.Saved != "":
		edit := `/^\*filter/,/^COMMIT/s|^COMMIT|` + verb + strings.Join(rules, `\n`+verb) + `\n&|`
		return command + " && sed -i --follow-symlinks " + quote(edit) + " " + quote(w.Saved), true
	case w.Docker:
		const dir = "/etc/systemd/system/docker.service.d"
		command += " && mkdir -p " + dir + ` && printf '%s\n' '[Service]'`
		for _, rule := range rules {
			command += " " + quote(fmt.Sprintf(`ExecStartPost=-/bin/sh -c "%s -w -C %s || %[1]s -w -A %[2]s"`, tool, rule))
		}
		return command + " >>" + dir + "/mapped-ports.conf && systemctl daemon-reload", true
	}
	return command, false
}
