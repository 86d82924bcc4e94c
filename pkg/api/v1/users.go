package v1

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func userRow(u *dcos.User) client.User {
	return client.User{ID: u.ID, Grants: grantRows(u.Grants), CreatedAt: u.CreatedAt.String()}
}

func grantRows(gs []dcos.Grant) []client.Grant {
	out := []client.Grant{}
	for _, g := range gs {
		out = append(out, client.Grant(g))
	}
	return out
}

// me answers with the user who asks and its grants.
func (s *server) me(w http.ResponseWriter, r *http.Request) error {
	p := api.PrincipalOf(r.Context())
	api.WriteJSON(w, http.StatusOK, client.User{ID: p.ID, Grants: grantRows(p.Grants)})
	return nil
}

func (s *server) users(w http.ResponseWriter, r *http.Request) error {
	row := func(_ state.View, u *dcos.User) client.User { return userRow(u) }
	return page(s, w, r, state.View.Users, func(u *dcos.User) string { return u.ID }, row, map[string]api.Column[client.User]{
		"id": text(func(u client.User) string { return u.ID }),
	})
}

func (s *server) createUser(w http.ResponseWriter, r *http.Request) error {
	var in client.User
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	var grants []dcos.Grant
	for _, g := range in.Grants {
		grants = append(grants, dcos.Grant(g))
	}
	if err := auth.CheckGrants(grants); err != nil {
		return err
	}
	for _, g := range grants {
		if err := auth.CheckEffect(g); err != nil {
			return err
		}
	}
	if err := mayGrant(api.PrincipalOf(r.Context()), grants); err != nil {
		return err
	}
	u, err := auth.NewUser(in.ID, in.Password, grants, s.Random)
	if err != nil {
		return err
	}
	u.Generation = uint64(s.State.Time()) // keeps tokens of a removed user with this id invalid
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	if dry {
		if _, exists := s.State.Feed.View().User(in.ID); exists {
			return fmt.Errorf("user %s exists already: %w", in.ID, dcos.ErrConflict)
		}
		return dryRun(w, "create user "+u.ID)
	}
	if _, err := s.State.Propose(r, state.PutUser{User: u, Create: true}); err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusCreated, s.shownUser(&u))
	return nil
}

// shownUser returns the row of a user as it was stored.
func (s *server) shownUser(u *dcos.User) client.User {
	if stored, ok := s.State.Feed.View().User(u.ID); ok {
		u = stored
	}
	return userRow(u)
}

// mayGrant returns dcos.ErrDenied if the principal does not hold all the grants itself.
func mayGrant(p auth.Principal, grants []dcos.Grant) error {
	for _, g := range grants {
		for _, action := range g.Actions {
			asked := []string{action}
			if action == auth.ActionFull {
				asked = []string{auth.ActionRead, auth.ActionWrite, auth.ActionExec}
			}
			for _, a := range asked {
				if err := auth.Allow(p, auth.Permission{Path: g.Path, Action: a}); err != nil {
					return fmt.Errorf("you can only grant permissions that you have: %w", err)
				}
			}
		}
	}
	return nil
}

// managed returns the user that a request names. It returns dcos.ErrDenied if that user
// has permissions that the caller lacks.
func (s *server) managed(r *http.Request) (*dcos.User, error) {
	u, ok := s.State.Feed.View().User(r.PathValue("id"))
	if !ok {
		return nil, fmt.Errorf("user %.80q: %w", r.PathValue("id"), dcos.ErrNotFound)
	}
	return u, mayGrant(api.PrincipalOf(r.Context()), u.Grants)
}

func (s *server) removeUser(w http.ResponseWriter, r *http.Request) error {
	u, err := s.managed(r)
	if err != nil {
		return err
	}
	dry, err := api.DryRun(r)
	switch {
	case err != nil:
		return err
	case u.ID == api.PrincipalOf(r.Context()).ID:
		return fmt.Errorf("%w: you cannot delete yourself; another administrator can", dcos.ErrConflict)
	case dry:
		return dryRun(w, "delete user "+u.ID)
	}
	if _, err := s.State.Propose(r, state.RemoveUser{ID: u.ID}); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// setPassword gives another user a new password.
func (s *server) setPassword(w http.ResponseWriter, r *http.Request) error {
	var in client.Password
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	u, err := s.managed(r)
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
	if _, err := s.Gate.Login(r.Context(), users, id, in.Present, hostOf(r)); errors.Is(err, dcos.ErrUnauthenticated) {
		return fmt.Errorf("%w: the present password is wrong", dcos.ErrDenied) // the session itself is valid
	} else if err != nil {
		return err
	}
	return s.replacePassword(w, r, u, in.Password)
}

// replacePassword gives a user a new password, which invalidates the user's tokens.
func (s *server) replacePassword(w http.ResponseWriter, r *http.Request, u *dcos.User, password string) error {
	next, err := auth.NewUser(u.ID, password, u.Grants, s.Random)
	if err != nil {
		return err
	}
	next.Generation = u.Generation + 1
	dry, err := api.DryRun(r)
	if err != nil {
		return err
	}
	if dry {
		return dryRun(w, "change the password of user "+u.ID+" and end their sessions")
	}
	if _, err := s.State.Propose(r, state.PutUser{User: next}); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
