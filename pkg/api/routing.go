package api

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// firstFreePort is the lowest port that programs may have without being root.
const firstFreePort = 1024

// mayListen returns dcos.ErrDenied if commands make edges listen on a privileged port, and
// the user may not change edges. Clients trust such a port to be the operator's.
func mayListen(r *http.Request, v state.View, cmds ...state.Command) error {
	for _, c := range cmds {
		if c, ok := c.(state.PutApp); ok {
			for _, route := range v.NewRoutes(&c.App) {
				if route.Listen == 0 || route.Listen >= firstFreePort {
					continue
				}
				if err := auth.Allow(PrincipalOf(r.Context()), auth.Permission{Path: "/edges", Action: auth.ActionWrite}); err != nil {
					return fmt.Errorf("%s: a route on port %d, which is below %d: %w", c.App.ID, route.Listen, firstFreePort, err)
				}
			}
		}
	}
	return nil
}

// NameRival adds to the error of a route that is taken which app has it, if the user may see that.
func NameRival(r *http.Request, err error) error {
	var taken state.ErrTaken
	if !errors.As(err, &taken) || taken.Other == "" || !readsApp(r, taken.Other) {
		return err
	}
	return fmt.Errorf("%w (the other app is %s)", err, taken.Other)
}

func readsApp(r *http.Request, id dcos.AppID) bool {
	return auth.Allow(PrincipalOf(r.Context()), auth.Permission{Path: "/apps", Action: auth.ActionRead}.On(id)) == nil
}

// RouteWarnings says which new routes of a definition no edge will serve, and which share
// their host with another app.
func RouteWarnings(r *http.Request, v state.View, a *dcos.App) []string {
	var out []string
	for _, route := range v.NewRoutes(a) {
		if len(v.Edges(route.Group)) == 0 {
			out = append(out, fmt.Sprintf("%s: nothing serves the route %s yet: the group %s has no edges; name them with `dcos edge set %[3]s --nodes NODE,...`",
				a.ID, route.Address(), route.Group))
			continue
		}
		for _, c := range v.ClaimsOfHost(route.Group, route.Host) {
			if route.Host == "" || c.App == a.ID || c.Route.Path == route.Path {
				continue
			}
			other := "another app"
			if readsApp(r, c.App) {
				other = string(c.App)
			}
			out = append(out, fmt.Sprintf("%s: the route %s shares its host, and so its cookies, with %s; the longest path wins", a.ID, route.Address(), other))
			break
		}
	}
	return out
}
