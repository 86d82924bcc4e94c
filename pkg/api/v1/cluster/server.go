// Package cluster serves masters, nodes, join tokens, keys, reboots and snapshots.
package cluster

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct {
	*endpoint.Server
	nodeList nodeMemo
}

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	rt.Get("masters", "/cluster", s.masters, endpoint.Lists[client.MasterStatus]("List the masters"))
	rt.Get("nodes", "/nodes", s.nodes, endpoint.Lists[client.Node]("List the nodes"))
	rt.Get("nodes/{id}", "/nodes", s.node, endpoint.Views[client.Node]("Show a node"))
	rt.Delete("nodes/{id}", "/nodes", s.removeNode, endpoint.Does("Remove a node", nil,
		endpoint.FlagParam("gone", "The machine is off and stays off: replace the tasks that wait for it at once.")))
	rt.Post("nodes/{id}/drain", "/nodes", s.drainNode, endpoint.Does("Move the tasks off a node", (*client.DrainRequest)(nil)))
	rt.Post("nodes/{id}/activate", "/nodes", s.activateNode, endpoint.Does("End the drain or deactivation of a node", nil))
	rt.Post("nodes/{id}/deactivate", "/nodes", s.deactivateNode, endpoint.Does("Keep new tasks off a node", nil))
	s.addSnapshots(rt)
	s.addReboots(rt)
	rt.Get("tokens", "/tokens", s.tokens, endpoint.Lists[client.TokenRow]("List the join tokens, without their secrets"))
	rt.Post("tokens", "/tokens", s.createToken, endpoint.Creates[client.TokenRequest, client.JoinToken]("Create a join token"))
	rt.Delete("tokens/{id}", "/tokens", s.removeToken, endpoint.Does("Revoke a join token", nil))
	rt.Get("version", endpoint.AnyUser, endpoint.Always(s.Version), endpoint.Shows[client.Version]("Show the version of the master that answers"))
	rt.Get("controllers", "/", s.controllers, endpoint.Shows[client.Controllers]("List the leader's controllers")).By(api.LeaderOnly)
	s.addKeys(rt)
}
