package traffic

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// MaxVIPs is the number of labels for virtual IPs that count in one app.
const MaxVIPs = 64

// VIP is a port of a virtual IP that leads to a port of an app.
type VIP struct {
	Name     string // as in dcos.VirtualIP
	Port     uint16 // of the virtual IP
	Index    int    // of the app's port
	TCP, UDP bool
}

// VIPHost returns what clients connect to for the name of a virtual IP: a name in DNS, or
// the literal address.
func VIPHost(name string) string {
	if _, err := netip.ParseAddr(name); err == nil {
		return name
	}
	return name + "." + dcos.VIPZone
}

// String returns the host and port that clients connect to.
func (v VIP) String() string { return VIPHost(v.Name) + ":" + strconv.Itoa(int(v.Port)) }

// VIPs returns the virtual IPs that the ports of an app name.
func VIPs(a *dcos.App) []VIP { return readVIPs(a, func(string, error) {}) }

// VIPProblems explains the labels for virtual IPs that have no effect in any cluster.
func VIPProblems(a *dcos.App) []string {
	var out []string
	note := func(key string, why error) { out = append(out, fmt.Sprintf("label %.60q has no effect: %v", key, why)) }
	readVIPs(a, note)
	for _, key := range vipKeys(a.Labels) {
		if strings.HasPrefix(key, "VIP_") {
			note(key, errors.New("it must be among the labels of a port"))
		}
	}
	if a.Pod == nil {
		return out
	}
	for i := range a.Pod.Containers {
		for _, e := range a.Pod.Containers[i].Endpoints {
			if !slices.ContainsFunc(a.Ports, func(p dcos.PortDef) bool { return p.Name == e.Name }) {
				for _, key := range vipKeys(e.Labels) {
					note(key, fmt.Errorf("other machines cannot reach the endpoint %s: give it a hostPort", e.Name))
				}
			}
		}
	}
	return out
}

// vipKeys returns the keys of the labels that name virtual IPs, sorted.
func vipKeys(labels map[string]string) (keys []string) {
	for key := range labels {
		if strings.HasPrefix(key, "VIP") || strings.HasPrefix(key, "vip") {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func readVIPs(a *dcos.App, bad func(key string, why error)) (out []VIP) {
	owner := a.Owner()
	if a.Framework != nil { // its apps lie in a group with its name
		owner = dcos.AppID(path.Base(path.Dir(string(a.ID))))
	}
	for i, p := range a.Ports {
		for _, key := range vipKeys(p.Labels) {
			v, err := ParseVIP(p.Labels[key], owner)
			v.Index, v.TCP, v.UDP = i, p.Protocol != "udp", strings.Contains(p.Protocol, "udp")
			switch {
			case err != nil:
				bad(key, err)
			case slices.Contains(out, v):
			case len(out) == MaxVIPs:
				bad(key, fmt.Errorf("an app can have %d virtual IPs, and the rest are left out", MaxVIPs))
				return out
			default:
				out = append(out, v)
			}
		}
	}
	return out
}

// ParseVIP returns the name and the port in the value of a label. service is the id of the
// app's service, the name of its framework, or "".
func ParseVIP(value string, service dcos.AppID) (VIP, error) {
	host, text, _ := strings.Cut(value, ":")
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 || host == "" {
		return VIP{}, fmt.Errorf("got %.80q, expected NAME:PORT or IPV4:PORT, such as /web:80", value)
	}
	if strings.Contains(host, ".") && strings.Trim(host, "0123456789.") == "" {
		return VIP{Name: host, Port: uint16(port)}, checkLiteral(host, uint16(port))
	}
	framework := "marathon"
	if service != "" {
		framework = string(service)
	}
	name, ok := domain(host + "." + framework)
	if !ok {
		return VIP{}, fmt.Errorf("%.80q makes no name in DNS: use letters, digits and - _ . / with at most %d between two dots", host, maxVIPLabel)
	}
	return VIP{Name: name, Port: uint16(port)}, nil
}

// The limits of names in DNS.
const maxVIPLabel, maxVIPHost = 63, 253

// domain spells a name as DC/OS did: slashes vanish, and underscores become dashes.
func domain(text string) (string, bool) {
	ok := true
	parts := strings.Split(strings.Map(func(c rune) rune {
		switch {
		case c == '/':
			return -1
		case c == '_':
			return '-'
		case c >= 'A' && c <= 'Z':
			return c - 'A' + 'a'
		}
		ok = ok && (c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' || c == '.')
		return c
	}, text), ".")
	for i := range parts {
		parts[i] = strings.Trim(parts[i], "-")
		ok = ok && parts[i] != "" && len(parts[i]) <= maxVIPLabel
	}
	name := strings.Join(parts, ".")
	// With a number at its end, it could be taken for an address.
	_, err := netip.ParseAddr(name)
	return name, ok && err != nil && len(name)+1+len(dcos.VIPZone) <= maxVIPHost
}

// checkLiteral returns an error if no cluster may give an address and port to an app.
func checkLiteral(host string, port uint16) error {
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return fmt.Errorf("%.80q is not an IPv4 address", host)
	}
	if what := Reserved(netip.PrefixFrom(addr, 32)); what != "" {
		return fmt.Errorf("%s is reserved for %s: use a name, such as /web:%d", addr, what, port)
	}
	// Every node would send its queries for names, time or logins to the app.
	if port < 1024 && port != 80 && port != 443 && !unrouted(addr) {
		return fmt.Errorf("the machines may depend on a server at %s:%d: use a name, a port from 1024 on, or an address in 198.19.0.0/16", addr, port)
	}
	return nil
}

// unrouted reports whether an address is set aside for tests or examples, so that no real
// server has it.
func unrouted(addr netip.Addr) bool {
	return slices.ContainsFunc([]string{"198.18.0.0/15", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24"}, func(text string) bool {
		return netip.MustParsePrefix(text).Contains(addr)
	})
}

// Reserved says what some addresses of a range are reserved for, or returns "".
func Reserved(p netip.Prefix) string {
	for _, s := range dcos.CloudServices() {
		if s.Addrs.Overlaps(p) {
			return "the metadata services of clouds"
		}
	}
	for _, r := range [...]struct{ addrs, what string }{
		{"0.0.0.0/8", "machines without an address"},
		{"127.0.0.0/8", "loopback"},
		{"169.254.0.0/16", "link-local use"},
		{"224.0.0.0/4", "multicast"},
		{"255.255.255.255/32", "broadcast"},
	} {
		if netip.MustParsePrefix(r.addrs).Overlaps(p) {
			return r.what
		}
	}
	return ""
}
