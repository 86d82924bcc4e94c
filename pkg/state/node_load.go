package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state/slots"
)

// nodeUse is what the live tasks of a node hold together. It must not change
// once the tables have been copied.
type nodeUse struct {
	set   resource.Set
	tasks int
	live  []slots.Slot // slots of the tasks, ordered by task id
	age   uint64       // of the tables that created it

	burst    resource.Scalar // as in dcos.Slack
	bursting int             // tasks whose gap is burst, if that is not 0
	borrowed dcos.Size
}

// Free returns the resources of a node that are neither held by live tasks, nor
// reserved, nor kept as room for a burst (see dcos.Slack), and whether the node exists.
func (v View) Free(n dcos.NodeID) (resource.Set, bool) { return v.t.free(n) }

// FreeAmounts is Free without the ports, which take most of its time.
func (v View) FreeAmounts(n *dcos.Node) resource.Set {
	total := n.Total
	total.Ports = nil
	return total.Minus(v.t.load(n.ID))
}

// TasksOn yields the live tasks on a node in the order of their ids.
func (v View) TasksOn(n dcos.NodeID) iter.Seq[*dcos.Task] { return v.t.tasksOn(n) }

// Overcommitted reports whether more is held and reserved on a node than it
// has, with the room for a burst. That happens when a node becomes smaller or the sizes
// of its tasks rise: the tasks stay, and nothing is placed there until they fit again.
func (v View) Overcommitted(n dcos.NodeID) bool {
	_, shrunk := v.t.overcommitted.Get(n)
	return shrunk
}

// OvercommittedNodes yields the nodes that are Overcommitted, in the order of their ids.
func (v View) OvercommittedNodes() iter.Seq[dcos.NodeID] {
	return func(yield func(dcos.NodeID) bool) {
		v.t.overcommitted.Scan(func(id dcos.NodeID, _ struct{}) bool { return yield(id) })
	}
}

func (t *tables) free(id dcos.NodeID) (resource.Set, bool) {
	n, ok := t.nodes.Get(string(id))
	if !ok {
		return resource.Set{}, false
	}
	return n.Total.Minus(t.load(id)), true
}

func (t *tables) tasksOn(id dcos.NodeID) iter.Seq[*dcos.Task] {
	return func(yield func(*dcos.Task) bool) {
		h, ok := t.nodeUse.Get(id)
		if !ok {
			return
		}
		for _, s := range h.live {
			if !yield(t.tasks.At(s)) {
				return
			}
		}
	}
}

// load returns the resources of a node that are not Free.
func (t *tables) load(id dcos.NodeID) resource.Set {
	var load resource.Set
	if h, ok := t.nodeUse.Get(id); ok {
		load = h.set
		load.Mem += h.burst
	}
	if r, ok := t.reserved.Get(id); ok {
		idle := r.idle().set()
		idle.Ports = r.set.Ports
		load = load.Plus(idle)
	}
	return load
}

// mutableNodeUse returns the usage of a node for writing, or nil if it has no
// live tasks.
func (t *tables) mutableNodeUse(id dcos.NodeID) *nodeUse {
	if t.loading != nil {
		return t.loading.nodes[id].use
	}
	old, ok := t.nodeUse.Get(id)
	if !ok || old.age == t.age {
		return old
	}
	h := *old
	h.age, h.live = t.age, append(make([]slots.Slot, 0, len(old.live)+1+len(old.live)/16), old.live...)
	t.nodeUse.Set(id, &h)
	return &h
}

// liveIndex returns the position of a task among the live ones of its node.
func (t *tables) liveIndex(h *nodeUse, id dcos.TaskID) int {
	if n := len(h.live); t.loading != nil || n > 0 && t.tasks.At(h.live[n-1]).ID < id { // a snapshot is in this order
		return n
	}
	at, _ := slices.BinarySearchFunc(h.live, id, func(s slots.Slot, id dcos.TaskID) int {
		return strings.Compare(string(t.tasks.At(s).ID), string(id))
	})
	return at
}

// allocateTask adds a live task to the usage of its node and its role or
// reservation.
func (t *tables) allocateTask(k *dcos.Task, s slots.Slot) {
	t.bookUse(k, 1)
	h := t.mutableNodeUse(k.Node)
	if h == nil {
		h = &nodeUse{age: t.age}
		t.nodeUse.Set(k.Node, h)
		if t.loading != nil {
			t.loading.nodes[k.Node] = loadingNode{k.Node, h}
		}
	}
	if k.Hold != nil {
		b := k.Allocation()
		h.borrowed = h.borrowed.Plus(b.Borrowed())
		t.countGap(h, b.Gap())
	}
	h.live = slices.Insert(h.live, t.liveIndex(h, k.ID), s)
	h.tasks++
	h.set.CPUs += k.Need.CPUs
	h.set.Mem += k.Need.Mem
	h.set.Disk += k.Need.Disk
	if h.set.GPUs += k.Need.GPUs; len(k.Need.Shares) > 0 {
		h.set = withGPUsOf(h.set, gpusOf(h.set).Plus(resource.Set{Shares: k.Need.Shares}))
	}
	if t.loading != nil {
		h.set.Ports = append(h.set.Ports, k.Need.Ports...)
	} else if len(k.Need.Ports) > 0 {
		h.set.Ports = h.set.Ports.Union(k.Need.Ports)
	}
}

// releaseTask reverses allocateTask.
func (t *tables) releaseTask(k *dcos.Task, s slots.Slot) {
	t.bookUse(k, -1)
	h := t.mutableNodeUse(k.Node)
	if h == nil {
		return
	}
	if i := slices.Index(h.live, s); i >= 0 {
		h.live = slices.Delete(h.live, i, i+1)
	}
	h.tasks--
	h.set.CPUs -= k.Need.CPUs
	h.set.Mem -= k.Need.Mem
	h.set.Disk -= k.Need.Disk
	if h.set.GPUs -= k.Need.GPUs; len(k.Need.Shares) > 0 {
		h.set = withGPUsOf(h.set, gpusOf(h.set).Minus(resource.Set{Shares: k.Need.Shares}))
	}
	if len(k.Need.Ports) > 0 {
		h.set.Ports = h.set.Ports.Minus(k.Need.Ports)
	}
	if k.Hold != nil {
		b := k.Allocation()
		h.borrowed = h.borrowed.Minus(b.Borrowed())
		t.uncountGap(h, b.Gap())
	}
	if h.tasks == 0 {
		t.nodeUse.Delete(k.Node)
	}
	if t.overcommitted.Len() == 0 {
		return
	}
	if _, ok := t.overcommitted.Get(k.Node); ok {
		t.updateOvercommitted(k.Node)
	}
}

// countGap keeps room on a node for the gap of one more task.
func (t *tables) countGap(h *nodeUse, gap resource.Scalar) {
	switch {
	case gap > h.burst:
		t.pool.burst += gap - h.burst
		h.burst, h.bursting = gap, 1
	case gap == h.burst && gap > 0:
		h.bursting++
	}
}

// uncountGap reverses countGap for a task that is no longer among the node's live ones.
func (t *tables) uncountGap(h *nodeUse, gap resource.Scalar) {
	if gap == 0 || gap < h.burst {
		return
	}
	if h.bursting--; h.bursting > 0 {
		return
	}
	t.pool.burst -= h.burst
	h.burst = 0
	for _, s := range h.live {
		t.countGap(h, t.tasks.At(s).Allocation().Gap())
	}
}

// updateOvercommitted records whether a node is overcommitted.
func (t *tables) updateOvercommitted(id dcos.NodeID) {
	if n, ok := t.nodes.Get(string(id)); ok && !t.load(id).FitsIn(n.Total) {
		t.overcommitted.Set(id, struct{}{})
		return
	}
	t.overcommitted.Delete(id)
}

// checkAllocation returns an error if a node cannot take a task.
func (t *tables) checkAllocation(n *dcos.Node, b *dcos.Allocation) error {
	if b.Asked == (dcos.Size{}) {
		return t.checkRoom(n, b.Need)
	}
	need, slack := b.Need, t.slack(n.ID)
	need.Mem += slack.Widening(b.Gap())
	if err := t.checkRoom(n, need); err != nil {
		return err
	}
	return t.checkLendable(n, b.Borrowed())
}

// checkLendable returns an error if best-effort tasks cannot borrow that much more on a node.
func (t *tables) checkLendable(n *dcos.Node, more dcos.Size) error {
	if more == (dcos.Size{}) {
		return nil
	}
	if kind, lacks := more.Set().Lacking(View{t}.Lendable(n.ID).Set()); lacks {
		return fmt.Errorf("%w: node %s has too little idle %s to lend", dcos.ErrExhausted, n.ID, kind)
	}
	return nil
}

// checkRoom returns an error if resources cannot be allocated on a node.
func (t *tables) checkRoom(n *dcos.Node, need resource.Set) error {
	remaining, shared := amountsOf(n.Total), false
	if h, ok := t.nodeUse.Get(n.ID); ok {
		// Ports are compared separately: subtracting them from the ranges of
		// the node costs more than everything else here.
		if need.Ports != nil && h.set.Ports.Overlaps(need.Ports) {
			return fmt.Errorf("%w: node %s: a port of %s is in use", dcos.ErrConflict, n.ID, need.Ports)
		}
		remaining = remaining.minus(amountsOf(h.set))
		remaining.mem -= h.burst
		shared = len(h.set.Shares) > 0
	}
	if r, ok := t.reserved.Get(n.ID); ok {
		if need.Ports != nil && r.set.Ports.Overlaps(need.Ports) {
			return fmt.Errorf("%w: node %s: a port of %s is reserved", dcos.ErrConflict, n.ID, need.Ports)
		}
		remaining = remaining.minus(r.idle())
	}
	free := remaining.set()
	if shared {
		free = withGPUsOf(free, View{t}.FreeAmounts(n))
	}
	if free.Ports = n.Total.Ports; (View{t}).KeepsRoom(n.ID) {
		free = free.Minus(t.kept(n.ID))
	}
	if kind, lacks := need.Lacking(free); lacks {
		return fmt.Errorf("%w: node %s has too little %s left", dcos.ErrExhausted, n.ID, kind)
	}
	return nil
}

// checkReservedRoom returns an error if a task does not fit into a reservation.
// Its host ports must be in the reservation or not be reserved at all.
func (t *tables) checkReservedRoom(n *dcos.Node, r *dcos.Reservation, need resource.Set) error {
	u, _ := t.reservationUse.Get(r.ID)
	remaining := amountsOf(r.Resources).minus(u.used)
	remaining.disk -= u.size
	if kind, lacks := need.Amounts().Lacking(remaining.set()); lacks {
		return fmt.Errorf("%w: reservation %s has too little %s left", dcos.ErrExhausted, r.ID, kind)
	}
	remaining = amountsOf(n.Total)
	var held resource.Ranges
	if h, ok := t.nodeUse.Get(n.ID); ok {
		remaining, held = remaining.minus(amountsOf(h.set)), h.set.Ports
	}
	if kind, lacks := need.Amounts().Lacking(remaining.set()); lacks { // the node has become smaller
		return fmt.Errorf("%w: node %s has too little %s left", dcos.ErrExhausted, n.ID, kind)
	}
	if need.Ports == nil {
		return nil
	}
	others := resource.Ranges(nil)
	if on, ok := t.reserved.Get(n.ID); ok {
		others = on.set.Ports.Minus(r.Resources.Ports)
	}
	switch {
	case held.Overlaps(need.Ports) || others.Overlaps(need.Ports):
		return fmt.Errorf("%w: node %s: a port of %s is in use or reserved for others", dcos.ErrConflict, n.ID, need.Ports)
	case !n.Total.Ports.Contains(need.Ports):
		return fmt.Errorf("%w: node %s has too little %s left", dcos.ErrExhausted, n.ID, resource.Ports)
	}
	return nil
}
