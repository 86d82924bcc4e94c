package control

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// betweenTerms keeps a term that is over before it begins from causing a busy loop.
const betweenTerms = 100 * time.Millisecond

// Lead waits until this master leads. The context that it returns ends with the term.
type Lead func(context.Context) (context.Context, error)

// EachTerm calls during whenever this master leads, also again if it returns early. It returns
// nil when ctx ends.
func EachTerm(ctx context.Context, lead Lead, during func(term context.Context)) error {
	for {
		term, err := lead(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("wait for leadership: %w", err)
		case term.Err() == nil:
			during(term)
		}
		sleep.For(ctx, betweenTerms)
	}
}

// Bell wakes a controller from another goroutine.
type Bell chan struct{}

// NewBell returns a bell that has not rung.
func NewBell() Bell { return make(Bell, 1) }

// Ring never waits.
func (b Bell) Ring() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// Rung reports whether the bell has rung since the last call.
func (b Bell) Rung() bool {
	select {
	case <-b:
		return true
	default:
		return false
	}
}

// Status is what a controller has done since it began.
type Status struct {
	Name            string
	Turns, Failures uint64
	Took            time.Duration // by all turns
	Orders          int           // under way
	// Failure is the last error, and FailedAt its time.
	Failure  string
	FailedAt time.Time
}

// Runtime drives controllers with goroutines and the real clock. All exported fields are required.
type Runtime struct {
	Proposer state.Proposer
	Feed     state.Feed
	// Leads reports whether this master takes itself for the leader.
	Leads func() bool
	Log   *slog.Logger

	running sync.Map // a Status for each name
}

// Run drives controllers until ctx ends and their orders have returned. Each has a goroutine of
// its own, so a slow one delays no other.
func (r *Runtime) Run(ctx context.Context, all ...Controller) {
	var running sync.WaitGroup
	for _, c := range all {
		running.Go(func() { r.drive(ctx, c) })
	}
	running.Wait()
}

// Statuses returns the running controllers by name.
func (r *Runtime) Statuses() (all []Status) {
	for _, s := range r.running.Range {
		all = append(all, s.(Status))
	}
	slices.SortFunc(all, func(a, b Status) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
