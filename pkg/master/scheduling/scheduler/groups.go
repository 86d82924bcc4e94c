package scheduler

import (
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// changeService implements group.Services. A group deployment never destroys data.
func changeService(v state.View, a *state.GroupAction) (state.Command, error) {
	switch _, installed := v.Service(a.Target.ID); {
	case a.Verb == state.VerbRemove:
		return service.Uninstall(v, a.Target.ID, true)
	case installed:
		return service.Configure(v, a.Target.ID, *a.Put.Service, a.Put.Values)
	}
	return service.Install(v, *a.Put.Service, a.Put.Values)
}
