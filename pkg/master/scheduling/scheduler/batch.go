package scheduler

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// The limits of one batch.
const (
	// maxBatch is roughly how many bytes of commands go into a batch: less
	// than state.MaxEntry, with room for the encoding.
	maxBatch = 320 << 10
	// maxPlaced is how many tasks are placed, so that a batch is applied
	// within a few milliseconds.
	maxPlaced = 2000
	// maxFailing is how many apps, and how many lanes of runs, may find no room
	// in a batch: each of them costs a search of all nodes. The roles divide it
	// up, but each has at least minFailing.
	maxFailing = 256
	minFailing = 4
	// maxReconciled is how many subjects are reconciled.
	maxReconciled = 1000
	// maxPartlyPlaced is how many apps' waiting tasks are remembered between
	// batches.
	maxPartlyPlaced = 64
)

// batch is a batch in the making.
type batch struct {
	c        *Core
	now      dcos.Time
	view     state.View
	cmds     []state.Command
	owners   []owner // of cmds
	bytes    int
	stopping map[dcos.TaskID]bool  // by commands of this batch
	near     map[kin][]dcos.NodeID // nodes that this batch gives to instances of services

	shares    *share.Tree          // with what this batch gives to roles
	remaining int                  // how many more tasks may be placed
	contested bool                 // several roles wait with the priority that is being served
	begun     map[subject]*waiting // apps that may get another turn in this batch
	only      dcos.NodeID          // the one node that may get tasks; "" if all may
	keeping
}

func (b *batch) emit(s subject, cmd state.Command) {
	_, places := cmd.(state.Place)
	b.cmds = append(b.cmds, cmd)
	b.owners = append(b.owners, owner{s, places})
	b.bytes += weight(cmd)
}

// reconcile asks the reconcilers what each dirty subject needs.
func (b *batch) reconcile() {
	c := b.c
	for n := 0; c.dirty.len() > 0 && n < maxReconciled && b.bytes < maxBatch; n++ {
		s := c.dirty.pop()
		if c.paused(s, b.now) {
			continue // its timer makes it dirty again
		}
		cmds, wake, place := c.reconcilerOf(s).Reconcile(b.view, c.index, s.id, b.now)
		for _, cmd := range cmds {
			if b.bytes >= maxBatch {
				c.dirty.push(s) // for the remaining commands
				break
			}
			b.emit(s, cmd)
			if stop, ok := cmd.(state.StopTasks); ok {
				for _, id := range stop.Tasks {
					b.stopping[id] = true
				}
			}
		}
		if wake > b.now {
			c.wakeAt(s, wake)
		}
		if place {
			c.ready.push(s)
		}
	}
}

// placeApp places up to limit waiting tasks of an app. more reports whether
// others remain to be tried in its next turn. unplaced is nil unless some tasks
// fit on no node; each of these needs at least that much.
func (b *batch) placeApp(s subject, row *state.AppRow, limit int) (placed int, more bool, unplaced *resource.Set) {
	id := row.App.ID
	w := cmp.Or(b.begun[s], b.c.partlyPlaced[s])
	delete(b.c.partlyPlaced, s)
	if b.view.Waiting(id) == 0 {
		return 0, false, nil
	}
	if row.App.Gang() != nil {
		placed, unplaced = b.placeGang(s, row)
		return placed, false, unplaced
	}
	if w == nil {
		w = waitingOf(b.view, row, b.stopping)
		w.placed = append(w.placed, b.near[w.kin]...)
	}
	var items []state.Placement
	residents := 0 // placed tasks with persistent volumes
	for i := range w.groups {
		g := &w.groups[i]
		if len(g.tasks) == 0 {
			continue
		}
		def, ok := b.view.AppVersion(id, g.version)
		if !ok {
			continue
		}
		need := row.Allocation(def).Need
		if len(b.view.MissingSecrets(def)) > 0 {
			unplaced = least(unplaced, need) // until a secret changes
			continue
		}
		rules, err := b.c.rulesOf(def)
		if err != nil {
			unplaced = least(unplaced, need) // Explain reports the error
			continue
		}
		if def.Resident() {
			k, none := b.placeResident(row, def, rules, w, g, limit-len(items)-residents)
			residents += k
			if none != nil {
				unplaced = least(unplaced, *none)
			}
			continue
		}
		if node := b.view.DrainedHost(def); node != "" { // a command is one task, and reserves nothing
			items = append(items, state.Placement{Task: g.tasks[0], Node: node})
			g.tasks = g.tasks[1:]
			continue
		}
		n := min(len(g.tasks), limit-len(items), b.room(g.tasks[0]))
		if n <= 0 {
			more = true
			break
		}
		role := b.shares.Role(row.App.EffectiveRole())
		asked := n
		if n = b.allowed(role, need, n); n < asked {
			// The end of any task may lift the bound.
			unplaced = &resource.Set{}
		}
		r := w.request(row, def, rules, *g)
		got := b.find(&r, n)
		b.took(row, role, need, got)
		for i, p := range got {
			items = append(items, state.Placement{Task: g.tasks[i], Node: p.Node, Ports: p.Ports})
			b.picked(w, p.Node)
		}
		g.tasks = g.tasks[len(got):]
		switch {
		case len(got) < n:
			unplaced = least(unplaced, need)
		case len(g.tasks) > 0 && n == asked:
			more = true
		}
	}
	if len(items) > 0 {
		b.emit(s, state.Place{Items: items})
	}
	if more {
		b.resumeLater(s, w, unplaced == nil)
	}
	return len(items) + residents, more, unplaced
}

// resumeLater remembers the tasks of an app that wait for its next turn. The
// view does not show what this batch has placed. Later batches are only spared
// work, if everything has found a place so far.
func (b *batch) resumeLater(s subject, w *waiting, smooth bool) {
	if b.begun == nil {
		b.begun = make(map[subject]*waiting)
	}
	b.begun[s] = w
	if smooth && w.kin == (kin{}) && len(b.c.partlyPlaced) < maxPartlyPlaced {
		b.c.partlyPlaced[s] = w
	}
}

// picked records that a task is placed on a node. The index must be refreshed
// there, because the placement may still be refused.
func (b *batch) picked(w *waiting, n dcos.NodeID) {
	w.placed = append(w.placed, n)
	b.c.staleNodes.push(n)
	if w.kin != (kin{}) {
		if b.near == nil {
			b.near = make(map[kin][]dcos.NodeID)
		}
		b.near[w.kin] = append(b.near[w.kin], n)
	}
}

// room returns how many more placements fit into the batch.
func (b *batch) room(like dcos.TaskID) int {
	each := len(like) + itemBytes
	return (maxBatch - b.bytes + each - 1) / each
}

// itemBytes is what an element takes in the log besides its task id.
const itemBytes = 64

// weight returns roughly how many bytes a command takes in the log.
func weight(cmd state.Command) int {
	switch cmd := cmd.(type) {
	case state.Place:
		n := 0
		for i := range cmd.Items {
			n += len(cmd.Items[i].Task) + itemBytes + 3*len(cmd.Items[i].Ports) + len(cmd.Items[i].Reservation)
			for _, v := range cmd.Items[i].Volumes {
				n += len(v) + 4
			}
		}
		return n
	case state.PlaceGang:
		return itemBytes * (1 + len(cmd.Seats))
	case state.StopTasks:
		return idBytes(cmd.Tasks)
	case state.Displace:
		return idBytes(cmd.Victims) + len(cmd.Task) + itemBytes + 3*len(cmd.Ports)
	case state.DropClaim:
		return itemBytes + len(cmd.Task)
	case state.ResizeTasks:
		return idBytes(cmd.Tasks)
	case state.RetryTasks:
		return 2 * idBytes(cmd.Tasks) // each makes a row
	case state.AdvanceRun:
		return idBytes(cmd.Close) + 2*idBytes(cmd.Retry) + 16*int(cmd.Add)
	case state.FireSchedule, state.FollowDependencies:
		return 16 * itemBytes // each may make a run with its app and tasks
	case state.All:
		n := 0
		for _, c := range cmd.Commands {
			n += weight(c)
		}
		return n
	case state.Reserve:
		r := &cmd.Reservation
		return 4*itemBytes + len(r.ID) + len(r.App) + len(r.Instance) + len(r.Role) + len(r.Node)
	case state.GrowHome:
		n := 4*itemBytes + len(cmd.App) + len(cmd.Home)
		for path := range cmd.Sizes {
			n += len(path) + 16
		}
		return n
	case state.PutRefill:
		return 32*itemBytes + len(cmd.Refill.Source.Place.CA)
	case state.CreateVolume:
		return 4*itemBytes + len(cmd.Volume.ID) + len(cmd.Volume.Reservation) + len(cmd.Volume.Path)
	case state.AddTasks:
		return itemBytes + 16*int(cmd.Count) // for the work of applying it, not its size
	}
	return itemBytes
}

func idBytes(ids []dcos.TaskID) int {
	n := itemBytes
	for _, id := range ids {
		n += len(id) + 4
	}
	return n
}
