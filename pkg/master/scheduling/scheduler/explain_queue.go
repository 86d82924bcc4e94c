package scheduler

import (
	"fmt"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
)

// holdGang explains the members of a gang if there is room or quota for some but not for all, and
// reports whether that is so.
func (e *explainer) holdGang(h *Hold, r *placement.Request) bool {
	g := e.row.App.Gang()
	if g == nil {
		return false
	}
	words := fmt.Sprintf("its %d members start together", h.Count)
	if g.Apart {
		words += ", each on a node of its own"
	}
	if g.Within != "" {
		words += ", all with the same " + g.Within
	}
	quota, bound := e.shares.Role(e.row.App.EffectiveRole()).Fit(r.Need)
	switch seats := e.nodes().MostSeats(r); {
	case quota < h.Count:
		words += fmt.Sprintf(", and its role may have only %d more: %s", quota, bound.Words())
	case seats < h.Count:
		if words += fmt.Sprintf(", and there is room for %d", seats); len(h.Placement.Reasons) > 0 {
			words += " (" + counted(h.Placement.Reasons) + ")"
		}
	default:
		return false
	}
	h.Cause, h.Words, h.Placement = CausePlacement, words, nil
	e.holdPools(h, r)
	return true
}

// holdWithin explains the members of a gang if no node has what they are to have in common, and
// reports whether that is so.
func (e *explainer) holdWithin(h *Hold, r *placement.Request) bool {
	g := e.row.App.Gang()
	if g == nil || g.Within == "" {
		return false
	}
	for n := range e.view.Nodes() {
		if _, has := n.Attribute(g.Within); has {
			return false
		}
	}
	h.Cause, h.Placement = CausePlacement, nil
	h.Words = fmt.Sprintf("its members are to be within one %s, but no node has one: set it on the nodes, or leave out within", strings.TrimPrefix(g.Within, "@"))
	e.holdPools(h, r)
	return true
}

// holdQueue explains the tasks of a run that would fit into what is kept for an earlier one, and reports
// whether that is so.
func (e *explainer) holdQueue(h *Hold) bool {
	if e.row.App.Run == nil || !anotherRunWaits(e.view, e.row.App.ID) {
		return false
	}
	if e.queue == nil {
		e.queue = queueTrial(e.view, e.now).atRest(nil)
	}
	t, waits := e.queue.c.line.of[e.row.App.ID]
	if !waits || !e.queue.c.backfill.barred.has(t.lane.key) && t.lane.tickets[0].app == t.app {
		return false
	}
	h.Cause, h.Placement, h.Words = CauseQueue, nil, "the room that is free goes to runs that are before it in the queue"
	if ahead := e.queue.ahead(t.lane); len(ahead) > 0 && e.queue.c.backfill.barred.has(t.lane.key) {
		p, what := ahead[0], "room"
		if p.spare == nil {
			what = "quota"
		}
		h.Words = fmt.Sprintf("the %s that is free is kept for %s, which is before it in the queue", what, e.view.Name(p.app))
		if left := p.until.Sub(e.now) - launch.LongestGrace(e.row.App); left >= time.Second {
			h.Words += fmt.Sprintf("; a run with a timeout of at most %s would pass", left.Truncate(time.Second))
		}
	}
	return true
}
