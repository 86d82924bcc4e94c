package network

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/lazy"
)

// Docker sets the policy of iptables' chain FORWARD to DROP, and no other table can accept what
// that one drops. So FORWARD gets a last rule, which leads to this chain (docs/design/traffic.md#task-networks):
//
//	-o BRIDGE -j RETURN                                        (for each of Docker's)
//	-i TASKS -j ACCEPT
//	-i DEVICE -o TASKS -j ACCEPT
//	-o TASKS -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
//	CLOSED -j RETURN                                           (for what INPUT may drop,
//	OPEN -o TASKS -m conntrack --ctstate DNAT -j ACCEPT         and what it plainly accepts)
//	-o TASKS -m conntrack --ctstate DNAT -j ACCEPT

// chainPrefix is what the name of every agent's chain begins with.
const chainPrefix = "DCOS-"

// filter is iptables' table of that name.
type filter struct {
	rules  map[string][]string // of every chain, as iptables prints them, without comments
	drops  map[string]bool     // the chains whose policy is DROP
	closes map[string][]string // the answers of closed, so that each chain is read once
}

var (
	freeText     = lazy.Regexp(` -m comment --comment ("(\\.|[^"\\])*"|\S+)| "(\\.|[^"\\])*"`)
	ruleTarget   = lazy.Regexp(`(?:^| )-[jg] (\S+)`)
	rulePorts    = lazy.Regexp(`[^!] --dports? ([\d:,]+)`)
	ruleSource   = lazy.Regexp(`^((! )?-s \S+ )?((! )?-i \S+ )?`)
	closesNoPort = lazy.Regexp(`(^|[^!] )(-p icmp|--(ct)?state INVALID|-d 127\.0\.0\.0/8|--tcp-flags \S+ (NONE|\S+,\S+)|! --tcp-flags \S+ SYN) `)
	blocklist    = lazy.Regexp(`-m set --match-set \S+ src `)
	plainAccept  = lazy.Regexp(`^((?:-s \S+ )?(?:-i \S+ )?)(-p (?:tcp|udp) )?(?:-m (?:tcp|udp|multiport) (?:--dports? ([\d:,]+) )?)?-j ACCEPT$`)
	newState     = lazy.Regexp(`-m (state --state|conntrack --ctstate) NEW\S* `)
	dockerBridge = lazy.Regexp(`^(-o \S+ )-j DOCKER$`)
)

// parseFilter reads the output of iptables -S.
func parseFilter(text string) filter {
	f := filter{rules: map[string][]string{}, drops: map[string]bool{}, closes: map[string][]string{}}
	for line := range strings.SplitSeq(freeText().ReplaceAllString(text, ""), "\n") {
		verb, rest, _ := strings.Cut(line, " ")
		switch chain, rule, _ := strings.Cut(rest, " "); verb {
		case "-P", "-N":
			f.rules[chain], f.drops[chain] = []string{}, rule == "DROP"
		case "-A":
			f.rules[chain] = append(f.rules[chain], rule)
		}
	}
	return f
}

// everything is the match without conditions. Others end in a space.
const everything = ""

// closed returns matches for the connections to mapped ports that a chain might drop if they
// were for the machine itself. They may match more than that, but never less.
func (f filter) closed(chain string) (matches []string) {
	if slices.Contains([]string{"DROP", "REJECT", "QUEUE", "NFQUEUE", "TARPIT"}, chain) {
		return []string{everything}
	}
	if known, ok := f.closes[chain]; ok {
		return slices.Clone(known)
	}
	f.closes[chain] = nil
	for _, rule := range f.rules[chain] {
		matches = append(matches, f.closedBy(rule)...)
	}
	slices.Sort(matches)
	f.closes[chain] = slices.Compact(matches)
	return slices.Clone(f.closes[chain])
}

func (f filter) closedBy(rule string) (matches []string) {
	target := ruleTarget().FindStringSubmatch(rule)
	if target == nil || closesNoPort().MatchString(rule) {
		return nil
	}
	source := ruleSource().FindString(rule)
	switch further, ports := f.closed(target[1]), rulePorts().FindStringSubmatch(rule); {
	case further == nil:
	case ports != nil:
		for port := range strings.SplitSeq(ports[1], ",") {
			matches = append(matches, source+"-m conntrack --ctorigdstport "+port+" ")
		}
	case blocklist().MatchString(rule): // it closes no port, and a rule of ours would keep its owner from removing the set
		return slices.DeleteFunc(further, func(match string) bool { return match == everything })
	case source != everything && slices.Contains(further, everything), strings.Contains(source, "-s "):
		return []string{source}
	default:
		return further
	}
	return matches
}

// gate is what a rule of INPUT means for mapped ports. The zero value closes them all.
type gate struct {
	open        bool
	match       string // of an open gate, only source and interface
	proto, port string // of an open gate
}

// forRealLink reports whether the gate opens all ports for an interface that no trial can use.
func (g gate) forRealLink() bool {
	return g.open && g.port == "" && strings.Contains(g.match, "-i ") && !strings.Contains(g.match, "-i dc")
}

// gates translates INPUT, up to its last rule that may drop something.
func (f filter) gates() (all []gate) {
	last := 0
	for _, rule := range f.rules["INPUT"] {
		if m := plainAccept().FindStringSubmatch(newState().ReplaceAllString(rule, "")); m != nil && m[1] != "-i lo " {
			for port := range strings.SplitSeq(m[3], ",") {
				all = append(all, gate{open: true, match: m[1], proto: m[2], port: port})
			}
		}
		if f.drops["INPUT"] && (strings.HasSuffix(rule, "-j RETURN") || strings.Contains(" "+rule, " -g ")) {
			break // it may skip the other rules
		}
		for _, match := range f.closedBy(rule) {
			all, last = append(all, gate{match: match}), len(all)+1
		}
	}
	if f.drops["INPUT"] {
		return append(all, gate{})
	}
	return all[:last]
}

// both returns the gates of two tables that a packet must pass. What one accepts the other may drop.
func both(a, b []gate) []gate {
	return slices.DeleteFunc(slices.Concat(a, b), func(g gate) bool { return g.open && len(a) > 0 && len(b) > 0 })
}

// admission returns the rules of an agent's chain, or nil if Docker's policy is not in the way.
func (f filter) admission(links, device string, gates []gate) (rules []string) {
	if f.rules["DOCKER"] == nil || !f.drops["FORWARD"] {
		return nil
	}
	for _, rule := range f.rules["FORWARD"] { // before Docker 28, only the policy guards unpublished ports
		if to := dockerBridge().FindStringSubmatch(rule); to != nil {
			rules = append(rules, to[1]+"-j RETURN")
		}
	}
	accept := func(before, after string) {
		rules = append(rules, before+links+"+ "+after+"-j ACCEPT", before+tryLinks+"+ "+after+"-j ACCEPT")
	}
	accept("-i ", "")
	rules = append(rules, "-i "+device+" -o "+links+"+ -j ACCEPT")
	accept("-o ", "-m conntrack --ctstate RELATED,ESTABLISHED ")
	const mapped = "-m conntrack --ctstate DNAT "
	for _, g := range gates {
		switch {
		case g == gate{}:
			return rules
		case !g.open:
			rules = append(rules, g.match+"-j RETURN")
		case g.port == "":
			accept(g.match+"-o ", g.proto+mapped)
		default:
			accept(g.match+"-o ", g.proto+mapped+"--ctorigdstport "+g.port+" ")
		}
	}
	accept("-o ", mapped)
	return rules
}

// change returns the input for iptables-restore --noflush that gives a chain these rules and
// puts it at the end of FORWARD, or removes it if they are nil. It returns "" if that is so.
func (f filter) change(chain string, rules []string) string {
	jump, last := "-j "+chain, false
	lines := []string{"*filter", ":" + chain + " - [0:0]"} // creates or empties it
	for _, rule := range f.rules["FORWARD"] {
		if rule == jump {
			lines = append(lines, "-D FORWARD "+jump)
		}
		last = rule == jump || last && strings.HasPrefix(rule, "-j "+chainPrefix) // agents do not compete
	}
	switch have := f.rules[chain]; {
	case rules == nil && have == nil, rules != nil && last && slices.Equal(have, rules):
		return ""
	case rules == nil:
		lines = append(lines, "-X "+chain)
	default:
		for _, rule := range rules {
			lines = append(lines, "-A "+chain+" "+rule)
		}
		lines = append(lines, "-A FORWARD "+jump)
	}
	return strings.Join(lines, "\n") + "\nCOMMIT\n"
}
