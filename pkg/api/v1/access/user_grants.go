package access

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func wellFormedGrants(in []client.Grant) (out []dcos.Grant, err error) {
	for _, g := range in {
		out = append(out, dcos.Grant(g))
	}
	return out, auth.CheckGrants(out)
}

// usefulGrants returns grants of which each allows something.
func usefulGrants(in []client.Grant) ([]dcos.Grant, error) {
	out, err := wellFormedGrants(in)
	for i := 0; i < len(out) && err == nil; i++ {
		err = auth.CheckEffect(out[i])
	}
	return out, err
}

// grantsToGive returns useful grants that the caller may hand out.
func grantsToGive(r *http.Request, in []client.Grant) ([]dcos.Grant, error) {
	out, err := usefulGrants(in)
	if err != nil {
		return nil, err
	}
	return out, auth.MayGrant(api.PrincipalOf(r.Context()), out)
}

// grantsToTake refuses to revoke what is not there, which would only seem to have worked.
func grantsToTake(have []dcos.Grant, in []client.Grant, advice string) ([]dcos.Grant, error) {
	out, err := wellFormedGrants(in)
	if err != nil {
		return nil, err
	}
	for _, g := range out {
		if !slices.ContainsFunc(have, func(own dcos.Grant) bool { return own.Path == g.Path && own.Allowed()&g.Allowed() != 0 }) {
			return nil, fmt.Errorf("%w: there is no grant %s on this very path to revoke: %s", dcos.ErrNotFound, g, advice)
		}
	}
	return out, nil
}

// warnOfKept warns of what was revoked but is still allowed.
func warnOfKept(w http.ResponseWriter, who string, left, revoked []dcos.Grant) {
	for _, g := range revoked {
		if kept := g.Allowed() & auth.AllowedOn(g.Path, left...); kept != 0 {
			api.Warn(w, fmt.Sprintf("%s keeps %s by another grant: `dcos auth can` says which", who, kept.On(g.Path)))
		}
	}
}

// can explains whether a user has a grant.
func (s *server) can(w http.ResponseWriter, r *http.Request) error {
	q, who, v := r.URL.Query(), api.PrincipalOf(r.Context()), s.newestUsers(r.Context())
	asked, err := usefulGrants([]client.Grant{{Path: q.Get("path"), Actions: strings.Split(q.Get("actions"), ",")}})
	if err != nil {
		return err
	}
	noUsers := auth.Allow(who, endpoint.Need("/users", auth.ActionRead))
	if other := q.Get("user"); other != "" && other != who.ID {
		if noUsers != nil {
			return noUsers
		}
		who = auth.Principal{ID: other}
	}
	u, ok := v.User(who.ID)
	if !ok {
		return fmt.Errorf("user %.100q: %w", who.ID, dcos.ErrNotFound)
	}
	if who.Token == "" {
		who = auth.UserPrincipal(v, u)
	}
	out := client.Verdict{User: u.ID, Reasons: grantReasons(v, u, who, asked[0])}
	missing, lacks := who.Lacks(asked)
	switch {
	case !lacks:
		out.Allowed = true
	case who.Token != "" && auth.UserPrincipal(v, u).Holds(asked):
		out.Commands = []string{fmt.Sprintf("dcos auth token create NAME --user %s --scope %s", u.ID, asked[0])}
	default:
		out.Commands = []string{fmt.Sprintf("dcos user grant %s %s", u.ID, missing)}
		for g := range v.UserGroups() {
			if noUsers == nil && len(out.Commands) < 4 && auth.AllowedOn("/", g.Grants...) == 0 && missing.Allowed()&^auth.AllowedOn(missing.Path, g.Grants...) == 0 {
				out.Commands = append(out.Commands, fmt.Sprintf("dcos user group add %s %s", g.Name, u.ID))
			}
		}
	}
	if auth.CheckSession(v, u, s.State.Time().Std()) != nil {
		out.Reasons = append(out.Reasons, u.ID+" must sign on first, and may have other groups at the provider by then")
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// grantReasons names the grants that allow each action. who stands for u.
func grantReasons(v state.View, u *dcos.User, who auth.Principal, asked dcos.Grant) (out []string) {
	allowed := asked.Allowed() & auth.AllowedOn(asked.Path, who.Grants...)
	tell := func(grants []dcos.Grant, from string) {
		for _, g := range grants {
			if set := allowed & auth.AllowedOn(asked.Path, g); set != 0 {
				out = append(out, fmt.Sprintf("%s is allowed by the grant %s of %s", set.On(asked.Path), g, from))
			}
		}
	}
	tell(u.Grants, "the user "+u.ID)
	for _, name := range u.AllGroups() {
		if g, ok := v.UserGroup(name); ok && slices.Contains(u.Groups, name) {
			tell(g.Grants, "the group "+name)
		} else if ok {
			links := slices.DeleteFunc(slices.Clone(g.Linked), func(link string) bool { return !slices.Contains(u.Person.Claimed, link) })
			tell(g.Grants, "the group "+name+", which is linked to the provider's "+strings.Join(links, ", "))
		}
	}
	missing := asked.Allowed() &^ allowed
	if k, ok := v.AccessToken(who.Token); ok {
		if outside := missing &^ auth.AllowedOn(asked.Path, k.Scope...); outside != 0 {
			out = append(out, fmt.Sprintf("%s is outside the scope of the token %s", outside.On(asked.Path), k.Name))
			missing &^= outside
		}
	}
	if missing != 0 {
		out = append(out, fmt.Sprintf("%s is in no grant of %s or of their groups", missing.On(asked.Path), u.ID))
		if dcos.AppID(asked.Path).Within(auth.SecretValuesPath) {
			out = append(out, "no grant on / includes the values of secrets")
		}
	}
	return out
}
