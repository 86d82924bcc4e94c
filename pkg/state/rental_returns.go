package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// NoticeMargin is how long before the provider takes a machine back its last tasks are stopped.
const NoticeMargin = 15 * time.Second

// NoticeRental records that the provider takes a machine back at a time. Its node is drained at once;
// a machine that is no node yet is returned. Of several notices the earliest time holds.
type NoticeRental struct {
	ID string    `cbor:"1,keyasint"`
	At dcos.Time `cbor:"2,keyasint"`
}

// LeaveRental closes the node of a running or leaving rental, and drains it. Repeating it can bring
// the deadline forward, but never puts it off. It is refused if the node holds data.
type LeaveRental struct {
	ID       string    `cbor:"1,keyasint"`
	Why      string    `cbor:"2,keyasint,omitempty"`
	Deadline dcos.Time `cbor:"3,keyasint,omitempty"` // 0 means none
	// Gently only closes the node, whose tasks end by themselves or are moved by a rebalancing.
	Gently bool `cbor:"4,keyasint,omitempty"`
}

// StayRental makes a leaving rental a running one again. It is refused after a notice.
type StayRental struct {
	ID string `cbor:"1,keyasint"`
}

// ReturnRental gives a machine up, in any phase; only then may the provider be told to end it. It is
// refused if the node holds data, and without Force if it has live tasks.
//
// The node is removed, and its tasks are lost. A node stays until EndRental, closed, if its machine is
// an installed one or a task of it is fenced: that must not run twice.
type ReturnRental struct {
	ID    string `cbor:"1,keyasint"`
	Why   string `cbor:"2,keyasint,omitempty"` // "" keeps the reason for leaving
	Force bool   `cbor:"3,keyasint,omitempty"`
}

// EndRental removes a rental, in any phase, because the provider does not have the machine. It is
// refused while the rental is not returning and its node is active.
//
// The node's tasks are lost, and it is removed. One that holds data, or whose machine is an installed
// one, stays in its pool, closed.
type EndRental struct {
	ID    string `cbor:"1,keyasint"`
	Cause string `cbor:"2,keyasint,omitempty"` // "" keeps the reason for returning
	// Refused means that the provider has refused every try. The rental then costs nothing, unless a
	// machine of it was seen.
	Refused bool `cbor:"3,keyasint,omitempty"`
}

func (NoticeRental) isCommand() {}
func (LeaveRental) isCommand()  {}
func (StayRental) isCommand()   {}
func (ReturnRental) isCommand() {}
func (EndRental) isCommand()    {}

// checkReturn returns an error if the machine of a rental must not be returned.
func (v View) checkReturn(r *dcos.Rental) error {
	if v.Unsurveyed(r) {
		return fmt.Errorf("%w: machine %s is not returned, since it has not told the restored masters which volumes it has: decommission its node, or end it at the provider", dcos.ErrConflict, r.ID)
	}
	if n, ok := v.NodeOfRental(r); ok && v.KeepsData(n.ID) {
		return fmt.Errorf("%w: machine %s (node %s) holds data, and is not returned: destroy its volumes and give up its reservations first", dcos.ErrConflict, r.ID, n.Hostname)
	}
	return nil
}

// closeNode deactivates a node and, with drain, drains it until a deadline at the latest.
func (x *txn) closeNode(old *dcos.Node, drain bool, deadline dcos.Time) {
	n := *old
	n.Deactivated = cmp.Or(n.Deactivated, x.t.time)
	if drain {
		d := dcos.Drain{Since: x.t.time, Why: dcos.DrainToReturn}
		if old.LastingDrain() != nil {
			d = *old.Drain
		}
		if deadline > 0 && (d.Deadline == 0 || deadline < d.Deadline) {
			d.Deadline = deadline
		}
		if old.Drain == nil || d != *old.Drain {
			n.Drain = &d
		}
	}
	if n.Drain != old.Drain || n.Deactivated != old.Deactivated {
		x.putDrained(&n)
	}
}

func (x *txn) noticeRental(c NoticeRental) error {
	r, err := x.rental(c.ID)
	switch {
	case err != nil:
		return err
	case c.At <= 0:
		return fmt.Errorf("%w: the notice for machine %s has no time", dcos.ErrInvalid, r.ID)
	case r.NoticeAt != 0 && r.NoticeAt <= c.At:
		return nil
	}
	r.NoticeAt = c.At
	if r.Phase != dcos.RentalReturning {
		r.Ending = "the provider takes it back"
	}
	n, ok := View{x.t}.NodeOfRental(r)
	if ok {
		x.closeNode(n, true, max(x.t.time, c.At.Add(-NoticeMargin)))
	}
	if ok && r.Phase != dcos.RentalReturning {
		x.putRental(r, dcos.RentalLeaving)
	} else {
		x.putRental(r, dcos.RentalReturning)
	}
	return nil
}

func (x *txn) leaveRental(c LeaveRental) error {
	r, err := x.rental(c.ID)
	if err != nil {
		return err
	}
	v := View{x.t}
	n, ok := v.NodeOfRental(r)
	if !ok || r.Phase != dcos.RentalRunning && r.Phase != dcos.RentalLeaving {
		return fmt.Errorf("%w: machine %s is %s, so it cannot be drained", dcos.ErrConflict, r.ID, r.Phase)
	}
	if err := v.checkReturn(r); err != nil {
		return err
	}
	why := r.Ending
	if r.NoticeAt == 0 {
		why = shortened(cmp.Or(c.Why, why))
	}
	if r.Phase != dcos.RentalLeaving || why != r.Ending {
		r.Ending = why
		x.putRental(r, dcos.RentalLeaving)
	}
	x.closeNode(n, !c.Gently, c.Deadline)
	return nil
}

func (x *txn) stayRental(c StayRental) error {
	r, err := x.rental(c.ID)
	if err != nil {
		return err
	}
	n, ok := View{x.t}.NodeOfRental(r)
	if !ok || r.Phase != dcos.RentalLeaving {
		return fmt.Errorf("%w: machine %s is %s, not leaving", dcos.ErrConflict, r.ID, r.Phase)
	}
	if err := x.keepMachineOf(n); err != nil {
		return err
	}
	put(x, TableNodes, &x.t.nodes, string(n.ID), reopened(n))
	return nil
}

func (x *txn) returnRental(c ReturnRental) error {
	r, err := x.rental(c.ID)
	if err != nil || r.Phase == dcos.RentalReturning {
		return err
	}
	v := View{x.t}
	if err := v.checkReturn(r); err != nil {
		return err
	}
	n, isNode := v.NodeOfRental(r)
	if h, busy := x.t.nodeUse.Get(r.Node); isNode && busy && !c.Force {
		return fmt.Errorf("%w: machine %s has %d live tasks: drain it first", dcos.ErrConflict, r.ID, h.tasks)
	}
	r.Ending = shortened(cmp.Or(c.Why, r.Ending))
	x.putRental(r, dcos.RentalReturning)
	if !isNode {
		return nil
	}
	if p, _ := v.Pool(r.Pool); p.Installed() || v.hasFenced(n.ID) {
		x.closeNode(n, true, x.t.time)
		return nil
	}
	return x.retire(n, "its machine was returned") // cannot fail after checkReturn
}

// hasFenced reports whether a live task of a node must never run twice.
func (v View) hasFenced(id dcos.NodeID) bool {
	for k := range v.TasksOn(id) {
		if row, ok := v.t.apps.Get(string(k.App)); ok {
			if def, ok := v.t.definition(row, k.Version); ok && def.Fence != dcos.FenceNone {
				return true
			}
		}
	}
	return false
}

func (x *txn) endRental(c EndRental) error {
	r, err := x.rental(c.ID)
	if err != nil {
		return err
	}
	v := View{x.t}
	old, isNode := v.NodeOfRental(r)
	if isNode && old.State == dcos.NodeActive && r.Phase != dcos.RentalReturning {
		return fmt.Errorf("%w: machine %s is node %s, whose agent answers", dcos.ErrConflict, r.ID, old.ID)
	}
	x.closeRental(r, c.Cause, c.Refused && r.Instance == "" && r.Node == "")
	if !isNode {
		return nil
	}
	p, _ := v.Pool(r.Pool)
	if !p.Installed() && !v.keepsKnownData(old.ID) {
		return x.retire(old, "its machine has ended") // cannot fail without data
	}
	n := reopened(old)
	n.Deactivated, n.Rented = x.t.time, &dcos.Rented{Pool: p.Name, Order: p.Order, Spot: p.Spot}
	put(x, TableNodes, &x.t.nodes, string(n.ID), n)
	x.loseTasksOn(n.ID, dcos.ReasonAgentRemoved, "the machine has ended or was switched off")
	return nil
}
