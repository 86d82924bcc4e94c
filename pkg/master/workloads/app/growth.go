package app

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// CheckVolumes checks that the instances of a new or changed definition can go on with
// the volumes that exist under its id, even those of an app that was removed. Lack of
// room is no error: the instances wait for it. It returns a *dcos.InvalidFields.
func CheckVolumes(v state.View, def *dcos.App) error {
	if err := checkSharing(v, def); err != nil {
		return err
	}
	row, ok := v.App(def.ID)
	exists := ok && !row.Deleting
	if exists && sameHome(row.App, def) || !exists && !def.Resident() {
		return nil
	}
	var before []dcos.VolumeMount
	if exists {
		before = row.App.Persistent()
	}
	homes := v.Homes(def.ID)
	for i := range min(len(homes), max(1, int(def.Instances))) {
		if rule := misfit(v, &homes[i], def, before); rule != "" {
			var f form
			f.rule(pathIn(def, "/container/volumes", "/volumes"), "%s; to start without that data, take another id, or delete the data with dcos volume destroy '%s'",
				rule, homes[i].Volumes[0].ID)
			return f.err()
		}
	}
	return nil
}

// sameHome reports whether two definitions need the same reservation and volumes.
func sameHome(a, b *dcos.App) bool {
	return !a.Resident() && !b.Resident() ||
		a.Role == b.Role && a.Need.Equal(b.Need) && slices.EqualFunc(a.Persistent(), b.Persistent(), func(a, b dcos.VolumeMount) bool {
			return a.ContainerPath == b.ContainerPath && a.Persistent.Size == b.Persistent.Size
		})
}

// misfit returns why a home cannot be made to suit a definition, or "". before holds the
// volumes of the present definition, which after a rollback are smaller than the real ones.
func misfit(v state.View, h *state.Home, def *dcos.App, before []dcos.VolumeMount) string {
	volumes, err := h.VolumesFor(def)
	if err != nil {
		return Reason(err) + ": keep their names"
	}
	for i, m := range def.Persistent() {
		unchanged := slices.ContainsFunc(before, func(b dcos.VolumeMount) bool {
			return b.ContainerPath == m.ContainerPath && b.Persistent.Size == m.Persistent.Size
		})
		if has := volumes[i].Size; m.Persistent.Size < has && !unchanged {
			return fmt.Sprintf("the volume %s of %s has %s MiB and cannot shrink to %s: keep its size", m.ContainerPath, def.ID, has, m.Persistent.Size)
		}
	}
	if _, err := v.GrowthOf(h, def); errors.Is(err, state.ErrGrowthLevel) {
		return fmt.Sprintf("%s has data in volumes, and %s", def.ID, Reason(err))
	}
	return ""
}

// Growth returns the command that makes room for an app's current definition where a
// live task has its volumes, or nil if there is room or the task has none. While it
// returns an error, the task is not replaced: its successor could not start.
func Growth(v state.View, row *state.AppRow, k *dcos.Task) (state.Command, error) {
	if k.Hold == nil || row.App.OwnerKeepsVolumes() { // a service makes room before it changes an instance
		return nil, nil
	}
	r, ok := v.Reservation(k.Hold.Reservation)
	if !ok || r.App == "" || !row.App.Resident() {
		return nil, nil
	}
	h := v.HomeIn(r)
	return v.GrowthOf(&h, row.App)
}

// replaceable returns up to n of the old instances, to be stopped now. An instance with
// volumes is stopped only when the room for its successor is reserved, unless it is one
// of the first surplus ones, which get no successor, or must leave its node.
func (c *census) replaceable(old []member, n, surplus int) []member {
	if !c.row.App.Resident() {
		return old[:n]
	}
	var out []member
	for i, m := range old {
		if n == 0 {
			break
		}
		var grow state.Command
		if i >= surplus && !m.moving {
			var err error
			if grow, err = Growth(c.view, c.row, m.task); err != nil {
				continue
			}
		}
		if n--; grow != nil {
			c.emit(grow)
		} else {
			out = append(out, m)
		}
	}
	return out
}

// Reason returns the text of an error of Growth without its kind.
func Reason(err error) string {
	_, text, _ := strings.Cut(err.Error(), ": ")
	return text
}
