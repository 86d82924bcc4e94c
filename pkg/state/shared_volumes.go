package state

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Sharing has no rows. A live task of a sharer uses the first home of its keeper. It is placed
// only on that node, and stopped when another home becomes the first.

// Sharers returns the apps with a stored version that mounts volumes of a keeper.
func (v View) Sharers(keeper dcos.AppID) []dcos.AppID {
	if v.t.sharers.Len() == 0 {
		return nil
	}
	return appsUnder(&v.t.sharers, string(keeper)+" ")
}

// SharedHome returns the home that the sharers of a keeper use, or nil.
func (v View) SharedHome(keeper dcos.AppID) *Home {
	if homes := v.Homes(keeper); len(homes) > 0 {
		return &homes[0]
	}
	return nil
}

// Named returns the home's volume with a name, or nil.
func (h *Home) Named(name string) *dcos.Volume {
	if i := slices.IndexFunc(h.Volumes, func(vol *dcos.Volume) bool { return vol.Path == name }); i >= 0 {
		return h.Volumes[i]
	}
	return nil
}

// SharingTasks returns the live tasks of other apps that use the volumes of a reservation.
func (v View) SharingTasks(r *dcos.Reservation) []*dcos.Task {
	all := v.sharingTasks(r.App)
	if len(all) > 0 {
		if h := v.SharedHome(r.App); h == nil || h.ID != r.ID {
			return nil
		}
	}
	return all
}

func (v View) sharingTasks(keeper dcos.AppID) (all []*dcos.Task) {
	for _, id := range v.Sharers(keeper) {
		for k := range v.TasksOf(id) {
			if def, ok := v.AppVersion(id, k.Version); ok && k.Live() && def.Keeper() == keeper {
				all = append(all, k)
			}
		}
	}
	return all
}

// Unshareable says what a user must change before a sharer can have its keeper's volumes, or returns "".
func (v View) Unshareable(def *dcos.App) string {
	keeper := def.Keeper()
	if row, ok := v.App(keeper); ok && (row.App.Managed() || row.App.Instances > 1) {
		return fmt.Sprintf("the volumes of %s cannot be shared: name an app or pod with one instance, which is no part of a service", keeper)
	}
	h := v.SharedHome(keeper)
	for _, m := range def.VolumeMounts() {
		if m.From != nil && h != nil && h.Named(m.From.Volume) == nil {
			return fmt.Sprintf("%s has no volume called %s: see `dcos volume list`", keeper, m.From.Volume)
		}
	}
	return ""
}

// SharedNode returns the one node on which a sharer can start now, or else why it must wait. For
// other apps it returns neither.
func (v View) SharedNode(def *dcos.App) (at *dcos.Node, wait string) {
	keeper := def.Keeper()
	if keeper == "" {
		return nil, ""
	}
	if wait = v.Unshareable(def); wait != "" {
		return nil, wait
	}
	h := v.SharedHome(keeper)
	if h != nil {
		at, _ = v.Node(h.Node)
	}
	switch _, restoring := v.VolumeRestore(keeper); {
	case at == nil:
		wait = "do not exist until that app has started: see `dcos why " + string(keeper) + "`"
	case restoring || v.Unfilled(h.ID) != nil:
		wait = "are being filled from a backup"
	case v.Frozen(h.ID):
		wait = "are being moved: see `dcos volume moves`"
	case h.Has(dcos.VolumeMissing) || v.MayHaveNewer(keeper, h) != nil:
		wait = "are in doubt since the masters were restored: see `dcos status`"
	case at.State != dcos.NodeActive:
		wait = fmt.Sprintf("are on %s, which is %s: bring the machine back", at.Hostname, at.State)
	case !at.Schedulable():
		wait = fmt.Sprintf("are on %s, which takes no tasks: undo that, or run dcos volume move '%s'", at.Hostname, h.Volumes[0].ID)
	default:
		return at, ""
	}
	return nil, fmt.Sprintf("the volumes that it shares with %s %s", keeper, wait)
}

// Company returns the apps that must fit beside a keeper, with those that its deployment is yet to
// add, and what their instances need together.
func (v View) Company(keeper dcos.AppID) (apps []*dcos.App, need resource.Set) {
	byID := map[dcos.AppID]*dcos.App{}
	for _, id := range v.Sharers(keeper) {
		if row, ok := v.App(id); ok && !row.Deleting && row.App.Listed() && row.App.Keeper() == keeper {
			byID[id] = row.App
		}
	}
	if d, first, ok := v.HeldBy(Target{Kind: KindApp, ID: keeper}); ok {
		for a := range v.GroupActions(d.ID, first.N) {
			if def := a.Put.App; def != nil && def.Keeper() == keeper {
				byID[def.ID] = def
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		apps = append(apps, byID[id])
		for range byID[id].Instances {
			need = need.Plus(byID[id].Need.Amounts())
		}
	}
	return apps, need
}

// recallSharers stops the sharers that a keeper has left behind by starting on another node.
func (x *txn) recallSharers(keeper *dcos.App, at dcos.NodeID) {
	for _, k := range (View{x.t}).sharingTasks(keeper.ID) {
		if k.Node != at {
			_ = x.stopTask(k.ID, false, "stopped: "+string(keeper.ID)+" has its volumes on another node now") // it is live
		}
	}
}
