package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// MayJoin returns an error if commands define an app on a network, or with a secret or a priority,
// for which the request's principal has no grant. Whoever may change what an app runs reaches its
// networks, reads its secrets and has its priority, so only scaling is exempt. It includes the isolation of teams.
func MayJoin(r *http.Request, v state.View, cmds ...state.Command) error {
	for _, c := range state.Effects(cmds...) {
		var err error
		switch c := c.(type) {
		case state.PutService:
			err = cmp.Or(mayNameSecrets(r, c.Add), mayKeepKeys(r, v, c.Add), mayReadMetrics(r, &c))
		case state.PutApp:
			if err = cmp.Or(mayJoin(PrincipalOf(r.Context()), &c.App), MayUseSecrets(r, &c.App), mayRank(r, &c.App)); err != nil && onlyScales(v, &c.App) {
				err = nil
			}
		default:
			if w := workOf(c); w != nil && !keepsWork(v, c) {
				err = cmp.Or(mayJoin(PrincipalOf(r.Context()), &w.Task), MayUseSecrets(r, &w.Task), mayRank(r, &w.Task))
			}
		}
		if err != nil {
			return err
		}
	}
	return mayLeaveIsolation(PrincipalOf(r.Context()), v, cmds)
}

// MayDefine returns an error if this master's configuration or the principal's grants forbid the
// host paths, networks or secrets of a definition. It is for what a framework launches.
func (s State) MayDefine(p auth.Principal, a *dcos.App) error {
	return cmp.Or(s.allows(a), mayJoin(p, a), mayUseSecrets(p, a))
}

// mayJoin checks the grants for what a definition has in common with others: volumes and networks.
func mayJoin(p auth.Principal, a *dcos.App) error {
	if keeper := a.Keeper(); keeper != "" {
		if err := auth.Allow(p, auth.Permission{Path: auth.AppsPath, Action: auth.ActionWrite}.On(keeper)); err != nil {
			return fmt.Errorf("%s mounts a volume of %s: %w", a.ID, keeper, err)
		}
	}
	for _, name := range a.Overlay.Names() {
		if name == dcos.DefaultNetwork || a.Isolated && dcos.OwnNetwork(a.ID, name) {
			continue
		}
		if err := auth.Allow(p, auth.Permission{Path: auth.NetworksPath + "/" + name, Action: auth.ActionWrite}); err != nil {
			return fmt.Errorf("%s is on the network %s: %w", a.ID, name, err)
		}
	}
	return nil
}

// mayReadMetrics keeps users from reading the metrics through a service that they configure.
func mayReadMetrics(r *http.Request, c *state.PutService) error {
	denied := auth.Allow(PrincipalOf(r.Context()), auth.Permission{Path: "/metrics", Action: auth.ActionRead})
	if c.Add == nil || denied == nil {
		return nil
	}
	reads := c.Service.Values[dcos.MetricsPassword] != ""
	if def, err := service.Open(c.Add); err == nil { // the action of a group has no values yet
		reads = reads || def.NewValues()[dcos.MetricsPassword] != ""
	}
	if reads {
		return fmt.Errorf("%s reads the cluster's metrics: %w", c.Add.Service, denied)
	}
	return nil
}

// mayRank returns an error if the request's principal may not give a definition its priority.
func mayRank(r *http.Request, a *dcos.App) error {
	if a.Priority <= dcos.PriorityNormal {
		return nil
	}
	if err := auth.Allow(PrincipalOf(r.Context()), auth.Permission{Path: auth.PrioritiesPath + "/" + a.Priority.String(), Action: auth.ActionWrite}); err != nil {
		return fmt.Errorf("%s has the priority %s, with which it displaces other work: %w", a.ID, a.Priority, err)
	}
	return nil
}

func onlyScales(v state.View, a *dcos.App) bool {
	row, ok := v.App(a.ID)
	return ok && !row.Deleting && row.App.Isolated == a.Isolated && !slices.ContainsFunc(app.Changed(row.App, a), func(field string) bool {
		return field != "instances" && field != "scaling.instances" && field != "autoscale.suspended"
	})
}
