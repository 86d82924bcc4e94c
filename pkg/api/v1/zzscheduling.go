package v1

import (
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZscheduling(rt *Router) {
	s.addAutoscale(rt)
	s.addRightsizing(rt)
	s.addPlanning(rt)
	rt.Get("roles", auth.RolesPath, s.roles, lists[client.Role]("List the roles")).Below()
	rt.Put("roles/{role...}", "/roles", s.putRole, does("Create or change a role", (*client.RoleSettings)(nil)))
	rt.Delete("roles/{role...}", "/roles", s.removeRole, does("Remove a role", nil))
}
