package node

import (
	"context"
	"slices"
	"sync"

	"github.com/dcos-go/dcos/pkg/state"
)

// measure runs the meter whenever this master leads, and tells the timeline of each term.
func (m *master) measure(ctx context.Context, lead leadership) error {
	for ctx.Err() == nil {
		term, err := lead.Lead(ctx)
		if err != nil {
			return unlessDone(ctx, err)
		}
		var counting sync.WaitGroup
		counting.Go(func() { m.meter.Follow(term, m.raft) }) // until the term ends
		note := state.NoteLeader{Master: m.files.id}
		if v := m.raft.View(); v.CheckLevel(note) == nil && len(slices.Collect(v.Masters())) > 1 {
			if _, err := m.raft.Propose(term, state.Origin{}, note); err != nil {
				m.log.Info("the timeline may lack this change of leader", "err", err)
			}
		}
		counting.Wait()
	}
	return nil
}
