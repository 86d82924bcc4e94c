package network

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/machine/nft"
)

// The kernel tells at once when rules are deleted. All else is found by looking.
const (
	healEvery = 30 * time.Second // without the overlay
	// With it, the pause is healShare times as long as the last look took, within these bounds.
	healSoonest, healLatest = 2 * time.Second, 10 * time.Second
	healShare               = 100
	// healRest is the shortest pause, whatever is deleted.
	healRest = 50 * time.Millisecond
)

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run repairs what others change on the machine, until ctx ends.
func (h *Host) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-h.wake:
			h.guard(ctx)
		}
	}
}

// pause returns the time from one look to the next, or 0 if there is nothing to look at.
func (h *Host) pause(took time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.overlay.claim.Range.IsValid():
		return min(max(healShare*took, healSoonest), healLatest)
	case len(h.plugs) > 0:
		return healEvery
	}
	return 0
}

// guard calls Heal for as long as the machine has something of this package.
func (h *Host) guard(ctx context.Context) {
	if h.pause(0) == 0 {
		return
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	deleted := make(chan struct{}, 1)
	watcher.Go(func() { // until guard returns
		if err := nft.Watch(ctx, h.table, func() { signal(deleted) }); err != nil {
			h.c.Log.Warn("rules of the tasks' networks that somebody deletes come back only after some seconds", "why", err)
		}
	})
	last, took := time.Now(), time.Duration(0)
	for pause := h.pause(took); pause > 0; pause = h.pause(took) {
		select {
		case <-ctx.Done():
			return
		case <-h.wake:
			continue
		case <-deleted:
			<-time.After(time.Until(last.Add(healRest)))
		case <-time.After(time.Until(last.Add(pause))):
		}
		begun := time.Now()
		if err := h.Heal(); err != nil {
			h.c.Log.Warn("the tasks' networks could not be checked; will retry", "why", err)
		}
		last, took = time.Now(), time.Since(begun)
	}
}

// Heal restores the rules, and the overlay's interface and routes, if somebody else has
// changed them. It also covers new interfaces.
func (h *Host) Heal() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.healOverlay() // first, since the other table relies on its rules
	if len(h.plugs) == 0 {
		return nil
	}
	err := h.prepare() // there may be new interfaces
	same, err2 := h.sys.tableMatches(h.rules())
	if err := errors.Join(err, err2); err != nil {
		return err
	}
	if same {
		return nil
	}
	h.c.Log.Warn("somebody else has changed the rules of the tasks' networks: writing them again", "table", h.table)
	return h.writeRules()
}
