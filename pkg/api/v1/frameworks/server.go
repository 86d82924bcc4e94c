// Package frameworks serves what is known of Mesos frameworks.
package frameworks

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	s.addFrameworks(rt)
}
