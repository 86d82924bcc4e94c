package access

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/access/signon"
	"github.com/dcos-go/dcos/pkg/state"
)

func userRow(u *dcos.User) client.User {
	out := client.User{ID: u.ID, Grants: grantRows(u.Grants), CreatedAt: u.CreatedAt.String(), Kind: kindOfUser(u), Groups: u.AllGroups(), Description: u.Description}
	if u.Person != nil {
		out.ProviderGroups = u.Person.Claimed
	}
	return out
}

func kindOfUser(u *dcos.User) string {
	switch {
	case u.SignsOn():
		return client.UserSignOn
	case u.PasswordHash == "":
		return client.UserService
	}
	return ""
}

func grantRows(gs []dcos.Grant) []client.Grant {
	out := []client.Grant{}
	for _, g := range gs {
		out = append(out, client.Grant(g))
	}
	return out
}

// me answers with the user who asks, and the grants that count for this request.
func (s *server) me(w http.ResponseWriter, r *http.Request) error {
	p, v := api.PrincipalOf(r.Context()), s.State.Feed.View()
	out := client.User{ID: p.ID, Grants: grantRows(p.Grants)}
	if k, ok := v.AccessToken(p.Token); ok {
		out.Token = k.Name
	} else if u, ok := v.User(p.ID); ok {
		row := userRow(u)
		out.Kind, out.Groups, out.ProviderGroups = row.Kind, row.Groups, row.ProviderGroups
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *server) users(w http.ResponseWriter, r *http.Request) error {
	row := func(_ state.View, u *dcos.User) client.User { return userRow(u) }
	return endpoint.Page(s.Server, w, r, state.View.Users, func(u *dcos.User) string { return u.ID }, row, map[string]api.Column[client.User]{
		"id": endpoint.Text(func(u client.User) string { return u.ID }),
	})
}

func (s *server) createUser(w http.ResponseWriter, r *http.Request) error {
	var in client.User
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.addUser(w, r, in)
}

func (s *server) addUser(w http.ResponseWriter, r *http.Request, in client.User) error {
	grants, err := grantsToGive(r, in.Grants)
	if err != nil {
		return err
	}
	for _, name := range in.Groups {
		if _, err := managedGroup(r, s.State.Feed.View(), name); err != nil {
			return err
		}
	}
	u, err := s.userWithLogin(in)
	if err != nil {
		return err
	}
	u.Grants, u.Groups, u.Description = grants, in.Groups, in.Description
	u.Generation = uint64(s.State.Time()) // keeps tokens of a removed user with this id invalid
	return s.Create(w, r, state.PutUser{User: u, Create: true}, func() any { return s.shownUser(&u) }, "create user "+u.ID)
}

// userWithLogin returns a new user with an id and a way to log in.
func (s *server) userWithLogin(in client.User) (u dcos.User, err error) {
	u.ID = in.ID
	name, invited := strings.CutPrefix(in.ID, dcos.SignOnPrefix)
	switch {
	case in.Token != "" || len(in.ProviderGroups) > 0:
		return u, fmt.Errorf("%w: token and providerGroups cannot be set", dcos.ErrInvalid)
	case invited:
		settings, on := s.State.Feed.View().SignOn()
		if !on || in.Password+in.PublicKey != "" || in.Kind != "" && in.Kind != client.UserSignOn {
			return u, fmt.Errorf("%w: an id with %s invites somebody to sign on: that takes `dcos auth sso set` first, and neither password nor key", dcos.ErrInvalid, dcos.SignOnPrefix)
		}
		name, err = url.PathUnescape(name)
		id, ok := signon.UserID(settings.NameClaim, name)
		if err != nil || !ok {
			return u, fmt.Errorf("%w: user id %.40q: expected the person's %s after %s", dcos.ErrInvalid, in.ID, settings.NameClaim, dcos.SignOnPrefix)
		}
		return dcos.User{ID: id}, nil
	case in.Kind != "" && in.Kind != client.UserService:
		return u, fmt.Errorf("%w: kind %.40q, expected %s or none", dcos.ErrInvalid, in.Kind, client.UserService)
	case in.Kind == "" && in.PublicKey == "":
		return auth.NewUser(in.ID, in.Password, nil, s.Random)
	case in.Password != "":
		return u, fmt.Errorf("%w: a service account has no password", dcos.ErrInvalid)
	case in.PublicKey != "":
		if u.PublicKey, err = auth.ParseAccountKey(in.PublicKey); err != nil {
			return u, err
		}
	}
	return u, auth.CheckUserID(name)
}

// shownUser returns the row of a user as it was stored.
func (s *server) shownUser(u *dcos.User) client.User {
	if stored, ok := s.State.Feed.View().User(u.ID); ok {
		u = stored
	}
	return userRow(u)
}

// managedUser returns a user, or dcos.ErrDenied if that user has permissions that the caller lacks.
func (s *server) managedUser(r *http.Request, id string) (*dcos.User, error) {
	v := s.State.Feed.View()
	u, ok := v.User(id)
	if !ok {
		return nil, fmt.Errorf("user %.80q: %w", id, dcos.ErrNotFound)
	}
	return u, auth.MayGrant(api.PrincipalOf(r.Context()), auth.UserPrincipal(v, u).Grants)
}

func (s *server) removeUser(w http.ResponseWriter, r *http.Request) error {
	u, err := s.managedUser(r, r.PathValue("id"))
	switch {
	case err != nil:
		return err
	case u.ID == api.PrincipalOf(r.Context()).ID:
		return fmt.Errorf("%w: you cannot delete yourself; another administrator can", dcos.ErrConflict)
	case u.Person != nil && len(u.Person.Groups) > 0:
		api.Warn(w, u.ID+" can sign on again while in a linked group at the provider")
	}
	would := "delete user " + u.ID
	if n := len(s.State.Feed.View().AccessTokensOf(u.ID)); n > 0 {
		would += " and revoke " + english.Many(n, "token")
	}
	return s.Change(w, r, state.RemoveUser{ID: u.ID}, would)
}

func (s *server) changeUser(w http.ResponseWriter, r *http.Request) error {
	var in client.UserChange
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.editUser(w, r, in, "")
}

// editUser changes the user that a request names, and the password unless that is "".
func (s *server) editUser(w http.ResponseWriter, r *http.Request, in client.UserChange, password string) error {
	u, err := s.managedUser(r, r.PathValue("id"))
	if err != nil {
		return err
	}
	cmd := state.ChangeUser{ID: u.ID, Description: in.Description}
	if cmd.Grant, err = grantsToGive(r, in.Grant); err != nil {
		return err
	}
	if cmd.Revoke, err = grantsToTake(u.Grants, in.Revoke, "`dcos auth can GRANT --user "+u.ID+"` says where a permission comes from"); err != nil {
		return err
	}
	if password != "" {
		if cmd.PasswordHash, err = s.hashFor(u, password); err != nil {
			return err
		}
	}
	if in.PublicKey != "" {
		if kindOfUser(u) != client.UserService {
			return fmt.Errorf("%w: %s is not a service account, and cannot have a key", dcos.ErrConflict, u.ID)
		}
		if cmd.PublicKey, err = auth.ParseAccountKey(in.PublicKey); err != nil {
			return err
		}
	}
	left := *u
	left.Grants = dcos.EditGrants(u.Grants, nil, cmd.Revoke)
	warnOfKept(w, u.ID, auth.UserPrincipal(s.State.Feed.View(), &left).Grants, cmd.Revoke)
	return s.Change(w, r, cmd, "change user "+cmd.String())
}

// setPassword gives another user a new password.
func (s *server) setPassword(w http.ResponseWriter, r *http.Request) error {
	var in client.Password
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	u, err := s.managedUser(r, r.PathValue("id"))
	if err != nil {
		return err
	}
	return s.replacePassword(w, r, u, in.Password)
}

// setOwnPassword lets users without any permission change their password. It asks for
// the present one, so that nobody can take over an account at an open page.
func (s *server) setOwnPassword(w http.ResponseWriter, r *http.Request) error {
	var in client.OwnPassword
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	users, id := s.State.Feed.View(), api.PrincipalOf(r.Context()).ID
	u, ok := users.User(id)
	if !ok {
		return fmt.Errorf("user %.80q: %w", id, dcos.ErrNotFound)
	}
	if kindOfUser(u) != "" || api.PrincipalOf(r.Context()).Token != "" {
		return fmt.Errorf("%w: only somebody who has logged in with a password can change it", dcos.ErrDenied)
	}
	if _, err := s.Gate.Login(r.Context(), users, id, in.Present, hostOf(r)); errors.Is(err, dcos.ErrUnauthenticated) {
		return fmt.Errorf("%w: the current password is wrong", dcos.ErrDenied) // the session itself is valid
	} else if err != nil {
		return err
	}
	return s.replacePassword(w, r, u, in.Password)
}

// hashFor returns the hash of a user's next password.
func (s *server) hashFor(u *dcos.User, password string) (string, error) {
	if kindOfUser(u) != "" {
		return "", fmt.Errorf("%w: %s is a service account or signs on at the provider, and can have no password", dcos.ErrConflict, u.ID)
	}
	next, err := auth.NewUser(u.ID, password, nil, s.Random)
	return next.PasswordHash, err
}

// replacePassword gives a user a new password, which ends the user's logins.
func (s *server) replacePassword(w http.ResponseWriter, r *http.Request, u *dcos.User, password string) error {
	hash, err := s.hashFor(u, password)
	if err != nil {
		return err
	}
	v := s.State.Feed.View()
	var cmd state.Command = state.ChangeUser{ID: u.ID, PasswordHash: hash}
	if v.CheckLevel(cmd) != nil { // then there are no edits that a whole row could undo
		cmd = state.PutUser{User: dcos.User{ID: u.ID, PasswordHash: hash, Grants: u.Grants, Generation: u.Generation + 1}}
	}
	if n := len(v.AccessTokensOf(u.ID)); n > 0 {
		api.Warn(w, fmt.Sprintf("%s keeps %s for programs: see `dcos auth token list --user %[1]s`", u.ID, english.Many(n, "token")))
	}
	return s.Change(w, r, cmd, "change the password of user "+u.ID+" and end their sessions")
}
