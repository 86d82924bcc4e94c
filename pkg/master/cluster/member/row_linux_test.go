package member

import (
	"context"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// replaying is the feed of a master that has an old view, until a read brings it to the newest.
type replaying struct {
	state.Feed
	view, newest state.View
	err          error
}

func (r *replaying) View() state.View { return r.view }

func (r *replaying) Read(context.Context) (state.View, error) {
	if r.err == nil {
		r.view = r.newest
	}
	return r.view, r.err
}

func TestAMasterThatReplaysAnUpgradeKeepsItsEdge(t *testing.T) {
	t.Parallel()
	old := dcos.Master{ID: 1, Name: "m", Peer: "m:1", API: "m:2", Voter: true, Level: 3, Version: "old"}
	upgraded := old
	upgraded.Level, upgraded.Version, upgraded.Node = state.Level, "new", "n1"
	before, after := apitest.NewAt(3, old).View(), apitest.NewAt(state.Level, upgraded).View()
	for name, tt := range map[string]struct {
		feed *replaying
		peer string
		due  bool
	}{
		"catches up":                {&replaying{view: before, newest: after}, "m:1", false},
		"is still behind":           {&replaying{view: before, err: context.DeadlineExceeded}, "m:1", false},
		"was only just upgraded":    {&replaying{view: before, newest: before}, "m:1", true},
		"has moved, and is cut off": {&replaying{view: after, err: context.DeadlineExceeded}, "moved:1", true},
	} {
		got, due := rowToReport(t.Context(), tt.feed, func() dcos.Master {
			own := upgraded
			if own.Peer = tt.peer; tt.feed.view == before { // as ownAgent decides
				own.Node = ""
			}
			return own
		})
		if due != tt.due || due && (got.Peer != tt.peer || got.Version != "new") {
			t.Errorf("a master that %s: report %t, want %t: %+v", name, due, tt.due, got)
		}
	}
}
