package v1

import (
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZaccess(rt *Router) {
	s.addTeams(rt)
	s.secretRoutes(rt)
	s.addAccess(rt)
	rt.Get("users", "/users", s.users, lists[client.User]("List the users"))
	rt.Post("users", "/users", s.createUser, creates[client.User, client.User]("Create a user"))
	rt.Delete("users/{id}", "/users", s.removeUser, does("Remove a user", nil))
	rt.Post("users/{id}/password", "/users", s.setPassword, does("Set a user's password and end their sessions", (*client.Password)(nil)))
	rt.Get("me", anyUser, s.me, shows[client.User]("Show who is logged in, with their grants"))
	rt.Post("me/password", anyUser, s.setOwnPassword, does("Change your own password and end your sessions", (*client.OwnPassword)(nil)))
	s.addLogin(rt)
	s.addSignOn(rt)
	s.addACS(rt)
}
