package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Runs are served in an order: by priority, by the shares of their roles, and by age. The first
// that does not fit has room kept for it, and the first of each role has the role's quota kept. Later
// runs take of these only what it will not need, unless their timeouts end them before it can start.

const (
	// OverdueAfter is how long the oldest run waits before it goes ahead of roles with lower shares,
	// and the least time between two runs that do.
	OverdueAfter = 10 * time.Minute
	// maxPromiseWork is how many nodes and tasks a batch may look at for promises.
	maxPromiseWork = 400_000
)

// backfill is what the core remembers for keeping room.
type backfill struct {
	endings map[dcos.NodeID]nodeEndings // of the nodes that were asked about since they changed
	barred  queue[string]               // lanes that may fit where room is kept
	review  dcos.Time                   // when they are tried again though nothing has changed; 0 for never
	ranked  dcos.Time                   // when a run was last made overdue
}

// keeping is the part of a batch that keeps room.
type keeping struct {
	promises map[dcos.AppID]*promise
	taken    []taken // by this batch, which its view does not show
	work     int

	binding []*promise                   // those that bind the run which is being served
	hiding  *promise                     // the one whose room the index lacks at present
	hidden  map[dcos.NodeID]resource.Set // that room
}

// taken is room that a batch has given to a task.
type taken struct {
	node dcos.NodeID
	ending
	lasting bool // it is no run's
}

// took records that tasks of an app have got their nodes.
func (b *batch) took(row *state.AppRow, role *share.Role, need resource.Set, got []placement.Placement) {
	role.TakeEach(need, len(got))
	if len(got) == 0 || len(b.c.line.lanes) < 2 {
		return // no run can pass another
	}
	t := taken{ending: ending{placed: b.now, need: need.Amounts(), role: role.ID}, lasting: row.App.Run == nil}
	if !t.lasting {
		t.by = freesBy(b.view, row.App, b.now)
	}
	for _, p := range got {
		t.node = p.Node
		b.taken = append(b.taken, t)
	}
}

// allowed is the function of that name, within the quota that is kept for earlier runs.
func (b *batch) allowed(role *share.Role, need resource.Set, n int) int {
	for _, p := range b.binding {
		if p.quota != nil {
			n = allowed(p.quota.Role(role.ID), need, n)
		}
	}
	return allowed(role, need, n)
}

// hasRoom reports whether the next tasks of a run may have room, if nothing is kept from them.
func (b *batch) hasRoom(id dcos.AppID) bool {
	row, ok := b.view.App(id)
	if !ok {
		return false
	}
	rules, _ := b.c.rulesOf(row.App) // with invalid ones it is not placed anyway
	r, n := placement.NewRequest(row.App, rules, launch.Needs(row.App)), 1
	if r.Allocate(row.Allocation(row.App)); row.App.Gang() != nil {
		n = int(row.App.Instances)
	}
	if r.Mounts = (placement.Mounts{}); b.c.index.Holds(&r, n) {
		return true
	}
	hid := b.hiding != nil
	b.bind(nil, 0)
	return hid && b.c.index.Holds(&r, n)
}

// compareLanes orders lanes as their first runs are served. nil comes last.
func (b *batch) compareLanes(x, y *lane) int {
	l := &b.c.line
	switch {
	case y == nil:
		return -1
	case x.rank.priority != y.rank.priority:
		return cmp.Compare(y.rank.priority, x.rank.priority)
	case x != y && x.tickets[0].app == l.overdue:
		return -1
	case x != y && y.tickets[0].app == l.overdue:
		return 1
	}
	return cmp.Or(share.Compare(b.shares.Role(x.rank.role), b.shares.Role(y.rank.role)), compareTickets(x.tickets[0], y.tickets[0]))
}

// ahead returns the promises to the runs before a lane, or before all if it is nil: that of the
// first run that waits for room, and that of the first of its own rank.
func (b *batch) ahead(n *lane) (out []*promise) {
	l := &b.c.line
	var firsts []*lane
	if t, ok := l.of[l.overdue]; ok && t.lane != n && !t.lane.hopeless && !l.isClosed(t.lane) {
		firsts = append(firsts, t.lane) // room has become free for it, and it is yet to be served
	}
	for _, h := range l.closed { // the order of lanes is total, so that of the map does not matter
		if len(*h) > 0 {
			firsts = append(firsts, (*h)[0])
		}
	}
	firsts = slices.DeleteFunc(firsts, func(f *lane) bool { return b.compareLanes(f, n) > 0 })
	slices.SortFunc(firsts, b.compareLanes)
	roomKept := false
	for _, first := range firsts {
		own := n != nil && first.rank == n.rank
		if roomKept && !own {
			continue
		}
		switch p := b.promiseFrom(first); {
		case p == nil || b.compareLanes(p.lane, n) > 0:
		case !roomKept && p.spare != nil:
			out, roomKept = slices.Insert(out, 0, p), true
		case own && p.quota != nil:
			quotaOnly := *p
			quotaOnly.spare = nil
			out = append(out, &quotaOnly)
		}
	}
	return out
}

// promiseFrom returns the promise to the first run of a lane. If no end of runs helps that one, it
// goes on with the next stuck lanes of its rank. It returns nil if none is left.
func (b *batch) promiseFrom(n *lane) *promise {
	l := &b.c.line
	for n != nil {
		id := n.tickets[0].app
		p, known := b.promises[id]
		if !known && b.work < maxPromiseWork {
			p, known = b.promise(n), true
		}
		switch {
		case !known:
			return nil
		case p != nil:
			if b.promises == nil {
				b.promises = map[dcos.AppID]*promise{}
			}
			b.promises[id] = p
			p.follow(b.taken)
			return p
		}
		l.shelve(n, b.now)
		n = l.firstClosed(n.rank)
	}
	return nil
}

// bind has the next placements respect the promises that a run of that length would break.
func (b *batch) bind(promises []*promise, lasts time.Duration) {
	b.binding = b.binding[:0]
	var room *promise
	for _, p := range promises {
		if lasts <= p.until.Sub(b.now) {
			continue
		}
		if b.binding = append(b.binding, p); p.spare != nil {
			room = p
		}
	}
	if room == b.hiding {
		return
	}
	for id, part := range b.hidden {
		b.c.index.Add(id, part)
	}
	if b.hiding, b.hidden = room, nil; room == nil {
		return
	}
	b.hidden = make(map[dcos.NodeID]resource.Set, len(room.spare))
	for id, spare := range room.spare {
		b.hidden[id] = b.c.index.Withhold(id, spare, room.gpus)
	}
}

// bars reports whether the binding promises may be all that keeps a task with that need from a node.
func (b *batch) bars(need resource.Set) bool {
	for id, part := range b.hidden {
		if free, _ := b.c.index.Free(id); !part.IsZero() && need.FitsIn(free.Plus(part)) {
			return true
		}
	}
	return slices.ContainsFunc(b.binding, func(p *promise) bool { return p.quota != nil })
}

// bar remembers that a lane is stuck behind the binding promises, and returns its oldest run that
// would end in time for them, or nil.
func (b *batch) bar(n *lane) *ticket {
	f, left := &b.c.backfill, forever
	f.barred.push(n.key)
	for _, p := range b.binding {
		if left = min(left, p.until.Sub(b.now)); p.guess { // it changes as time passes
			f.review = dcos.Earlier(f.review, min(max(p.until, b.now.Add(time.Second)), p.begin+p.length))
		}
	}
	i := slices.IndexFunc(n.tickets, func(t ticket) bool { return t.lasts <= left })
	if i <= 0 {
		return nil
	}
	return new(n.tickets[i])
}

// unbar has the lanes tried again that are stuck behind promises, since those may have changed.
func (c *Core) unbar() {
	f := &c.backfill
	for f.review = 0; f.barred.len() > 0; {
		c.ready.push(subject{state.TableRuns, f.barred.pop()})
	}
}

// absorbQueue takes a run out of the line when its last task has stopped waiting without a node, as
// by a suspension, so that nothing is kept for it. Other changes may alter the order of the line.
func (c *Core) absorbQueue(v state.View, ch *state.Change) {
	before, _ := ch.Old.(*dcos.Task)
	after, _ := ch.New.(*dcos.Task)
	switch {
	case before != nil && before.State == dcos.TaskWaiting && after != nil && after.State.Terminal():
		if _, ok := c.line.of[after.App]; ok && v.Waiting(after.App) == 0 {
			c.line.leave(after.App)
			c.unbar()
		}
	case after != nil && after.State.Terminal():
		if r, ok := v.Run(after.ID.Run()); ok {
			c.line.watchGang(r)
		}
	case ch.Table == state.TableRuns && c.line.halting[dcos.RunID(ch.Key)]:
		if r, ok := v.Run(dcos.RunID(ch.Key)); !ok || r.Ended() || r.Queued() {
			delete(c.line.halting, dcos.RunID(ch.Key))
		}
		c.unbar()
	case ch.Table == state.TableRoles || ch.Table == state.TablePastUse:
		c.unbar()
	}
}

// rankOverdue makes the oldest stuck run overdue if a lane of another role is about to be served
// before it. Otherwise a role with the higher share would wait for as long as others have work.
func (b *batch) rankOverdue(served *lane) {
	f, l := &b.c.backfill, &b.c.line
	if t, ok := l.of[l.overdue]; ok && !t.lane.hopeless || b.now.Sub(f.ranked).Abs() < OverdueAfter {
		return
	}
	oldest := served
	for of, h := range l.closed {
		if len(*h) > 0 && of.priority == served.rank.priority && compareTickets((*h)[0].tickets[0], oldest.tickets[0]) < 0 {
			oldest = (*h)[0]
		}
	}
	t := oldest.tickets[0]
	if oldest.rank == served.rank || b.now.Sub(t.since) < OverdueAfter {
		return
	}
	if p := b.promiseFrom(oldest); p != nil && p.app == t.app && b.view.CheckLevel(state.MarkOverdue{}) == nil {
		row, _ := b.view.App(t.app) // it has a promise
		f.ranked, l.overdue = b.now, t.app
		b.emit(subject{state.TableRuns, string(row.App.Run.Run)}, state.MarkOverdue{ID: row.App.Run.Run})
	}
}
