package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Home is a reservation of an app with the volumes of one instance.
type Home struct {
	*dcos.Reservation
	Volumes []*dcos.Volume
	// Epoch is that of the task that has the volumes, or had them last.
	Epoch dcos.Epoch
	// InUse reports whether a task has them.
	InUse bool
	// User is the instance that had them last, as far as the state remembers.
	User string

	freedAt dcos.Time
}

// Homes returns the homes of an app, which need not exist any more, in the order in
// which its instances get them: those in use, then those that were in use last. It
// leaves out volumes that are being destroyed, and those that an instance left behind
// when it started again elsewhere.
func (v View) Homes(id dcos.AppID) []Home {
	last := make(map[dcos.ReservationID]*dcos.Task)
	for _, k := range slices.Concat(slices.Collect(v.TasksOf(id)), slices.Collect(v.EndedTasksOf(id))) {
		if h := k.Hold; h != nil && (last[h.Reservation] == nil || last[h.Reservation].Epoch < k.Epoch) {
			last[h.Reservation] = k
		}
	}
	var homes []Home
	newest := make(map[string]Home) // by the instance that they were made for
	for r := range v.ReservationsOf(id) {
		h := v.HomeIn(r)
		if len(h.Volumes) == 0 {
			continue
		}
		if k := last[r.ID]; k != nil && k.Epoch == h.Epoch { // below level 4, only its task knows when a volume was freed
			h.User, h.freedAt = dcos.InstanceOf(k.ID), max(h.freedAt, k.EndedAt)
		}
		if o, ok := newest[r.Instance]; !ok || cmp.Or(cmp.Compare(h.Epoch, o.Epoch), cmp.Compare(o.doubt(), h.doubt())) > 0 {
			newest[r.Instance] = h
		}
		homes = append(homes, h)
	}
	homes = slices.DeleteFunc(homes, func(h Home) bool { return h.Instance != "" && h.ID != newest[h.Instance].ID })
	stops := v.tieStopped(id, homes)
	slices.SortStableFunc(homes, func(a, b Home) int {
		switch {
		case !a.InUse && !b.InUse && a.freedAt == b.freedAt && slices.Contains(stops, a.freedAt):
			return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.Epoch, b.Epoch))
		case a.InUse == b.InUse:
			return cmp.Or(cmp.Compare(b.freedAt, a.freedAt), cmp.Compare(b.Epoch, a.Epoch))
		case a.InUse:
			return -1
		}
		return 1
	})
	return homes
}

// tieStopped dates the homes that a stop of the whole app has freed to that stop, so that the oldest
// comes first, whichever task was slowest to end. It returns the times of these stops.
func (v View) tieStopped(id dcos.AppID, homes []Home) (stops []dcos.Time) {
	for i, h := range homes {
		if h.InUse {
			continue
		}
		for def := range v.AppVersions(id) {
			if def.Version > h.freedAt {
				continue
			}
			if def.Instances == 0 {
				homes[i].freedAt, stops = def.Version, append(stops, def.Version)
			}
			break
		}
	}
	return stops
}

// HomeIn returns a reservation with those of its volumes that are neither being destroyed
// nor unfinished copies.
func (v View) HomeIn(r *dcos.Reservation) Home {
	h := Home{Reservation: r, User: r.Instance}
	for vol := range v.VolumesOf(r.ID) {
		if !vol.Dropped && vol.CopyOf == "" {
			h.Volumes = append(h.Volumes, vol)
			h.Epoch, h.InUse, h.freedAt = max(h.Epoch, vol.Epoch), h.InUse || vol.Task != "", max(h.freedAt, vol.FreedAt)
		}
	}
	return h
}

// VolumesFor returns the home's volumes in the order of a definition. It returns
// dcos.ErrConflict unless they have the names of the definition's, one to one.
func (h *Home) VolumesFor(def *dcos.App) ([]*dcos.Volume, error) {
	var out []*dcos.Volume
	var has, wants []string
	for _, m := range def.Persistent() {
		wants = append(wants, m.ContainerPath)
		if i := slices.IndexFunc(h.Volumes, func(v *dcos.Volume) bool { return v.Path == m.ContainerPath }); i >= 0 {
			out = append(out, h.Volumes[i])
		}
	}
	if len(out) == len(wants) && len(out) == len(h.Volumes) {
		return out, nil
	}
	for _, vol := range h.Volumes {
		has = append(has, vol.Path)
	}
	return nil, fmt.Errorf("%w: %s has data in the persistent volumes [%s], and its definition asks for [%s]",
		dcos.ErrConflict, def.ID, strings.Join(has, ", "), strings.Join(wants, ", "))
}

// ErrGrowthLevel reports that a home would have to grow, which the cluster's feature
// level does not allow. It wraps dcos.ErrConflict.
var ErrGrowthLevel = fmt.Errorf("%w: what is reserved with persistent volumes can only change after `dcos upgrade finish`", dcos.ErrConflict)

// GrowthOf returns the command that prepares a home for a definition, or nil if it suits
// as it is. Volumes that are larger than the definition asks for keep their size. The
// error says what stands in the way.
func (v View) GrowthOf(h *Home, def *dcos.App) (Command, error) {
	if _, err := h.VolumesFor(def); err != nil {
		return nil, err
	}
	c := growthFor(def)
	c.Home = h.ID
	for _, vol := range h.Volumes {
		c.Sizes[vol.Path] = max(c.Sizes[vol.Path], vol.Size)
	}
	role, allowed := def.EffectiveRole(), v.CheckLevel(c) == nil
	if !allowed && h.Role.Covers(role) {
		role = h.Role
	}
	after, err := v.t.grown(h.Reservation, c, role)
	switch {
	case after == h.Reservation:
		return nil, nil
	case !allowed:
		return nil, ErrGrowthLevel
	case err != nil:
		return nil, err
	}
	return c, nil
}
