// Package agents serves the logs, files and consoles of tasks: the API of an agent, and the routes by which a master
// finds and merges logs.
package agents

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	rt.Get("/system/v1/logs/v2/task/{rest...}", "/logs", s.findLog, endpoint.Undocumented)
	for _, unit := range []string{"", "/{unit}"} {
		rt.Get("/system/v1/logs/v2/component"+unit, "/logs", s.ownLog, endpoint.Undocumented).Whole().Stream()
		for _, leader := range []string{"mesos", "marathon"} { // both names stand for the leading master
			rt.Get("/system/v1/leader/"+leader+"/logs/v2/component"+unit, "/logs", s.ownLog, endpoint.Undocumented).Whole().By(api.LeaderOnly).Stream()
		}
	}
	if s.Agents != nil {
		rt.Get("logs", "/logs", s.logs, logsDoc()).Stream()
	}
}
