// Package traffic says what the definition of an app asks of edges and virtual IPs, in its
// own fields or in the labels of marathon-lb and DC/OS.
//
// Its functions depend on the definition alone. Labels are text of any age, so whatever
// they hold, a function returns what can safely be served.
package traffic

import (
	"net/netip"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Level is the feature level from which a cluster has routes, virtual IPs and an overlay.
const Level = 4

// Serves reports whether a task may get new requests and connections.
func Serves(t *dcos.Task) bool {
	return t.State == dcos.TaskRunning && t.Goal == dcos.GoalRun && t.Unreachable == 0 && !t.Health.NotReady()
}

// PortIn returns the index that port i of a definition has in another version: that of the
// port with the same name, or else the same index.
func PortIn(def *dcos.App, i int, other *dcos.App) (int, bool) {
	if i >= len(def.Ports) {
		return 0, false
	}
	name := def.Ports[i].Name
	for j := range other.Ports {
		if name != "" && other.Ports[j].Name == name {
			return j, true
		}
	}
	if i >= len(other.Ports) {
		return 0, false
	}
	// A port that has moved is not the one that has taken its place.
	for j := range def.Ports {
		if j != i && def.Ports[j].Name != "" && def.Ports[j].Name == other.Ports[i].Name {
			return 0, false
		}
	}
	return i, true
}

// Target returns where port i of a task is reached. def is the task's own version, and node
// the address of its node. everywhere works from all machines. own is the task's own
// address and port, if it has a network of its own. Either may be invalid.
func Target(def *dcos.App, t *dcos.Task, node netip.Addr, i int) (everywhere, own netip.AddrPort) {
	var host uint16
	if i < len(t.Ports) {
		host = t.Ports[i]
	}
	if t.Hold != nil {
		port := def.Ports[i].ContainerPort
		if port == 0 {
			port = host
		}
		if ip, err := netip.ParseAddr(t.Hold.IP); err == nil && port != 0 {
			own = netip.AddrPortFrom(ip, port)
		}
	}
	if host == 0 { // only tasks on the overlay have such ports
		return own, own
	}
	return netip.AddrPortFrom(node, host), own
}
