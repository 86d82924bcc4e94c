package node

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/machine/rss"
	"github.com/dcos-go/dcos/pkg/sleep"
)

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
