package scheduling

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/group"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addRightsizing(rt *endpoint.Router) {
	rt.Get("rightsize", "/apps", s.rightsizing, endpoint.Shows[client.Rightsizing]("Show what apps should reserve, by their use",
		endpoint.TextParam("id", "Only this app, or those of this group or service."), endpoint.TextParam("role", "Only the apps of this role and of the roles below it."))).By(api.LeaderOnly)
	rt.Put("rightsize/apps", "/apps", s.setAppsSizeMode, endpoint.Takes[client.SizeMode, client.Rightsizing]("Set whether the reservations of all apps follow use"))
	rt.Put("rightsize/apps/{id...}", "/apps", s.setAppsSizeMode, endpoint.Takes[client.SizeMode, client.Rightsizing]("Set whether the reservations of an app, a job or a group follow use"))
	rt.Put("rightsize/roles/{role...}", "/roles", s.setRoleSizeMode, endpoint.Takes[client.SizeMode, client.Rightsizing]("Set whether the reservations of a role's apps follow use"))
}

// sizeScope selects the apps at or below an id and, unless role is "", of a role or below it.
type sizeScope struct {
	id   dcos.AppID
	role dcos.RoleID
}

func sizeScopeOf(id, role string) (scope sizeScope, err error) {
	scope.id = state.RootGroup
	if strings.Trim(id, "/") != "" {
		scope.id, err = dcos.ParseAppID(id)
	}
	if err == nil && role != "" {
		scope.role, err = dcos.ParseRoleID(role)
	}
	return scope, err
}

// name is as in size.Advice.SetBy.
func (c sizeScope) name() string {
	if c.role != "" {
		return "role " + string(c.role)
	}
	return string(c.id)
}

func (c sizeScope) apps(v state.View) (rows []*state.AppRow) {
	for row := range v.Apps() {
		a := row.App
		if !row.Deleting && !a.IsCommand() && (state.Within(a.ID, c.id) || a.Owner() == c.id) && (c.role == "" || c.role.Covers(a.EffectiveRole())) {
			rows = append(rows, row)
		}
	}
	return rows
}

func (c sizeScope) empty(v state.View) bool { return len(c.apps(v))+len(c.jobs(v)) == 0 }

// settings returns those of groups and roles that lie in the scope or hold for one of its apps.
func (c sizeScope) settings(v state.View, rows []*state.AppRow) []client.SizeSetting {
	out, roles := []client.SizeSetting{}, map[dcos.RoleID]bool{}
	for g := range v.GroupRightsizes() {
		if state.Within(g.Group, c.id) || state.Within(c.id, g.Group) {
			out = append(out, client.SizeSetting{ID: string(g.Group), Mode: string(g.Rightsize)})
		}
	}
	for _, row := range rows {
		for role := row.App.EffectiveRole(); role != ""; role = role.Parent() {
			roles[role] = true
		}
	}
	for r := range v.Roles() {
		if r.Rightsize != dcos.RightsizeUnset && (roles[r.ID] || c.id == state.RootGroup && v.Sees(c.id) && (c.role == "" || c.role.Covers(r.ID))) {
			out = append(out, client.SizeSetting{Role: string(r.ID), Mode: string(r.Rightsize)})
		}
	}
	return out
}

// check returns an error if the scope names nothing that exists or has a setting.
func (c sizeScope) check(v state.View) error {
	if _, exists := v.Role(c.role); c.role != "" && c.role != dcos.DefaultRole && !exists && (sizeScope{state.RootGroup, c.role}).empty(v) {
		return fmt.Errorf("%w: role %s: `dcos role list` shows those that exist", dcos.ErrNotFound, c.role)
	}
	if c.id == state.RootGroup || group.Exists(v, c.id) || !(sizeScope{id: c.id}).empty(v) {
		return nil
	}
	for g := range v.GroupRightsizes() {
		if g.Group == c.id {
			return nil
		}
	}
	return fmt.Errorf("%w: no app, pod or group is called %s, nor a job: `dcos rightsize` lists them all", dcos.ErrNotFound, c.id)
}

func (s *server) rightsizing(w http.ResponseWriter, r *http.Request) error {
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: advice has no history", dcos.ErrInvalid)
	}
	scope, err := sizeScopeOf(r.URL.Query().Get("id"), r.URL.Query().Get("role"))
	if err != nil {
		return err
	}
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	if err := scope.check(v); err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, s.adviceFor(v, scope))
	return nil
}

func (s *server) adviceFor(v state.View, scope sizeScope) client.Rightsizing {
	rows := scope.apps(v)
	out := client.Rightsizing{Apps: make([]client.SizeAdvice, len(rows)), Jobs: jobAdvice(v, scope), Settings: scope.settings(v, rows)}
	for i, row := range rows {
		a := s.Sizes.Advise(v, row)
		out.Apps[i] = client.SizeAdvice{
			App: string(row.App.ID), Role: string(row.App.EffectiveRole()), Instances: int(row.App.Instances),
			Asked: clientSize(a.Asked), Reserved: clientSize(a.Allocated), Advised: clientSize(a.Advised), Settled: clientSize(a.Settled),
			HistorySeconds: int64(a.History.Seconds()), Young: a.Young(), Mode: string(a.Mode), SetBy: a.SetBy, Fixed: a.Fixed,
			Warnings: a.Warnings(), Words: a.Words(row.App.ID),
		}
		if a.History > 0 {
			out.Apps[i].Used = new(clientSize(a.Used))
		}
	}
	return out
}

func clientSize(s dcos.Size) client.Size {
	return client.Size{CPUs: s.CPUs.Float(), Mem: s.Mem.Float()}
}

// WhySize explains the reservation of an app that has a setting, and warns any app that asks
// for too little.
func WhySize(s *endpoint.Server, v state.View, id dcos.AppID) []string {
	row, ok := v.App(id)
	if !ok {
		return nil
	}
	a := s.Sizes.Advise(v, row)
	if a.SetBy == "" {
		return a.Warnings()
	}
	return append(a.Words(id), a.Warnings()...)
}

// SizeMetrics adds the advice for an app.
func SizeMetrics(s *endpoint.Server, x *endpoint.Exposition, v state.View, row *state.AppRow, who string) {
	a := s.Sizes.Advise(v, row)
	if a.History == 0 {
		return
	}
	x.Add("dcos_app_advised_cpus", "CPU cores that one instance of the app should reserve.", a.Advised.CPUs.Float(), who)
	x.Add("dcos_app_advised_memory_bytes", "Memory that one instance of the app should reserve.", present.UseTotal(a.Advised.Set()).Mem, who)
	x.Flag("dcos_app_rightsized", "Whether the app's reservations follow its use.", a.Mode != dcos.RightsizeOff, who)
}
