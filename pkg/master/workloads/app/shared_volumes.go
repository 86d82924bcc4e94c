package app

import (
	"fmt"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// sharedVolume reads the volume of another app. settleSharing resolves that app's id.
func (d *draft) sharedVolume(at string, v any) *dcos.SharedVolume {
	o, ok := d.object(at, v)
	if !ok {
		return nil
	}
	d.onlyFields(at, o, "app", "volume")
	s := &dcos.SharedVolume{App: dcos.AppID(d.neededText(at, o, "app")), Volume: d.neededText(at, o, "volume")}
	if len(s.Volume) > maxVolumeName {
		d.schema(at+"/volume", "error.maxLength")
	}
	return s
}

// settleSharing sets what a shared volume implies. Few programs bear a second copy of themselves
// on their files, so old instances end first unless the definition says otherwise.
func (d *draft) settleSharing() {
	a := &d.app
	for i, v := range a.VolumeMounts() {
		if v.From != nil && d.given["container"] { // otherwise it is the stored one
			v.From.App = d.resolve(fmt.Sprintf("/container/volumes(%d)/from/app", i), dcos.AppID(path.Dir(path.Join("/", string(a.ID)))), string(v.From.App))
		}
	}
	if err := a.CheckSharing(); err != nil {
		d.refused("/container/volumes", err)
	}
	if a.Keeper() != "" && !d.given["upgradeStrategy"] && a.Upgrade == defaults().Upgrade {
		a.Upgrade = dcos.Upgrade{MinHealth: 0.5}
	}
}

// checkSharing refuses a definition that would part sharers from their data.
func checkSharing(v state.View, def *dcos.App) error {
	var f form
	if def.Keeper() != "" && v.Sees(def.Keeper()) && def.Instances > 0 {
		if why := v.Unshareable(def); why != "" {
			f.rule("/container/volumes", "%s", why)
		}
	}
	if !def.Resident() {
		return f.err()
	}
	if apps, _ := v.Company(def.ID); len(apps) > 0 && (def.Instances > 1 || def.EveryNode || def.Autoscale != nil) {
		f.rule(pathIn(def, "/instances", "/scaling"), "must be 0 or 1, without everyNode and autoscale, while other apps share its volumes: each instance would get its own")
	}
	if row, ok := v.App(def.ID); ok && !row.Deleting && row.App.Keeper() != "" {
		h := v.SharedHome(row.App.Keeper())
		if h != nil && slices.ContainsFunc(def.Persistent(), func(m dcos.VolumeMount) bool { return h.Named(m.ContainerPath) != nil }) {
			f.rule("/container/volumes", "would be empty, since the data is in the volumes of %s: go on mounting those with from, or choose other names", h.App)
		}
	}
	return f.err()
}
