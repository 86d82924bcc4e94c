// Package shutdown takes this machine down without failing requests: its edge hands over first, and
// serves again if the reboot is not confirmed. It does not decide when a machine reboots.
package shutdown

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// An edge serves again if no second order follows its handover, or no shutdown follows that.
const confirmWithin, shutdownWithin = time.Minute, 10 * time.Minute

// Machine is this machine's part in a reboot or shutdown.
type Machine struct {
	// HandOver has the clients of the edge go elsewhere, until stay is called. It is nil without an agent.
	HandOver func(context.Context) (stay func())
	// Finish comes before HandOver, and waits for the requests that the edge has.
	Finish func(context.Context)

	log        *slog.Logger
	orders     chan struct{}
	failure    atomic.Pointer[string] // of the last attempt, until the leader has been told
	handedOver atomic.Bool            // set while a rolling reboot has called HandOver
}

// New returns a Machine without an edge.
func New(log *slog.Logger) *Machine { return &Machine{log: log, orders: make(chan struct{})} }

// Order takes the leader's order to reboot, or returns once why the last attempt has failed.
func (m *Machine) Order() (refusal string) {
	if failure := m.failure.Swap(nil); failure != nil {
		return *failure
	}
	select {
	case m.orders <- struct{}{}:
	default: // it is at it
	}
	return ""
}

// Run carries out orders until ctx ends.
func (m *Machine) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.orders:
			m.rebootMachine(ctx)
		}
	}
}

// rebootMachine waits for another order after the handover, during which a master may have failed.
func (m *Machine) rebootMachine(ctx context.Context) {
	if m.HandOver != nil {
		m.Finish(ctx)
		stay := m.HandOver(ctx)
		m.handedOver.Store(true)
		defer func() {
			if m.handedOver.Store(false); ctx.Err() == nil {
				stay()
			}
		}()
	}
	select {
	case <-ctx.Done():
		return
	case <-time.After(confirmWithin):
		return
	case <-m.orders:
	}
	m.log.Warn("rebooting this machine, as the leading master has ordered")
	if err := installer.Reboot(ctx, installer.Host{}); err != nil && ctx.Err() == nil {
		m.failure.Store(new(err.Error()))
		return
	}
	sleep.For(ctx, shutdownWithin)
}

// Leave sends the edge's clients elsewhere for good, unless a reboot has done so. It gives Finish
// and HandOver a limit each.
func (m *Machine) Leave(ctx context.Context, finish, handOver time.Duration) {
	if m.handedOver.Load() {
		return
	}
	finishing, stop := context.WithTimeout(ctx, finish)
	defer stop()
	m.Finish(finishing)
	leaving, cancel := context.WithTimeout(ctx, handOver)
	defer cancel()
	m.HandOver(leaving)
}
