package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/agent"
)

const (
	// afterKill is how long a shutdown waits for tasks that it has killed.
	afterKill = 10 * time.Second
	// afterShutdown is how much longer systemd waits for this process.
	afterShutdown = 30 * time.Second
)

// shutDown sends clients elsewhere and ends the tasks if the whole system is stopping, and reports
// whether it is. It is called when the process is told to end, while all its parts still run.
func (a *localAgent) shutDown(ctx context.Context) bool {
	if a.dev || a.notify.addr == "" || !installer.ShuttingDown(ctx, installer.Host{}) {
		return false
	}
	limit := time.Duration(a.c.ShutdownSeconds) * time.Second
	a.notify.send(fmt.Sprint("EXTEND_TIMEOUT_USEC=", (limit + afterKill + afterShutdown).Microseconds()))
	a.log.Info("the machine shuts down: stopping its tasks", "within", limit)
	var edge sync.WaitGroup
	defer edge.Wait()
	if !a.reboots.handedOver.Load() {
		edge.Go(func() {
			finishing, stop := context.WithTimeout(ctx, limit-agent.HandOverTime(limit))
			defer stop()
			a.reboots.finish(finishing)
			leaving, cancel := context.WithTimeout(ctx, agent.HandOverTime(limit))
			defer cancel()
			a.reboots.handOver(leaving)
		})
	}
	select {
	case <-a.core.ShutDown(limit):
		a.log.Info("all tasks have stopped")
	case <-time.After(limit + afterKill):
		a.log.Warn("some tasks have not ended, although they were killed")
	case <-ctx.Done():
	}
	return true
}
