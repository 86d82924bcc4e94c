package node

import (
	"context"
	"net/http"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/dispatch"
)

// visitsRoute is where a master sends the leader a dispatch.Visited.
const visitsRoute = "/dcos/v1/internal/visits"

// reportVisits keeps the leader from stopping the tasks to which this master has requests.
func (m *master) reportVisits(ctx context.Context) error {
	return m.appProxy.Run(ctx, func(ctx context.Context, tasks map[dcos.TaskID]uint32) {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		m.dispatch.Visited(ctx, tasks)                                    // in case this master leads
		_ = m.member.CallLeader(ctx, http.MethodPost, visitsRoute, tasks) // the next report follows in a moment
	})
}

// takeVisits returns the leader's end of reportVisits.
func (m *master) takeVisits() api.Route {
	return api.PeerRoute(m.log, visitsRoute, api.LeaderOnly, api.FromMaster("report their requests", func(ctx context.Context, v dispatch.Visited) (any, error) {
		m.dispatch.Visited(ctx, v)
		return struct{}{}, nil
	}))
}
