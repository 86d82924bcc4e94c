package meter

import (
	"context"
	"iter"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// oneCommit is a feed that calls then when its changes have been read.
type oneCommit struct {
	state.Feed
	changes []state.Change
	then    func()
}

func (oneCommit) View() state.View { return state.New().View() }

func (f oneCommit) Watch(context.Context, dcos.Index) (iter.Seq2[state.Commit, error], error) {
	return func(yield func(state.Commit, error) bool) {
		yield(state.Commit{Changes: f.changes, View: f.View()}, nil)
		f.then()
	}, nil
}

func TestEachTermCountsFromZeroAndForgetsRemovedApps(t *testing.T) {
	t.Parallel()
	var m Meter
	for range 2 {
		term, end := context.WithCancel(t.Context())
		m.Follow(term, oneCommit{changes: []state.Change{
			{New: &dcos.Task{App: "/a", Attempt: 1}},
			{New: &dcos.Task{App: "/a", Attempt: 2}},
			{New: &dcos.Task{App: "/gone", Attempt: 2}},
			{Table: state.TableApps, Key: "/gone"},
			{Old: &dcos.Happening{Count: 40}, New: &dcos.Happening{Kind: dcos.HappenedCrash, Count: 43}},
		}, then: func() {
			defer end()
			all, err := m.Gather("m")
			events := 0.0
			for _, f := range all {
				for _, sample := range f.GetMetric() {
					if f.GetName() == "dcos_events_total" {
						events += sample.GetCounter().GetValue()
					}
				}
			}
			if err != nil || events != 3 || m.Restarts("/a") != 1 || m.Restarts("/gone") != 0 {
				t.Errorf("%v events, %d and %d restarts: %v", events, m.Restarts("/a"), m.Restarts("/gone"), err)
			}
		}})
	}
}
