// Package dnsname has what masters and the DNS servers of nodes both know about names. It must
// not import the state: a DNS server would then initialize most of the program, and keep that
// memory.
package dnsname

import (
	"net/netip"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// zones are the domains whose names mean something in a cluster only.
var zones = []string{"dcos", "mesos", "thisdcos.directory"}

// Ours reports whether dcos answers a name. All others belong to the machine's own
// name servers.
func Ours(name string) bool {
	for _, zone := range zones {
		if rest, ok := strings.CutSuffix(name, zone); ok && (rest == "" || rest[len(rest)-1] == '.') {
			return true
		}
	}
	return false
}

// IsService reports whether a name asks for ports, as in SRV queries.
func IsService(name string) bool { return strings.HasPrefix(name, "_") }

// ValidAlias reports whether an app may have a short name: labels as for dcos.ValidAlias, with
// dots between them. It must not hide a name of the cluster.
func ValidAlias(name string) bool {
	for label := range strings.SplitSeq(name, ".") {
		if !dcos.ValidAlias(label) {
			return false
		}
	}
	return len(name) <= 63 && (!Ours(name) || !strings.Contains(name, "."))
}

// Dotted is a short name that exists on each network where another one has a dot.
const Dotted = "_dotted"

// AsWritten is a domain for search lists. A name with dots has the same answer in it as by itself.
const AsWritten = "_as-is." + dcos.AliasZone

// Gate returns a name without which another one cannot exist, or "". Search lists make a short name
// with dots of every foreign name, and so a master need not be asked for each.
func Gate(name string) string {
	rest, ok := strings.CutSuffix(name, "."+dcos.AliasZone)
	if !ok || strings.Count(rest, ".") < 2 {
		return ""
	}
	return Dotted + name[strings.LastIndexByte(rest, '.'):]
}

// Elects reports whether an answer lists candidates and the ports at which to ask them, as that
// for primary.SERVICE.dcos does. Masters do not know the primary, which may change without them.
func Elects(name string, hosts []netip.AddrPort) bool {
	return !IsService(name) && len(hosts) > 0 && hosts[0].Port() != 0
}
