package scale

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/table"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	// How long the reports of agents, of instances and of edges count.
	useFreshFor     = 40 * time.Second
	readingFreshFor = 15 * time.Second
	edgeFreshFor    = 10 * time.Second
	// shortestRate is the least time over which requests are counted for a rate.
	shortestRate = 1500 * time.Millisecond
	// forgetEvery is the number of steps after which nodes that are silent are forgotten.
	forgetEvery = 64
)

// reporter is a node or an edge. Each of its reports replaces the last one whole.
type reporter struct {
	at      dcos.Time
	reports uint64
	span    time.Duration // that the last report of an edge covers
}

// edge is a reporter, with the requests that it has counted towards its next rate.
type edge struct {
	reporter
	arrived map[dcos.AppID]uint64
	over    time.Duration
}

// source is the last figure of one node, edge or instance for one signal.
type source struct {
	key       string
	at        dcos.Time
	by        *reporter // nil for an instance
	report    uint64
	value     float64
	before    float64 // in the report before, or 0
	credible  float64 // the part of value that other recent reports bear out
	instances int     // that value covers
	unhealthy int     // those of them that fail a health check
	why       string  // set if an instance has given no number that can be used
	warmth            // of a node
}

// counts reports whether the figure is still the newest word of its source.
func (f *source) counts(now dcos.Time, freshFor time.Duration) bool {
	return fresh(f.at, now, freshFor) && (f.by == nil || f.by.reports == f.report)
}

func fresh(at, now dcos.Time, freshFor time.Duration) bool { return now.Sub(at).Abs() < freshFor }

// note records a figure in place of the last one of its source.
func (g *signal) note(f source) {
	i, known := slices.BinarySearchFunc(g.sources, f.key, func(f source, key string) int { return strings.Compare(f.key, key) })
	if f.by != nil {
		f.report = f.by.reports
	}
	if !fresh(g.peakAt, f.at, peakFor) {
		g.peak = 0
	}
	if f.credible = min(f.value, 2*g.peak); f.value >= g.peak/2 {
		g.peak, g.peakAt = f.value, f.at
	}
	if !known {
		g.sources = slices.Insert(g.sources, i, f)
		return
	}
	if last := &g.sources[i]; last.by == f.by && (f.by == nil || last.report+1 == f.report) {
		f.before = last.value
	}
	g.sources[i] = f
}

// Use notes what the apps on a node use. It ignores apps whose tasks there all start or stop.
func (s *Scaler) Use(v state.View, now dcos.Time, node dcos.NodeID, use []wire.AppUse) {
	n := s.nodes[node]
	if n != nil {
		n.at, n.reports = now, n.reports+1
	}
	var tasks map[dcos.AppID]tasksOnNode
	for _, u := range use {
		w := s.watchID(v, u.App)
		if w == nil || w.signal(dcos.ScaleCPU) == nil && w.signal(dcos.ScaleMemory) == nil || u.CPUMilli < 0 || u.MemBytes < 0 {
			continue
		}
		if tasks == nil {
			tasks = s.countTasks(v, now, node)
		}
		if n == nil {
			n = &reporter{at: now}
			s.nodes[node] = n
		}
		here := tasks[u.App]
		measured := int(u.Tasks)
		if measured <= 0 { // earlier agents do not say
			measured = here.running
		}
		// What tasks use before they are ready, or while they stop, is no load. Only the sum is known, so they count as average ones.
		note := func(name dcos.ScaleCause, percent, peak float64, unhealthy int) {
			if g, counted := w.signal(name), min(here.ready+unhealthy, measured); g != nil && counted > 0 {
				g.note(source{
					key: string(node), at: now, by: n, instances: counted, unhealthy: min(unhealthy, counted),
					value: percent * (float64(counted) / float64(measured)), warmth: warmthOf(measured, here.running-here.warming, percent, peak),
				})
			}
		}
		// Instances that are short of CPU fail their health checks just when more of them are needed.
		note(dcos.ScaleCPU, float64(u.CPUMilli)/1000/w.size.cpus*100, min(float64(u.PeakCPUMilli)/1000/w.size.cpus, w.size.ceiling)*100, here.unhealthy)
		note(dcos.ScaleMemory, float64(u.MemBytes)/(1<<20)/w.size.mem*100, float64(u.PeakMemBytes)/(1<<20)/w.size.mem*100, 0)
	}
}

type tasksOnNode struct{ running, ready, unhealthy, warming int }

func (s *Scaler) countTasks(v state.View, now dcos.Time, node dcos.NodeID) map[dcos.AppID]tasksOnNode {
	out := map[dcos.AppID]tasksOnNode{}
	for k := range v.TasksOn(node) {
		if k.State != dcos.TaskRunning {
			continue
		}
		n := out[k.App]
		if n.running++; k.Goal == dcos.GoalRun && !k.Health.NotReady() {
			n.ready++
		} else if k.Goal == dcos.GoalRun && k.Health.Unhealthy() {
			n.unhealthy++
		}
		if w := s.watchID(v, k.App); w != nil && w.warmsUp(k, now) {
			n.warming++
		}
		out[k.App] = n
	}
	return out
}

// Readings notes the numbers that instances report. The caller has checked that they come from the
// nodes of those instances.
func (s *Scaler) Readings(v state.View, now dcos.Time, readings []wire.Reading) {
	for _, r := range readings {
		w := s.watchID(v, r.App)
		if w == nil || r.Disk {
			continue
		}
		g := w.signal(dcos.ScaleMetric)
		if g == nil {
			continue
		}
		f := source{key: string(r.Task), at: now, why: r.Why}
		switch value := float64(r.Milli) / 1000; {
		case f.why != "":
		case value < 0:
			f.why = fmt.Sprintf("it reports %.6g, and a negative number is no load", value)
		case value/g.target > dcos.MaxInstances:
			f.why = fmt.Sprintf("it reports %.6g, which is too much to be true", value)
		default:
			f.value, f.instances = value, 1
		}
		g.note(f)
	}
}

// Demand notes what clients have asked of an edge during the time over. Apps that it does not name
// were idle there. It reports whether Wake has something to do.
func (s *Scaler) Demand(v state.View, now dcos.Time, node dcos.NodeID, over time.Duration, demand []table.Demand) bool {
	e := s.edges[node]
	if e == nil || !fresh(e.at, now, edgeFreshFor) {
		e = &edge{arrived: map[dcos.AppID]uint64{}}
		s.edges[node] = e
	}
	e.at, e.over = now, e.over+over
	for _, d := range demand {
		w := s.watchID(v, d.App)
		if w == nil || d.Arrived == 0 && d.Open == 0 && d.Waiting == 0 {
			continue
		}
		if w.app.Asleep() && !slices.Contains(s.woken, w) {
			s.woken = append(s.woken, w)
		}
		w.asked, w.busy = true, now
		e.arrived[d.App] += d.Arrived
	}
	if e.over >= shortestRate {
		e.reports, e.span = e.reports+1, e.over
		for id, n := range e.arrived {
			if g := s.apps[id].signal(dcos.ScaleRequests); g != nil {
				g.note(source{key: string(node), at: now, by: &e.reporter, value: float64(n) / e.over.Seconds()})
			}
		}
		clear(e.arrived)
		e.over = 0
	}
	return len(s.woken) > 0
}

// coverage tells how well the requests at some edges are known.
type coverage struct {
	until dcos.Time // up to when all of them have reported
	blind string    // why not all requests are known, or ""
}

// coverage returns that of the edges of an app.
func (s *Scaler) coverage(v state.View, w *watch, now dcos.Time) coverage {
	out := coverage{until: now}
	if len(w.groups) == 0 {
		out.blind = "the app has no routes, and only edges count requests"
	} else if s.groups == nil {
		s.groups = s.coverGroups(v, now)
	}
	for _, group := range w.groups {
		c, served := s.groups[group]
		if !served {
			c.blind = "no edge of the group " + group + " is up"
		}
		out = coverage{min(out.until, c.until), cmp.Or(out.blind, c.blind)}
	}
	return out
}

func (s *Scaler) coverGroups(v state.View, now dcos.Time) map[string]coverage {
	groups := map[string]coverage{}
	for n := range v.Nodes() {
		if n.Edge == "" || n.State != dcos.NodeActive {
			continue
		}
		c, seen := groups[n.Edge]
		if !seen {
			c.until = now
		}
		if e := s.edges[n.ID]; e != nil && e.reports > 0 && fresh(e.at, now, edgeFreshFor) {
			c.until = min(c.until, e.at)
		} else if c.blind == "" {
			c.blind = "the edge on " + n.Hostname + " does not report"
		}
		groups[n.Edge] = c
	}
	return groups
}

func (s *Scaler) forget(now dcos.Time) {
	maps.DeleteFunc(s.nodes, func(_ dcos.NodeID, n *reporter) bool { return !fresh(n.at, now, useFreshFor) })
	maps.DeleteFunc(s.edges, func(_ dcos.NodeID, e *edge) bool { return !fresh(e.at, now, edgeFreshFor) })
}
