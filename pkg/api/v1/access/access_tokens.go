package access

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	accessTokenLife    = 90 * 24 * time.Hour
	maxAccessTokenLife = 3650 * 24 * time.Hour
)

func (s *server) accessTokenRow(v state.View, k *dcos.AccessToken) client.AccessToken {
	out := client.AccessToken{ID: k.ID, Name: k.Name, User: k.User, Scope: grantRows(k.Scope), State: "valid", CreatedAt: k.CreatedAt.String(), CreatedBy: k.CreatedBy}
	if k.Expires != 0 {
		out.ExpiresAt = k.Expires.String()
	}
	if u, ok := v.User(k.User); k.Expired(s.State.Time()) {
		out.State = "expired"
	} else if ok && auth.CheckSession(v, u, s.State.Time().Std()) != nil {
		out.State = "suspended"
	}
	return out
}

// ownsToken reports whether a token is the principal's. A token owns only itself.
func ownsToken(who auth.Principal, k *dcos.AccessToken) bool {
	return k.User == who.ID && (who.Token == "" || who.Token == k.ID)
}

func (s *server) accessTokens(w http.ResponseWriter, r *http.Request) error {
	who := api.PrincipalOf(r.Context())
	seen := state.View.AccessTokens
	if auth.Allow(who, endpoint.Need("/users", auth.ActionRead)) != nil {
		seen = func(v state.View) iter.Seq[*dcos.AccessToken] {
			return slices.Values(slices.DeleteFunc(v.AccessTokensOf(who.ID), func(k *dcos.AccessToken) bool { return !ownsToken(who, k) }))
		}
	}
	return endpoint.Page(s.Server, w, r, seen, func(k *dcos.AccessToken) string { return k.ID }, s.accessTokenRow, map[string]api.Column[client.AccessToken]{
		"name":  endpoint.Text(func(k client.AccessToken) string { return k.Name }),
		"user":  endpoint.Text(func(k client.AccessToken) string { return k.User }),
		"state": endpoint.Text(func(k client.AccessToken) string { return k.State }),
	})
}

// tokenUser returns the user for whom the caller may create a token.
func (s *server) tokenUser(r *http.Request, id string) (*dcos.User, error) {
	who := api.PrincipalOf(r.Context())
	if who.Token != "" {
		return nil, fmt.Errorf("%w: a token cannot create tokens, which would outlast it: run `dcos auth login` first", dcos.ErrDenied)
	}
	if id = cmp.Or(id, who.ID); id != who.ID {
		if err := auth.Allow(who, endpoint.Need("/users", auth.ActionWrite)); err != nil {
			return nil, err
		}
	}
	u, err := s.managedUser(r, id)
	if err == nil && u.SignsOn() && id != who.ID {
		return nil, fmt.Errorf("%w: only %s can create tokens in that name; `dcos user create NAME --service` makes a user for a program", dcos.ErrDenied, id)
	}
	return u, err
}

func tokenScope(in client.AccessTokenRequest, user auth.Principal) ([]dcos.Grant, error) {
	if in.All == (len(in.Scope) > 0) {
		return nil, fmt.Errorf("%w: a token needs either a scope such as /metrics=read, or all", dcos.ErrInvalid)
	}
	if in.All {
		scope := dcos.EditGrants(user.Grants, nil, nil)
		if len(scope) == 0 {
			return nil, fmt.Errorf("%w: %s has no grants, so the token would allow nothing: `dcos user grant` gives some", dcos.ErrInvalid, user.ID)
		}
		return scope, auth.CheckGrants(scope)
	}
	scope, err := usefulGrants(in.Scope)
	if err != nil {
		return nil, err
	}
	if g, lacks := user.Lacks(scope); lacks {
		return nil, fmt.Errorf("%w: a token cannot do more than its user, and %s lacks %s", dcos.ErrDenied, user.ID, g)
	}
	return dcos.EditGrants(scope, nil, nil), nil
}

func (s *server) createAccessToken(w http.ResponseWriter, r *http.Request) error {
	var in client.AccessTokenRequest
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	v := s.State.Feed.View()
	u, err := s.tokenUser(r, in.User)
	if err != nil {
		return err
	}
	token, k, err := auth.NewAccessToken(s.Random)
	if err != nil {
		return err
	}
	k.Name, k.User, k.CreatedAt, k.CreatedBy = in.Name, u.ID, s.State.Time(), api.PrincipalOf(r.Context()).ID
	if k.Scope, err = tokenScope(in, auth.UserPrincipal(v, u)); err != nil {
		return err
	}
	switch life := in.LifetimeSeconds; {
	case life != 0 && (in.Forever || life < 1 || life > maxAccessTokenLife.Seconds()):
		return fmt.Errorf("%w: lifetime: expected either one second to ten years, or forever", dcos.ErrInvalid)
	case !in.Forever:
		k.Expires = k.CreatedAt.Add(cmp.Or(time.Duration(life*float64(time.Second)), accessTokenLife))
	}
	if u.SignsOn() {
		api.Warn(w, "this token works only while the provider keeps your session; that of a service account does not depend on it")
	}
	out := s.accessTokenRow(v, &k)
	out.Token = token
	w.Header().Set("Cache-Control", "no-store")
	would := fmt.Sprintf("create the token %s of %s with the scope %v; expires: %s", k.Name, k.User, k.Scope, cmp.Or(out.ExpiresAt, "never"))
	return s.Create(w, r, state.CreateAccessToken{Token: k}, func() any { return out }, would)
}

func (s *server) revokeAccessToken(w http.ResponseWriter, r *http.Request) error {
	who := api.PrincipalOf(r.Context())
	k, ok := s.State.Feed.View().AccessToken(r.PathValue("id"))
	if !ok || !ownsToken(who, k) && auth.Allow(who, endpoint.Need("/users", auth.ActionWrite)) != nil {
		return fmt.Errorf("%w: no token that you may revoke has this id: `dcos auth token list` shows them", dcos.ErrNotFound)
	}
	if !ownsToken(who, k) {
		if _, err := s.managedUser(r, k.User); err != nil {
			return err
		}
	}
	return s.Change(w, r, state.RevokeAccessToken{ID: k.ID, User: k.User, Name: k.Name}, "revoke the token "+k.Name+" of "+k.User)
}
