package access

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/state"
)

// addAccess adds the routes for grants, groups of users, tokens and single sign-on.
func (s *server) addAccess(rt *endpoint.Router) {
	rt.Patch("users/{id}", "/users", s.changeUser, endpoint.Does("Edit the grants or the key of a user", (*client.UserChange)(nil)))
	rt.Get("user-groups", "/users", s.userGroups, endpoint.Lists[client.UserGroup]("List the groups of users"))
	rt.Post("user-groups/{name}", "/users", s.changeUserGroup, endpoint.Does("Create a group of users", (*client.UserGroupChange)(nil)))
	rt.Patch("user-groups/{name}", "/users", s.changeUserGroup, endpoint.Does("Edit the grants and members of a group of users", (*client.UserGroupChange)(nil)))
	rt.Delete("user-groups/{name}", "/users", s.removeUserGroup, endpoint.Does("Remove a group of users", nil))
	rt.Get("can", endpoint.AnyUser, s.can, endpoint.Shows[client.Verdict]("Say whether a user has a grant, and why",
		endpoint.TextParam("path", "The path of the grant."), endpoint.TextParam("actions", "Its actions, separated by commas."),
		endpoint.TextParam("user", "A user other than the caller, which needs `/users=read`.")))
	rt.Get("access-tokens", endpoint.AnyUser, s.accessTokens, endpoint.Lists[client.AccessToken]("List your tokens for programs, or with a grant on /users everybody's"))
	rt.Post("access-tokens", endpoint.AnyUser, s.createAccessToken, endpoint.Creates[client.AccessTokenRequest, client.AccessToken]("Create a token for a program"))
	rt.Delete("access-tokens/{id}", endpoint.AnyUser, s.revokeAccessToken, endpoint.Does("Revoke a token for a program", nil))
	rt.Get("sso", "/users", s.signOnStatus, endpoint.Views[client.SignOnStatus]("Show the settings and the state of single sign-on"))
	rt.Put("sso", "/", s.putSignOn, endpoint.Does("Set the provider for single sign-on, which takes /=full", (*client.SignOn)(nil)))
	rt.Delete("sso", "/", s.removeSignOn, endpoint.Does("Turn single sign-on off, which takes /=full", nil))
}

func (s *server) userGroups(w http.ResponseWriter, r *http.Request) error {
	added, linked := map[string][]string{}, map[string][]string{}
	all := func(v state.View) iter.Seq[*dcos.UserGroup] {
		for u := range v.Users() {
			for _, name := range u.Groups {
				added[name] = append(added[name], u.ID)
			}
			for _, name := range cmp.Or(u.Person, &dcos.Person{}).Groups {
				linked[name] = append(linked[name], u.ID)
			}
		}
		return v.UserGroups()
	}
	row := func(_ state.View, g *dcos.UserGroup) client.UserGroup {
		return client.UserGroup{Name: g.Name, Grants: grantRows(g.Grants), Members: append([]string{}, added[g.Name]...), Linked: g.Linked, LinkedMembers: linked[g.Name], Team: g.Team}
	}
	return endpoint.Page(s.Server, w, r, all, func(g *dcos.UserGroup) string { return g.Name }, row, map[string]api.Column[client.UserGroup]{
		"name": endpoint.Text(func(g client.UserGroup) string { return g.Name }),
	})
}

// managedGroup returns a group whose grants the caller holds.
func managedGroup(r *http.Request, v state.View, name string) (*dcos.UserGroup, error) {
	g, ok := v.UserGroup(name)
	if !ok {
		return nil, fmt.Errorf("%w: group of users %.100q: `dcos user group list` shows them", dcos.ErrNotFound, name)
	}
	return g, auth.MayGrant(api.PrincipalOf(r.Context()), g.Grants)
}

func (s *server) changeUserGroup(w http.ResponseWriter, r *http.Request) (err error) {
	var in client.UserGroupChange
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	cmd := state.ChangeUserGroup{Name: r.PathValue("name"), Create: r.Method == http.MethodPost, Add: in.Add, Remove: in.Remove, Link: in.Link, Unlink: in.Unlink}
	v, g, verb := s.State.Feed.View(), &dcos.UserGroup{}, "create"
	if !cmd.Create {
		verb = "change"
		if g, err = managedGroup(r, v, cmd.Name); err != nil {
			return err
		}
	}
	if cmd.Grant, err = grantsToGive(r, in.Grant); err != nil {
		return err
	}
	if cmd.Revoke, err = grantsToTake(g.Grants, in.Revoke, "`dcos user group list` shows those of the group"); err != nil {
		return err
	}
	for _, name := range in.Unlink {
		if !slices.Contains(g.Linked, name) {
			return fmt.Errorf("%w: the group is not linked to %.100q: `dcos user group list` shows its links", dcos.ErrNotFound, name)
		}
	}
	for _, id := range in.Remove {
		u, ok := v.User(id)
		if !ok || !slices.Contains(u.Groups, g.Name) {
			return fmt.Errorf("%w: %.100q was not added to the group; members by a link are removed at the sign-on provider", dcos.ErrNotFound, id)
		}
		if u.Person != nil && slices.Contains(u.Person.Groups, g.Name) {
			api.Warn(w, id+" stays a member by a group at the sign-on provider")
		}
	}
	warnOfKept(w, "the group", dcos.EditGrants(g.Grants, nil, cmd.Revoke), cmd.Revoke)
	return s.Change(w, r, cmd, verb+" the group of users "+cmd.String())
}

func (s *server) removeUserGroup(w http.ResponseWriter, r *http.Request) error {
	v := s.State.Feed.View()
	g, err := managedGroup(r, v, r.PathValue("name"))
	if err != nil {
		return err
	}
	would := fmt.Sprintf("remove the group of users %s, and take %v from %s", g.Name, g.Grants, english.Many(len(v.UserGroupMembers()[g.Name]), "member"))
	return s.Change(w, r, state.RemoveUserGroup{Name: g.Name}, would)
}
