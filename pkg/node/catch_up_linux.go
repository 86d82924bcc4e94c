package node

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// catchUp brings the cluster's time to the clock, and returns when to call it again. It writes
// this master's row as it is, which works at every feature level.
func (m *master) catchUp(ctx context.Context) (next time.Time) {
	ownRow := func(v state.View) []state.Command {
		if own, ok := v.Master(m.files.id); ok {
			return []state.Command{state.PutMaster{Master: *own}}
		}
		return nil
	}
	if scheduler.CatchUp(m.raft, m.clockConfirmed, func() error { return m.writeRows(ctx, ownRow) }) {
		return time.Now().Add(time.Minute) // if the clock was set while this master led, stamps follow it slowly
	}
	return time.Now()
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
