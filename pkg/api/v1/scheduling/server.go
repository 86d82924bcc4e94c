// Package scheduling serves roles, autoscaling, right-sizing, rebalancing and what-if questions.
package scheduling

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	s.addAutoscale(rt)
	s.addRightsizing(rt)
	s.addPlanning(rt)
	rt.Get("roles", auth.RolesPath, s.roles, endpoint.Lists[client.Role]("List the roles")).Below()
	rt.Put("roles/{role...}", "/roles", s.putRole, endpoint.Does("Create or change a role", (*client.RoleSettings)(nil)))
	rt.Delete("roles/{role...}", "/roles", s.removeRole, endpoint.Does("Remove a role", nil))
}
