package v1

import (
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZtraffic(rt *Router) {
	s.addRoutesAndEdges(rt)
	s.addNetworks(rt)
	s.certificateRoutes(rt)
	rt.Get("vips", "/apps", s.vips, lists[client.VIP]("List the virtual IPs"))
}
