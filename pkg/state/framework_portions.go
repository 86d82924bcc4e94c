package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// reservationOf returns the reservation that a stack names on a node.
func (t *tables) reservationOf(node dcos.NodeID, s dcos.Stack) (*dcos.Reservation, error) {
	for r := range (View{t}).ReservationsOn(node) {
		if r.Is(s) {
			return r, nil
		}
	}
	return nil, fmt.Errorf("%w: node %s has no reservation for role %s with this principal and these labels", dcos.ErrConflict, node, s.Role())
}

// volumeOf returns the volume that a portion names on a node.
func (t *tables) volumeOf(node dcos.NodeID, p *dcos.Portion) (*dcos.Volume, error) {
	r, err := t.reservationOf(node, p.Stack)
	if err != nil {
		return nil, err
	}
	for v := range (View{t}).VolumesOf(r.ID) {
		if volumeName(v) == p.Volume.Name && v.Size == p.Resources.Disk && v.Shared == p.Volume.Shared {
			return v, nil
		}
	}
	return nil, fmt.Errorf("%w: node %s has no volume %s of %s MiB for role %s", dcos.ErrConflict, node, p.Volume.Name, p.Resources.Disk, r.Role)
}

// volumeName returns the name by which frameworks know a volume.
func volumeName(v *dcos.Volume) string {
	if v.Name == "" {
		return string(v.ID)
	}
	return v.Name
}

// portions returns the reservations on a node that are not those of apps, and their volumes.
func (t *tables) portions(node dcos.NodeID, unused bool) (out []dcos.Portion) {
	v := View{t}
	for r := range v.ReservationsOn(node) {
		if r.App != "" || r.Role == "" {
			continue
		}
		p := dcos.Portion{Stack: r.Stack(), Resources: r.Resources}
		u, _ := t.reservationUse.Get(r.ID)
		if p.Resources.Disk -= u.size; unused {
			p.Resources = p.Resources.Minus(u.used.set())
			p.Resources.Ports = p.Resources.Ports.Minus(t.heldPorts(node))
		}
		if !p.Resources.IsZero() {
			out = append(out, p)
		}
		for vol := range v.VolumesOf(r.ID) {
			if !unused || vol.Shared || vol.Task == "" && vol.Borrowers == 0 {
				out = append(out, volumePortion(p.Stack, vol))
			}
		}
	}
	return out
}

func volumePortion(s dcos.Stack, v *dcos.Volume) dcos.Portion {
	return dcos.Portion{
		Stack: s, Resources: resource.Set{Disk: v.Size},
		Volume: &dcos.PortionVolume{Name: volumeName(v), Principal: v.Principal, Path: v.Path, Shared: v.Shared},
	}
}

// heldPorts returns the ports of the live tasks on a node.
func (t *tables) heldPorts(node dcos.NodeID) resource.Ranges {
	if h, ok := t.nodeUse.Get(node); ok {
		return h.set.Ports
	}
	return nil
}

// checkUsable returns an error if portions are reserved for others than a role.
func checkUsable(role dcos.RoleID, portions []dcos.Portion) error {
	for i := range portions {
		if s := portions[i].Stack; len(s) > 0 && !s.Role().Covers(role) {
			return fmt.Errorf("%w: role %s cannot use what is reserved for role %s", dcos.ErrInvalid, role, s.Role())
		}
	}
	return nil
}

// checkPortions returns an error if a role cannot take resources of a node. It leaves out volumes.
func (t *tables) checkPortions(n *dcos.Node, role dcos.RoleID, portions []dcos.Portion) error {
	if err := checkUsable(role, portions); err != nil {
		return err
	}
	var all resource.Set
	var sums []dcos.Portion // one for each stack
	var borrowed resource.Set
	for _, p := range portions {
		if p.Revocable {
			borrowed = borrowed.Plus(p.Resources)
		}
		if p.Volume != nil || p.Revocable {
			continue
		}
		if all.Ports.Overlaps(p.Resources.Ports) {
			return fmt.Errorf("%w: a port of %s is named twice", dcos.ErrInvalid, p.Resources.Ports)
		}
		all = all.Plus(p.Resources)
		if err := dcos.CheckSet(all); err != nil {
			return err
		}
		if i := slices.IndexFunc(sums, func(o dcos.Portion) bool { return o.Stack.Equal(p.Stack) }); i >= 0 {
			sums[i].Resources = sums[i].Resources.Plus(p.Resources)
		} else {
			sums = append(sums, p)
		}
	}
	for i := range sums {
		if err := t.checkPortion(n, role, &sums[i]); err != nil {
			return err
		}
	}
	if h, ok := t.nodeUse.Get(n.ID); ok {
		all = amountsOf(all).plus(amountsOf(h.set)).set()
	}
	if kind, lacks := all.Amounts().Lacking(n.Total); lacks { // the node has become smaller than its reservations
		return fmt.Errorf("%w: node %s has too little %s left", dcos.ErrExhausted, n.ID, kind)
	}
	return cmp.Or(dcos.CheckSet(borrowed), t.checkLendable(n, dcos.SizeOf(borrowed)))
}

func (t *tables) checkPortion(n *dcos.Node, role dcos.RoleID, p *dcos.Portion) error {
	if len(p.Stack) == 0 {
		if err := t.checkRoom(n, p.Resources); err != nil {
			return err
		}
		return t.checkQuota(role, p.Resources)
	}
	r, err := t.reservationOf(n.ID, p.Stack)
	if err != nil {
		return err
	}
	if !r.Resources.Ports.Contains(p.Resources.Ports) {
		return fmt.Errorf("%w: reservation %s does not have the ports %s", dcos.ErrExhausted, r.ID, p.Resources.Ports)
	}
	return t.checkReservedRoom(n, r, p.Resources)
}

// draw adds portions to a copy of a container, or takes them away if sign is negative. It leaves
// out volumes. The reservations exist: they are checked first, and stay while they are in use.
func (t *tables) draw(k *dcos.Task, portions []dcos.Portion, sign int) {
	for i := range portions {
		p := &portions[i]
		if p.Volume != nil {
			continue
		}
		switch {
		case p.Revocable:
			b := k.Allocation()
			b.Asked = b.Asked.Plus(dcos.SizeOf(signed(p.Resources, sign).set()))
			k.Allocate(b)
		case sign < 0:
			k.Need = k.Need.Minus(p.Resources)
		default:
			k.Need = k.Need.Plus(p.Resources)
		}
		if len(p.Stack) == 0 {
			continue
		}
		if r, err := t.reservationOf(k.Node, p.Stack); err == nil {
			k.Hold = holdOf(k)
			k.Hold.Draws = withDraw(k.Hold.Draws, r.ID, signed(p.Resources, sign))
		}
	}
}

// withDraw returns a copy of draws with more from one reservation.
func withDraw(draws []dcos.Draw, id dcos.ReservationID, more amounts) []dcos.Draw {
	var out []dcos.Draw
	for _, d := range draws {
		if d.Reservation == id {
			more = more.plus(amountsOf(d.Resources))
		} else {
			out = append(out, d)
		}
	}
	if more != (amounts{}) {
		out = append(out, dcos.Draw{Reservation: id, Resources: more.set()})
	}
	return out
}

// chooseVolumes lists the volumes of a new container in its hold. The container borrows those
// that are shared, and those of its executor if an older group has them: their mounts in a,
// which nobody shares yet, say so afterwards.
func (x *txn) chooseVolumes(l *launching, a *dcos.App, k *dcos.Task) error {
	portions, borrowed := l.charged, 0
	if l.running != nil {
		portions, borrowed = slices.Concat(a.Framework.Resources, l.charged), len(a.Framework.Resources)
	}
	mounts := slices.Clone(a.VolumeMounts())
	at := 0 // the first mount that has no volume yet
	next := func() int {
		return slices.IndexFunc(mounts[at:], func(m dcos.VolumeMount) bool { return m.Persistent != nil })
	}
	for i := range portions {
		if portions[i].Volume == nil {
			continue
		}
		v, err := x.t.volumeOf(k.Node, &portions[i])
		if err == nil && !v.Shared && i >= borrowed {
			err = x.checkOwnable(v, k)
		}
		if err != nil {
			return err
		}
		skip := next()
		if skip < 0 {
			return fmt.Errorf("%w: volume %s is not mounted", dcos.ErrInvalid, v.Name)
		}
		if at += skip + 1; v.Shared || i < borrowed {
			mounts[at-1].Borrow = v.ID
		}
		k.Hold = holdOf(k)
		k.Hold.Volumes = append(k.Hold.Volumes, v.ID)
	}
	switch {
	case next() >= 0:
		return fmt.Errorf("%w: a persistent volume is mounted that is not among the resources", dcos.ErrInvalid)
	case at == 0:
	case a.Pod != nil:
		a.Pod = new(*a.Pod)
		a.Pod.Volumes = mounts
	default:
		a.Container = new(*a.Container)
		a.Container.Volumes = mounts
	}
	return nil
}

// checkOwnable returns an error if a new task cannot become the owner of a volume.
func (x *txn) checkOwnable(v *dcos.Volume, k *dcos.Task) error {
	switch _, err := x.unusedVolume(v.ID); {
	case err != nil:
		return err
	case v.Epoch >= k.Epoch:
		return fmt.Errorf("%w: volume %s had an owner this very moment: try again", dcos.ErrUnavailable, v.ID)
	case k.Hold != nil && slices.Contains(k.Hold.Volumes, v.ID):
		return fmt.Errorf("%w: volume %s is given twice, but is not shared", dcos.ErrInvalid, v.Name)
	}
	return nil
}

// useVolumes records a new container as the owner or a borrower of each of its volumes.
func (x *txn) useVolumes(a *dcos.App, k *dcos.Task) {
	for i, m := range a.Persistent() {
		old, _ := x.t.volumes.Get(string(k.Hold.Volumes[i])) // chooseVolumes has found it
		v := *old
		if m.Borrow != "" {
			v.Borrowers++
		} else {
			v.Task, v.Epoch = k.ID, k.Epoch
		}
		x.setVolume(old, &v)
	}
}

// checkDraws verifies the reservations of a container from a snapshot.
func (t *tables) checkDraws(k *dcos.Task) error {
	if k.Hold == nil || !k.Live() {
		return nil
	}
	for _, d := range k.Hold.Draws {
		if r, ok := t.reservations.Get(string(d.Reservation)); !ok || r.Node != k.Node {
			return fmt.Errorf("task %s uses reservation %s, which is not on its node", k.ID, d.Reservation)
		}
	}
	return nil
}
