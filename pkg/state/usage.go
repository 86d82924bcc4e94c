package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// The usage of roles, reservations and volumes is derived from rows: the
// functions that write those keep it up to date, and Restore rebuilds it.

// amounts are the resources that can be added up over nodes.
type amounts struct {
	cpus, mem, disk, gpus resource.Scalar
}

func amountsOf(s resource.Set) amounts { return amounts{s.CPUs, s.Mem, s.Disk, s.AllGPUs()} }

func (a amounts) set() resource.Set {
	return resource.Set{CPUs: a.cpus, Mem: a.mem, Disk: a.disk}.WithGPUs(a.gpus)
}

func (a amounts) plus(b amounts) amounts {
	return amounts{a.cpus + b.cpus, a.mem + b.mem, a.disk + b.disk, a.gpus + b.gpus}
}

func (a amounts) minus(b amounts) amounts {
	return amounts{a.cpus - b.cpus, a.mem - b.mem, a.disk - b.disk, a.gpus - b.gpus}
}

// roleUse is what a role and all roles below it consume.
type roleUse struct {
	unreserved amounts // held by live tasks outside reservations
	reserved   amounts // in reservations, used or not
}

func (u roleUse) consumed() amounts { return u.unreserved.plus(u.reserved) }

// reservedOn is what is reserved on a node. It is immutable.
type reservedOn struct {
	set  resource.Set // all reservations together
	used amounts      // the part that live tasks hold
	n    int          // number of reservations
}

// idle returns what is reserved and not in use.
func (r *reservedOn) idle() amounts { return amountsOf(r.set).minus(r.used) }

// reservationUse is what tasks and volumes use of a reservation.
type reservationUse struct {
	used    amounts // by live tasks
	tasks   int
	size    resource.Scalar // of its volumes
	volumes int
}

// roleOf returns the role of an app's tasks. It does not change while any of
// them is live.
func (t *tables) roleOf(id dcos.AppID) dcos.RoleID {
	if row, ok := t.apps.Get(string(id)); ok {
		return row.App.EffectiveRole()
	}
	return dcos.DefaultRole
}

// withAncestors yields a role and the roles above it.
func withAncestors(role dcos.RoleID) iter.Seq[dcos.RoleID] {
	return func(yield func(dcos.RoleID) bool) {
		for role != "" && yield(role) {
			role = role.Parent()
		}
	}
}

func (u roleUse) plus(more roleUse) roleUse {
	return roleUse{reserved: u.reserved.plus(more.reserved), unreserved: u.unreserved.plus(more.unreserved)}
}

// useRole adds to what a role, and thereby all roles above it, consume.
func (t *tables) useRole(role dcos.RoleID, more roleUse) {
	for r := range withAncestors(role) {
		u, _ := t.roleUse.Get(r)
		if u = u.plus(more); u == (roleUse{}) {
			t.roleUse.Delete(r)
		} else {
			t.roleUse.Set(r, u)
		}
	}
	t.pool.use = t.pool.use.plus(more)
	t.updatePromises(role)
}

// bookUse updates the usage of the role or the reservation of a task. sign is 1
// when the task becomes live and -1 when it ends.
func (t *tables) bookUse(k *dcos.Task, sign int) {
	need := signed(k.Need, sign)
	switch a := t.frameworkApp(k); {
	case a != nil:
		t.bookContainer(a, k, need, sign)
	case k.Hold == nil || k.Hold.Reservation == "":
		if l := t.loading; l != nil {
			l.unallocated = l.unallocated.plus(need)
			return
		}
		t.useRole(t.roleOf(k.App), roleUse{unreserved: need})
	default:
		t.bookReserved(k.Node, k.Hold.Reservation, need, sign)
	}
}

// bookReserved is bookUse for what a task takes from one reservation. need has the sign already.
func (t *tables) bookReserved(node dcos.NodeID, id dcos.ReservationID, need amounts, sign int) {
	u, _ := t.reservationUse.Get(id)
	u.used, u.tasks = u.used.plus(need), u.tasks+sign
	t.setUse(id, u)
	if old, ok := t.reserved.Get(node); ok {
		next := *old
		next.used = next.used.plus(need)
		t.reserved.Set(node, &next)
	}
}

func (t *tables) setUse(id dcos.ReservationID, u reservationUse) {
	if u == (reservationUse{}) {
		t.reservationUse.Delete(id)
	} else {
		t.reservationUse.Set(id, u)
	}
}

// reindexReservation updates the usage when a reservation changes. before is
// nil for a new one, after for a removed one. The node never changes.
func (t *tables) reindexReservation(before, after *dcos.Reservation) {
	r := after
	if after == nil {
		r = before
	}
	on := reservedOn{}
	if old, ok := t.reserved.Get(r.Node); ok {
		on = *old
	}
	if before != nil {
		t.reservationsByNode.Delete(before)
		on.set, on.n = on.set.Minus(before.Resources), on.n-1
		t.useRole(before.Role, roleUse{reserved: signed(before.Resources, -1)})
	}
	if after != nil {
		t.reservationsByNode.Set(after)
		on.set, on.n = on.set.Plus(after.Resources), on.n+1
		t.useRole(after.Role, roleUse{reserved: amountsOf(after.Resources)})
	}
	if on.n > 0 {
		t.reserved.Set(r.Node, &on)
	} else {
		t.reserved.Delete(r.Node)
	}
}

// reindexVolume is reindexReservation for volumes.
func (t *tables) reindexVolume(before, after *dcos.Volume) {
	if before != nil {
		t.volumesByReservation.Delete(before)
		t.bookVolume(before.Reservation, -before.Allocated(), -1)
	}
	if after != nil {
		t.volumesByReservation.Set(after)
		t.bookVolume(after.Reservation, after.Allocated(), 1)
	}
}

func (t *tables) bookVolume(id dcos.ReservationID, size resource.Scalar, n int) {
	u, _ := t.reservationUse.Get(id)
	u.size, u.volumes = u.size+size, u.volumes+n
	t.setUse(id, u)
}

// checkQuota returns an error if a role cannot consume more, because of a limit
// or of what is guaranteed to others.
func (t *tables) checkQuota(role dcos.RoleID, more resource.Set) error {
	if roleRows.in(t).Len() == 0 {
		return nil
	}
	for r := range withAncestors(role) {
		if err := t.checkLimit(r, more); err != nil {
			return err
		}
	}
	return t.checkPromises(role, more)
}

// checkLimit returns an error if more would take a role over its own limit.
func (t *tables) checkLimit(r dcos.RoleID, more resource.Set) error {
	info, ok := roleRows.in(t).Get(string(r))
	if !ok || info.Quota.Limit.IsZero() {
		return nil
	}
	u, _ := t.roleUse.Get(r)
	if kind, over := info.Quota.Limit.Exceeded(u.consumed().plus(amountsOf(more)).set()); over {
		return fmt.Errorf("%w: role %s consumes %s, with %s more it would be over its limit of %s",
			dcos.ErrExhausted, r, u.consumed().set(), more.Amounts(), kind)
	}
	return nil
}
