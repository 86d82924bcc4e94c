// Package monitoring serves what draws on all capabilities: the status and its problems, `why`, alerts, metrics,
// the timeline and the stream.
package monitoring

import (
	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct {
	*endpoint.Server
	status   statusMemo
	readings figureMemo
}

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	rt.Get("cluster", "/cluster", s.cluster, endpoint.Views[client.ClusterStatus]("Show the cluster and what needs attention"))
	rt.Get("events", endpoint.AnyUser, s.events, eventsDoc()) // checks each row
	s.addFigures(rt)
	s.addAlerts(rt)
	rt.Get("meta/enums", endpoint.AnyUser, present.Enums, endpoint.Shows[client.Enums]("List the words for states"))
	// These check a permission for each kind of thing.
	rt.Get("usage", endpoint.AnyUser, s.useHistory, useHistoryDoc()).By(api.LeaderOnly)
	rt.Get("usage/now", endpoint.AnyUser, s.useNow, useNowDoc()).By(api.LeaderOnly)
	rt.Get("/metrics", "/metrics", s.metrics, endpoint.Undocumented).By(api.LeaderOnly)
	// The stream checks a permission for each topic.
	rt.Get("stream", endpoint.AnyUser, s.stream, streamDoc()).Stream()
	rt.Get("why/{app...}", "/apps", s.why, endpoint.Views[client.Why]("Explain why instances do not run")).By(api.LeaderUnlessStale)
}
