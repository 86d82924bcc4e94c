package scheduler

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/state"
)

// line holds the work that waits to be placed, by priority and role. Of a role's runs, the oldest that fits
// is placed first.
//
// Runs that ask the same of a node share a lane. If the first of a lane fits nowhere, the
// others are not tried, so the end of a task costs a search for each lane and not for each
// run.
type line struct {
	lanes map[string]*lane
	of    map[dcos.AppID]ticket
	// backlogs has the ranks with work that is not stuck. Empty ones stay until tidy.
	backlogs map[rank]*backlog
}

// rank is a role's work of one priority.
type rank struct {
	priority dcos.Priority
	role     dcos.RoleID
}

func rankOf(a *dcos.App) rank { return rank{a.Priority, a.EffectiveRole()} }

// backlog is the work of a rank that is not known to be stuck.
type backlog struct {
	apps queue[subject]
	open openLanes
}

// backlog returns the backlog of a rank, which may be new.
func (l *line) backlog(of rank) *backlog {
	q, ok := l.backlogs[of]
	if !ok {
		if l.backlogs == nil {
			l.backlogs = map[rank]*backlog{}
		}
		q = &backlog{}
		l.backlogs[of] = q
	}
	return q
}

// tidy drops the backlogs that are empty.
func (l *line) tidy() {
	maps.DeleteFunc(l.backlogs, func(_ rank, q *backlog) bool { return q.apps.len()+len(q.open) == 0 })
}

// lane holds runs that fit on the same nodes, oldest first. It is never empty.
type lane struct {
	key     string
	rank    rank
	tickets []ticket
	at      int // in backlog.open; -1 while it is stuck
}

// ticket is the place of a run's app in a lane.
type ticket struct {
	created dcos.Index
	app     dcos.AppID
	lane    *lane
}

func compareTickets(a, b ticket) int {
	return cmp.Or(cmp.Compare(a.created, b.created), cmp.Compare(a.app, b.app))
}

// laneKey returns all that decides whether a task of a run fits on a node.
func laneKey(a *dcos.App) string {
	if a.Keeper() != "" {
		return string(a.ID) // it depends on the volumes that it names
	}
	for _, c := range a.Constraints {
		if c.Operator != dcos.Is && c.Operator != dcos.Like && c.Operator != dcos.Unlike {
			return string(a.ID) // it depends on where its other tasks are
		}
	}
	return fmt.Sprintf("%v %d %d %q %q %q %t %v %d %q %q", a.Need, a.Priority, a.Reach(), a.Role, a.Roles, a.Constraints, a.RunsInContainer(), a.Network, launch.Needs(a).Since, a.Overlay, a.UsedSecrets())
}

// subject stands for the lane in stuck and in Core.ready.
func (n *lane) subject() subject { return subject{state.TableRuns, n.key} }

// enter adds the app of a run, unless it is in line already.
func (l *line) enter(row *state.AppRow) {
	if _, ok := l.of[row.App.ID]; ok {
		return
	}
	if l.of == nil {
		l.lanes, l.of = map[string]*lane{}, map[dcos.AppID]ticket{}
	}
	key := laneKey(row.App)
	n, known := l.lanes[key]
	if !known {
		n = &lane{key: key, rank: rankOf(row.App), at: -1}
		l.lanes[key] = n
	}
	t := ticket{row.Incarnation, row.App.ID, n}
	i, _ := slices.BinarySearchFunc(n.tickets, t, compareTickets)
	n.tickets, l.of[t.app] = slices.Insert(n.tickets, i, t), t
	switch {
	case !known:
		heap.Push(&l.backlog(n.rank).open, n)
	case n.at >= 0:
		heap.Fix(&l.backlog(n.rank).open, n.at)
	}
}

// leave removes an app, if it is in line.
func (l *line) leave(id dcos.AppID) {
	t, ok := l.of[id]
	if !ok {
		return
	}
	delete(l.of, id)
	n := t.lane
	if i, _ := slices.BinarySearchFunc(n.tickets, t, compareTickets); i == 0 {
		n.tickets = n.tickets[1:]
	} else {
		n.tickets = slices.Delete(n.tickets, i, i+1)
	}
	if len(n.tickets) == 0 {
		delete(l.lanes, n.key)
		l.close(n)
	} else if n.at >= 0 {
		heap.Fix(&l.backlog(n.rank).open, n.at)
	}
}

// reopen has a stuck lane tried again.
func (l *line) reopen(key string) {
	if n, ok := l.lanes[key]; ok && n.at < 0 {
		heap.Push(&l.backlog(n.rank).open, n)
	}
}

func (l *line) close(n *lane) {
	if n.at >= 0 {
		heap.Remove(&l.backlog(n.rank).open, n.at)
	}
}

// openLanes is a heap with the lane of the oldest run on top.
type openLanes []*lane

func (h openLanes) Len() int { return len(h) }

func (h openLanes) Less(i, j int) bool { return compareTickets(h[i].tickets[0], h[j].tickets[0]) < 0 }

func (h openLanes) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

// Push implements heap.Interface.
func (h *openLanes) Push(x any) {
	n := x.(*lane) //nolint:forcetypeassert // pushed in this file alone
	n.at, *h = len(*h), append(*h, n)
}

// Pop implements heap.Interface.
func (h *openLanes) Pop() any {
	last := len(*h) - 1
	n := (*h)[last]
	n.at, (*h)[last], *h = -1, nil, (*h)[:last]
	return n
}
