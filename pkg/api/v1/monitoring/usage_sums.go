package monitoring

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// usedByGroup returns the apps that a view has in a group. A group that the user cannot read looks
// like an empty one.
func usedByGroup(v state.View, id string) (out used, err error) {
	var group dcos.AppID
	if id != "/" {
		if group, err = dcos.ParseAppID(id); err != nil {
			return used{}, err
		}
	}
	for row := range v.Apps() {
		app := row.App
		if group != "" && !app.ID.Within(group) {
			continue
		}
		total, _ := present.Reserved(v, app.ID)
		out.total = present.PlusWithoutPorts(out.total, total)
		out.keys = append(out.keys, usage.Key{Of: usage.App, ID: string(app.ID)})
		if len(traffic.Routes(app)) > 0 {
			out.routed = append(out.routed, usage.Key{Of: usage.Traffic, ID: string(app.ID)})
		}
	}
	if len(out.keys) == 0 {
		out.keys = []usage.Key{{Of: usage.App}} // nothing is recorded for it
	}
	return out, nil
}

// addWindows adds histories to the points that begin at from. Windows can be a step apart.
func (s *server) addWindows(points []usage.Point, from time.Time, keys []usage.Key, span usage.Span) {
	for _, k := range keys {
		begins, more := s.UseHistory.Window(k, span)
		shift := int(begins.Sub(from) / span.Step())
		for i := max(0, shift); i < min(len(points), len(more)+shift); i++ {
			points[i] = points[i].Plus(more[i-shift])
		}
	}
}

// addRequests adds the sums of requests and errors, if any are known. Latencies do not add up.
func (s *server) addRequests(to *client.UseSeries, from time.Time, keys []usage.Key, span usage.Span) {
	if len(keys) == 0 {
		return
	}
	points := slices.Repeat([]usage.Point{usage.Unknown()}, len(to.CPUs))
	s.addWindows(points, from, keys, span)
	if !slices.ContainsFunc(points, func(p usage.Point) bool { return p.Known(usage.Requests) }) {
		return
	}
	for i := range points {
		to.Requests = append(to.Requests, trafficValue(&points[i], usage.Requests))
		to.Errors = append(to.Errors, trafficValue(&points[i], usage.Errors))
	}
}
