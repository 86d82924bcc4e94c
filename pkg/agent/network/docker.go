package network

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/lazy"
)

// Docker sets the policy of iptables' chain FORWARD to DROP, and no other table can accept what
// that one drops. So FORWARD gets a last rule, which leads to this chain (docs/design/bridge.md):
//
//	-o BRIDGE -j RETURN                                        (for each of Docker's)
//	-i TASKS -j ACCEPT
//	-i DEVICE -o TASKS -j ACCEPT
//	-o TASKS -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
//	CLOSED -j RETURN                                           (for what INPUT may drop)
//	-o TASKS -m conntrack --ctstate DNAT -j ACCEPT

// chainPrefix is what the name of every agent's chain begins with.
const chainPrefix = "DCOS-"

// filter is iptables' table of that name.
type filter struct {
	rules map[string][]string // of every chain, as iptables prints them, without comments
	drops map[string]bool     // the chains whose policy is DROP
}

var (
	freeText     = lazy.Regexp(` -m comment --comment ("(\\.|[^"\\])*"|\S+)| "(\\.|[^"\\])*"`)
	ruleTarget   = lazy.Regexp(`(?:^| )-[jg] (\S+)`)
	rulePorts    = lazy.Regexp(`[^!] --dports? ([\d:,]+)`)
	ruleSource   = lazy.Regexp(`^(! )?-s \S+ ((! )?-i \S+ )?`)
	closesNoPort = lazy.Regexp(`(^|[^!] )(-p icmp|--(ct)?state INVALID|-d 127\.0\.0\.0/8|--tcp-flags \S+ (NONE|\S+,\S+)|! --tcp-flags \S+ SYN) `)
	blocklist    = lazy.Regexp(`-m set --match-set \S+ src `)
	dockerBridge = lazy.Regexp(`^(-o \S+ )-j DOCKER$`)
)

// parseFilter reads the output of iptables -S.
func parseFilter(text string) filter {
	f := filter{rules: map[string][]string{}, drops: map[string]bool{}}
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
// were for the machine itself. They may match more than that, but never less. The kernel
// allows no loops among chains.
func (f filter) closed(chain string) (matches []string) {
	if chain == "DROP" || chain == "REJECT" || chain == "NFQUEUE" || f.drops[chain] {
		return []string{everything}
	}
	for _, rule := range f.rules[chain] {
		target := ruleTarget().FindStringSubmatch(rule)
		if target == nil || closesNoPort().MatchString(rule) {
			continue
		}
		switch further, ports := f.closed(target[1]), rulePorts().FindStringSubmatch(rule); {
		case further == nil:
		case ports != nil:
			for port := range strings.SplitSeq(ports[1], ",") {
				matches = append(matches, "-m conntrack --ctorigdstport "+port+" ")
			}
		case blocklist().MatchString(rule): // it closes no port, and a rule of ours would keep its owner from removing the set
		case ruleSource().MatchString(rule):
			matches = append(matches, ruleSource().FindString(rule))
		default:
			matches = append(matches, further...)
		}
	}
	return matches
}

// admission returns the rules of an agent's chain, or nil if Docker's policy is not in the way.
func (f filter) admission(links, device string, closed []string) (rules []string) {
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
	if !slices.Contains(closed, everything) {
		for _, match := range closed {
			rules = append(rules, match+"-j RETURN")
		}
		accept("-o ", "-m conntrack --ctstate DNAT ")
	}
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
