package service

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// checkKept returns an error if a definition adds an instance that would share a machine with a
// sibling, because an uninstall has kept its volumes there. For an installation, before is nil.
func checkKept(v state.View, before, def *Definition) error {
	for _, t := range def.Pods {
		taken := map[dcos.NodeID]string{}
		for index := range t.Count {
			id := podID(def.Config.Service, t.Name, index)
			home, ok := v.Home(id)
			_, exists := v.App(id)
			if !exists {
				home, ok = v.KeptHome(id)
			}
			if !ok {
				continue
			}
			name, added := InstanceName(t.Name, index), before == nil || index >= before.count(t.Name)
			if other := taken[home.Node]; other != "" && added && !exists {
				return fmt.Errorf("%w: %s would share a machine with %s, because its kept data is there: move that first with dcos volume move --wait '%s'",
					dcos.ErrConflict, name, other, v.HomeIn(home).Volumes[0].ID)
			}
			taken[home.Node] = name
		}
	}
	return nil
}
