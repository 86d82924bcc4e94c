package node

import (
	"context"
	"fmt"
	"time"
)

// hungAfter is how long the process may stand still before systemd starts it again.
const hungAfter = 2 * time.Minute

// feedWatchdog turns systemd's watchdog on for this process alone. In the unit, it would also apply
// to the older binary that a rollback brings back, which does not feed it.
func (p *process) feedWatchdog(ctx context.Context) error {
	var tick <-chan time.Time
	if p.notify.addr != "" && !p.dev {
		p.notify.send(fmt.Sprint("WATCHDOG_USEC=", hungAfter.Microseconds()))
		tick = time.Tick(hungAfter / 6)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			p.notify.send("WATCHDOG=1")
		}
	}
}
