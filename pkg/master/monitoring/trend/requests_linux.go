package trend

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// Requests notes what an edge reports.
func (u *Use) Requests(edge dcos.NodeID, use []table.Use) {
	n, ok := u.m.Raft.View().Node(edge)
	if !ok {
		return
	}
	u.reports.Lock()
	defer u.reports.Unlock()
	u.meter.Report(time.Now(), string(edge), n.Edge, use)
}

// RouteUse returns the counts of a route in the last minute; see usage.Meter.Recent.
func (u *Use) RouteUse(group string, app dcos.AppID, address string) (requests, errors uint64, known bool) {
	u.reports.Lock()
	defer u.reports.Unlock()
	return u.meter.Recent(time.Now(), usage.Route{Group: group, App: string(app), Address: address})
}

// Served implements endpoint.UseHistory.
func (u *Use) Served(app dcos.AppID) usage.Counts {
	u.reports.Lock()
	defer u.reports.Unlock()
	return u.meter.Total(string(app))
}

// EdgeUp implements endpoint.UseHistory.
func (u *Use) EdgeUp(node dcos.NodeID) bool {
	u.reports.Lock()
	defer u.reports.Unlock()
	return u.meter.Up(time.Now(), string(node))
}

// takeTraffic returns what the edges have served since the last call.
func (u *Use) takeTraffic(v state.View) []usage.Sample {
	u.reports.Lock()
	idle := u.meter.Idle()
	u.reports.Unlock()
	if idle {
		return nil
	}
	routed := edgesOfApps(v)
	u.reports.Lock()
	defer u.reports.Unlock()
	return usage.WithAllTraffic(u.meter.Take(time.Now(), routed))
}

// edgesOfApps returns each app that has routes, with the active edges of their groups.
func edgesOfApps(v state.View) map[string][]string {
	members := map[string][]string{}
	for n := range v.Nodes() {
		if n.Edge != "" && n.State == dcos.NodeActive {
			members[n.Edge] = append(members[n.Edge], string(n.ID))
		}
	}
	routed := map[string][]string{}
	for row := range v.Apps() {
		var groups []string
		for _, r := range traffic.Routes(row.App) {
			if id := string(row.App.ID); !slices.Contains(groups, r.Group) {
				groups, routed[id] = append(groups, r.Group), append(routed[id], members[r.Group]...)
			}
		}
	}
	return routed
}
