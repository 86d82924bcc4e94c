package node

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

// overlayRetry is how often a node that cannot join the overlay looks whether that has changed.
const overlayRetry = 5 * time.Second

// overlayWatch tells the masters when the node begins or ceases to stay out of the overlay.
type overlayWatch struct {
	a        *localAgent
	followed chan struct{}
}

// Follow implements subscriber.Kernel. It comes after that of the runtime.
func (w overlayWatch) Follow(context.Context, table.Network) error {
	select {
	case w.followed <- struct{}{}:
	default:
	}
	return nil
}

func (w overlayWatch) run(ctx context.Context) error {
	said, saidIn := w.a.node.NoOverlay, w.a.node.NoOverlayIn
	for n := w.a.runtime.Network(); n != nil && ctx.Err() == nil; {
		why, in := n.NoOverlay()
		if why != said || in != saidIn {
			said, saidIn = why, in
			w.a.core.OverlayChanged(why, in)
		}
		var again <-chan time.Time
		if why != "" {
			again = time.After(overlayRetry)
		}
		select {
		case <-ctx.Done():
		case <-w.followed:
		case <-again:
		}
	}
	<-ctx.Done()
	return nil
}
