package access

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/api/v1/scheduling"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addTeams(rt *endpoint.Router) {
	const all, one = "teams", "teams/{team}"
	rt.Get(all, auth.RolesPath, s.teams, endpoint.Lists[client.Team]("List the teams")).Below()
	rt.Get(one, auth.RolesPath, s.team, endpoint.Views[client.Team]("Show a team")).Below()
	rt.Post(all, "/users", s.createTeam, endpoint.Does("Create a team with its group, role, quota, network and grants", (*client.TeamSettings)(nil)))
	rt.Patch(one, "/users", s.updateTeam, endpoint.Does("Change the quota, members or grants of a team", (*client.TeamChange)(nil)))
	rt.Delete(one, "/users", s.removeTeam, endpoint.Does("Remove a team, and keep its apps and data", nil))
}

func (s *server) teams(w http.ResponseWriter, r *http.Request) error {
	who := api.PrincipalOf(r.Context())
	var members map[string][]string
	all := func(v state.View) iter.Seq[*dcos.Team] {
		members = v.UserGroupMembers()
		scope := auth.ScopeOf(who, endpoint.Need(auth.RolesPath, auth.ActionRead))
		return slices.Values(slices.DeleteFunc(slices.Collect(v.Teams()), func(t *dcos.Team) bool { return !scope.Has(t.Group()) }))
	}
	row := func(v state.View, t *dcos.Team) client.Team { return teamRow(v, who, t, members[t.Name]) }
	return endpoint.Page(s.Server, w, r, all, func(t *dcos.Team) string { return t.Name }, row, map[string]api.Column[client.Team]{
		"name": endpoint.Text(func(t client.Team) string { return t.Name }),
	})
}

func (s *server) team(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	who := api.PrincipalOf(r.Context())
	t, ok := v.Team(r.PathValue("team"))
	if !ok || auth.Allow(who, endpoint.Need(auth.RolesPath, auth.ActionRead).On(t.Group())) != nil {
		return errNoTeam(r)
	}
	api.WriteJSON(w, http.StatusOK, teamRow(v, who, t, v.UserGroupMembers()[t.Name]))
	return nil
}

func errNoTeam(r *http.Request) error {
	return fmt.Errorf("%w: team %.80q: `dcos team list` shows those that exist", dcos.ErrNotFound, r.PathValue("team"))
}

func teamRow(v state.View, who auth.Principal, t *dcos.Team, members []string) client.Team {
	used, reserved := v.Consumed(dcos.RoleID(t.Name))
	out := client.Team{
		Name: t.Name, Limit: scheduling.LimitOf(teamQuota(v, t.Name).Limit), Consumed: present.Resources(used.Plus(reserved)),
		Members: []string{}, Grants: []client.Grant{}, CreatedAt: t.CreatedAt.String(),
	}
	if slices.Contains(members, who.ID) || auth.Allow(who, endpoint.Need("/users", auth.ActionRead)) == nil {
		out.Members, out.Grants = append(out.Members, members...), grantRows(v.TeamUsers(t).Grants)
	}
	if auth.Allow(who, endpoint.Need(auth.AppsPath, auth.ActionRead).On(t.Group())) == nil {
		out.Outside = notIsolated(v, t.Group())
	}
	return out
}

func teamQuota(v state.View, name string) dcos.Quota {
	if role, ok := v.Role(dcos.RoleID(name)); ok {
		return role.Quota
	}
	return dcos.Quota{}
}

// notIsolated returns what lies in a group and reaches the machines.
func notIsolated(v state.View, group dcos.AppID) (ids []string) {
	v = v.Within(dcos.NewScope(group))
	for row := range v.Apps() {
		if a := row.App; !a.Isolated && !row.Deleting {
			ids = append(ids, string(cmp.Or(a.Owner(), a.ID)))
		}
	}
	for j := range v.Jobs() {
		if !j.Work.Task.Isolated {
			ids = append(ids, string(j.ID.Path()))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// withLimit returns a team's quota with another limit, if the request's principal may set it.
func withLimit(r *http.Request, q dcos.Quota, limit client.Limit) (dcos.Quota, error) {
	asked, _, err := scheduling.QuotaOf(client.RoleSettings{Limit: limit})
	q.Limit = asked.Limit
	return q, cmp.Or(auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need(auth.RolesPath, auth.ActionWrite)), err)
}

func (s *server) createTeam(w http.ResponseWriter, r *http.Request) error {
	var in client.TeamSettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	v, group := s.State.Feed.View(), dcos.AppID("/"+in.Name)
	old := teamQuota(v, in.Name)
	was, l := scheduling.LimitOf(old.Limit), in.Limit
	quota, badLimit := withLimit(r, old, client.Limit{CPUs: cmp.Or(l.CPUs, was.CPUs), Mem: cmp.Or(l.Mem, was.Mem), Disk: cmp.Or(l.Disk, was.Disk), GPUs: cmp.Or(l.GPUs, was.GPUs)})
	more, badGrant := usefulGrants(in.Grants)
	users := state.ChangeUserGroup{Name: in.Name, Grant: append(auth.TeamGrants(in.Name), more...), Add: in.Members}
	if err := cmp.Or(dcos.CheckTeamName(in.Name), badLimit, badGrant, auth.MayGrant(api.PrincipalOf(r.Context()), users.Grant)); err != nil {
		return err
	}
	if ids := notIsolated(v, group); len(ids) > 0 {
		api.Warn(w, fmt.Sprintf("what is already in %s is not isolated until it is moved to the team's network: %.300s", group, strings.Join(ids, ", ")))
	}
	for row := range v.Apps() {
		if !row.App.ID.Within(group) && slices.Contains(row.App.Overlay.Names(), in.Name) {
			api.Warn(w, fmt.Sprintf("apps outside %s are on the network %s, where the team reaches them: see `dcos network list`", group, in.Name))
			break
		}
	}
	would := fmt.Sprintf("create team %s with the group %s, its role and network, %s and %s", in.Name, group, scheduling.LimitWords(quota), english.Count(len(in.Members), "member"))
	return s.Change(w, r, state.CreateTeam{Users: users, Quota: quota, Force: in.Force}, would)
}

// managedTeam returns the team that a request names, if the caller holds all of its grants.
func (s *server) managedTeam(r *http.Request) (v state.View, t *dcos.Team, err error) {
	v, err = s.State.Checked(r, func(v state.View) error {
		if t, _ = v.Team(r.PathValue("team")); t == nil {
			return errNoTeam(r)
		}
		return auth.MayGrant(api.PrincipalOf(r.Context()), v.TeamUsers(t).Grants)
	})
	return v, t, err
}

func (s *server) updateTeam(w http.ResponseWriter, r *http.Request) error {
	var in client.TeamChange
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	v, t, err := s.managedTeam(r)
	if err != nil {
		return err
	}
	have := v.TeamUsers(t).Grants
	grant, badGrant := grantsToGive(r, in.Grant)
	revoke, badRevoke := grantsToTake(have, in.Revoke, "`dcos team show "+t.Name+"` lists those of the team")
	if err := cmp.Or(badGrant, badRevoke); err != nil {
		return err
	}
	var cmds []state.Command
	var would []string
	if len(grant)+len(revoke)+len(in.Add)+len(in.Remove) > 0 {
		users := state.ChangeUserGroup{Name: t.Name, Grant: grant, Revoke: revoke, Add: in.Add, Remove: in.Remove}
		cmds, would = append(cmds, users), append(would, "change team "+users.String())
	}
	if in.Limit != nil {
		quota, err := withLimit(r, teamQuota(v, t.Name), *in.Limit)
		if err != nil {
			return err
		}
		cmds = append(cmds, state.PutQuota{Role: dcos.RoleID(t.Name), Quota: quota, Force: in.Force})
		would = append(would, fmt.Sprintf("give team %s %s", t.Name, scheduling.LimitWords(quota)))
	}
	if len(cmds) == 0 {
		return fmt.Errorf("%w: team %s: nothing to change: give a limit, members or grants", dcos.ErrInvalid, t.Name)
	}
	for _, c := range cmds {
		if err := s.State.Try(r, c); err != nil { // alone, its error is in the user's words
			return err
		}
	}
	if len(revoke) > 0 {
		warnOfKept(w, "the team", dcos.EditGrants(have, nil, revoke), revoke)
		api.Warn(w, "what the team has defined with a revoked grant keeps running as it is")
	}
	return s.Change(w, r, state.All{Commands: cmds}, strings.Join(would, "; "))
}

func (s *server) removeTeam(w http.ResponseWriter, r *http.Request) error {
	v, t, err := s.managedTeam(r)
	if err != nil {
		return err
	}
	would := fmt.Sprintf("remove team %s and take its grants from %s; everything in %s stays, and so does its quota", t.Name, english.Count(len(v.UserGroupMembers()[t.Name]), "member"), t.Group())
	return s.Change(w, r, state.RemoveTeam{Name: t.Name}, would)
}
