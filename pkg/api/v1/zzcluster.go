package v1

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZcluster(rt *Router) {
	rt.Get("masters", "/cluster", s.masters, lists[client.MasterStatus]("List the masters"))
	rt.Get("nodes", "/nodes", s.nodes, lists[client.Node]("List the nodes"))
	rt.Get("nodes/{id}", "/nodes", s.node, views[client.Node]("Show a node"))
	rt.Delete("nodes/{id}", "/nodes", s.removeNode, does("Remove a node", nil,
		flagParam("gone", "The machine is off and stays off: replace the tasks that wait for it at once.")))
	rt.Post("nodes/{id}/drain", "/nodes", s.drainNode, does("Move the tasks off a node", (*client.DrainRequest)(nil)))
	rt.Post("nodes/{id}/activate", "/nodes", s.activateNode, does("End the drain or deactivation of a node", nil))
	rt.Post("nodes/{id}/deactivate", "/nodes", s.deactivateNode, does("Keep new tasks off a node", nil))
	s.addSnapshots(rt)
	s.addReboots(rt)
	rt.Get("tokens", "/tokens", s.tokens, lists[client.TokenRow]("List the join tokens, without their secrets"))
	rt.Post("tokens", "/tokens", s.createToken, creates[client.TokenRequest, client.JoinToken]("Create a join token"))
	rt.Delete("tokens/{id}", "/tokens", s.removeToken, does("Revoke a join token", nil))
	rt.Get("version", anyUser, Always(s.Version), shows[client.Version]("Show the version of the master that answers"))
	rt.Get("controllers", "/", s.controllers, shows[client.Controllers]("List the leader's controllers")).By(api.LeaderOnly)
	s.addKeys(rt)
}
