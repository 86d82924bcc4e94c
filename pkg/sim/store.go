package sim

import (
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// The app with a persistent volume, and the most instances that its users ask for.
const (
	storeID        = dcos.AppID("/store")
	storeInstances = 2
)

// storeOf returns the definition of that app. Its memory goes up and down with its
// revisions, and its volume grows. The nodes always have room for both.
func storeOf(a *userApp, instances int) string {
	return fmt.Sprintf(`{"id":%q,"cmd":"run %d %d","instances":%d,"cpus":0.01,"mem":%d,"backoffSeconds":1,"maxLaunchDelaySeconds":5,"taskKillGracePeriodSeconds":1,`+
		`"container":{"type":"MESOS","volumes":[{"containerPath":"data","mode":"RW","persistent":{"size":%d}}]}}`,
		a.id, a.kind, a.rev, instances, 32+a.rev%3*16, 10+a.rev)
}

// storeHomes checks that no instance of that app was given empty volumes while the data
// of an earlier one was there to be used.
func (c *checker) storeHomes(v state.View) {
	if n := len(v.Homes(storeID)); n > storeInstances+c.w.data.adopted {
		c.w.fail("%s has volumes for %d instances, but never had more than %d", storeID, n, storeInstances)
	}
}

// keptUnused reports whether a volume rightly stays without a task: it is an app's, an uninstall was to
// keep it, or restored masters have found it.
func (w *world) keptUnused(vol *dcos.Volume) bool {
	of := ownerOf(vol.ID)
	return of == storeID || vol.Finding.Has(dcos.VolumeFound) || w.service.keeps && state.Within(of, ringID)
}

// useVolumes has users move, destroy and back up the store's volumes, until the faults end.
func (c *client) useVolumes() {
	w := c.w
	w.after(w.rng.between(time.Second, 8*time.Second), "user of volumes", 0, func() {
		if w.calm {
			c.giveUpVolumes()
			return
		}
		if m := c.any(); m.up && w.rules.store {
			if !w.rules.backups || !w.rng.one(3) {
				c.order(w.volumeAct(m.store.View(), storeID))
			} else if cmd, err := backUp(m.store.View(), storeID); err == nil {
				c.order(cmd)
			}
		}
		c.useVolumes()
	})
}

// order sends a user's command, unless it is nil, and ignores the answer.
func (c *client) order(cmd state.Command) {
	if cmd != nil {
		c.sendAs(state.Origin{Principal: "user"}, []state.Command{cmd}, func([]state.Item, error) {})
	}
}

// volumeAct returns what a user may do to a volume of an app without --force, or nil.
func (w *world) volumeAct(v state.View, app dcos.AppID) state.Command {
	homes := v.Homes(app)
	if len(homes) == 0 {
		return nil
	}
	home := homes[w.rng.below(len(homes))]
	id, moving := home.Volumes[0].ID, v.Moving(home.ID) != nil
	switch {
	case moving && w.rng.one(2):
		return state.CancelVolumeMove{Home: home.ID}
	case !moving && !home.InUse && w.rng.one(30):
		w.data.doomed[string(id)] = true
		return state.DropVolume{ID: id}
	}
	if cmd, err := relocate.Plan(v, id, nil); err == nil {
		return cmd
	}
	return nil
}

// giveUpVolumes does what the cluster advises about volumes that are not there, once all machines are
// back and have answered. The ledger is not told: this advice must cost no data.
func (c *client) giveUpVolumes() {
	w := c.w
	w.after(2*time.Second, "user gives volumes up", 0, c.giveUpVolumes)
	l := w.aLeader()
	if l == nil {
		return
	}
	v := l.store.View()
	for _, m := range w.machines {
		if n, ok := v.Node(m.id); !ok || n.State != dcos.NodeActive || n.Survey != dcos.Surveyed {
			return
		}
	}
	for vol := range v.Volumes() {
		row, ok := v.App(ownerOf(vol.ID))
		switch m := v.Moving(vol.Reservation); {
		case m != nil && moveShown(v, m) && w.machineOf(m.From).disk.all[vol.ID] == nil:
			c.order(state.CancelVolumeMove{Home: m.Home, Force: true})
		case vol.Finding != dcos.VolumeMissing || vol.Dropped:
		case !ok || row.App.Member == nil:
			c.order(state.DropVolume{ID: vol.ID})
		case vol.Epoch > row.App.Member.Fresh:
			if cmd, err := service.ReplacePod(v, row.App.Owner(), service.InstanceName(row.App.Member.Pod, row.App.Member.Index)); err == nil {
				c.order(cmd)
			}
		}
	}
}
