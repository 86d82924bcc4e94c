package scheduler

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// begun reports whether the write has begun the deployment that holds an app.
func (t *trial) begun(id dcos.AppID) bool {
	d, ok := t.view.DeploymentOf(id)
	return ok && !slices.Contains(t.earlier, d.ID)
}

// promotions promotes the canaries that the write has started, as soon as they run: the
// forecast is that of the whole deployment.
func (t *trial) promotions() (cmds []state.Command) {
	for _, id := range t.apps {
		if d, _ := t.view.DeploymentOf(id); t.begun(id) && d.Trial != nil && d.Trial.Since != 0 {
			cmds = append(cmds, state.PromoteDeployment{App: id, ID: d.ID})
		}
	}
	return cmds
}

// verdict reports whether a command decides the deployment of one of the write's apps. The
// forecast ends there, so that it shows what the deployment was waiting for.
func (t *trial) verdict(cmd state.Command) bool {
	switch cmd := cmd.(type) {
	case state.ReturnDeployment:
		return slices.Contains(t.apps, cmd.App)
	case state.PromoteDeployment:
		return slices.Contains(t.apps, cmd.App)
	}
	return false
}
