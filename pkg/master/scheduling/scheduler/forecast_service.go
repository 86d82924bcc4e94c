package scheduler

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxServiceTime is how far a forecast looks ahead for a service. Its plans on a
// schedule would go on forever.
const maxServiceTime = time.Hour

// ServiceOutcome is the expected outcome of a write for a service.
type ServiceOutcome struct {
	Service dcos.AppID
	// Instances are the outcomes of all pods that are instances of the service,
	// before or after the write.
	Instances []placement.Outcome
	// Queued is what a finite service would wait for, "" if it would begin.
	Queued string
}

// servicesOf returns the services that commands change.
func servicesOf(cmds []state.Command) []dcos.AppID {
	var out []dcos.AppID
	for _, c := range cmds {
		switch c := c.(type) {
		case state.PutService:
			out = append(out, c.Service.ID)
		case state.All:
			out = append(out, servicesOf(c.Commands)...)
		}
	}
	return out
}

// members returns the pods of the services, also those that run commands.
func (t *trial) members() []dcos.AppID {
	var out []dcos.AppID
	for _, id := range t.services {
		for row := range t.view.Members(id) {
			out = append(out, row.App.ID)
		}
	}
	return out
}

// settled reports whether no plan of the services is under way.
func (t *trial) settled() bool {
	for _, id := range t.services {
		s, ok := t.view.Service(id)
		if ok && slices.ContainsFunc(s.Plans, func(p dcos.Plan) bool { return p.EndedAt == 0 }) {
			return false
		}
	}
	return true
}

// command reports whether a task runs a command of a service, which ends by itself.
func (t *trial) command(k *dcos.Task) bool {
	def, ok := t.view.AppVersion(k.App, k.Version)
	return ok && def.IsCommand()
}

func (t *trial) serviceOutcome(before state.View, id dcos.AppID) ServiceOutcome {
	out := ServiceOutcome{Service: id}
	if s, ok := t.view.Service(id); ok {
		out.Queued = service.WhyQueued(s)
	}
	var pods []dcos.AppID
	for _, v := range []state.View{before, t.view} {
		for row := range v.Members(id) {
			if row.App.IsInstance() && !slices.Contains(pods, row.App.ID) {
				pods = append(pods, row.App.ID)
			}
		}
	}
	slices.Sort(pods)
	for _, pod := range pods {
		out.Instances = append(out.Instances, t.outcome(before, pod))
	}
	return out
}
