package scheduler

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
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

// catchUp brings command time to the present if it is stale. A failure only leaves that to
// the next call.
func (s *Scheduler) catchUp(ctx context.Context) {
	at := s.feed.View().Time()
	if age := dcos.TimeOf(time.Now()).Sub(at); at == 0 || age < staleTime || age > LongestPause {
		return
	}
	for range LongestPause/state.MaxTimeStep + 1 {
		res, err := s.proposer.Propose(ctx, state.Origin{}, state.All{})
		if err != nil || res.Time.Sub(at) < state.MaxTimeStep {
			return
		}
		at = res.Time
	}
}

// keepTime calls catchUp from time to time, until ctx ends.
func (s *Scheduler) keepTime(ctx context.Context) error {
	for pause(ctx, lookAtTime); ctx.Err() == nil; pause(ctx, lookAtTime) {
		s.catchUp(ctx)
	}
	return ctx.Err()
}
