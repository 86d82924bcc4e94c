package rss

import (
	"context"
	"runtime/debug"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// Together the pauses stay below the two minutes after which the runtime would collect garbage
// anyway, so an idle process collects hardly more often.
const (
	regrowth = 10 * time.Second // until periodic work has grown its stacks again
	rest     = 105 * time.Second
)

// Trim gives back garbage and the binary's pages, at once and then regularly until ctx ends.
// Once is not enough: a collection reads the binary's tables for every function on a stack, and so
// does each stack that grows again after it. That maps megabytes which nothing else needs.
func Trim(ctx context.Context) error {
	for {
		debug.FreeOSMemory()
		for _, pause := range []time.Duration{regrowth, rest} {
			if err := UnmapBinary(); err != nil {
				return err
			}
			if !sleep.For(ctx, pause) {
				return nil
			}
		}
	}
}
