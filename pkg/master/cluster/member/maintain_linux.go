package member

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// maintainInterval is how often the leader checks the rows and votes of the
// masters.
const maintainInterval = 500 * time.Millisecond

// Controller creates the cluster, keeps the masters' rows up to date and turns learners into voters.
func (m *Member) Controller() control.Controller {
	return control.Controller{Name: "masters", Begin: func(dcos.Time) control.Step {
		seen := roster.Begin(roster.Policy{
			DeadMaster: time.Duration(m.Config.DeadMasterMinutes) * time.Minute, DeadAgent: time.Duration(m.Config.DeadAgentMinutes) * time.Minute,
		}, time.Now())
		var catchUp time.Time
		maintain := control.Chore(func(ctx context.Context) error {
			if !time.Now().Before(catchUp) {
				catchUp = m.catchUp(ctx)
			}
			return m.maintain(ctx, seen)
		})
		return func(t *control.Turn) {
			maintain(t)
			t.WakeIn(coarse.Round(m.maintainPause()))
		}
	}}
}

// maintainPause lets a sole master sleep until its next tick.
func (m *Member) maintainPause() time.Duration {
	if s := m.Raft.Stats(); len(s.Voters)+len(s.Learners) == 1 {
		return coarse.Every
	}
	return maintainInterval
}

func (m *Member) maintain(ctx context.Context, term *roster.Term) error {
	if _, ok := m.Raft.View().Cluster(); !ok {
		if err := m.initCluster(ctx); err != nil {
			return err
		}
	}
	if err := m.writeRows(ctx, m.changedRows); err != nil {
		return err
	}
	if err := m.recordStart(ctx); err != nil {
		return err
	}
	if err := m.retireNodes(ctx, term); err != nil {
		return err
	}
	return m.maintainMembers(ctx, term)
}

// catchUp brings the cluster's time to the clock, and returns when to call it again. It writes
// this master's row as it is, which works at every feature level.
func (m *Member) catchUp(ctx context.Context) (next time.Time) {
	ownRow := func(v state.View) []state.Command {
		if own, ok := v.Master(m.Files.ID); ok {
			return []state.Command{state.PutMaster{Master: *own}}
		}
		return nil
	}
	if scheduler.CatchUp(m.Raft, m.clockConfirmed, func() error { return m.writeRows(ctx, ownRow) }) {
		return time.Now().Add(time.Minute) // if the clock was set while this master led, stamps follow it slowly
	}
	return time.Now()
}

// clockConfirmed reports whether another machine is in touch with this leader, and so
// accepts a certificate that is valid by this clock.
func (m *Member) clockConfirmed() bool {
	if len(m.Raft.Stats().Voters) > 1 {
		return true
	}
	for n := range m.Raft.View().Nodes() {
		if n.ID != m.Agent && m.Heard(n.ID) {
			return true
		}
	}
	return false
}
