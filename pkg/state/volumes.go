package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TableVolumes holds the volumes.
const TableVolumes Table = 14

var volumeObject = object{
	rows: rowKind{
		table: TableVolumes, name: "volumes",
		count: func(t *tables) int { return t.volumes.Len() },
		scan: func(t *tables, yield func(string, any) bool) {
			t.volumes.Scan(func(_ string, v *dcos.Volume) bool { return yield("", v) })
		},
		read: func(t *tables, _ string, body []byte) (any, error) {
			v, err := decodeRow[dcos.Volume](body)
			if err != nil {
				return nil, err
			}
			r, ok := t.reservations.Get(string(v.Reservation))
			if !ok {
				return nil, fmt.Errorf("volume %s names reservation %s, which does not exist", v.ID, v.Reservation)
			}
			v.Reservation, v.Node = r.ID, r.Node
			if err := appendRow(&t.volumes, string(v.ID), v); err != nil {
				return nil, err
			}
			t.reindexVolume(nil, v)
			return v, nil
		},
	},
	commands: []*command{
		define(33, "create-volume", (*txn).createVolume, func(c CreateVolume) string { return string(c.Volume.ID) }).since(2),
		define(34, "resize-volume", (*txn).resizeVolume, func(c ResizeVolume) string { return string(c.ID) }).since(2),
		define(35, "destroy-volume", (*txn).destroyVolume, func(c DestroyVolume) string { return string(c.ID) }).since(2),
		define(70, "drop-volume", (*txn).dropVolume, func(c DropVolume) string { return string(c.ID) }).since(2),
		define(71, "volumes-gone", (*txn).volumesGone, nil).since(2),
		define(620, "begin-survey", (*txn).beginSurvey, nil).since(5),
		define(621, "report-survey", (*txn).reportSurvey, nil).since(5),
	},
}

// CreateVolume creates a persistent volume on the disk of a reservation.
type CreateVolume struct {
	Volume dcos.Volume `cbor:"1,keyasint"`
}

// ResizeVolume grows or shrinks a volume that is not in use.
type ResizeVolume struct {
	ID   dcos.VolumeID   `cbor:"1,keyasint"`
	Size resource.Scalar `cbor:"2,keyasint"` // MiB
}

// DestroyVolume removes a volume and its contents. It is refused while the
// volume is in use.
type DestroyVolume struct {
	ID dcos.VolumeID `cbor:"1,keyasint"`
}

// DropVolume requests that the node destroys a volume of an app's instance, and
// all others in the same reservation. It is refused while a task uses one of
// them. The reservation keeps only the disk space of the volumes, and counts for no
// role any more. VolumesGone then removes the rows. Gone removes them immediately;
// the node must be lost, and must not come back. A volume in a dynamic reservation is
// destroyed alone, and its reservation stays.
type DropVolume struct {
	ID   dcos.VolumeID `cbor:"1,keyasint"`
	Gone bool          `cbor:"2,keyasint,omitempty"`
}

// VolumesGone records that a node has destroyed volumes as requested. A
// reservation made for an app is removed with its last volume. Volumes that do
// not exist or were not to be destroyed are ignored.
type VolumesGone struct {
	Node    dcos.NodeID     `cbor:"1,keyasint"`
	Volumes []dcos.VolumeID `cbor:"2,keyasint"`
}

func (CreateVolume) isCommand()  {}
func (ResizeVolume) isCommand()  {}
func (DestroyVolume) isCommand() {}
func (DropVolume) isCommand()    {}
func (VolumesGone) isCommand()   {}

func lessVolume(a, b *dcos.Volume) bool {
	return cmp.Or(cmp.Compare(a.Reservation, b.Reservation), cmp.Compare(a.ID, b.ID)) < 0
}

// Volume returns a persistent volume.
func (v View) Volume(id dcos.VolumeID) (*dcos.Volume, bool) {
	return lookUp(v, &v.t.volumes, string(id))
}

// Volumes yields all persistent volumes in the order of their ids.
func (v View) Volumes() iter.Seq[*dcos.Volume] { return visible(v, v.t.volumes.All()) }

// VolumesOf yields the volumes in a reservation in the order of their ids.
func (v View) VolumesOf(id dcos.ReservationID) iter.Seq[*dcos.Volume] {
	return func(yield func(*dcos.Volume) bool) {
		v.t.volumesByReservation.Ascend(&dcos.Volume{Reservation: id}, func(r *dcos.Volume) bool {
			return r.Reservation == id && yield(r)
		})
	}
}

func (x *txn) createVolume(c CreateVolume) error {
	v := c.Volume
	if err := v.Check(); err != nil {
		return err
	}
	if old, ok := x.t.volumes.Get(string(v.ID)); ok {
		return fmt.Errorf("%w: volume %s exists already, on node %s", dcos.ErrConflict, v.ID, old.Node)
	}
	r, ok := x.t.reservations.Get(string(v.Reservation))
	switch {
	case !ok:
		return fmt.Errorf("%w: reservation %s", dcos.ErrNotFound, v.Reservation)
	case x.t.volumes.Len() >= maxVolumes:
		return fmt.Errorf("%w: there are %d volumes, which is the most", dcos.ErrExhausted, maxVolumes)
	}
	if err := cmp.Or(x.t.checkDisk(r, v.Allocated()), x.t.takeDisk(r.Node, &v)); err != nil {
		return err
	}
	v.Reservation, v.Node, v.CreatedAt, v.Task, v.Epoch, v.Dropped, v.FreedAt = r.ID, r.Node, x.t.time, "", 0, false, 0
	v.Borrowers = 0
	x.setVolume(nil, &v)
	return nil
}

// checkDisk returns an error if a reservation has no room for a volume.
func (t *tables) checkDisk(r *dcos.Reservation, size resource.Scalar) error {
	u, _ := t.reservationUse.Get(r.ID)
	if remaining := r.Resources.Disk - u.used.disk - u.size; size > remaining {
		return fmt.Errorf("%w: reservation %s has %s MiB of disk left, not %s", dcos.ErrExhausted, r.ID, remaining, size)
	}
	return nil
}

// setVolume writes a volume. All writes must go through it. before is nil for a
// new one, after to remove it.
func (x *txn) setVolume(before, after *dcos.Volume) {
	if after == nil {
		remove(x, TableVolumes, &x.t.volumes, string(before.ID))
	} else {
		put(x, TableVolumes, &x.t.volumes, string(after.ID), after)
	}
	x.t.reindexVolume(before, after)
}

// unusedVolume returns a volume that is neither in use nor being destroyed.
func (x *txn) unusedVolume(id dcos.VolumeID) (*dcos.Volume, error) {
	v, ok := x.t.volumes.Get(string(id))
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: volume %s", dcos.ErrNotFound, id)
	case v.Task != "":
		return nil, fmt.Errorf("%w: volume %s is in use by task %s", dcos.ErrConflict, id, v.Task)
	case v.Borrowers > 0:
		return nil, fmt.Errorf("%w: volume %s is in use by %d tasks", dcos.ErrConflict, id, v.Borrowers)
	case v.Dropped:
		return nil, fmt.Errorf("%w: volume %s is being destroyed", dcos.ErrConflict, id)
	case v.CopyOf != "" || (View{x.t}).Frozen(v.Reservation):
		return nil, View{x.t}.checkStays(v)
	}
	return v, nil
}

func (x *txn) resizeVolume(c ResizeVolume) error {
	old, err := x.unusedVolume(c.ID)
	if err != nil {
		return err
	}
	if c.Size <= 0 || c.Size > resource.MaxScalar {
		return fmt.Errorf("%w: volume %s: size %s", dcos.ErrInvalid, c.ID, c.Size)
	}
	if r, ok := x.t.reservations.Get(string(old.Reservation)); ok {
		if err := x.t.checkDisk(r, c.Size-old.Size); err != nil {
			return err
		}
	}
	v := *old
	v.Size = c.Size
	x.setVolume(old, &v)
	return nil
}

func (x *txn) destroyVolume(c DestroyVolume) error {
	v, err := x.unusedVolume(c.ID)
	if err != nil {
		return err
	}
	x.setVolume(v, nil)
	return nil
}

func (x *txn) dropVolume(c DropVolume) error {
	v, ok := x.t.volumes.Get(string(c.ID))
	if !ok {
		return fmt.Errorf("%w: volume %s", dcos.ErrNotFound, c.ID)
	}
	r, ok := x.t.reservations.Get(string(v.Reservation))
	if ok && r.Dynamic() && v.Dropped {
		return nil
	}
	if ok && r.Dynamic() {
		return x.discardVolume(v.ID)
	}
	if !ok || r.App == "" {
		return fmt.Errorf("%w: volume %s was not made for an app: destroy-volume is for it", dcos.ErrConflict, c.ID)
	}
	all := slices.Collect(View{x.t}.VolumesOf(r.ID))
	for _, one := range all {
		if one.Task != "" {
			return fmt.Errorf("%w: volume %s is in use by task %s: stop that first, for example by scaling %s down", dcos.ErrConflict, one.ID, one.Task, r.App)
		}
	}
	if err := cmp.Or(x.checkGivenUp(v, r), View{x.t}.checkStays(v)); err != nil {
		return err
	}
	if n, there := x.t.nodes.Get(string(v.Node)); c.Gone && there && n.State != dcos.NodeLost {
		return fmt.Errorf("%w: node %s of volume %s is %s: without gone, it destroys the volume itself", dcos.ErrConflict, n.ID, v.ID, n.State)
	}
	for _, one := range all {
		if c.Gone {
			x.setVolume(one, nil)
		} else if !one.Dropped || one.Finding.Has(dcos.VolumeDoubted) {
			next := *one
			next.Dropped, next.Finding = true, one.Finding&^dcos.VolumeDoubted
			x.setVolume(one, &next)
		}
	}
	switch u, _ := x.t.reservationUse.Get(r.ID); {
	case c.Gone:
		x.setReservation(r, nil)
	case r.Role != "" && x.t.level() >= 3: // earlier levels keep the reservation as it is
		next := *r
		next.Role, next.Resources = "", resource.Set{Disk: u.size}
		x.setReservation(r, &next)
	}
	return nil
}

// CheckDrop returns the error that a user would get for a DropVolume.
func (v View) CheckDrop(c DropVolume) error {
	head := *v.Whole().t // copy modifies its receiver, which others may be reading
	x := newTxn(head.copy(), newHasher())
	x.principal = "a user"
	return x.dropVolume(c)
}

// checkGivenUp returns ErrMember if a user destroys a volume that an instance of a
// service needs, and dcos.ErrConflict if a sharer uses it.
func (x *txn) checkGivenUp(v *dcos.Volume, r *dcos.Reservation) error {
	if tasks := (View{x.t}).SharingTasks(r); len(tasks) > 0 {
		return fmt.Errorf("%w: volume %s is shared with task %s: stop that first", dcos.ErrConflict, v.ID, tasks[0].ID)
	}
	if row, ok := x.t.apps.Get(string(r.App)); ok && row.App.OwnerKeepsVolumes() && v.Epoch > row.App.Member.Fresh {
		return x.checkUser(r.App)
	}
	return nil
}

func (x *txn) volumesGone(c VolumesGone) error {
	for _, id := range c.Volumes {
		v, ok := x.t.volumes.Get(string(id))
		if !ok || v.Node != c.Node || !v.Dropped {
			continue
		}
		x.setVolume(v, nil)
		r, ok := x.t.reservations.Get(string(v.Reservation))
		if u, used := x.t.reservationUse.Get(v.Reservation); ok && (r.App != "" || r.Role == "") && (!used || u == (reservationUse{})) {
			x.setReservation(r, nil)
		}
	}
	return nil
}
