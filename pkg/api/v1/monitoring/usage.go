package monitoring

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/capacity"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/present"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/monitoring/usage"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// used is something whose use is asked for.
type used struct {
	keys   []usage.Key // the members of a service or group; one key otherwise
	routed []usage.Key // the requests to the cluster or a group
	total  resource.Set
	app    *dcos.App // if it is one app
}

// kindOf returns the kind of thing that a request asks about, if its user may read it.
func kindOf(r *http.Request, kinds ...string) (string, error) {
	of := r.URL.Query().Get("of")
	for _, k := range kinds {
		if k != of {
			continue
		}
		if of == "app" || of == present.OfGroup {
			return of, auth.AllowBelow(api.PrincipalOf(r.Context()), endpoint.Need(auth.AppsPath, auth.ActionRead))
		}
		return of, auth.Allow(api.PrincipalOf(r.Context()), endpoint.Need("/nodes", auth.ActionRead))
	}
	return "", fmt.Errorf("%w: of=%.40s: expected one of %q", dcos.ErrInvalid, of, kinds)
}

// useHistory answers GET /dcos/v1/usage?of=node&id=ID&span=hour.
func (s *server) useHistory(w http.ResponseWriter, r *http.Request) error {
	of, err := kindOf(r, "cluster", "node", "app", present.OfGroup)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	span, err := capacity.SpanOf(q.Get("span"))
	switch {
	case err != nil:
		return err
	case api.AsksForPast(r):
		return fmt.Errorf("%w: t: the history of use always ends now; choose a longer span", dcos.ErrInvalid)
	}
	what, err := s.find(s.State.Feed.View().Within(endpoint.ReadableApps(r)), of, q.Get("id"))
	if err != nil {
		return err
	}
	from, points := s.UseHistory.Window(what.keys[0], span)
	s.addWindows(points, from, what.keys[1:], span)
	out := client.UseHistory{
		Of: of, ID: q.Get("id"), Span: q.Get("span"), Step: int(span.Step().Seconds()), From: from.UTC().Format(time.RFC3339),
		Series: client.UseSeries{
			CPUs: curve(points, usage.CPUs), Mem: curve(points, usage.Mem), Disk: curve(points, usage.Disk),
			NetIn: curve(points, usage.NetIn), NetOut: curve(points, usage.NetOut),
		},
		Total: present.UseTotal(what.total),
	}
	if of != "app" && of != present.OfGroup {
		out.Series.AllocatedCPUs, out.Series.AllocatedMem = curve(points, usage.AllocatedCPUs), curve(points, usage.AllocatedMem)
	}
	if what.app != nil {
		s.addTraffic(&out.Series, what.app, span)
	}
	s.addRequests(&out.Series, from, what.routed, span)
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

// addTraffic adds the series of requests, if the app has routes or had some in the span.
func (s *server) addTraffic(to *client.UseSeries, app *dcos.App, span usage.Span) {
	_, points := s.UseHistory.Window(usage.Key{Of: usage.Traffic, ID: string(app.ID)}, span)
	if len(traffic.Routes(app)) == 0 && !slices.ContainsFunc(points, func(p usage.Point) bool { return p.Known(usage.Requests) }) {
		return
	}
	of := func(series usage.Series) []*float64 {
		out := make([]*float64, len(points))
		for i := range points {
			out[i] = trafficValue(&points[i], series)
		}
		return out
	}
	to.Requests, to.Errors = of(usage.Requests), of(usage.Errors)
	to.Latency, to.Latency95, to.Latency99 = of(usage.Latency), of(usage.Latency95), of(usage.Latency99)
}

// trafficValue is useValue for the series of requests.
func trafficValue(p *usage.Point, s usage.Series) *float64 {
	if !p.Known(s) {
		return nil
	}
	parts := 1e6
	if s == usage.Requests || s == usage.Errors {
		parts = 1e3
	}
	v := math.Round(float64(p[s])*parts) / parts
	return &v
}

// find returns the keys of the history of something, and what it offers or reserves.
func (s *server) find(v state.View, of, id string) (used, error) {
	switch of {
	case "cluster":
		if id != "" {
			return used{}, fmt.Errorf("%w: id=%.80s: the cluster has no id here; leave it out", dcos.ErrInvalid, id)
		}
		var total resource.Set
		for n := range v.Nodes() {
			if n.State != dcos.NodeLost {
				total = present.PlusWithoutPorts(total, n.Total)
			}
		}
		return used{keys: []usage.Key{{Of: usage.Cluster}}, routed: []usage.Key{usage.AllTraffic()}, total: total}, nil
	case present.OfGroup:
		return usedByGroup(v, id)
	case "node":
		n, ok := v.Node(dcos.NodeID(id))
		if !ok {
			return used{}, fmt.Errorf("node %.80q: %w", id, dcos.ErrNotFound)
		}
		return used{keys: []usage.Key{{Of: usage.Node, ID: id}}, total: n.Total}, nil
	}
	app, err := dcos.ParseAppID(id)
	if err != nil {
		return used{}, err
	}
	if row, ok := v.App(app); ok {
		total, _ := present.Reserved(v, app)
		return used{keys: []usage.Key{{Of: usage.App, ID: string(app)}}, total: total, app: row.App}, nil
	}
	var out used
	for m := range v.Members(app) { // a service consists of several apps
		total, _ := present.Reserved(v, m.App.ID)
		out.total = present.PlusWithoutPorts(out.total, total)
		out.keys = append(out.keys, usage.Key{Of: usage.App, ID: string(m.App.ID)})
	}
	if len(out.keys) == 0 {
		return used{}, fmt.Errorf("app %.200q: %w", id, dcos.ErrNotFound)
	}
	return out, nil
}

// curve returns one series of points.
func curve(points []usage.Point, s usage.Series) []*float64 {
	out := make([]*float64, len(points))
	for i := range points {
		out[i] = useValue(&points[i], s)
	}
	return out
}

// useValue returns a value without meaningless digits, or nil if it is not known.
func useValue(p *usage.Point, s usage.Series) *float64 {
	if !p.Known(s) {
		return nil
	}
	v := float64(p[s])
	if s == usage.CPUs || s == usage.AllocatedCPUs {
		v = math.Round(v*1000) / 1000
	} else {
		v = math.Round(v)
	}
	return &v
}

// useNow answers GET /dcos/v1/usage/now?of=node.
func (s *server) useNow(w http.ResponseWriter, r *http.Request) error {
	of, err := kindOf(r, "node", "app")
	if err != nil {
		return err
	}
	v := s.State.Feed.View().Within(endpoint.ReadableApps(r))
	out := client.UseNow{Of: of, Items: []client.UseRow{}}
	add := func(k usage.Key, name string, tasks int, total resource.Set) {
		p, _ := s.UseHistory.Newest(k)
		row := client.UseRow{
			ID: k.ID, Name: name, Tasks: tasks, CPUs: useValue(&p, usage.CPUs), Mem: useValue(&p, usage.Mem), Disk: useValue(&p, usage.Disk),
			NetIn: useValue(&p, usage.NetIn), NetOut: useValue(&p, usage.NetOut), Total: present.UseTotal(total),
		}
		if k.Of == usage.App {
			p, _ = s.UseHistory.Newest(usage.Key{Of: usage.Traffic, ID: k.ID})
			row.Requests, row.Errors, row.Latency = trafficValue(&p, usage.Requests), trafficValue(&p, usage.Errors), trafficValue(&p, usage.Latency)
		}
		out.Items = append(out.Items, row)
	}
	if of == "node" {
		for n := range v.Nodes() {
			tasks := 0
			for range v.TasksOn(n.ID) {
				tasks++
			}
			add(usage.Key{Of: usage.Node, ID: string(n.ID)}, n.Hostname, tasks, n.Total)
		}
	} else {
		for row := range v.Apps() {
			total, tasks := present.Reserved(v, row.App.ID)
			add(usage.Key{Of: usage.App, ID: string(row.App.ID)}, string(row.App.ID), tasks, total)
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

const useGrants = "Apps and groups need the grant `/apps=read`, everything else `/nodes=read`."

func useHistoryDoc() api.Doc {
	d := endpoint.Shows[client.UseHistory]("Show what the cluster, a node, an app or a group has used",
		endpoint.ChoiceParam("of", "The kind of thing.", "cluster", "node", "app", present.OfGroup),
		endpoint.TextParam("id", "The id of the node, app or group. A group is the sum of its present apps that the user can read."),
		endpoint.ChoiceParam("span", "How far to look back.", "hour", "day", "month"))
	d.Details = useGrants
	return d
}

func useNowDoc() api.Doc {
	d := endpoint.Shows[client.UseNow]("Show what each node or app uses now", endpoint.ChoiceParam("of", "The kind of thing.", "node", "app"))
	d.Details = useGrants
	return d
}
