package installer

import (
	"context"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// Parts of the status of a connected agent that describe its own port.
const (
	PortUntried = "no master has tried its port yet"
	PortOpen    = "masters reach its port"
	PortClosed  = "masters do not reach its port" // followed by the port and what to do
)

// Firewalled is a part of the status of a connected agent whose node is so.
const Firewalled = "the firewall drops the traffic of tasks with their own network: `dcos doctor` prints the commands that let it through"

// portTimeout bounds how long masters may take to try the port. Masters of
// older versions never report it.
const portTimeout = 6 * time.Second

// reportPort adds to an agent's report what only masters can find out: whether
// a firewall blocks the machine's port. It also warns if the agent is Firewalled.
func reportPort(ctx context.Context, m Machine, r *Report) {
	if strings.Contains(unitState(ctx, m).text, Firewalled) {
		r.line("warning", "firewall", Firewalled)
	}
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	for {
		text := unitState(ctx, m).text
		if i := strings.Index(text, PortClosed); i >= 0 {
			r.line("warning", "port", text[i:])
			return
		}
		if strings.Contains(text, PortOpen) {
			r.line("ok", "port", PortOpen)
			return
		}
		if !strings.Contains(text, PortUntried) || !sleep.For(ctx, 100*time.Millisecond) {
			return
		}
	}
}
