package scheduler

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/scaleup"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxHolds is for how many batches in a row placing waits for the apps of every node. They take
// two to have a task for a new node.
const maxHolds = 4

// arrivals are the rented nodes that have just joined. Each first gets the apps of every node, and
// then the load that it was rented for. Work that took the room in the order of the line would not
// fit on the machines that were chosen for it.
type arrivals struct {
	due   queue[dcos.NodeID]
	seen  map[dcos.NodeID]string // the rental as which a node has arrived
	holds int
}

// note takes in a node as the index has it now.
func (a *arrivals) note(v state.View, n *dcos.Node) {
	if n.Rented == nil || !n.Schedulable() || a.seen[n.ID] == n.Rented.Rental {
		return
	}
	if a.seen == nil {
		a.seen = map[dcos.NodeID]string{}
	}
	a.seen[n.ID] = n.Rented.Rental
	if r, ok := v.Rental(n.Rented.Rental); ok && scaleup.Fresh(r, v.Time()) {
		a.due.push(n.ID)
	}
}

// welcome gives the nodes that have arrived their work. It reports whether nothing else may be
// placed in this batch, which is not empty then.
func (b *batch) welcome() bool {
	a := &b.c.arrivals
	if a.due.len() == 0 {
		return false
	}
	if a.holds < maxHolds && slices.ContainsFunc(b.owners, b.onEveryNode) {
		a.holds++
		return true
	}
	a.holds = 0
	var daemons []dcos.Lot
	for id := range b.view.WaitingApps() {
		if b.onEveryNode(owner{subject: appSubject(id)}) {
			daemons = append(daemons, dcos.Lot{App: id, Count: 1})
		}
	}
	before := len(b.cmds)
	for a.due.len() > 0 && len(b.cmds) == before { // one node a batch, so that the view shows the others' tasks
		id := a.due.pop()
		r, ok := b.view.RentalOfNode(id)
		if !ok {
			continue
		}
		b.load(id, slices.Concat(daemons, r.Load))
	}
	return len(b.cmds) > before
}

func (b *batch) onEveryNode(o owner) bool {
	row, ok := b.view.App(dcos.AppID(o.id))
	return ok && o.table == state.TableApps && row.App.EveryNode
}

// load places waiting tasks on one node, as far as all rules allow.
func (b *batch) load(id dcos.NodeID, lots []dcos.Lot) {
	b.shares, b.only = share.New(b.view), id
	defer func() { b.only = "" }()
	for i, l := range lots {
		s := appSubject(l.App)
		row, ok := b.view.App(l.App)
		if !ok || row.Deleting || row.App.Gang() != nil || row.Backoff.Until > b.now || b.c.paused(s, b.now) || slices.ContainsFunc(lots[:i], func(o dcos.Lot) bool { return o.App == l.App }) {
			continue
		}
		b.placeApp(s, row, int(l.Count))
		delete(b.c.partlyPlaced, s)
		b.c.ready.push(s)
	}
}

// find places up to n tasks in the index.
func (b *batch) find(r *placement.Request, n int) []placement.Placement {
	if b.only != "" {
		return b.c.index.PlaceAt(b.only, r, n)
	}
	return b.c.index.Place(r, n)
}
