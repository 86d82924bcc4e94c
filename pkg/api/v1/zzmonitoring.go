package v1

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// AddRoutes adds the routes of this package.
func (s *server) AddRoutesZZmonitoring(rt *Router) {
	rt.Get("cluster", "/cluster", s.cluster, views[client.ClusterStatus]("Show the cluster and what needs attention"))
	rt.Get("events", anyUser, s.events, eventsDoc()) // checks each row
	s.addFigures(rt)
	s.addAlerts(rt)
	rt.Get("meta/enums", anyUser, enums, shows[client.Enums]("List the words for states"))
	// These check a permission for each kind of thing.
	rt.Get("usage", anyUser, s.useHistory, useHistoryDoc()).By(api.LeaderOnly)
	rt.Get("usage/now", anyUser, s.useNow, useNowDoc()).By(api.LeaderOnly)
	rt.Get("/metrics", "/metrics", s.metrics, undocumented).By(api.LeaderOnly)
	// The stream checks a permission for each topic.
	rt.Get("stream", anyUser, s.stream, streamDoc()).Stream()
	rt.Get("why/{app...}", "/apps", s.why, views[client.Why]("Explain why instances do not run")).By(api.LeaderUnlessStale)
}
