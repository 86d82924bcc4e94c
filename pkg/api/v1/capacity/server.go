// Package capacity serves pools, prices, the bill and the report.
package capacity

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	s.addReport(rt)
	s.addPools(rt)
}
