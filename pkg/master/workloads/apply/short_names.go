package apply

import (
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// checkShortNames refuses a service of a compose project whose short name is taken on its team's
// network. The name would stand for both apps, and one project would write to the other's database.
func (p *planner) checkShortNames(removals []state.Target) {
	for _, t := range p.things {
		a := t.def.App
		if a == nil || !onTeamNetwork(a) || a.Labels[traffic.LabelCompose] == "" {
			continue
		}
		team := dcos.GroupRole(a.ID)
		for row := range p.view.Within(dcos.NewScope("/" + dcos.AppID(team))).Apps() {
			other := row.App
			i := slices.IndexFunc(other.Aliases, func(name string) bool { return slices.Contains(a.Aliases, name) })
			switch {
			case i < 0, row.Deleting, !onTeamNetwork(other), path.Dir(string(other.ID)) == path.Dir(string(a.ID)):
			case p.byID[appTarget(other.ID)] == nil && !slices.Contains(removals, appTarget(other.ID)):
				p.problem(t.at.field("/aliases"), "%s has the short name %s on the network of the team %s already: rename this service, or give the project a network of its own",
					other.ID, other.Aliases[i], team)
			}
		}
	}
}

func onTeamNetwork(a *dcos.App) bool {
	return a.Isolated && slices.Contains(a.Overlay.Names(), string(dcos.GroupRole(a.ID)))
}
