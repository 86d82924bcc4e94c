package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/state"
)

// decide measures the scheduler's core on the real state machine, without a log.
func decide(ctx context.Context, b *bench) ([]figure, error) {
	var out []figure
	for _, l := range loads(b.instances) {
		row := "decide-" + l.row
		if !b.wanted(row) {
			continue
		}
		b.say("%s", row)
		var rates []float64
		for range b.rounds {
			if err := ctx.Err(); err != nil {
				return out, err
			}
			took, err := decideOnce(b.nodes, l)
			if err != nil {
				return out, fmt.Errorf("%s: %w", row, err)
			}
			rates = append(rates, float64(l.apps*l.each)/took.Seconds())
		}
		out = append(out, summarize(row, rates, ""))
	}
	return out, nil
}

// memory is a state machine without a log: proposals are applied immediately.
type memory struct {
	store   *state.Store
	index   dcos.Index
	seq     uint64
	changes []state.Change // since the last turn
}

func (m *memory) apply(cmds ...state.Command) (state.Result, error) {
	m.seq++
	m.index++
	p, err := state.EncodeProposal(state.Proposal{ID: dcos.ProposalID{Proposer: 1, Seq: m.seq}, Commands: cmds})
	if err != nil {
		return state.Result{}, fmt.Errorf("encode: %w", err)
	}
	commit, results, err := m.store.Apply(m.index, state.EncodeEntry(dcos.TimeOf(time.Now()), p))
	if err != nil {
		return state.Result{}, fmt.Errorf("apply: %w", err)
	}
	m.changes = append(m.changes, commit.Changes...)
	return results[0], results[0].Err()
}

// decideOnce returns the time that the scheduler's core takes to place a load.
func decideOnce(nodes int, l load) (time.Duration, error) {
	m := &memory{store: state.New()}
	core := scheduler.New()
	for _, cmds := range append([][]state.Command{{initCluster()}}, farm(nodes)...) {
		if _, err := m.apply(cmds...); err != nil {
			return 0, err
		}
	}
	// The first turn reads all nodes, which a new leader does once.
	core.Turn(dcos.TimeOf(time.Now()), m.store.View(), nil)
	m.changes = nil
	for _, spec := range l.specs() {
		cmd, err := put(spec)
		if err != nil {
			return 0, err
		}
		if _, err := m.apply(cmd); err != nil {
			return 0, err
		}
	}
	var took time.Duration
	for {
		view, changes := m.store.View(), m.changes
		m.changes = nil
		now := dcos.TimeOf(time.Now())
		from := time.Now()
		cmds, _ := core.Turn(now, view, changes)
		took += time.Since(from)
		if len(cmds) == 0 && len(changes) == 0 {
			break
		}
		if len(cmds) == 0 {
			continue
		}
		res, err := m.apply(cmds...)
		if err != nil {
			return 0, err
		}
		core.Done(now, res, nil)
	}
	if got := placed(m.store.View()); got != l.apps*l.each {
		return 0, fmt.Errorf("%d of %d tasks were placed", got, l.apps*l.each)
	}
	return took, nil
}
