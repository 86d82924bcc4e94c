// Package access serves logins, users, teams, tokens and secrets.
package access

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	s.addTeams(rt)
	s.secretRoutes(rt)
	s.addAccess(rt)
	rt.Get("users", "/users", s.users, endpoint.Lists[client.User]("List the users"))
	rt.Post("users", "/users", s.createUser, endpoint.Creates[client.User, client.User]("Create a user"))
	rt.Delete("users/{id}", "/users", s.removeUser, endpoint.Does("Remove a user", nil))
	rt.Post("users/{id}/password", "/users", s.setPassword, endpoint.Does("Set a user's password and end their sessions", (*client.Password)(nil)))
	rt.Get("me", endpoint.AnyUser, s.me, endpoint.Shows[client.User]("Show who is logged in, with their grants"))
	rt.Post("me/password", endpoint.AnyUser, s.setOwnPassword, endpoint.Does("Change your own password and end your sessions", (*client.OwnPassword)(nil)))
	s.addLogin(rt)
	s.addSignOn(rt)
	s.addACS(rt)
}
