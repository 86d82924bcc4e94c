package state

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/plaincbor"
)

// Place assigns waiting tasks to nodes. Each placement is checked again: the
// node must be active, and the resources and ports free. Item.Errs has the
// outcomes.
type Place struct {
	Items []Placement `cbor:"1,keyasint"`
}

// Placement assigns a waiting task to a node. Ports are its host ports, in the
// order of dcos.App.HostPorts.
type Placement struct {
	Task  dcos.TaskID `cbor:"1,keyasint"`
	Node  dcos.NodeID `cbor:"2,keyasint"`
	Ports []uint16    `cbor:"3,keyasint,omitempty"`
	// Reservation, if set, provides everything except ports. Volumes are the
	// volumes in it that the task becomes the owner of.
	Reservation dcos.ReservationID `cbor:"4,keyasint,omitempty" since:"2"`
	Volumes     []dcos.VolumeID    `cbor:"5,keyasint,omitempty" since:"2"`
}

func (Place) isCommand() {}

func (x *txn) place(p Placement) error { return x.seat(p, false) }

// seat places a task, alone or with its gang. It repeats all checks of the scheduler, which may have
// used an older view.
func (x *txn) seat(p Placement, withGang bool) error {
	old, ok := x.task(p.Task)
	switch {
	case !ok:
		return fmt.Errorf("%w: task %s", dcos.ErrNotFound, p.Task)
	case old.State != dcos.TaskWaiting:
		return fmt.Errorf("%w: task %s does not wait for a place", dcos.ErrConflict, p.Task)
	}
	row, def, err := x.activeApp(old.App, old.Version)
	if err != nil {
		return err
	}
	if def.Gang() != nil && !withGang {
		return fmt.Errorf("%w: task %s gets a node only with the other members of its run", dcos.ErrInvalid, p.Task)
	}
	if row.Backoff.Until > x.t.time {
		return fmt.Errorf("%w: app %s is held back until %s after failures", dcos.ErrUnavailable, old.App, row.Backoff.Until)
	}
	n, ok := x.t.nodes.Get(string(p.Node))
	switch {
	case !ok:
		return fmt.Errorf("%w: node %s", dcos.ErrNotFound, p.Node)
	case n.State != dcos.NodeActive:
		return fmt.Errorf("%w: node %s is %s", dcos.ErrConflict, p.Node, n.State)
	case !n.Schedulable() && (View{x.t}).DrainedHost(def) != n.ID:
		return fmt.Errorf("%w: node %s is being drained, or is deactivated", dcos.ErrConflict, p.Node)
	}
	ports, err := def.PortSet(p.Ports)
	if err != nil {
		return fmt.Errorf("place %s: %w", p.Task, err)
	}
	k, allocation := *old, row.Allocation(def)
	k.Need.Ports, allocation.Need.Ports = ports, ports
	role := row.App.EffectiveRole()
	hold, from, err := x.checkHold(p, n, def, role)
	if err == nil {
		err = cmp.Or(x.checkReach(n, def, from), View{x.t}.checkMounts(n, def))
	}
	switch {
	case err != nil:
		return fmt.Errorf("place %s: %w", p.Task, err)
	case from != nil:
		allocation = k.Allocation() // tasks in reservations are allocated as asked
		err = x.t.checkReservedRoom(n, from, k.Need)
	default:
		if err = x.t.checkAllocation(n, &allocation); err == nil {
			err = x.t.checkQuota(role, allocation.Need)
		}
	}
	if err != nil {
		return err
	}
	if len(k.Need.Shares) > 0 {
		k.Need.Shares = x.t.chooseGPU(n, k.Need.AllGPUs())
	}
	if def.Overlay != "" {
		if hold, err = x.takeAddress(n.ID, def.Overlay, hold); err != nil {
			return err
		}
	}
	k.State, k.Node, k.Epoch, k.PlacedAt, k.Ports = dcos.TaskPlaced, n.ID, dcos.Epoch(x.t.index), x.t.time, def.TaskPorts(p.Ports)
	k.Hold = hold
	k.Allocate(allocation)
	x.putTask(old, &k)
	if from != nil {
		x.attach(&k)
		x.recallSharers(def, n.ID)
		if def.OwnerKeepsVolumes() || x.t.level() >= 4 {
			x.fitHome(hold.Reservation)
		}
	}
	if def.Run != nil {
		x.notePlaced(def.Run.Run)
	}
	x.refreshBackoff(&k)
	return nil
}

// checkHold returns the reservation and the volumes that a placement uses, or
// an error if it must not use them.
func (x *txn) checkHold(p Placement, n *dcos.Node, def *dcos.App, role dcos.RoleID) (*dcos.TaskHold, *dcos.Reservation, error) {
	if want := len(def.Persistent()); want > 0 && len(p.Volumes) != want {
		return nil, nil, fmt.Errorf("%w: %d volumes, the app asks for %d", dcos.ErrInvalid, len(p.Volumes), want)
	}
	if p.Reservation == "" {
		if len(p.Volumes) > 0 {
			return nil, nil, fmt.Errorf("%w: volumes without their reservation", dcos.ErrInvalid)
		}
		return nil, nil, nil
	}
	r, ok := x.t.reservations.Get(string(p.Reservation))
	switch {
	case !ok:
		return nil, nil, fmt.Errorf("%w: reservation %s", dcos.ErrNotFound, p.Reservation)
	case def.BestEffort():
		return nil, nil, fmt.Errorf("%w: a best-effort task cannot use reservation %s", dcos.ErrInvalid, r.ID)
	case r.Node != n.ID:
		return nil, nil, fmt.Errorf("%w: reservation %s is on node %s, not %s", dcos.ErrConflict, r.ID, r.Node, n.ID)
	case r.App != "" && r.App != def.ID:
		return nil, nil, fmt.Errorf("%w: reservation %s is for app %s", dcos.ErrDenied, r.ID, r.App)
	case r.Role == "":
		return nil, nil, fmt.Errorf("%w: the volumes of reservation %s are being destroyed", dcos.ErrConflict, r.ID)
	case View{x.t}.superseded(r):
		return nil, nil, fmt.Errorf("%w: the restored masters have found newer volumes than those of reservation %s", dcos.ErrConflict, r.ID)
	case !r.Role.Covers(role):
		return nil, nil, fmt.Errorf("%w: reservation %s is for role %s, the task's is %s", dcos.ErrDenied, r.ID, r.Role, role)
	}
	h := &dcos.TaskHold{Reservation: r.ID, Volumes: slices.Clone(p.Volumes)}
	for i, id := range h.Volumes {
		v, err := x.unusedVolume(id)
		switch {
		case err != nil:
			return nil, nil, err
		case v.Reservation != r.ID:
			return nil, nil, fmt.Errorf("%w: volume %s is part of reservation %s, not %s", dcos.ErrConflict, id, v.Reservation, r.ID)
		case v.Epoch >= dcos.Epoch(x.t.index):
			return nil, nil, fmt.Errorf("%w: volume %s had an owner this very moment: try again", dcos.ErrUnavailable, id)
		case slices.Contains(h.Volumes[:i], id):
			return nil, nil, fmt.Errorf("%w: volume %s is given twice", dcos.ErrInvalid, id)
		}
		h.Volumes[i] = v.ID // shares the string of the row
	}
	return h, r, nil
}

// attach makes a newly placed task the owner of its volumes.
func (x *txn) attach(k *dcos.Task) {
	for _, id := range k.Hold.Volumes {
		old, _ := x.t.volumes.Get(string(id)) // checkHold has found it
		v := *old
		v.Task, v.Epoch, v.Finding = k.ID, k.Epoch, dcos.VolumeAsKnown
		x.setVolume(old, &v)
	}
}

// detach releases the volumes of a task that ends.
func (x *txn) detach(k *dcos.Task) {
	for _, id := range k.Hold.Volumes {
		old, ok := x.t.volumes.Get(string(id))
		if ok && old.Task != k.ID && old.Borrowers > 0 {
			v := *old
			v.Borrowers, v.FreedAt = v.Borrowers-1, x.t.time
			x.setVolume(old, &v)
		}
		if ok && old.Task == k.ID {
			v := *old
			v.Task = ""
			if x.t.level() >= 4 {
				v.FreedAt = x.t.time
			}
			x.setVolume(old, &v)
		}
	}
}

func (x *txn) placeTasks(c Place) Item {
	x.changes = slices.Grow(x.changes, len(c.Items))
	return Item{Errs: each(c.Items, x.place)}
}

func readPlace(r *plaincbor.Reader) (c Place) {
	r.Fields(func(key byte) {
		if key != 1 {
			r.Fail()
			return
		}
		c.Items = make([]Placement, r.Array())
		for i := range c.Items {
			p := &c.Items[i]
			r.Fields(func(key byte) {
				switch key {
				case 1:
					p.Task = dcos.TaskID(r.Text())
				case 2:
					p.Node = dcos.NodeID(r.Text())
				case 3:
					p.Ports = make([]uint16, r.Array())
					for i := range p.Ports {
						p.Ports[i] = uint16(r.UpTo(math.MaxUint16))
					}
				default: // reservations are rare
					r.Fail()
				}
			})
		}
	})
	return c
}
