package scheduler

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"slices"
	"time"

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
	// closed has the stuck lanes of each rank, except the hopeless ones. Those are on the shelf.
	closed map[rank]*laneHeap
	shelf  []shelved
	// overdue is the app of the run that is dcos.Run.Overdue, if that is in line.
	overdue dcos.AppID
	// halting has at least the gangs that are between two attempts.
	halting map[dcos.RunID]bool
}

// shelved is a lane that was found hopeless: the end of other runs would not let its first start.
type shelved struct {
	lane *lane
	at   dcos.Time
}

// shelfLife is for how long a lane is taken to stay hopeless.
const shelfLife = 10 * time.Second

// rank is a role's work of one priority.
type rank struct {
	priority dcos.Priority
	role     dcos.RoleID
}

func rankOf(a *dcos.App) rank { return rank{a.Priority, a.EffectiveRole()} }

// backlog is the work of a rank that is not known to be stuck.
type backlog struct {
	apps queue[subject]
	open laneHeap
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
	maps.DeleteFunc(l.closed, func(_ rank, h *laneHeap) bool { return len(*h) == 0 })
}

// lane holds runs that fit on the same nodes, oldest first. It is never empty.
type lane struct {
	key      string
	rank     rank
	tickets  []ticket
	in       *laneHeap // backlog.open or line.closed; nil while it is stuck and hopeless
	at       int       // in that
	hopeless bool
	// passer, if set, is the run whose turn it is, since the first would take what is kept for another.
	passer *ticket
}

// ticket is the place of a run's app in a lane.
type ticket struct {
	created dcos.Index
	app     dcos.AppID
	lane    *lane
	since   dcos.Time     // when the run was created
	lasts   time.Duration // see the function of that name
}

func compareTickets(a, b ticket) int {
	return cmp.Or(cmp.Compare(a.created, b.created), cmp.Compare(a.app, b.app))
}

// laneKey returns all that decides whether a task of a run fits on a node.
func laneKey(row *state.AppRow) string {
	a := row.App
	if a.Keeper() != "" {
		return string(a.ID) // it depends on the volumes that it names
	}
	members := uint32(0)
	if a.Gang() != nil {
		members = a.Instances
	}
	for _, c := range a.Constraints {
		if members == 0 && c.Operator != dcos.Is && c.Operator != dcos.Like && c.Operator != dcos.Unlike {
			return string(a.ID) // it depends on where its other tasks are
		}
	}
	return fmt.Sprintf("%d %v %d %d %d %q %q %q %t %v %d %q %q", members, a.Need, row.Size, a.Priority, a.Reach(), a.Role, a.Roles, a.Constraints, a.RunsInContainer(), a.Network, launch.Needs(a).Since, a.Overlay, a.UsedSecrets())
}

// subject stands for the lane in stuck and in Core.ready.
func (n *lane) subject() subject { return subject{state.TableRuns, n.key} }

// enter adds the app of a run, unless it is in line already.
func (l *line) enter(v state.View, row *state.AppRow) {
	r, known := v.Run(row.App.Run.Run)
	if _, ok := l.of[row.App.ID]; ok || !known {
		return
	}
	if r.Overdue {
		l.overdue = row.App.ID
	}
	if l.of == nil {
		l.lanes, l.of = map[string]*lane{}, map[dcos.AppID]ticket{}
	}
	key := laneKey(row)
	n, known := l.lanes[key]
	if !known {
		n = &lane{key: key, rank: rankOf(row.App)}
		l.lanes[key] = n
	}
	t := ticket{row.Incarnation, row.App.ID, n, r.CreatedAt, lasts(r, row.App)}
	i, _ := slices.BinarySearchFunc(n.tickets, t, compareTickets)
	n.tickets, l.of[t.app] = slices.Insert(n.tickets, i, t), t
	if !known {
		n.moveTo(&l.backlog(n.rank).open)
	}
	n.reorder()
}

// enterAll adds all runs that wait, so that the oldest is first from the beginning.
func (l *line) enterAll(v state.View) {
	var rows []*state.AppRow
	for id := range v.WaitingApps() {
		if row, ok := v.App(id); ok && row.App.Run != nil {
			rows = append(rows, row)
		}
	}
	slices.SortStableFunc(rows, func(a, b *state.AppRow) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	for _, row := range rows {
		l.enter(v, row)
	}
	for r := range v.ActiveRuns() {
		l.watchGang(r)
	}
}

// leave removes an app, if it is in line.
func (l *line) leave(id dcos.AppID) {
	t, ok := l.of[id]
	if !ok {
		return
	}
	if delete(l.of, id); l.overdue == id {
		l.overdue = ""
	}
	n := t.lane
	n.passer = nil
	if len(n.tickets) == 1 {
		delete(l.lanes, n.key)
		n.moveTo(nil)
	}
	if i, _ := slices.BinarySearchFunc(n.tickets, t, compareTickets); i == 0 {
		n.tickets = n.tickets[1:]
	} else {
		n.tickets = slices.Delete(n.tickets, i, i+1)
	}
	n.reorder()
}

// reopen has a stuck lane tried again.
func (l *line) reopen(key string) {
	if n, ok := l.lanes[key]; ok {
		n.moveTo(&l.backlog(n.rank).open)
		n.pass(nil)
	}
}

// close marks a lane as stuck.
func (l *line) close(n *lane) {
	if n.hopeless {
		n.moveTo(nil)
		return
	}
	if l.closed[n.rank] == nil {
		if l.closed == nil {
			l.closed = map[rank]*laneHeap{}
		}
		l.closed[n.rank] = &laneHeap{}
	}
	n.moveTo(l.closed[n.rank])
}

// mayKeep reports whether anything may be kept for a run.
func (l *line) mayKeep() bool { return len(l.closed) > 0 || l.overdue != "" }

// isClosed reports whether a lane is stuck, and not known to be hopeless.
func (l *line) isClosed(n *lane) bool { return n.in != nil && n.in == l.closed[n.rank] }

// firstClosed returns the closed lane of a rank with the oldest run, or nil.
func (l *line) firstClosed(of rank) *lane {
	if h := l.closed[of]; h != nil && len(*h) > 0 {
		return (*h)[0]
	}
	return nil
}

// shelve marks a lane as hopeless for a while.
func (l *line) shelve(n *lane, now dcos.Time) {
	if l.isClosed(n) {
		n.moveTo(nil)
	}
	n.hopeless, l.shelf = true, append(l.shelf, shelved{n, now})
}

// unshelve ends that for the lanes whose time is over.
func (l *line) unshelve(now dcos.Time) {
	for ; len(l.shelf) > 0 && now.Sub(l.shelf[0].at).Abs() >= shelfLife; l.shelf = l.shelf[1:] {
		n := l.shelf[0].lane
		if n.hopeless = false; n.in == nil && len(n.tickets) > 0 {
			l.close(n)
		}
	}
}

// moveTo puts a lane into a heap, or into none.
func (n *lane) moveTo(h *laneHeap) {
	if n.in == h {
		return
	}
	if n.in != nil {
		heap.Remove(n.in, n.at)
	}
	if n.in = h; h != nil {
		heap.Push(h, n)
	}
}

// next returns the run whose turn it is.
func (n *lane) next() *ticket { return cmp.Or(n.passer, &n.tickets[0]) }

// pass sets or clears the passer.
func (n *lane) pass(t *ticket) {
	if n.passer != t {
		n.passer = t
		n.reorder()
	}
}

func (n *lane) reorder() {
	if n.in != nil {
		heap.Fix(n.in, n.at)
	}
}

// laneHeap is a heap with the lane of the oldest run on top.
type laneHeap []*lane

func (h laneHeap) Len() int { return len(h) }

func (h laneHeap) Less(i, j int) bool { return compareTickets(*h[i].next(), *h[j].next()) < 0 }

func (h laneHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

// Push implements heap.Interface.
func (h *laneHeap) Push(x any) {
	n := x.(*lane) //nolint:forcetypeassert // pushed in this file alone
	n.at, *h = len(*h), append(*h, n)
}

// Pop implements heap.Interface.
func (h *laneHeap) Pop() any {
	last := len(*h) - 1
	n := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return n
}
