package names

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// only returns wire.Answer.Only for a name of some apps: the networks of their teams, and those on
// which they are reached. It returns "" if one of them belongs to no team.
func only(v state.View, apps []dcos.AppID) dcos.Networks {
	var all []string
	for _, id := range apps {
		row, ok := v.App(id)
		team := v.TeamOf(id)
		if !ok || team == nil {
			return ""
		}
		all = append(append(all, team.Name), row.App.Overlay.Names()...)
		for t := range v.TasksOf(id) {
			if def, ok := v.AppVersion(id, t.Version); ok && t.Live() && def.Overlay != row.App.Overlay {
				all = append(all, def.Overlay.Names()...)
			}
		}
	}
	if on := dcos.NetworksOf(all...); len(on) <= wire.MaxOnly {
		return on
	}
	return "" // a part of them would hide it from its clients
}

// VIPKeys returns the keys of an app's virtual IPs, whose answers depend on its networks.
func VIPKeys(def *dcos.App) (keys []string) {
	for _, vip := range traffic.VIPs(def) {
		keys = append(keys, vipKey(vip.Name))
	}
	return keys
}
