package v1

import (
	"github.com/dcos-go/dcos/pkg/api"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZagents(rt *Router) {
	rt.Get("/system/v1/logs/v2/task/{rest...}", "/logs", s.findLog, undocumented)
	for _, unit := range []string{"", "/{unit}"} {
		rt.Get("/system/v1/logs/v2/component"+unit, "/logs", s.ownLog, undocumented).Whole().Stream()
		for _, leader := range []string{"mesos", "marathon"} { // both names stand for the leading master
			rt.Get("/system/v1/leader/"+leader+"/logs/v2/component"+unit, "/logs", s.ownLog, undocumented).Whole().By(api.LeaderOnly).Stream()
		}
	}
	if s.Agents != nil {
		rt.Get("logs", "/logs", s.logs, logsDoc()).Stream()
	}
}
