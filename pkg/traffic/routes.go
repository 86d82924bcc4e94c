package traffic

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Routes returns all routes of an app, each with its group.
func Routes(a *dcos.App) []dcos.Route {
	routes := slices.Clone(a.Routes)
	for i := range routes {
		routes[i].Group = cmp.Or(routes[i].Group, dcos.DefaultEdgeGroup)
	}
	return routes
}
