package consensus

import (
	"context"
	"errors"
	"iter"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// oldLog is the feed of a starting master that replays its log. Each attempt to
// watch it applies one command and fails with dcos.ErrReset, alternately in
// Watch and in the iteration.
type oldLog struct {
	t     *testing.T
	store *state.Store
	rest  []state.Command
	tries int
}

func (f *oldLog) View() state.View { return f.store.View() }

func (f *oldLog) Read(context.Context) (state.View, error) { return f.store.View(), nil }

func (f *oldLog) Watch(_ context.Context, from dcos.Index) (iter.Seq2[state.Commit, error], error) {
	f.tries++
	if len(f.rest) == 0 {
		return nil, errDown
	}
	data, err := state.EncodeProposal(state.Proposal{Commands: f.rest[:1]})
	must(f.t, err)
	_, _, err = f.store.Apply(from+1, state.EncodeEntry(1, data))
	must(f.t, err)
	f.rest = f.rest[1:]
	if f.tries%2 == 0 {
		return nil, dcos.ErrReset
	}
	return func(yield func(state.Commit, error) bool) { yield(state.Commit{}, dcos.ErrReset) }, nil
}

func TestAwaitReadsTheStateAgainWhenChangesAreNoLongerKept(t *testing.T) {
	t.Parallel()
	initialised := func(v state.View) bool { _, ok := v.Cluster(); return ok }
	f := &oldLog{t: t, store: state.New(), rest: []state.Command{token("a"), token("b"), state.InitCluster{Info: dcos.ClusterInfo{ID: "c", Level: state.Level}}, token("d")}}
	if v, err := Await(t.Context(), f, initialised); err != nil || !initialised(v) || f.tries != 3 {
		t.Errorf("after %d tries: %v", f.tries, err)
	}
	if _, err := Await(t.Context(), f, func(state.View) bool { return false }); !errors.Is(err, errDown) {
		t.Errorf("the feed has ended: got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Await(ctx, f, initialised); !errors.Is(err, context.Canceled) {
		t.Errorf("the context has ended: got %v", err)
	}
}
