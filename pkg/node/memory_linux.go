package node

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/machine/rss"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// A busy master may hold as much garbage as live memory, which is the runtime's
// default, because collecting less often is faster. An idle one allocates little,
// so collecting earlier costs next to nothing, and it returns the memory of the
// last burst to the machine.
const (
	gcInterval   = time.Second // between two measurements
	busyPercent  = 100         // GOGC
	idlePercent  = 30          // GOGC
	idleRate     = 4 << 20     // bytes allocated per interval, at most
	idleCount    = 2           // intervals in a row before the master counts as idle
	freeInterval = time.Minute // between two calls of FreeOSMemory, at least
)

// gcPace tells idle from busy times by the rate of allocation.
type gcPace struct {
	allocated uint64 // at the last call of observe
	quiet     int    // intervals in a row
	idle      bool
}

// observe takes the number of bytes allocated so far and is called once per
// interval. It reports whether idle has changed.
func (p *gcPace) observe(allocated uint64) (changed bool) {
	if allocated-p.allocated > idleRate {
		p.quiet = 0
	} else {
		p.quiet++
	}
	p.allocated = allocated
	idle := p.quiet >= idleCount
	changed = idle != p.idle
	p.idle = idle
	return changed
}

// tuneGC adapts the garbage collector to the load until ctx ends, unless the
// operator has configured it.
func tuneGC(ctx context.Context) error {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		<-ctx.Done()
		return nil
	}
	defer debug.SetGCPercent(busyPercent)
	t := time.NewTicker(gcInterval)
	defer t.Stop()
	sum := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	var pace gcPace
	var freed time.Time
	owed := false // the memory of the last burst has not been returned yet
	for {
		var at time.Time
		select {
		case <-ctx.Done():
			return nil
		case at = <-t.C:
			t.Reset(coarse.Round(gcInterval))
		}
		metrics.Read(sum)
		if pace.observe(sum[0].Value.Uint64()) {
			if owed = pace.idle; pace.idle {
				debug.SetGCPercent(idlePercent)
			} else {
				debug.SetGCPercent(busyPercent)
			}
		}
		if owed && (freed.IsZero() || at.Sub(freed) >= freeInterval) { // FreeOSMemory runs a full collection
			freed, owed = at, false
			debug.FreeOSMemory()
		}
	}
}

// startOver is how long an agent is busy with the first messages of a session.
const startOver = time.Second

// unmapStartPages gives back the memory that only the start has needed, once the first
// session is open, and keeps the process small from then on. It runs on agents without a master.
func (a *localAgent) unmapStartPages(ctx context.Context) error {
	for {
		connected, changed := a.core.Connected()
		if connected {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
	sleep.For(ctx, startOver)
	if err := rss.Trim(ctx); err != nil {
		a.log.Debug("cannot unmap the binary's pages", "err", err)
	}
	<-ctx.Done()
	return nil
}
