package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TableReservations holds the reservations.
const TableReservations Table = 13

var reservationObject = object{
	rows: rowKind{
		table: TableReservations, name: "reservations",
		count: func(t *tables) int { return t.reservations.Len() },
		scan: func(t *tables, yield func(string, any) bool) {
			t.reservations.Scan(func(_ string, r *dcos.Reservation) bool { return yield("", r) })
		},
		read: func(t *tables, _ string, body []byte) (any, error) {
			r, err := decodeRow[dcos.Reservation](body)
			if err != nil {
				return nil, err
			}
			n, ok := t.nodes.Get(string(r.Node))
			if !ok {
				return nil, fmt.Errorf("reservation %s is on node %s, which does not exist", r.ID, r.Node)
			}
			if !slices.Equal(resource.NewRanges(r.Resources.Ports...), r.Resources.Ports) {
				return nil, fmt.Errorf("reservation %s: ports %s are not sorted, disjoint ranges", r.ID, r.Resources.Ports)
			}
			r.Node = n.ID
			if err := appendRow(&t.reservations, string(r.ID), r); err != nil {
				return nil, err
			}
			t.reindexReservation(nil, r)
			return r, nil
		},
	},
	commands: []*command{
		define(31, "reserve", (*txn).reserve, func(c Reserve) string { return string(c.Reservation.ID) }).since(2),
		define(32, "unreserve", (*txn).unreserve, func(c Unreserve) string { return string(c.ID) }).since(2),
		define(114, "grow-home", (*txn).growHome, func(c GrowHome) string { return string(c.App) }).since(3),
	},
}

// Reserve reserves free resources of a node for a role.
type Reserve struct {
	Reservation dcos.Reservation `cbor:"1,keyasint"`
}

// Unreserve releases a reservation, or the named part of it. It is refused if
// tasks or volumes use any of that.
type Unreserve struct {
	ID        dcos.ReservationID `cbor:"1,keyasint"`
	Resources resource.Set       `cbor:"2,keyasint,omitempty"`
}

func (Reserve) isCommand()   {}
func (Unreserve) isCommand() {}

func lessReservation(a, b *dcos.Reservation) bool {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.ID, b.ID)) < 0
}

// Reservation returns a reservation.
func (v View) Reservation(id dcos.ReservationID) (*dcos.Reservation, bool) {
	return v.t.reservations.Get(string(id))
}

// ReservationsOn yields the reservations on a node in the order of their ids.
func (v View) ReservationsOn(n dcos.NodeID) iter.Seq[*dcos.Reservation] {
	return func(yield func(*dcos.Reservation) bool) {
		v.t.reservationsByNode.Ascend(&dcos.Reservation{Node: n}, func(r *dcos.Reservation) bool {
			return r.Node == n && yield(r)
		})
	}
}

// ReservationsOf yields the reservations made for an app in the order of their
// ids.
func (v View) ReservationsOf(app dcos.AppID) iter.Seq[*dcos.Reservation] {
	prefix := string(dcos.ReservationPrefix(app))
	return func(yield func(*dcos.Reservation) bool) {
		v.t.reservations.Ascend(prefix, func(id string, r *dcos.Reservation) bool {
			return strings.HasPrefix(id, prefix) && (r.App != app || yield(r))
		})
	}
}

// KeepsData reports whether a node must stay because of what is reserved there, because it is
// about to answer a survey, or because its rented machine is Unsurveyed.
func (v View) KeepsData(n dcos.NodeID) bool {
	if v.Restored() != 0 {
		if at, ok := v.Node(n); ok && answersSoon(at) {
			return true
		}
		if r, ok := v.RentalOfNode(n); ok && v.Unsurveyed(r) {
			return true
		}
	}
	return v.keepsKnownData(n)
}

// keepsKnownData reports whether a node cannot be removed because of what is reserved
// there. On a lost node, volumes that it was to destroy do not count. Nor do dynamic
// reservations without volumes.
func (v View) keepsKnownData(n dcos.NodeID) bool {
	at, ok := v.Node(n)
	for r := range v.ReservationsOn(n) {
		if u, _ := v.t.reservationUse.Get(r.ID); r.Dynamic() && u.volumes == 0 {
			continue
		}
		if !ok || at.State != dcos.NodeLost || r.Role != "" {
			return true
		}
	}
	return false
}

// UnusedReservation returns the part of a reservation that neither tasks nor
// volumes use. Its ports include those in use.
func (v View) UnusedReservation(id dcos.ReservationID) (resource.Set, bool) {
	r, ok := v.t.reservations.Get(string(id))
	if !ok {
		return resource.Set{}, false
	}
	u, _ := v.t.reservationUse.Get(id)
	remaining := r.Resources.Minus(u.used.set())
	remaining.Disk -= u.size
	return remaining, true
}

const (
	maxReservations = 1 << 18
	maxVolumes      = 1 << 18
)

func (x *txn) reserve(c Reserve) error {
	r := c.Reservation
	if err := r.Check(); err != nil {
		return err
	}
	if err := (View{x.t}).CheckRoleOf(r.App, r.Role); err != nil {
		return err
	}
	n, ok := x.t.nodes.Get(string(r.Node))
	switch {
	case !ok || n.State == dcos.NodeRemoved:
		return fmt.Errorf("%w: node %s", dcos.ErrNotFound, r.Node)
	case n.State == dcos.NodeLost:
		return fmt.Errorf("%w: node %s is lost", dcos.ErrConflict, r.Node)
	case n.Spot():
		return fmt.Errorf("%w: node %s is a spot machine, which may be taken back at any time: reserve on another one", dcos.ErrConflict, r.Node)
	}
	if old, ok := x.t.reservations.Get(string(r.ID)); ok {
		return fmt.Errorf("%w: reservation %s exists already, on node %s", dcos.ErrConflict, r.ID, old.Node)
	}
	if x.t.reservations.Len() >= maxReservations {
		return fmt.Errorf("%w: there are %d reservations, which is the most", dcos.ErrExhausted, maxReservations)
	}
	load := x.t.load(n.ID)
	if load.Ports.Overlaps(r.Resources.Ports) {
		return fmt.Errorf("%w: node %s: a port of %s is in use or reserved", dcos.ErrConflict, n.ID, r.Resources.Ports)
	}
	if kind, lacks := r.Resources.Lacking(n.Total.Minus(load)); lacks {
		return fmt.Errorf("%w: node %s has too little %s that is neither used nor reserved", dcos.ErrExhausted, n.ID, kind)
	}
	if err := x.t.checkQuota(r.Role, r.Resources); err != nil {
		return err
	}
	r.Node, r.CreatedAt = n.ID, x.t.time
	x.setReservation(nil, &r)
	return nil
}

// setReservation writes a reservation. All writes must go through it. before is
// nil for a new one, after to remove it.
func (x *txn) setReservation(before, after *dcos.Reservation) {
	if after == nil {
		remove(x, TableReservations, &x.t.reservations, string(before.ID))
	} else {
		put(x, TableReservations, &x.t.reservations, string(after.ID), after)
	}
	x.t.reindexReservation(before, after)
	if before != nil {
		x.t.updateOvercommitted(before.Node)
	}
}

// unreserve releases the whole reservation or the named part, but never what is
// in use.
func (x *txn) unreserve(c Unreserve) error {
	old, ok := x.t.reservations.Get(string(c.ID))
	if !ok {
		return fmt.Errorf("%w: reservation %s", dcos.ErrNotFound, c.ID)
	}
	u, _ := x.t.reservationUse.Get(c.ID)
	if c.Resources.IsZero() {
		if u != (reservationUse{}) {
			return fmt.Errorf("%w: reservation %s is used by %d tasks and %d volumes: end and destroy them first", dcos.ErrConflict, c.ID, u.tasks, u.volumes)
		}
		x.setReservation(old, nil)
		return nil
	}
	if err := dcos.CheckSet(c.Resources); err != nil {
		return fmt.Errorf("reservation %s: %w", c.ID, err)
	}
	if kind, lacks := c.Resources.Lacking(old.Resources); lacks {
		return fmt.Errorf("%w: reservation %s has less %s than that", dcos.ErrInvalid, c.ID, kind)
	}
	next := *old
	next.Resources = old.Resources.Minus(c.Resources)
	needed := u.used
	needed.disk += u.size
	if kind, lacks := needed.set().Lacking(next.Resources); lacks {
		return fmt.Errorf("%w: so much %s of reservation %s is used by tasks and volumes", dcos.ErrConflict, kind, c.ID)
	}
	if next.Resources.IsZero() {
		x.setReservation(old, nil)
	} else {
		x.setReservation(old, &next)
	}
	return nil
}
