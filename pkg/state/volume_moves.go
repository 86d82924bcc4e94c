package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TableVolumeMoves holds the moves of volumes.
const TableVolumeMoves Table = 70

const (
	maxVolumeMoves  = 32 // under way
	keptVolumeMoves = 64 // that have ended
)

var volumeMoveRows = plain[VolumeMove]{table: TableVolumeMoves, name: "volume-moves", key: func(m *VolumeMove) string { return string(m.Home) }}

var volumeMoveObject = object{
	rows: volumeMoveRows.kind(),
	commands: []*command{
		define(440, "move-volumes", (*txn).moveVolumes, func(c MoveVolumes) string { return string(c.Home) }).since(4),
		define(441, "advance-volume-move", (*txn).advanceVolumeMove, nil).since(4),
		define(442, "cancel-volume-move", (*txn).cancelVolumeMove, func(c CancelVolumeMove) string { return string(c.Home) }).since(4),
	},
}

// VolumeMove takes the volumes of a home to another node, or to other disks. Their copies lie in
// a reservation without a role, which is no home until the move is done.
type VolumeMove struct {
	Home    dcos.ReservationID `cbor:"1,keyasint"`
	Copy    dcos.ReservationID `cbor:"2,keyasint"`
	App     dcos.AppID         `cbor:"3,keyasint"`
	From    dcos.NodeID        `cbor:"4,keyasint"`
	To      dcos.NodeID        `cbor:"5,keyasint"`
	Volumes []dcos.VolumeID    `cbor:"6,keyasint"`
	Copies  []dcos.VolumeID    `cbor:"7,keyasint"` // in the order of Volumes
	Phase   VolumePhase        `cbor:"8,keyasint"`
	// Round grows with each change of the phase, and from one move of a home to the next. What
	// was found out in one round counts in no other.
	Round     uint64    `cbor:"9,keyasint"`
	Stops     int       `cbor:"10,keyasint,omitempty"` // how often it has entered VolumesFinishing
	Bytes     int64     `cbor:"11,keyasint,omitempty"` // copied so far
	Why       string    `cbor:"12,keyasint,omitempty"` // it waits, or has failed
	StartedAt dcos.Time `cbor:"13,keyasint"`
	ChangedAt dcos.Time `cbor:"14,keyasint"`
	Doubt     Doubt     `cbor:"15,keyasint,omitempty"`
}

// Doubt is why the copies of a move may have data that its source lacks. Only an
// operator gives up such copies.
type Doubt uint8

// The doubts about the source of a move.
const (
	NoDoubt      Doubt = iota
	SourceUnseen       // its agent does not answer, or lacks a volume
	CopyAhead          // the move has come further than the masters know, since they were restored
)

// VolumePhase is how far a VolumeMove has come, in the word that users see.
type VolumePhase string

// The phases of a move.
const (
	VolumesCopying   VolumePhase = "copying"   // tasks may use the volumes
	VolumesFinishing VolumePhase = "finishing" // their task is stopped, and no other gets them
	VolumesMoved     VolumePhase = "moved"     // the copies are the home; the old volumes are dropped
	VolumesFailed    VolumePhase = "failed"    // the copies are dropped
	VolumesCancelled VolumePhase = "cancelled" // likewise
)

// Ended reports whether the move is over, for better or worse.
func (m *VolumeMove) Ended() bool { return m.Phase != VolumesCopying && m.Phase != VolumesFinishing }

// MoveVolumes begins a move, and reserves the room for the instance on its target.
type MoveVolumes struct {
	Home dcos.ReservationID `cbor:"1,keyasint"`
	To   dcos.NodeID        `cbor:"2,keyasint"`
	// Disks are the further disks of the copies, by the path of their volume.
	Disks map[string]string `cbor:"3,keyasint,omitempty"`
}

// AdvanceVolumeMove records the progress of a move, and may change its phase. It is refused in
// any other round. VolumesMoved asserts that the target has verified its copies in this one.
type AdvanceVolumeMove struct {
	Home  dcos.ReservationID `cbor:"1,keyasint"`
	Round uint64             `cbor:"2,keyasint"`
	Phase VolumePhase        `cbor:"3,keyasint"`
	Bytes int64              `cbor:"4,keyasint,omitempty"`
	Why   string             `cbor:"5,keyasint,omitempty"`
	Doubt Doubt              `cbor:"6,keyasint,omitempty"`
}

// CancelVolumeMove ends a move that is under way. The volumes stay where they are.
type CancelVolumeMove struct {
	Home  dcos.ReservationID `cbor:"1,keyasint"`
	Force bool               `cbor:"2,keyasint,omitempty"` // despite a Doubt
}

func (MoveVolumes) isCommand()       {}
func (AdvanceVolumeMove) isCommand() {}
func (CancelVolumeMove) isCommand()  {}

// VolumeMoves yields the moves that are under way and those that ended last, by their homes.
func (v View) VolumeMoves() iter.Seq[*VolumeMove] { return visible(v, volumeMoveRows.in(v.t).All()) }

// Moving returns the move of a home that is under way, or nil.
func (v View) Moving(home dcos.ReservationID) *VolumeMove {
	if m, ok := volumeMoveRows.in(v.t).Get(string(home)); ok && !m.Ended() {
		return m
	}
	return nil
}

// Frozen reports whether no task may get the volumes of a home, since their last changes
// are being copied.
func (v View) Frozen(home dcos.ReservationID) bool {
	m := v.Moving(home)
	return m != nil && m.Phase == VolumesFinishing
}

// checkStays returns an error if a volume is either end of a move.
func (v View) checkStays(vol *dcos.Volume) error {
	if vol.CopyOf == "" && v.Moving(vol.Reservation) == nil {
		return nil
	}
	return fmt.Errorf("%w: volume %s is being moved: wait for that, or run dcos volume move --cancel '%[2]s'", dcos.ErrConflict, cmp.Or(vol.CopyOf, vol.ID))
}

// Movable returns the home that a volume would move with, or why it cannot move.
func (v View) Movable(id dcos.VolumeID) (Home, error) {
	vol, ok := v.Volume(id)
	if !ok {
		return Home{}, fmt.Errorf("%w: volume %.300s; `dcos volume list` shows the volumes", dcos.ErrNotFound, id)
	}
	r, _ := v.Reservation(vol.Reservation) // every volume has one
	row, exists := v.App(r.App)
	switch n, _ := v.t.nodes.Get(string(r.Node)); {
	case vol.Dropped:
		return Home{}, fmt.Errorf("%w: volume %s is being destroyed", dcos.ErrConflict, id)
	case r.App == "":
		return Home{}, fmt.Errorf("%w: volume %s belongs to a framework, which decides where its data lies", dcos.ErrConflict, id)
	case exists && row.App.OwnerKeepsVolumes():
		return Home{}, fmt.Errorf("%w: volume %s belongs to service %s: rebuild that instance elsewhere with dcos service pod replace", dcos.ErrConflict, id, row.App.Owner())
	case v.Unfilled(r.ID) != nil:
		return Home{}, fmt.Errorf("%w: volume %s is being filled from a backup: move it when that has ended", dcos.ErrConflict, id)
	case n.State == dcos.NodeLost:
		return Home{}, fmt.Errorf("%w: volume %s cannot be read, because its node %s is lost: bring the machine back", dcos.ErrConflict, id, n.Hostname)
	}
	return v.HomeIn(r), v.checkStays(vol)
}

func (x *txn) moveVolumes(c MoveVolumes) error {
	v := View{x.t}
	volumes := slices.Collect(v.VolumesOf(c.Home))
	if len(volumes) == 0 {
		return fmt.Errorf("%w: reservation %s has no volumes", dcos.ErrNotFound, c.Home)
	}
	home, err := v.Movable(volumes[0].ID)
	if err != nil {
		return err
	}
	if active := slices.DeleteFunc(slices.Collect(v.VolumeMoves()), (*VolumeMove).Ended); len(active) >= maxVolumeMoves {
		return fmt.Errorf("%w: %d moves are under way, which is the most: wait for one of them", dcos.ErrExhausted, len(active))
	}
	m := &VolumeMove{Home: home.ID, App: home.App, From: home.Node, To: c.To, Phase: VolumesCopying, Round: uint64(x.t.index), StartedAt: x.t.time, ChangedAt: x.t.time}
	if last, ok := volumeMoveRows.in(x.t).Get(string(c.Home)); ok {
		m.Round = max(m.Round, last.Round+1)
	}
	saved, changes := x.t.copy(), len(x.changes)
	if err := x.reserveCopies(m, &home, c.Disks); err != nil {
		x.t, x.changes = saved, x.changes[:changes]
		return err
	}
	volumeMoveRows.put(x, m)
	return nil
}

// reserveCopies creates the reservation and the volumes that a home moves to, and names them in m.
func (x *txn) reserveCopies(m *VolumeMove, home *Home, disks map[string]string) error {
	n, err := x.memberNode(m.To)
	if err != nil {
		return err
	}
	if !n.Schedulable() || n.Spot() {
		return fmt.Errorf("%w: node %s takes no new volumes", dcos.ErrConflict, n.Hostname)
	}
	seed := dcos.TaskID(fmt.Sprintf("%s %d %d", m.Home, m.Round, m.StartedAt))
	m.Copy = dcos.NewReservationID(m.App, seed)
	r := &dcos.Reservation{ID: m.Copy, Node: n.ID, Resources: home.Need(), App: m.App, Instance: home.Instance, CreatedAt: x.t.time}
	for _, vol := range home.Volumes {
		r.Resources.Disk += dcos.AllocatedSize(vol.Size, disks[vol.Path] != "")
	}
	if err := cmp.Or(x.t.checkGrowth(m.App, n.ID, r.Resources), x.t.checkTakeover(home, r.Resources)); err != nil {
		return err
	}
	x.setReservation(nil, r)
	for _, vol := range home.Volumes {
		id := dcos.NewVolumeID(m.App, vol.Path, seed)
		m.Volumes, m.Copies = append(m.Volumes, vol.ID), append(m.Copies, id)
		if err := x.createVolume(CreateVolume{dcos.Volume{ID: id, Reservation: r.ID, Size: vol.Size, Path: vol.Path, Disk: disks[vol.Path], CopyOf: vol.ID}}); err != nil {
			return err
		}
	}
	return nil
}

// checkTakeover returns an error if the role of a home may not have other resources in its place.
func (t *tables) checkTakeover(home *Home, other resource.Set) error {
	if more := other.Excess(home.Resources); !more.IsZero() {
		return t.checkQuota(home.Role, more)
	}
	return nil
}

// Need returns what is reserved in the home besides its volumes.
func (h *Home) Need() resource.Set {
	need := h.Resources.Amounts()
	for _, vol := range h.Volumes {
		need.Disk -= vol.Allocated()
	}
	return need
}

func (x *txn) cancelVolumeMove(c CancelVolumeMove) error {
	m := View{x.t}.Moving(c.Home)
	if m == nil {
		return fmt.Errorf("%w: the volume is not being moved; `dcos volume moves` shows how its last move ended", dcos.ErrConflict)
	}
	if m.Doubt != NoDoubt && !c.Force {
		return fmt.Errorf("%w: cancelling deletes a copy that may have the only or newest data (%s): save what you need from the target, then run dcos volume move --cancel --force '%s'",
			dcos.ErrConflict, m.Why, m.Volumes[0])
	}
	return x.advanceVolumeMove(AdvanceVolumeMove{Home: c.Home, Round: m.Round, Phase: VolumesCancelled, Bytes: m.Bytes})
}

func (x *txn) advanceVolumeMove(c AdvanceVolumeMove) error {
	old := View{x.t}.Moving(c.Home)
	switch {
	case old == nil || old.Round != c.Round:
		return fmt.Errorf("%w: the move of %s is not in round %d", dcos.ErrConflict, c.Home, c.Round)
	case len(c.Why) > dcos.MaxMessage:
		return fmt.Errorf("%w: a reason of over %d bytes", dcos.ErrInvalid, dcos.MaxMessage)
	}
	m := *old
	switch c.Phase {
	case old.Phase, VolumesCopying:
	case VolumesFinishing:
		for other := range (View{x.t}).VolumeMoves() {
			if other.App == m.App && other.Phase == VolumesFinishing {
				return fmt.Errorf("%w: another instance of %s is stopped for a move", dcos.ErrConflict, m.App)
			}
		}
		m.Stops++
		if vol, ok := x.t.volumes.Get(string(m.Volumes[0])); ok && vol.Task != "" {
			_ = x.stopTask(vol.Task, false, "stopped: its volumes are being moved") // fails only if it has ended
		}
		if home, ok := x.t.reservations.Get(string(m.Home)); ok {
			for _, k := range (View{x.t}).SharingTasks(home) {
				_ = x.stopTask(k.ID, false, "stopped: the volumes that it shares are being moved") // it is live
			}
		}
	case VolumesMoved:
		if err := x.switchHome(old); err != nil {
			return err
		}
	case VolumesFailed, VolumesCancelled:
		x.dropHome(m.Copy)
	default:
		return fmt.Errorf("%w: a move has no phase %.32q", dcos.ErrInvalid, c.Phase)
	}
	if c.Phase != old.Phase {
		m.Round++
	}
	m.Phase, m.Bytes, m.Why, m.Doubt, m.ChangedAt = c.Phase, c.Bytes, c.Why, c.Doubt, x.t.time
	volumeMoveRows.put(x, &m)
	ended := slices.DeleteFunc(slices.Collect(View{x.t}.VolumeMoves()), func(m *VolumeMove) bool { return !m.Ended() })
	if len(ended) > keptVolumeMoves {
		oldest := slices.MinFunc(ended, func(a, b *VolumeMove) int { return cmp.Compare(a.ChangedAt, b.ChangedAt) })
		volumeMoveRows.remove(x, string(oldest.Home))
	}
	return nil
}

// switchHome makes the copies the home, with the old one's place among the app's homes.
func (x *txn) switchHome(m *VolumeMove) error {
	v := View{x.t}
	from, hasFrom := v.Reservation(m.Home)
	to, hasTo := v.Reservation(m.Copy)
	if n, ok := v.Node(m.To); !hasFrom || !hasTo || !ok || !n.Schedulable() {
		return fmt.Errorf("%w: node %s cannot take over the volumes of %s", dcos.ErrConflict, m.To, m.App)
	}
	home := v.HomeIn(from)
	if m.Phase != VolumesFinishing || home.InUse || len(v.SharingTasks(from)) > 0 {
		return fmt.Errorf("%w: the volumes in %s may still change", dcos.ErrConflict, m.Home)
	}
	next := *to
	next.Role, next.CreatedAt, next.Resources = from.Role, from.CreatedAt, home.Need() // which may have shrunk, but not grown
	use, _ := x.t.reservationUse.Get(to.ID)
	next.Resources.Disk += use.size
	if err := x.t.checkTakeover(&home, next.Resources); err != nil {
		return err
	}
	x.dropHome(from.ID)
	x.setReservation(to, &next)
	for _, old := range slices.Collect(v.VolumesOf(to.ID)) {
		vol := *old
		vol.CopyOf, vol.Epoch, vol.FreedAt = "", home.Epoch, home.freedAt
		if home.Has(dcos.VolumeFound) {
			vol.Finding = dcos.VolumeFound
		}
		x.setVolume(old, &vol)
	}
	return nil
}

// dropHome has the unused volumes of a reservation destroyed, as DropVolume does.
func (x *txn) dropHome(id dcos.ReservationID) {
	r, ok := x.t.reservations.Get(string(id))
	if !ok { // it was removed with its node
		return
	}
	next := *r
	next.Role, next.Resources = "", resource.Set{}
	for _, old := range slices.Collect(View{x.t}.VolumesOf(id)) {
		vol := *old
		vol.Dropped, vol.CopyOf = true, ""
		next.Resources.Disk += vol.Allocated()
		x.setVolume(old, &vol)
	}
	x.setReservation(r, &next)
}
