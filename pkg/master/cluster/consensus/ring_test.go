package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// views returns how many commits have their own View, and how many changes
// these have. It returns -1 if they are not exactly those from g.exact on.
func views(g *Ring) (own, sum int) {
	for i, c := range g.commits {
		has := c.View != state.View{}
		if has != (i >= g.exact) {
			return -1, -1
		}
		if has {
			own, sum = own+1, sum+len(c.Changes)
		}
	}
	return own, sum
}

func TestFewerChangesOfRunsAreKept(t *testing.T) {
	t.Parallel()
	g := NewRing(state.New().View(), 10*runWeight, time.Hour)
	for i := range 100 {
		g.Push(state.Commit{Index: dcos.Index(i + 1), Changes: []state.Change{{Table: state.TableRuns}}})
	}
	if len(g.commits) != 10 || g.changes != 10*runWeight {
		t.Errorf("%d commits are kept, counted as %d changes", len(g.commits), g.changes)
	}
}

func TestFewerChangesOfLargeTasksOfFrameworksAreKept(t *testing.T) {
	t.Parallel()
	large := make([]byte, 9*bytesPerChange)
	updated := &dcos.FrameworkTask{Latest: dcos.TaskUpdate{ID: dcos.UpdateID{1}}, Updates: []dcos.TaskUpdate{{Status: large}}}
	for _, ch := range []state.Change{{New: &dcos.FrameworkTask{Data: large}}, {Old: &dcos.FrameworkTask{}, New: updated}} {
		g := NewRing(state.New().View(), 100, time.Hour)
		ch.Table = state.TableFrameworkTasks
		for i := range 100 {
			g.Push(state.Commit{Index: dcos.Index(i + 1), Changes: []state.Change{ch}})
		}
		if len(g.commits) != 10 {
			t.Errorf("%d commits are kept, want 10", len(g.commits))
		}
	}
}

func TestOldViewsAreDroppedByCountAndChanges(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		changes, commits, limit, own int
	}{
		{1, 2000, 50_000, ringViews},
		{1000, 30, 50_000, ringViewChanges / 1000},
		{ringViewChanges + 1, 5, 50_000, 1}, // the newest is always kept
		{100, 200, 1000, 10},                // the commits are dropped first
	} {
		g := NewRing(state.New().View(), tt.limit, time.Hour)
		s := state.New()
		for i := range tt.commits {
			commit, _, err := s.Apply(dcos.Index(i+1), nil)
			if err != nil {
				t.Fatal(err)
			}
			commit.Changes = make([]state.Change, tt.changes)
			g.Push(commit)
			if own, sum := views(g); own < 1 || sum != g.viewed {
				t.Fatalf("%+v: after %d commits there are %d views with %d changes, counted %d", tt, i+1, own, sum, g.viewed)
			}
		}
		if own, _ := views(g); own != tt.own {
			t.Errorf("%+v: %d views are kept", tt, own)
		}
		got, _, err := g.After(g.base)
		if err != nil || got[0].View == (state.View{}) || got[0].View.Index() < got[0].Index {
			t.Errorf("%+v: the first commit has the view of index %d, %v", tt, got[0].View.Index(), err)
		}
	}
}

// A starting master replays a log that is older than what the ring keeps.
func TestTheLatestViewCanAlwaysBeWatchedFrom(t *testing.T) {
	t.Parallel()
	s := state.New()
	g := NewRing(s.View(), 50_000, 10*time.Minute)
	for i := range 5 {
		user := state.PutUser{User: dcos.User{ID: string(rune('a' + i))}}
		data, err := state.EncodeProposal(state.Proposal{Commands: []state.Command{user}})
		must(t, err)
		commit, _, err := s.Apply(dcos.Index(i+1), state.EncodeEntry(dcos.TimeOf(time.Unix(1e9, 0).Add(time.Duration(i)*11*time.Minute)), data))
		must(t, err)
		g.Push(commit)
		if v := g.View(); v.Index() != commit.Index {
			t.Errorf("after commit %d the view is of %d", commit.Index, v.Index())
		}
		if _, _, err := g.After(g.View().Index()); err != nil {
			t.Errorf("after commit %d: %v", commit.Index, err)
		}
	}
	if _, _, err := g.After(1); !errors.Is(err, dcos.ErrReset) {
		t.Errorf("a commit that is 44 minutes old is kept: %v", err)
	}
}
