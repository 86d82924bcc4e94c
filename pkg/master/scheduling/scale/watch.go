package scale

import (
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// watch is what is known about one scaled app.
type watch struct {
	app         *dcos.App
	incarnation dcos.Index
	size        size
	groups      []string // of the edges that serve it
	signals     []signal
	bounds      Range
	pace        Pace

	asked  bool      // a request has come since the last look
	raised dcos.Time // when the number last went up
	busy   dcos.Time // when it last had a reason to be awake

	// Of the last look:
	step                     uint64
	looked                   *dcos.App
	last                     []dcos.Scaling
	ready, starting, waiting int
	edges                    coverage
}

// size is what the percentages of a rule refer to, in cores and MiB. ceiling is the most CPU that an
// instance can use, as a multiple of cpus.
type size struct{ cpus, mem, ceiling float64 }

// sizeOf leaves out the parts of a pod that never have any load: its executor and init containers.
func sizeOf(a *dcos.App) (s size) {
	parts := []dcos.PodContainer{{Need: a.Need, Limits: a.Limits}}
	if a.Pod != nil {
		parts = a.Pod.Containers
	}
	for i := range parts {
		c := &parts[i]
		if c.Kind == dcos.ContainerInit {
			continue
		}
		limit := c.Need.CPUs.Float()
		if c.Limits != nil && c.Limits.CPUs == dcos.NoLimit {
			limit = math.Inf(1)
		} else if c.Limits != nil {
			limit = max(limit, c.Limits.CPUs.Float())
		}
		s.cpus, s.mem, s.ceiling = s.cpus+c.Need.CPUs.Float(), s.mem+c.Need.Mem.Float(), s.ceiling+limit
	}
	s.cpus, s.mem = max(s.cpus, 0.001), max(s.mem, 1)
	s.ceiling /= s.cpus
	return s
}

// follow takes over the app's present definition. It keeps the figures of targets that stay the same.
func (w *watch) follow(a *dcos.App) {
	before := w.app
	if w.app = a; before != nil && before.Version == a.Version {
		return
	}
	r, old, oldSize := a.Autoscale, w.signals, w.size
	w.size, w.groups, w.signals, w.bounds = sizeOf(a), nil, nil, Range{}
	for _, route := range traffic.Routes(a) {
		if !slices.Contains(w.groups, route.Group) {
			w.groups = append(w.groups, route.Group)
		}
	}
	add := func(name dcos.ScaleCause, target float64, same bool) {
		if i := slices.IndexFunc(old, func(g signal) bool { return g.name == name && g.target == target }); i >= 0 && same {
			w.signals = append(w.signals, old[i])
		} else if target > 0 {
			w.signals = append(w.signals, signal{name: name, target: target})
		}
	}
	add(dcos.ScaleRequests, r.Requests, true)
	add(dcos.ScaleCPU, r.CPU, w.size == oldSize)
	add(dcos.ScaleMemory, r.Memory, w.size == oldSize)
	if r.Metric != nil {
		add(dcos.ScaleMetric, r.Metric.Target, before != nil && before.Autoscale.Metric != nil && *before.Autoscale.Metric == *r.Metric)
	}
}

// signal returns a target of the app's rule, or nil. w may be nil.
func (w *watch) signal(name dcos.ScaleCause) *signal {
	for i := 0; w != nil && i < len(w.signals); i++ {
		if w.signals[i].name == name {
			return &w.signals[i]
		}
	}
	return nil
}

func (w *watch) calm() time.Duration {
	return time.Duration(w.app.Autoscale.CalmMillis) * time.Millisecond
}

// look returns the command that scales an app, if it needs one.
func (s *Scaler) look(v state.View, w *watch, now dcos.Time) (state.ScaleApp, bool) {
	a, asked := w.app, w.asked
	w.catchUp(v, now)
	if a.Instances == 0 {
		if w.bounds.Min > 0 {
			return scaleTo(a, w.bounds.Min, dcos.ScaleSchedule, w.whySchedule(w.bounds.Min)), true
		}
		return wake(a), asked
	}
	s.weigh(v, w, now)
	calm, low, high := patience(w.calm(), w.last, now), 0.0, 0.0
	for i := range w.signals {
		low, high = max(low, w.signals[i].low), max(high, w.signals[i].high)
	}
	wanted := max(w.pace.Next(now, calm, a.Instances, low, high), 1)
	if w.bounds.Min == 0 && w.edges.until.Sub(w.busy) >= calm { // the time since their last reports is not known to be calm
		if _, deploying := v.DeploymentOf(a.ID); !deploying {
			return scaleTo(a, 0, dcos.ScaleSleep, w.whySleep(calm)), true
		}
	}
	to := w.bounds.Clamp(wanted)
	switch g := w.strongest(); {
	case to == a.Instances:
		return state.ScaleApp{}, false
	case g == nil || to > max(wanted, a.Instances) || to < min(wanted, a.Instances):
		return scaleTo(a, to, dcos.ScaleSchedule, w.whySchedule(to)), true
	case to > a.Instances:
		return scaleTo(a, to, g.name, w.describe(g)), true
	default:
		return scaleTo(a, to, g.name, w.whyDown(g, wanted, calm)), true
	}
}

// catchUp reads what the state says about the app. A new version, and more instances, begin a calm
// period.
func (w *watch) catchUp(v state.View, now dcos.Time) {
	a, before := w.app, w.looked
	if before == nil || before.Version != a.Version || before.Instances < a.Instances || !fresh(w.pace.at, now, longestGap) {
		w.pace.Hold(now, a.Instances)
		w.busy = now
	}
	if before != nil && before.Instances < a.Instances {
		w.raised = now
	}
	if before != a {
		w.last = v.Scalings(a.ID)
	}
	if !w.bounds.Holds(now) {
		w.bounds = Bounds(a.Autoscale, now)
	}
	w.looked, w.asked = a, false
	w.ready, w.starting, w.waiting = count(v, a.ID)
}

func count(v state.View, id dcos.AppID) (ready, starting, waiting int) {
	for _, p := range v.Progress(id).Versions {
		ready, starting, waiting = ready+p.Running, starting+p.Starting, waiting+p.Waiting
	}
	return ready, starting, waiting
}

// weigh estimates the need by each signal, and notes whether the app has a reason to be awake: an
// edge that may have requests, a number that is not known to be 0, or more use than fits one instance.
func (s *Scaler) weigh(v state.View, w *watch, now dcos.Time) {
	r := w.app.Autoscale
	if w.edges = (coverage{}); r.Requests > 0 || r.Min == 0 {
		w.edges = s.coverage(v, w, now)
	}
	busy := w.edges.blind != "" && len(w.groups) > 0
	for i := range w.signals {
		switch g := &w.signals[i]; {
		case g.name == dcos.ScaleRequests:
			g.weighRequests(w, now)
		case g.name != dcos.ScaleMetric:
			g.weighUse(w, now, useFreshFor)
			busy = busy || g.low > 1
		case r.Metric.Shared:
			g.weighShared(w, now, &s.sorted)
			busy = busy || !g.known || g.need > 0
		default:
			g.weighUse(w, now, readingFreshFor)
			busy = busy || !g.known || g.lacking > 0 || g.need > 0
		}
	}
	if busy {
		w.busy = now
	}
}

// strongest returns the signal that needs the most instances, or nil if the rule has none.
func (w *watch) strongest() (out *signal) {
	for i := range w.signals {
		if g := &w.signals[i]; out == nil || g.low > out.low || g.known && !out.known {
			out = g
		}
	}
	return out
}
