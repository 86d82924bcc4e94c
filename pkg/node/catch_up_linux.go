package node

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// maxLag is how far the cluster's time may be behind the leader's clock. The next entry
	// then closes the gap.
	maxLag = state.MaxTimeStep / 2
	// longestPause is the longest gap that a leader takes for a shutdown on its own word.
	// The cluster's time never goes back, so following a wrong clock does lasting harm.
	longestPause = scheduler.LongestPause
)

// catchUp proposes entries that change nothing until the cluster's time, which gains at most
// a day with each, has reached the clock. It returns when to call it again.
func (m *master) catchUp(ctx context.Context) (next time.Time) {
	for {
		was := m.raft.View().Time()
		lag := dcos.TimeOf(time.Now()).Sub(was)
		if was == 0 || lag < maxLag || lag > longestPause && !m.clockConfirmed() {
			return time.Now()
		}
		err := m.writeRows(ctx, func(v state.View) []state.Command {
			if own, ok := v.Master(m.files.id); ok {
				return []state.Command{state.PutMaster{Master: *own}}
			}
			return nil
		})
		if err != nil { // maintain reports what is wrong
			return time.Now()
		}
		if m.raft.View().Time().Sub(was) < maxLag { // the clock was set while this master led, which stamps follow slowly
			return time.Now().Add(time.Minute)
		}
	}
}

// clockConfirmed reports whether another machine is in touch with this leader, and so
// accepts a certificate that is valid by this clock.
func (m *master) clockConfirmed() bool {
	if len(m.raft.Stats().Voters) > 1 {
		return true
	}
	for n := range m.raft.View().Nodes() {
		if _, heard := m.dispatch.Usage(n.ID); heard && (m.agent == nil || n.ID != m.agent.files.id) {
			return true
		}
	}
	return false
}
