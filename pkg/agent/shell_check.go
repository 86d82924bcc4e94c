package agent

import (
	"context"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// Limits for the number of concurrent checks. Command checks have their own, so that
// those that hang do not delay network checks.
const (
	netChecksMax     = 64
	commandChecksMax = 32
)

// check runs a check in the background. It does not use the task's lane, so that a
// check that hangs delays nothing else of the task.
func (a *Agent) check(ctx context.Context, e RunCheck) {
	room := a.netChecks
	if e.Run.Check.Probe == dcos.ProbeCommand {
		room = a.commandChecks
	}
	a.work.Go(func() { // until the check's timeout, or ctx ends
		given, cancel := context.WithTimeout(ctx, health.AnswerTimeout(&e.Run.Check))
		defer cancel()
		if !room.enter(given, e.App) {
			return // the core has given up this check
		}
		defer room.leave(e.App)
		o := health.Outcome{Void: true, Why: "this node runs no checks"}
		paused := a.watchPauses(e.Task)
		if a.p.Prober != nil && !paused() {
			cctx, cancel := context.WithTimeout(ctx, health.Timeout(&e.Run.Check))
			o = a.p.Prober.Check(cctx, e.Task, e.Run.Check)
			cancel()
		}
		if !o.OK && paused() {
			o = health.Outcome{Void: true, Why: "the task was paused for a backup"}
		}
		if ctx.Err() == nil {
			a.put(Checked{Task: e.Task, Index: e.Run.Index, N: e.Run.N, Outcome: o})
		}
	})
}
