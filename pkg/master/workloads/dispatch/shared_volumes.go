package dispatch

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// shareVolumes gives the mounts of a sharer the volumes of its keeper, and marks those of both as joint.
func (c *Core) shareVolumes(l *dcos.Launch, app *dcos.App, node dcos.NodeID) error {
	if app.Idle() || len(c.view.Sharers(app.ID)) > 0 {
		markJoint(l)
	}
	if app.Keeper() == "" {
		return nil
	}
	home := c.view.SharedHome(app.Keeper())
	for _, v := range app.VolumeMounts() {
		if v.From == nil {
			continue
		}
		if home == nil || home.Node != node || home.Named(v.From.Volume) == nil {
			return fmt.Errorf("the volume %s of %s is no longer on node %s", v.From.Volume, v.From.App, node)
		}
		vol := home.Named(v.From.Volume)
		m := &l.Mounts[slices.IndexFunc(l.Mounts, func(m dcos.Mount) bool { return m.Target == v.ContainerPath })]
		m.Volume, m.Size, m.Disk, m.Borrowed, m.Joint = vol.ID, vol.Capacity(), vol.Disk, true, true
	}
	return nil
}

func markJoint(l *dcos.Launch) {
	for i, m := range l.Mounts {
		l.Mounts[i].Joint = m.Volume != ""
	}
	for i := range l.Containers {
		markJoint(&l.Containers[i].Launch)
	}
}
