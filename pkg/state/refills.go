package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRefills holds the data that instances of apps are to get from backups.
const TableRefills Table = 63

var refillRows = plain[dcos.Refill]{table: TableRefills, name: "refills", key: func(r *dcos.Refill) string { return string(r.Pod()) }}

var refillObject = object{
	rows: refillRows.kind(),
	commands: []*command{
		define(750, "put-refill", (*txn).putRefill, func(c PutRefill) string {
			return fmt.Sprintf("%s: instance %d of backup %s", c.Refill.App, c.Refill.Number, c.Refill.Source.Name)
		}).since(5),
		define(751, "set-recovered", (*txn).setRecovered, nil).since(5),
	},
}

// PutRefill is like PutBackups, for a refill. It ends the refill's pod. A new Home must never have had a
// task, and one that the refill leaves before it is filled is destroyed.
type PutRefill struct {
	Refill dcos.Refill `cbor:"1,keyasint"`
	Remove bool        `cbor:"2,keyasint,omitempty"`
	// Doubt means that the masters were restored, so the task in that home may have been launched.
	Doubt bool `cbor:"3,keyasint,omitempty"`
}

func (PutRefill) isCommand() {}

// Refill returns the refill that has a pod's id.
func (v View) Refill(pod dcos.AppID) (*dcos.Refill, bool) {
	return lookUp(v, refillRows.in(v.t), string(pod))
}

// Refills yields the refills of all apps.
func (v View) Refills() iter.Seq[*dcos.Refill] { return visible(v, refillRows.in(v.t).All()) }

// RefillsOf returns the refills of an app in the order of their numbers.
func (v View) RefillsOf(app dcos.AppID) (all []*dcos.Refill) {
	rows := refillRows.in(v.t)
	if rows.Len() == 0 || v.lacks(app) {
		return nil
	}
	prefix := string(app) + "/"
	rows.Ascend(prefix, func(key string, r *dcos.Refill) bool {
		if r.App == app {
			all = append(all, r)
		}
		return strings.HasPrefix(key, prefix)
	})
	slices.SortStableFunc(all, func(a, b *dcos.Refill) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// Unfilled returns the refill whose data a home does not have yet, or nil.
func (v View) Unfilled(home dcos.ReservationID) *dcos.Refill {
	if refillRows.in(v.t).Len() == 0 {
		return nil
	}
	for _, r := range v.RefillsOf(v.appAt(home)) {
		if r.Home == home && r.FilledAt == 0 {
			return r
		}
	}
	return nil
}

// AwaitsData reports whether a task must not be launched, since its home is Unfilled.
func (v View) AwaitsData(k *dcos.Task) bool {
	return k.State == dcos.TaskPlaced && k.Hold != nil && v.Unfilled(k.Hold.Reservation) != nil
}

// HomeAt returns the home in a reservation, unless that is gone or its volumes are being destroyed.
func (v View) HomeAt(id dcos.ReservationID) (h Home, ok bool) {
	if r, ok := v.Reservation(id); ok {
		h = v.HomeIn(r)
	}
	return h, len(h.Volumes) > 0
}

// Refilling reports whether a refill is under way. Otherwise it is over, or no instance wants its data yet.
func (v View) Refilling(r *dcos.Refill) bool {
	row, ok := v.App(r.App)
	return ok && !row.Deleting && row.App.Resident() && r.FilledAt == 0 && (r.Home != "" || int(row.App.Instances) > len(v.Homes(r.App)))
}

func (x *txn) putRefill(c PutRefill) error {
	r, v := c.Refill, View{x.t}
	old, _ := v.Refill(r.Pod())
	if old = cmp.Or(old, &dcos.Refill{}); old.Revision != r.Revision {
		return fmt.Errorf("%w: the restore of %s has changed since: try again", dcos.ErrConflict, r.App)
	}
	if err := r.App.Check(); err != nil {
		return err
	}
	if r.Home != old.Home && r.Home != "" {
		if err := x.beginFilling(&r); err != nil {
			return err
		}
	}
	if row, ok := v.App(r.Pod()); ok && !row.Deleting && row.App.IsCommand() {
		from := x.originOf(row)
		_ = x.unlock(row.App.ID, true) // with force it refuses nothing
		x.startDelete(row, from)
	}
	if old.FilledAt == 0 && r.FilledAt == 0 && (c.Remove || r.Home != old.Home) {
		x.abandon(old.Home, c.Doubt)
	}
	if r.Revision = max(r.Revision+1, uint64(x.t.index)); c.Remove { // a later row of this id repeats no revision
		refillRows.remove(x, string(r.Pod()))
	} else {
		refillRows.put(x, &r)
	}
	return nil
}

// beginFilling gives a refill its new home.
func (x *txn) beginFilling(r *dcos.Refill) error {
	v := View{x.t}
	h, ok := v.HomeAt(r.Home)
	if !ok || h.App != r.App || h.Epoch != 0 {
		return fmt.Errorf("%w: a backup of %s is restored only into new volumes", dcos.ErrConflict, r.App)
	}
	for _, o := range v.Homes(r.App) {
		if n, ok := v.Node(o.Node); o.Instance == r.Instance && o.ID != h.ID && (o.ID != r.Replaces || o.InUse || !ok || n.State != dcos.NodeLost) {
			return fmt.Errorf("%w: %s has newer data than its backup, in volume %s", dcos.ErrConflict, r.App, o.Volumes[0].ID)
		}
	}
	next := *h.Reservation
	next.CreatedAt = r.CreatedAt
	x.setReservation(h.Reservation, &next)
	return nil
}

// abandon destroys a home on which no task was launched. Restored masters may be wrong about that.
// The disk then has a higher epoch than 0, for which their survey takes the volumes back.
func (x *txn) abandon(id dcos.ReservationID, doubt bool) {
	h, ok := View{x.t}.HomeAt(id)
	if !ok {
		return
	}
	if old, ok := x.task(h.Volumes[0].Task); ok && old.Live() {
		k := *old
		k.State, k.Goal, k.Reason, k.Message, k.EndedAt = dcos.TaskKilled, dcos.GoalStop, dcos.ReasonKilled, "the restore of its volumes was broken off", x.t.time
		if doubt {
			k.State = dcos.TaskLost
		}
		x.endTask(old, &k)
	}
	for _, old := range slices.Collect(View{x.t}.VolumesOf(id)) {
		vol := *old
		vol.Epoch = 0
		x.setVolume(old, &vol)
	}
	x.dropHome(id)
}
