package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// forgetAfter is how long a removed node is remembered in order to refuse it.
// Its certificate is not renewed and expires earlier.
const forgetAfter dcos.Time = 31 * 24 * 3600 * 1000

// memberNode returns a node that has not been removed.
func (x *txn) memberNode(id dcos.NodeID) (*dcos.Node, error) {
	n, ok := x.t.nodes.Get(string(id))
	if !ok || n.State == dcos.NodeRemoved {
		return nil, fmt.Errorf("%w: node %s", dcos.ErrNotFound, id)
	}
	return n, nil
}

func (x *txn) drainNode(c DrainNode) error {
	old, err := x.memberNode(c.Node)
	switch {
	case err != nil:
		return err
	case len(c.Why) > dcos.MaxMessage:
		return fmt.Errorf("%w: node %s: a reason of over %d bytes", dcos.ErrInvalid, c.Node, dcos.MaxMessage)
	case c.Deadline < 0:
		return fmt.Errorf("%w: node %s: a deadline before time began", dcos.ErrInvalid, c.Node)
	case c.MaxGraceMillis < 0:
		return fmt.Errorf("%w: node %s: a negative grace period", dcos.ErrInvalid, c.Node)
	}
	d := dcos.Drain{Since: x.t.time, Deadline: c.Deadline, Remove: c.Remove, Why: c.Why, Kill: c.Kill, MaxGraceMillis: c.MaxGraceMillis}
	if old.Down() { // nothing may stay on it any longer
		d.Deadline, d.Kill = old.Drain.Deadline, true
	}
	if old.Drain != nil {
		d.Since = old.Drain.Since
		if d == *old.Drain && !Awaited(old) {
			return nil
		}
	}
	n := *old
	n.Drain = &d
	x.putDrained(&n)
	if c.Remove && !answersSoon(old) {
		x.stopAwaiting(&n)
	}
	return nil
}

// putDrained writes the row of a node, and stops the containers of frameworks on it if its
// drain says so. Those that are unreachable are stopped when the node registers again.
func (x *txn) putDrained(n *dcos.Node) {
	put(x, TableNodes, &x.t.nodes, string(n.ID), n)
	if n.Drain == nil || !n.Drain.Kill {
		return
	}
	for _, k := range slices.Collect(x.t.tasksOn(n.ID)) {
		def := x.t.frameworkApp(k)
		if def == nil || k.Unreachable != 0 {
			continue
		}
		var grace *int64
		if most := n.Drain.MaxGraceMillis; most != 0 && most < longestGrace(def, k) {
			grace = &most
		}
		x.stopContainer(k.ID, grace, "stopped: its node is being drained")
	}
}

// longestGrace returns how long a framework's container may take to stop, in milliseconds.
func longestGrace(def *dcos.App, k *dcos.Task) (longest int64) {
	fallback := new(int64(dcos.DefaultKillGraceMillis))
	switch {
	case k.Hold != nil && k.Hold.KillGraceMillis != nil:
		return *k.Hold.KillGraceMillis
	case def.Pod == nil:
		return *cmp.Or(def.KillGraceMillis, fallback)
	}
	for i := range def.Pod.Containers {
		longest = max(longest, *cmp.Or(def.Pod.Containers[i].KillGraceMillis, fallback))
	}
	return longest
}

func (x *txn) deactivateNode(c DeactivateNode) error {
	old, err := x.memberNode(c.Node)
	if err != nil || old.Deactivated != 0 {
		return err
	}
	n := *old
	n.Deactivated = x.t.time
	put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	return nil
}

func (x *txn) activateNode(c ActivateNode) error {
	old, err := x.memberNode(c.Node)
	if err != nil || old.Drain == nil && old.Deactivated == 0 {
		return err
	}
	if old.Down() {
		return fmt.Errorf("%w: node %s is down for maintenance: end that with STOP_MAINTENANCE or POST /mesos/machine/up", dcos.ErrConflict, c.Node)
	}
	if err := x.keepMachineOf(old); err != nil {
		return err
	}
	n := *old
	n.Drain, n.Deactivated = nil, 0
	put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	return nil
}

func (x *txn) retireNode(c RetireNode) error {
	old, err := x.memberNode(c.Node)
	if err != nil {
		return err
	}
	held := 0
	if h, ok := x.t.nodeUse.Get(c.Node); ok {
		held = h.tasks
	}
	switch {
	case len(c.Why) > dcos.MaxMessage:
		return fmt.Errorf("%w: node %s: a reason of over %d bytes", dcos.ErrInvalid, c.Node, dcos.MaxMessage)
	case old.State != dcos.NodeLost && held > 0:
		return fmt.Errorf("%w: node %s has %d live tasks: drain it first (dcos node decommission), or wait until it counts as lost", dcos.ErrConflict, c.Node, held)
	case old.State == dcos.NodeActive && (old.Drain == nil || !old.Drain.Remove):
		return fmt.Errorf("%w: node %s is active: decommission it, or stop its agent first", dcos.ErrConflict, c.Node)
	case held > 0 && !c.Gone:
		return fmt.Errorf("%w: %d tasks of node %s are not given up yet, their apps let them wait for it: if the machine is off and stays off, say so with --gone",
			dcos.ErrConflict, held, c.Node)
	}
	return x.retire(old, c.Why)
}

// retire keeps only what is needed to refuse a node. It fails if the node keeps data.
func (x *txn) retire(old *dcos.Node, why string) error {
	// Reservations refer to the row of the node, which is deleted later.
	if err := x.releaseDropped(old.ID); err != nil {
		return err
	}
	x.leaveEdges(old)
	x.forgetIdle(old.ID)
	x.returnMachineOf(old)
	x.loseTasksOn(old.ID, dcos.ReasonAgentRemoved, "the node was removed")
	n := dcos.Node{ID: old.ID, Hostname: old.Hostname, Boot: old.Boot, State: dcos.NodeRemoved, Why: why, Since: x.t.time}
	if n.ID.Transient() { // refused without a row
		remove(x, TableNodes, &x.t.nodes, string(n.ID))
	} else {
		put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
		x.forgetRemoved()
	}
	x.t.updateOvercommitted(n.ID)
	if Awaited(old) {
		x.settleWithoutAnswer()
	}
	return nil
}

// releaseDropped removes the volumes that a lost node was to destroy. It returns an
// error, and changes nothing, if the node has other reservations.
func (x *txn) releaseDropped(id dcos.NodeID) error {
	v := View{x.t}
	if v.keepsKnownData(id) {
		r, _ := x.t.reserved.Get(id)
		return fmt.Errorf("%w: node %s has %d reservations: move their volumes (dcos volume move), or destroy them and give them up first", dcos.ErrConflict, id, r.n)
	}
	for _, r := range slices.Collect(v.ReservationsOn(id)) {
		for _, one := range slices.Collect(v.VolumesOf(r.ID)) {
			x.setVolume(one, nil)
		}
		x.setReservation(r, nil)
	}
	return nil
}

// forgetRemoved deletes the rows of nodes that were removed long ago.
func (x *txn) forgetRemoved() {
	var old []string
	for n := range x.t.nodes.All() {
		if n.State == dcos.NodeRemoved && n.Since+forgetAfter < x.t.time {
			old = append(old, string(n.ID))
		}
	}
	for _, id := range old {
		remove(x, TableNodes, &x.t.nodes, id)
	}
}

// readmitNode lets a removed node register again, after it has presented a join
// token.
func (x *txn) readmitNode(c ReadmitNode) error {
	if n, ok := x.t.nodes.Get(string(c.Node)); ok && n.State == dcos.NodeRemoved {
		remove(x, TableNodes, &x.t.nodes, string(c.Node))
	}
	return nil
}
