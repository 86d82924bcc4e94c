package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// Network volumes have no rows. A live task holds those of its definition, and a fenced task is
// live until it has ended for certain.

// familyOf returns a prefix that all volumes have which may contain each other.
func familyOf(n *dcos.NetworkVolume) string {
	top, _, _ := strings.Cut(n.Name, "/")
	return strings.ToLower(n.Driver+"/"+top) + " "
}

// countMounter enters a stored version into the indexes, or with -1 takes it out.
func (t *tables) countMounter(a *dcos.App, by int) {
	for _, m := range a.NetworkVolumes() {
		countKey(&t.mounters, familyOf(m.Network)+string(a.ID), by)
	}
	if keeper := a.Keeper(); keeper != "" {
		countKey(&t.sharers, string(keeper+" "+a.ID), by)
	}
}

func countKey(index *cow.Map[string, int], key string, by int) {
	if n, _ := index.Get(key); n+by > 0 {
		index.Set(key, n+by)
	} else {
		index.Delete(key)
	}
}

// mountersOf returns the apps with a version that names a volume of a family, or with "" any.
func (t *tables) mountersOf(family string) []dcos.AppID { return appsUnder(&t.mounters, family) }

func appsUnder(index *cow.Map[string, int], family string) (ids []dcos.AppID) {
	index.Ascend(family, func(key string, _ int) bool {
		if !strings.HasPrefix(key, family) {
			return false
		}
		_, id, _ := strings.Cut(key, " ")
		ids = append(ids, dcos.AppID(id))
		return true
	})
	slices.Sort(ids)
	return slices.Compact(ids)
}

// HasNetworkVolumes reports whether any stored definition names a network volume.
func (v View) HasNetworkVolumes() bool { return v.t.mounters.Len() > 0 }

// Mounters returns the apps that have, or once had, network volumes.
func (v View) Mounters() []dcos.AppID { return slices.DeleteFunc(v.t.mountersOf(""), v.lacks) }

// Mounted yields the live tasks of an app, once with each of their network volumes.
func (v View) Mounted(id dcos.AppID) iter.Seq2[*dcos.Task, *dcos.NetworkVolume] {
	return func(yield func(*dcos.Task, *dcos.NetworkVolume) bool) {
		for k := range v.TasksOf(id) {
			def, ok := v.AppVersion(id, k.Version)
			if !ok || !k.Live() {
				continue
			}
			for _, m := range def.NetworkVolumes() {
				if !yield(k, m.Network) {
					return
				}
			}
		}
	}
}

// VolumeHolder returns a task that must end before another one of a definition may be placed, and
// the definition's volume that it holds. Both are nil if there is none.
func (v View) VolumeHolder(def *dcos.App) (*dcos.Task, *dcos.NetworkVolume) {
	for _, m := range def.NetworkVolumes() {
		for _, id := range v.t.mountersOf(familyOf(m.Network)) {
			if m.Network.Shared && !slices.ContainsFunc(slices.Collect(v.AppVersions(id)), (*dcos.App).SoleWriter) {
				continue // it may have thousands of tasks
			}
			for k, held := range v.Mounted(id) {
				if held.Excludes(m.Network) {
					return k, m.Network
				}
			}
		}
	}
	return nil, nil
}

// VolumeInUse says why a task of a definition must wait for a network volume, or returns "".
func (v View) VolumeInUse(def *dcos.App) string {
	k, volume := v.VolumeHolder(def)
	if k == nil {
		return v.strayUse(def)
	}
	who := "another app"
	if n, ok := v.Node(k.Node); ok && v.Sees(k.App) {
		who = fmt.Sprintf("%s on %s", k.App, cmp.Or(n.Hostname, string(n.ID)))
	}
	return fmt.Sprintf("the network volume %s is in use by a task of %s, which must end first", volume.ID(), who)
}

// checkMounts returns an error if a task of a definition must not get its network or shared volumes on a node.
func (v View) checkMounts(n *dcos.Node, def *dcos.App) error {
	if lacked := n.CannotMount(def.VolumeMounts()); lacked != nil {
		return fmt.Errorf("%w: node %s has no driver for the network volume %s", dcos.ErrConflict, n.ID, lacked.ID())
	}
	if at, wait := v.SharedNode(def); wait != "" || at != nil && at.ID != n.ID {
		return fmt.Errorf("%w: %s", dcos.ErrConflict, cmp.Or(wait, "the volumes that it shares are on another node"))
	}
	if words := v.VolumeInUse(def); words != "" {
		return fmt.Errorf("%w: %s", dcos.ErrConflict, words)
	}
	return nil
}
