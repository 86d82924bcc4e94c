package usage

import (
	"maps"
	"time"

	"github.com/dcos-go/dcos/pkg/peer/table"
)

// The series of a Traffic key, which take the places of those of other keys. Latency is the
// time until an answer begins, in seconds; it is unknown while there are no requests.
const (
	Requests Series = iota // per second
	Errors                 // per second
	Latency                // the mean
	Latency95
	Latency99
)

const (
	// edgeFreshFor is how long an edge may be silent before its reports count as missing.
	edgeFreshFor = 10 * time.Second
	// Routes keep the counts of a minute, in buckets.
	bucketSeconds = 5
	buckets       = 60 / bucketSeconds
)

// Counts are the sums of reports; see table.Use.
type Counts struct {
	Requests, Errors uint64
	Latency          [len(table.LatencyBounds) + 1]uint64
	Micros           uint64
	Denied           [len(table.Denials)]uint64
}

func (c Counts) plus(more Counts) Counts {
	c.Requests, c.Errors, c.Micros = c.Requests+more.Requests, c.Errors+more.Errors, c.Micros+more.Micros
	for i, n := range more.Latency {
		c.Latency[i] += n
	}
	for i, n := range more.Denied {
		c.Denied[i] += n
	}
	return c
}

func countsOf(u *table.Use) Counts {
	c := Counts{Requests: u.Requests, Errors: u.Errors, Micros: u.Micros}
	for i, n := range u.Latency {
		c.Latency[i] = uint64(n)
	}
	for i, n := range u.Denied {
		c.Denied[i] = uint64(n)
	}
	return c
}

// Timed returns the number of requests whose latency is known.
func (c Counts) Timed() (n uint64) {
	for _, in := range c.Latency {
		n += in
	}
	return n
}

// quantile estimates the latency that a share of the requests stay below, as if those of a
// bucket were evenly spread. It is never above the last bound.
func (c Counts) quantile(share float64) float32 {
	rank, lower := share*float64(c.Timed()), 0.0
	for i, bound := range table.LatencyBounds {
		in := float64(c.Latency[i])
		if in > 0 && rank <= in {
			return float32(lower + (bound.Seconds()-lower)*rank/in)
		}
		rank, lower = rank-in, bound.Seconds()
	}
	return float32(lower)
}

// Route names a route: its group of edges, its app and its dcos.Route.Address.
type Route struct{ Group, App, Address string }

// Meter collects what edges report. The zero value is empty. It is not safe for concurrent
// use. It trusts that reports name routes that exist, and forgets what is no longer in use.
type Meter struct {
	edges  map[string]*edge
	groups map[string]time.Time // of the last report
	totals map[string]Counts    // by app
	routes map[Route]*recent
}

// edge is what one edge has served from one of its reports to its last.
type edge struct {
	from, at time.Time
	apps     map[string]Counts
}

// recent holds the counts of a route by bucket of time.
type recent [buckets]struct {
	number           int64
	requests, errors uint64
}

func (r *recent) sum(now time.Time) (requests, errors uint64) {
	for _, b := range r {
		if age := now.Unix()/bucketSeconds - b.number; age >= 0 && age < buckets {
			requests, errors = requests+b.requests, errors+b.errors
		}
	}
	return requests, errors
}

// Report notes what an edge of a group has served since its last report.
func (m *Meter) Report(now time.Time, node, group string, use []table.Use) {
	if m.edges == nil {
		*m = Meter{map[string]*edge{}, map[string]time.Time{}, map[string]Counts{}, map[Route]*recent{}}
	}
	// After a silence it is not known how much time a report covers, so it gives no rate.
	rated := m.Up(now, node)
	if !rated {
		m.edges[node] = &edge{from: now, apps: map[string]Counts{}}
	}
	e := m.edges[node]
	e.at, m.groups[group] = now, now
	for i := range use {
		app, c := string(use[i].App), countsOf(&use[i])
		if m.totals[app] = m.totals[app].plus(c); rated {
			e.apps[app] = e.apps[app].plus(c)
		}
		m.count(now, Route{group, app, use[i].Route}, c)
	}
}

func (m *Meter) count(now time.Time, route Route, c Counts) {
	if m.routes[route] == nil {
		m.routes[route] = &recent{}
	}
	number := max(0, now.Unix()/bucketSeconds)
	b := &m.routes[route][number%buckets]
	if b.number != number {
		b.number, b.requests, b.errors = number, 0, 0
	}
	b.requests, b.errors = b.requests+c.Requests, b.errors+c.Errors
}

// Idle reports whether the meter holds nothing, so that Take need not be called.
func (m *Meter) Idle() bool { return len(m.edges)+len(m.totals)+len(m.routes) == 0 }

// Up reports whether an edge has reported lately.
func (m *Meter) Up(now time.Time, node string) bool {
	e := m.edges[node]
	return e != nil && now.Sub(e.at) < edgeFreshFor
}

// Total returns everything that was reported for an app while it had routes.
func (m *Meter) Total(app string) Counts { return m.totals[app] }

// Recent returns the counts of a route in the last minute. They are not known unless an
// edge of its group has reported lately.
func (m *Meter) Recent(now time.Time, route Route) (requests, errors uint64, known bool) {
	if at, ok := m.groups[route.Group]; !ok || now.Sub(at) >= edgeFreshFor {
		return 0, 0, false
	}
	if r := m.routes[route]; r != nil {
		requests, errors = r.sum(now)
	}
	return requests, errors, true
}

// Take returns the traffic since the last call. routed holds all apps with routes, each with
// the edges that should serve it. An app has no sample if one of them has not reported.
func (m *Meter) Take(now time.Time, routed map[string][]string) []Sample {
	var out []Sample
	for app, edges := range routed {
		if p, ok := m.point(app, edges); ok {
			out = append(out, Sample{Key{Traffic, app}, p})
		}
	}
	for node, e := range m.edges {
		if e.from, e.apps = e.at, map[string]Counts{}; !m.Up(now, node) {
			delete(m.edges, node)
		}
	}
	maps.DeleteFunc(m.groups, func(_ string, at time.Time) bool { return now.Sub(at) >= edgeFreshFor })
	maps.DeleteFunc(m.totals, func(app string, _ Counts) bool { _, ok := routed[app]; return !ok })
	for route, r := range m.routes {
		if requests, errors := r.sum(now); requests+errors == 0 {
			delete(m.routes, route)
		}
	}
	return out
}

// point adds up the rates of some edges. Each has its own span of time, since their
// reports do not keep step with the records.
func (m *Meter) point(app string, edges []string) (Point, bool) {
	p := Unknown()
	p[Requests], p[Errors] = 0, 0
	var all Counts
	for _, node := range edges {
		e := m.edges[node]
		if e == nil || e.at.Sub(e.from) < time.Second {
			return p, false
		}
		c, seconds := e.apps[app], float32(e.at.Sub(e.from).Seconds())
		p[Requests] += float32(c.Requests) / seconds
		p[Errors] += float32(c.Errors) / seconds
		all = all.plus(c)
	}
	if n := all.Timed(); n > 0 {
		p[Latency] = float32(float64(all.Micros) / 1e6 / float64(n))
		p[Latency95], p[Latency99] = all.quantile(0.95), all.quantile(0.99)
	}
	return p, len(edges) > 0
}
