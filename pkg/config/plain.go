package config

import (
	"fmt"
	"net/netip"
	"strings"
)

// Trust is an entry of mesos_trust: requests without a login that come from a network,
// or from the tasks of an app, act as a user.
type Trust struct {
	Network netip.Prefix // not valid if App is set
	App     string
	User    string
}

// Trusted parses mesos_trust.
func (c *Config) Trusted() ([]Trust, error) {
	var all []Trust
	seen := map[Trust]bool{}
	for _, entry := range c.MesosTrust {
		source, user, _ := strings.Cut(entry, "=")
		t, ok := parseSource(strings.TrimSpace(source))
		if user = strings.TrimSpace(user); !ok || user == "" {
			return nil, fmt.Errorf("got %q, expected NETWORK=USER or /APP=USER, such as 10.0.5.0/24=toil or /batch/scheduler=toil", entry)
		}
		if seen[t] {
			return nil, fmt.Errorf("%s is listed twice", source)
		}
		seen[t] = true
		t.User = user
		all = append(all, t)
	}
	return all, nil
}

func parseSource(text string) (Trust, bool) {
	if strings.HasPrefix(text, "/") {
		app := strings.TrimRight(text, "/")
		return Trust{App: app}, app != ""
	}
	if a, err := netip.ParseAddr(text); err == nil {
		return Trust{Network: netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())}, true
	}
	p, err := netip.ParsePrefix(text)
	return Trust{Network: p.Masked()}, err == nil
}

// PlainPorts returns the ports for plain HTTP that a master, an agent or both open, by
// their keys.
func (c *Config) PlainPorts(master, agent bool) map[string]int {
	ports := map[string]int{}
	if c.Mesos && master {
		ports["mesos_port"], ports["marathon_port"] = c.MesosPort, c.MarathonPort
	}
	if c.Mesos && agent {
		ports["mesos_agent_port"] = c.MesosAgentPort
	}
	return ports
}
