// Package v1 is dcos's own HTTP API, /dcos/v1: nodes, tasks and services as lists and
// as one resumable stream, explanations of why apps do not run, users and tokens. It
// also serves DC/OS' login and version routes, and the API of agents with the logs,
// files and consoles of tasks.
//
// A row looks the same in a list and on the stream, and a client that was slow or
// disconnected can always continue. The package makes no decisions. Answers contain no
// secrets, except those of the routes that create one, and DC/OS' route for a value.
package v1

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/access"
	"github.com/dcos-go/dcos/pkg/api/v1/agents"
	"github.com/dcos-go/dcos/pkg/api/v1/builds"
	"github.com/dcos-go/dcos/pkg/api/v1/capacity"
	"github.com/dcos-go/dcos/pkg/api/v1/cluster"
	"github.com/dcos-go/dcos/pkg/api/v1/data"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/frameworks"
	"github.com/dcos-go/dcos/pkg/api/v1/monitoring"
	"github.com/dcos-go/dcos/pkg/api/v1/scheduling"
	"github.com/dcos-go/dcos/pkg/api/v1/traffic"
	"github.com/dcos-go/dcos/pkg/api/v1/workloads"
)

// Config configures the API.
type Config = endpoint.Config

// Routes returns the routes of a master.
func Routes(c Config) api.Dialect {
	rt, s := endpoint.NewRouter(c.Log), endpoint.NewServer(c)
	cluster.Routes(rt, s)
	access.Routes(rt, s)
	workloads.Routes(rt, s)
	builds.Routes(rt, s)
	scheduling.Routes(rt, s)
	frameworks.Routes(rt, s)
	capacity.Routes(rt, s)
	traffic.Routes(rt, s)
	data.Routes(rt, s)
	monitoring.Routes(rt, s)
	agents.Routes(rt, s)
	return rt.Dialect("dcos")
}
