package scheduler

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
	"github.com/dcos-go/dcos/pkg/state"
)

// One entry moves command time by at most state.MaxTimeStep. In a cluster that is idle or off
// for longer, it would fall behind, and with it the schedules and deadlines of jobs. The
// leader prevents that with empty entries.
const (
	// staleTime is the age of command time at which an empty entry is written.
	staleTime = state.MaxTimeStep / 2
	// lookAtTime is how often a leader looks at that age.
	lookAtTime = time.Hour
	// LongestPause is the longest time that is made up for. Anything longer is more likely a
	// wrong clock, and command time can never go back.
	LongestPause = 180 * 24 * time.Hour
)

// CatchUp brings stale command time to the present, by calling write until it has arrived. Beyond
// LongestPause it does so only if confirmed says that the clock is right. It reports whether it
// has written. A failure only leaves the rest to the next call.
func CatchUp(feed state.Feed, confirmed func() bool, write func() error) (wrote bool) {
	at := feed.View().Time()
	if age := dcos.TimeOf(time.Now()).Sub(at); at == 0 || age < staleTime || age > LongestPause && !confirmed() {
		return false
	}
	for write() == nil {
		was := at
		if at = feed.View().Time(); at.Sub(was) < state.MaxTimeStep {
			return true
		}
	}
	return false
}

func (s *Scheduler) catchUp(ctx context.Context) {
	CatchUp(s.feed, func() bool { return false }, func() error {
		_, err := s.proposer.Propose(ctx, state.Origin{}, state.All{})
		return err
	})
}

// keepTime calls catchUp from time to time, until ctx ends.
func (s *Scheduler) keepTime(ctx context.Context) error {
	for sleep.For(ctx, lookAtTime); ctx.Err() == nil; sleep.For(ctx, lookAtTime) {
		s.catchUp(ctx)
	}
	return ctx.Err()
}
