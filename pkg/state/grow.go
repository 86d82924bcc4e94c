package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// GrowHome raises what is reserved for an instance, and the sizes of its volumes, to what
// a new definition needs. It is refused if the node has no room for that. A task that
// uses them goes on; the next one gets what is reserved then.
type GrowHome struct {
	App dcos.AppID `cbor:"1,keyasint"`
	// Need is what a task needs, besides its volumes.
	Need resource.Set `cbor:"2,keyasint"`
	// Sizes are those of the volumes in MiB, by their path. Volumes never shrink.
	Sizes map[string]resource.Scalar `cbor:"3,keyasint,omitempty"`
	// Home is one of the app's reservations, which also passes to the app's role. Without
	// it, the app must be an instance of a service, which has only one.
	Home dcos.ReservationID `cbor:"4,keyasint,omitempty" since:"4"`
}

func (GrowHome) isCommand() {}

func growthFor(def *dcos.App) GrowHome {
	c := GrowHome{App: def.ID, Need: def.Need.Amounts(), Sizes: make(map[string]resource.Scalar)}
	for _, m := range def.Persistent() {
		c.Sizes[m.ContainerPath] = m.Persistent.Size
	}
	return c
}

// Growth returns the command that makes room for a new definition of an instance of a
// service where its volumes are, or nil if there is room already or the instance has no
// volumes yet. The error says what its node lacks.
func (v View) Growth(def *dcos.App) (Command, error) {
	c := growthFor(def)
	home, ok := v.Home(def.ID)
	if m := def.Member; ok && m != nil { // it may give the home up
		home, ok = v.homeAfter(def.ID, m.Fresh)
	}
	if !ok {
		return nil, nil
	}
	after, err := v.t.grown(home, c, home.Role)
	if err != nil || after == home {
		return nil, err
	}
	return c, nil
}

// grown returns the home of an instance as it is to be, which is before itself if
// it has the role and neither it nor a volume has to grow.
func (t *tables) grown(before *dcos.Reservation, c GrowHome, role dcos.RoleID) (*dcos.Reservation, error) {
	v := View{t}
	want, found, grows := c.Need, 0, false
	for vol := range v.VolumesOf(before.ID) {
		size, wanted := c.Sizes[vol.Path]
		switch {
		case !wanted:
			return nil, fmt.Errorf("%w: %s has a volume at %s, which its new definition lacks: replace the instance to start with other volumes", dcos.ErrConflict, c.App, vol.Path)
		case size < vol.Size:
			return nil, fmt.Errorf("%w: the volume of %s at %s has %s MiB and cannot shrink to %s: keep its size, or replace the instance", dcos.ErrConflict, c.App, vol.Path, vol.Size, size)
		case size > resource.MaxScalar:
			return nil, fmt.Errorf("%w: %s: a volume of %s MiB", dcos.ErrInvalid, c.App, size)
		}
		want.Disk += dcos.AllocatedSize(size, vol.Disk != "")
		found++
		grows = grows || size > vol.Size
	}
	if found != len(c.Sizes) {
		return nil, fmt.Errorf("%w: %s has %d volumes and cannot get another one beside them: replace the instance to start with %d", dcos.ErrConflict, c.App, found, len(c.Sizes))
	}
	more := want.Excess(before.Resources)
	if more.IsZero() && !grows && role == before.Role {
		return before, nil
	}
	if v.Moving(before.ID) != nil {
		return nil, fmt.Errorf("%w: what is reserved for %s cannot change until its volumes have moved (dcos volume moves)", dcos.ErrUnavailable, c.App)
	}
	if err := t.checkDiskGrowth(before, c.Sizes); err != nil {
		return nil, err
	}
	if err := t.checkGrowth(c.App, before.Node, more); err != nil {
		return nil, err
	}
	r := *before
	r.Role, r.Resources = role, r.Resources.Plus(more)
	for above := range withAncestors(role) {
		added := r.Resources
		if above.Covers(before.Role) {
			added = more
		}
		if err := t.checkLimit(above, added); err != nil {
			return nil, err
		}
	}
	if err := t.checkPromises(role, more); err != nil {
		return nil, err
	}
	return &r, nil
}

// checkGrowth returns an error that says what a node lacks.
func (t *tables) checkGrowth(id dcos.AppID, on dcos.NodeID, more resource.Set) error {
	n, ok := t.nodes.Get(string(on))
	if !ok || n.State == dcos.NodeLost || n.State == dcos.NodeRemoved {
		return fmt.Errorf("%w: %s cannot grow: its node %s is lost", dcos.ErrUnavailable, id, on)
	}
	free, _ := t.free(on)
	kind, lacks := more.Lacking(free)
	if !lacks {
		return nil
	}
	need, have, unit := resource.Whole(more.GPUs), resource.Whole(free.GPUs), string(kind)
	switch kind {
	case resource.CPUs:
		need, have = more.CPUs, free.CPUs
	case resource.Mem:
		need, have, unit = more.Mem, free.Mem, "MiB of memory"
	case resource.Disk:
		need, have, unit = more.Disk, free.Disk, "MiB of disk"
	}
	return fmt.Errorf("%w: %s needs %s more %s, %s are free on %s", dcos.ErrExhausted, id, need, unit, max(have, 0), n.Hostname)
}

func (x *txn) growHome(c GrowHome) error {
	if err := dcos.CheckSet(c.Need); err != nil {
		return fmt.Errorf("%s: %w", c.App, err)
	}
	row, err := x.visibleApp(c.App)
	if err != nil {
		return err
	}
	if err := x.checkUser(c.App); err != nil {
		return err
	}
	home, ok := (View{x.t}).Home(c.App)
	role := row.App.EffectiveRole()
	switch {
	case c.Home != "":
		if home, ok = x.t.reservations.Get(string(c.Home)); !ok || home.App != c.App || len((View{x.t}).HomeIn(home).Volumes) == 0 {
			return fmt.Errorf("%w: %s has no volumes in reservation %s", dcos.ErrNotFound, c.App, c.Home)
		}
	case !ok:
		return nil
	default:
		role = home.Role
	}
	after, err := x.t.grown(home, c, role)
	if err != nil || after == home {
		return err
	}
	x.setReservation(home, after)
	x.resizeVolumes(home.ID, c.Sizes)
	return nil
}

// resizeVolumes gives the volumes of a reservation new sizes, by their path.
func (x *txn) resizeVolumes(id dcos.ReservationID, sizes map[string]resource.Scalar) {
	var changed []*dcos.Volume
	for old := range (View{x.t}).VolumesOf(id) {
		if sizes[old.Path] != old.Size {
			changed = append(changed, old)
		}
	}
	for _, old := range changed {
		next := *old
		next.Size = sizes[old.Path]
		x.setVolume(old, &next)
	}
}

// fitHome gives up what is reserved for an instance beyond what its new task and its
// volumes need.
func (x *txn) fitHome(id dcos.ReservationID) {
	r, ok := x.t.reservations.Get(string(id))
	if !ok || r.App == "" {
		return
	}
	u, _ := x.t.reservationUse.Get(id)
	u.used.disk += u.size
	if next := *r; !u.used.set().Equal(r.Resources.Amounts()) {
		next.Resources = u.used.set()
		next.Resources.Ports = r.Resources.Ports
		x.setReservation(r, &next)
	}
}
