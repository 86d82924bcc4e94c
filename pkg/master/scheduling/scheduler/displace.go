package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of the search for victims, which may read every task of the cluster.
const (
	// maxClaims is how many tasks get a claim in one batch.
	maxClaims = 200
	// maxSiegeWork is the siege.work after which a batch begins with no further app.
	maxSiegeWork = 200_000
	// The pause after a search is siegePause, plus workPause for each unit of its work. Searches
	// thus take a small part of the leader's time, however many apps wait in vain.
	siegePause = 100 * time.Millisecond
	workPause  = 5 * time.Microsecond
)

// displacing is what the core knows about making room for important work.
type displacing struct {
	changed bool      // something has happened since the last search began
	due     bool      // and tasks are stuck in a cluster with priorities
	next    dcos.Time // the earliest time for the next search
	// vain holds the apps for which the search has found nothing, if it takes several batches.
	vain map[dcos.AppID]bool
	// nodes are those whose claims are to be looked at.
	nodes queue[dcos.NodeID]
}

// noteStuck decides at the end of a turn whether a search for victims is due.
func (c *Core) noteStuck(v state.View) {
	d := &c.displacing
	if !d.due && d.changed && c.stuck.apps.len() > 0 {
		lowest, highest := v.PriorityRange()
		d.due = lowest < highest
	}
}

// displace makes room for waiting tasks that fit nowhere, the most important first. It reports
// whether it has added to the batch, in which case the index is out of date.
func (b *batch) displace() bool {
	d := &b.c.displacing
	if !d.due || b.now < d.next && d.next.Sub(b.now) < time.Minute { // otherwise the clock was set back
		return false
	}
	p := campaign{batch: b, after: b.view, vain: map[string]bool{}}
	if d.vain == nil {
		d.changed, d.vain = false, map[dcos.AppID]bool{}
	}
	cut := false
	for _, row := range b.contenders() {
		if cut = p.claims >= maxClaims || p.work >= maxSiegeWork || b.bytes >= maxBatch; cut {
			break
		}
		p.serve(row)
	}
	if d.due, d.next = cut, b.now.Add(siegePause+time.Duration(p.work)*workPause); !cut {
		d.vain = nil
	}
	return p.claims > 0
}

// contenders returns the apps with waiting tasks that others may have to give way to: the most
// important first, and then the oldest.
func (b *batch) contenders() []*state.AppRow {
	lowest, _ := b.view.PriorityRange()
	var rows []*state.AppRow
	for id := range b.view.WaitingApps() {
		row, ok := b.view.App(id)
		if ok && row.App.Priority > lowest && !row.Deleting && row.Backoff.Until <= b.now && !b.c.paused(appSubject(id), b.now) {
			rows = append(rows, row)
		}
	}
	slices.SortStableFunc(rows, func(a, b *state.AppRow) int {
		return cmp.Or(cmp.Compare(b.App.Priority, a.App.Priority), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return rows
}

// campaign is one search for victims.
type campaign struct {
	*batch
	after  state.View      // with the claims that it has made
	tree   *share.Tree     // likewise; nil until it is needed
	vain   map[string]bool // the keys of lanes for which it has found nothing
	claims int
	work   int
}

// serve makes room for as many waiting tasks of an app as it can.
func (p *campaign) serve(row *state.AppRow) {
	d, id, lane := &p.c.displacing, row.App.ID, ""
	if d.vain[id] {
		return
	}
	if p.work++; row.App.Run != nil {
		if lane = laneKey(row); p.vain[lane] {
			return
		}
	}
	if p.tree == nil {
		p.tree = sharesAfterClaims(p.view)
	}
	w := waitingOf(p.after, row, p.stopping)
	p.work += w.members
	for _, g := range w.groups {
		if !p.serveGroup(row, w, g) {
			p.vain[lane], d.vain[id] = true, true
			return
		}
	}
}

// serveGroup reports false if one of the group's tasks is left without a way to make room.
func (p *campaign) serveGroup(row *state.AppRow, w *waiting, g waitingGroup) bool {
	if row.App.Gang() != nil {
		return p.serveGang(row, w, g)
	}
	tasks := unclaimed(p.view, row, g, p.now)
	if len(tasks) == 0 {
		return true
	}
	s := newSiege(p.after, p.c.index, p.tree, row, w, g)
	if s == nil {
		return false
	}
	defer func() { p.work += s.work }()
	for _, id := range tasks[:min(len(tasks), maxClaims-p.claims)] {
		c := s.best()
		if c == nil {
			return false
		}
		cmd := c.command(id)
		after, res, _ := p.after.Try(p.after.Time(), cmd)
		if res.Err() != nil || p.bytes >= maxBatch {
			return false
		}
		p.emit(appSubject(row.App.ID), cmd)
		p.after, p.claims, w.claimed = after, p.claims+1, append(w.claimed, c.node.ID)
		s.record(after, c)
	}
	return true
}

// sharesAfterClaims returns the roles as they will be when all claims are settled.
func sharesAfterClaims(v state.View) *share.Tree {
	tree, last := share.New(v), dcos.NodeID("")
	role := func(k *dcos.Task) *share.Role {
		row, _ := v.App(k.App) // a task has its app
		return tree.Role(row.App.EffectiveRole())
	}
	for k := range v.AllAwaiting() {
		c := k.Claim()
		if role(k).Take(c.Need); c.Node == last {
			continue
		}
		last = c.Node
		for victim := range v.TasksOn(c.Node) {
			if victim.Reason == dcos.ReasonDisplaced {
				role(victim).Return(victim.Need)
			}
		}
	}
	return tree
}
