package apply

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// deferLabels keeps an unchanged compose file from restarting a service that an earlier release has
// stored. The labels that it lacks wait until its tasks restart anyway, and that for the image's check
// until no task fails it. stored may be nil.
func (p *planner) deferLabels(t *thing, stored *dcos.App) {
	if stored == nil || stored.Labels[traffic.LabelCompose] == "" {
		return
	}
	a, gained := t.def.App, map[string]string{}
	for name, value := range a.Labels {
		if stored.Labels[name] == "" && (name == traffic.LabelImageCheck || strings.HasPrefix(name, traffic.LabelCopy)) {
			gained[name] = value
			delete(a.Labels, name)
		}
	}
	failing := func(k *dcos.Task) bool { return k.Live() && k.Health.Unhealthy() }
	check := gained[traffic.LabelImageCheck]
	fails := check != "" && len(stored.HealthChecks) == 0 && slices.ContainsFunc(slices.Collect(p.view.TasksOf(a.ID)), failing)
	if fails && check != "off" {
		delete(gained, traffic.LabelImageCheck)
		p.warn(t.at, fmt.Sprintf("%s fails the HEALTHCHECK of its image, which therefore does not count: give it a healthcheck.test, or healthcheck.disable", a.ID))
	}
	if change, differs := p.view.ChangeBy(t.def); differs && change != dcos.ActionScale || fails && check == "off" {
		maps.Copy(a.Labels, gained)
	}
}
