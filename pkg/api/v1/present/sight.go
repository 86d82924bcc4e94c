package present

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
)

// Sight is what a user may read of the cluster's status.
type Sight struct {
	Apps                         dcos.Scope
	Cluster, nodes, certificates bool
}

// SeenBy returns what a user may read.
func SeenBy(p auth.Principal) Sight {
	reads := func(path string) bool { return auth.Allow(p, endpoint.Need(path, auth.ActionRead)) == nil }
	return Sight{
		Apps:    auth.ScopeOf(p, endpoint.Need(auth.AppsPath, auth.ActionRead)),
		Cluster: reads("/cluster"), nodes: reads("/nodes"), certificates: reads("/certificates"),
	}
}

// Sees reports whether the user may read all things of a kind. An unknown kind needs every grant.
func (who Sight) Sees(of string) bool {
	switch of {
	case "service", OfJob, OfRun, OfGroup, OfFramework:
		return who.Apps.All()
	case "node", OfPool:
		return who.nodes
	case problem.Certificate:
		return who.certificates
	case "cluster", "master", problem.Receiver:
		return who.Cluster
	}
	return who.Cluster && who.nodes && who.certificates && who.Apps.All()
}
