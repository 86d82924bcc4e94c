package scheduler

import (
	"maps"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/job"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Between two attempts a gang is not in line: its members stop, and then it pauses. The room that
// they leave is kept from later runs meanwhile, or one failure would cost it its place.

// regroupWithin is for how long after its members' grace period a gang keeps its room. One that
// fails again and again pauses longer, and gives it up.
const regroupWithin = time.Minute

// watchGang notes a run that may be between two attempts.
func (l *line) watchGang(r *dcos.Run) {
	if r.Gang == nil || r.Ended() || r.Queued() {
		return
	}
	if l.halting == nil {
		l.halting = map[dcos.RunID]bool{}
	}
	l.halting[r.ID] = true
}

// regroups returns until when the room of a gang's ended members is kept, or 0.
func regroups(v state.View, r *dcos.Run, row *state.AppRow) (until dcos.Time) {
	if r.Suspended {
		return 0
	}
	for k := range v.Irregular(r.App) {
		if k.Node != "" && job.RetryAt(r, k) != 0 {
			until = dcos.Earlier(until, k.EndedAt.Add(launch.LongestGrace(row.App)+regroupWithin))
		}
	}
	return until
}

// bindGangs follows bind, and hides the room of the gangs that were before a run.
func (b *batch) bindGangs(t ticket) {
	l := &b.c.line
	if len(l.halting) == 0 || t.lasts == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(l.halting)) {
		var until dcos.Time
		var row *state.AppRow
		if r, ok := b.view.Run(id); ok && !r.Ended() {
			row, _ = b.view.App(r.App) // a run under way has its app
			until = regroups(b.view, r, row)
		}
		switch own := t.lane.rank.priority; {
		case until <= b.now:
			delete(l.halting, id)
		case row.App.Priority > own || row.App.Priority == own && row.Incarnation < t.created:
			b.hideMembers(row.App.ID)
			b.c.backfill.review = dcos.Earlier(b.c.backfill.review, until)
		}
	}
}

// hideMembers takes from the index what is free of the room that the ended members of a gang had.
func (b *batch) hideMembers(id dcos.AppID) {
	if b.hiding = new(promise); b.hidden == nil { // no promise is this one, so the next bind gives all back
		b.hidden = map[dcos.NodeID]resource.Set{}
	}
	for k := range b.view.Irregular(id) {
		if free, ok := b.c.index.Free(k.Node); ok && k.State.Terminal() {
			need := k.Need.Amounts()
			need.GPUs, need.Shares = need.GPUs+int64(len(need.Shares)), nil
			b.hidden[k.Node] = b.hidden[k.Node].Plus(b.c.index.Withhold(k.Node, free.Excess(need), need.GPUs > 0))
		}
	}
}
