package launch

import "github.com/dcos-go/dcos/pkg/dcos"

// Gauges is what an agent needs to answer wire.Read.
var Gauges = dcos.Feature{Since: 6, Words: "read the numbers that tasks report"}

// Lists is what an agent needs to read a wire.Gauge with List.
var Lists = dcos.Feature{Since: 9, Words: "ask a service which instances it wants"}

// Hurry makes the checks eager that a new task waits for. An instance of a scaled app starts
// because it is needed now.
func Hurry(l *dcos.Launch) {
	for i := range l.Checks {
		l.Checks[i].Eager = l.Checks[i].Gates()
	}
}

// GaugePort returns the number at which its agent reaches port i of a task, and whether that
// works only inside the task's own network.
func GaugePort(a *dcos.App, t *dcos.Task, i int) (port uint16, local bool) {
	if p := &a.Ports[i]; a.Network == dcos.NetworkBridge && (p.Private || i >= len(t.Ports)) && p.ContainerPort != 0 {
		return p.ContainerPort, true
	}
	return awaitedPort(a, t, i), false
}
