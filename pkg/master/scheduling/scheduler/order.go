package scheduler

import (
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// stride is the part of the cluster that a role may take at once while others
// wait, and so by how much it can get ahead of its share. One task at a time
// would cost a search and a command for each.
const stride = 0.002

// contender is a role with waiting work of one priority, during one batch.
type contender struct {
	*backlog
	priority dcos.Priority
	role     *share.Role
	// How many of its apps, and of its lanes, may still find no room.
	appTries, laneTries int
}

// place finds nodes for waiting tasks, those of the highest priority first. Within a
// priority, the role that is furthest below its share goes first, again and again.
// Within a role, apps take turns and runs get the room that they leave.
func (b *batch) place() {
	b.lineUp()
	l := &b.c.line
	if len(l.backlogs) == 0 {
		return
	}
	b.shares = share.New(b.view)
	l.unshelve(b.now)
	tries := max(minFailing, maxFailing/len(l.backlogs))
	all := make([]contender, 0, len(l.backlogs))
	for of, q := range l.backlogs { // the order of ranks is total, so that of the map does not matter
		all = append(all, contender{q, of.priority, b.shares.Role(of.role), tries, tries})
	}
	for b.remaining = maxPlaced; len(all) > 0 && b.remaining > 0 && b.bytes < maxBatch; {
		first := 0
		b.contested = false
		for i := 1; i < len(all); i++ {
			switch {
			case all[i].priority > all[first].priority:
				first, b.contested = i, false
			case all[i].priority == all[first].priority:
				if b.contested = true; share.Compare(all[i].role, all[first].role) < 0 {
					first = i
				}
			}
		}
		switch r := &all[first]; {
		case r.apps.len() > 0 && r.appTries > 0:
			b.serveApp(r)
		case len(r.open) > 0 && r.laneTries > 0:
			b.serveRun(r)
		default:
			all = slices.Delete(all, first, first+1)
		}
	}
	b.bind(nil, 0)
	l.tidy()
}

// lineUp moves what has become ready into the backlogs of the roles.
func (b *batch) lineUp() {
	c := b.c
	for c.ready.len() > 0 {
		s := c.ready.pop()
		if s.table == state.TableRuns {
			c.line.reopen(s.id)
			continue
		}
		switch row, ok := b.view.App(dcos.AppID(s.id)); {
		case !ok || row.Deleting:
		case row.App.Run == nil:
			c.line.backlog(rankOf(row.App)).apps.push(s)
		case b.view.Waiting(row.App.ID) > 0 && !c.paused(s, b.now):
			c.line.enter(b.view, row)
			if t, ok := c.line.of[row.App.ID]; ok && c.backfill.barred.has(t.lane.key) {
				c.line.reopen(t.lane.key) // this one may be short enough to pass
			}
		}
	}
}

// serveApp places tasks of the role's first app. If more remain, the app goes to
// the end of the queue, so that it does not keep the others waiting.
func (b *batch) serveApp(r *contender) {
	c := b.c
	s := r.apps.pop()
	row, ok := b.view.App(dcos.AppID(s.id))
	if !ok || row.Deleting || row.App.EffectiveRole() != r.role.ID || c.paused(s, b.now) {
		return // it is reconciled first
	}
	if row.Backoff.Until > b.now {
		// Command time may have gone back since the app became ready.
		c.wakeAt(s, row.Backoff.Until)
		return
	}
	b.bind(nil, 0) // no room is kept from apps
	switch more, unplaced := b.serve(s, row); {
	case more: // whether it is stuck shows when all have been tried
		r.apps.push(s)
	case unplaced != nil:
		r.appTries--
		c.displacing.changed = true
		c.stuck.push(s, *unplaced)
	}
}

// serveRun places tasks of the role's oldest run that is not known to be stuck. If only what is kept
// for an earlier run stops it, a later one of its lane that ends in time gets a turn.
func (b *batch) serveRun(r *contender) {
	c, n := b.c, r.open[0]
	t, passing := *n.next(), n.passer != nil
	n.pass(nil)
	if c.line.mayKeep() && b.hasRoom(t.app) { // promises take far longer than a search
		b.rankOverdue(n)
		b.bind(b.ahead(n), t.lasts)
	} else {
		b.bind(nil, 0)
	}
	b.bindGangs(t)
	unplaced := b.serveTicket(t.app)
	if unplaced != nil && !passing && b.bars(*unplaced) {
		if n.pass(b.bar(n)); n.passer != nil {
			return
		}
	}
	if unplaced != nil {
		r.laneTries--
		c.displacing.changed = true
		c.line.close(n)
		c.stuck.push(n.subject(), *unplaced)
	}
}

// serveTicket serves a run, which leaves the line when no task of it waits any more. It returns what
// placeApp does as unplaced.
func (b *batch) serveTicket(id dcos.AppID) (unplaced *resource.Set) {
	more := false
	if row, ok := b.view.App(id); ok && !b.c.paused(appSubject(id), b.now) { // after a pause it enters again
		more, unplaced = b.serve(appSubject(id), row)
	}
	switch {
	case more:
		return nil
	case unplaced == nil:
		b.c.line.leave(id)
	}
	return unplaced
}

// serve places as many tasks of an app as one turn allows. It returns what
// placeApp does.
func (b *batch) serve(s subject, row *state.AppRow) (more bool, unplaced *resource.Set) {
	limit := b.remaining
	if b.contested {
		if each := b.shares.Dominant(row.App.ReservedResources()); each > 0 {
			limit = max(1, int(math.Min(stride/each, float64(limit))))
		}
	}
	placed, more, unplaced := b.placeApp(s, row, limit)
	b.remaining -= placed
	if more && placed == 0 || b.c.ready.len() > 0 {
		b.remaining = 0 // it goes on in the next batch, and others must not take its room
	}
	return more, unplaced
}
