package app

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/cron"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// The defaults and limits of autoscale.
const (
	autoscaleMin   = 1
	calmSeconds    = 300
	maxCalmSeconds = 7 * 24 * 3600
	leastTarget    = 0.001
	maxTarget      = 1e12
	metricPath     = "/metrics"
	autoscaleAt    = "/autoscale"
)

// scaleDraft is what a document says about scaling, besides the rule itself.
type scaleDraft struct {
	counted   bool   // it gives the instances
	suspended *bool  // if it gives that
	portName  string // of the metric
}

// autoscale reads the field autoscale. settleAutoscale fits it to the rest.
func (d *draft) autoscale(path string, v any) {
	o, ok := d.object(path, v)
	if !ok {
		return
	}
	d.onlyCare(path, o, "min", "max", "cpu", "memory", "requests", "metric", "calmSeconds", "warmUpSeconds", "schedules", "suspended")
	r := &dcos.Autoscale{Min: d.countIn(path, o, "min", autoscaleMin, 0, maxInstances), Max: d.countIn(path, o, "max", 0, 1, maxInstances)}
	if o.values["max"] == nil {
		d.schema(path+"/max", "error.path.missing")
	} else if r.Min > r.Max {
		d.rule(path+"/min", "got %d, expected at most max, which is %d", r.Min, r.Max)
	}
	r.CPU, r.Memory, r.Requests = d.percentIn(path, o, "cpu"), d.percentIn(path, o, "memory"), d.targetIn(path, o, "requests")
	r.CalmMillis = calmSeconds * 1000
	for key, v := range given(o) {
		switch at := path + "/" + key; key {
		case "calmSeconds":
			x, _ := d.number(at, v, 1, maxCalmSeconds)
			r.CalmMillis = int64(math.Round(x * 1000))
		case "warmUpSeconds":
			x, _ := d.number(at, v, 1, maxCalmSeconds)
			r.WarmUpMillis = int64(math.Round(x * 1000))
		case "metric":
			r.Metric = d.metric(at, v)
		case "schedules":
			r.Schedules = d.scaleWindows(at, v, r)
		case "suspended":
			suspended := d.flag(at, v)
			d.scale.suspended = &suspended
		}
	}
	d.app.Autoscale = r
}

// targetIn reads a target from an object, or returns 0.
func (d *draft) targetIn(path string, o *object, name string) (x float64) {
	if v := o.values[name]; v != nil {
		x, _ = d.number(path+"/"+name, v, leastTarget, maxTarget)
	}
	return x
}

func (d *draft) percentIn(path string, o *object, name string) float64 {
	x := d.targetIn(path, o, name)
	if x > 0 && x < 1 {
		d.rule(path+"/"+name, "got %s, expected a percentage of 1 or more, such as 70", plain(x))
	}
	return x
}

func (d *draft) metric(path string, v any) *dcos.Metric {
	o, ok := d.object(path, v)
	if !ok {
		return nil
	}
	d.onlyCare(path, o, "path", "port", "name", "target", "shared")
	m := &dcos.Metric{Path: metricPath, Target: d.targetIn(path, o, "target")}
	if o.values["target"] == nil {
		d.schema(path+"/target", "error.path.missing")
	}
	for key, v := range given(o) {
		switch at := path + "/" + key; key {
		case "path":
			m.Path, _ = d.text(at, v)
			if !strings.HasPrefix(m.Path, "/") || len(m.Path) > dcos.MaxCheckText || strings.ContainsFunc(m.Path, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
				d.rule(at, "got %q, expected a path like %s, without spaces", cut(m.Path), metricPath)
			}
		case "port":
			if name, named := v.(string); named && strings.Trim(name, "0123456789") != "" {
				d.scale.portName = name
			} else {
				index, _ := d.whole(at, v, math.MaxUint16)
				m.PortIndex = uint16(index)
			}
		case "name":
			m.Name, _ = d.text(at, v)
			if _, err := dcos.ParseSample(m.Name); err != nil && m.Name != "" {
				d.refused(at, err)
			}
		case "shared":
			m.Shared = d.flag(at, v)
		}
	}
	return m
}

func (d *draft) scaleWindows(path string, v any, r *dcos.Autoscale) (out []dcos.ScaleWindow) {
	list := d.list(path, v)
	if len(list) > dcos.MaxScaleWindows {
		d.rule(path, "got %d schedules, expected %d or less", len(list), dcos.MaxScaleWindows)
		return nil
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		o, ok := d.object(at, e)
		if !ok {
			continue
		}
		d.onlyCare(at, o, "from", "until", "timezone", "min", "max")
		w := dcos.ScaleWindow{
			From: d.neededText(at, o, "from"), Until: d.neededText(at, o, "until"),
			Min: d.countIn(at, o, "min", 0, 0, maxInstances), Max: d.countIn(at, o, "max", 0, 1, maxInstances),
		}
		if zone := o.values["timezone"]; zone != nil {
			w.Zone, _ = d.text(at+"/timezone", zone)
		}
		d.warnOfSteps(at+"/from", w.From)
		d.warnOfSteps(at+"/until", w.Until)
		for _, f := range cron.CheckWindow(w, r.Min, r.Max) {
			d.rule(at+f.Path, "%s", f.Rule)
		}
		out = append(out, w)
	}
	return out
}

// settleAutoscale checks the rule against the rest of a definition, and decides on its number of
// instances. stored is the present definition, or nil.
func (d *draft) settleAutoscale(stored *dcos.App) {
	a := &d.app
	if a.Autoscale == nil {
		if stored != nil && stored.Asleep() && !d.scale.counted { // nothing would wake it
			a.Instances = 1
		}
		return
	}
	rule := *a.Autoscale // it may be the stored one
	a.Autoscale = &rule
	d.settleMetricPort()
	d.checkAutoscale(stored)
	if n, meant := d.meantInstances(stored); meant {
		a.SetInstances(n)
	}
	a.KeepScale(stored)
}

// meantInstances returns the number of instances if a document means to set it: to suspend the
// app, to resume it, or to change nothing else. Otherwise the number is the leader's.
func (d *draft) meantInstances(stored *dcos.App) (n uint32, meant bool) {
	a, s := &d.app, d.scale
	n, r := a.Instances, a.Autoscale
	suspended := stored != nil && stored.Autoscale != nil && stored.Autoscale.Suspended
	switch {
	case s.counted && n > 0 && suspended, s.suspended != nil && !*s.suspended && suspended:
		return max(n, 1), true
	case s.suspended != nil && *s.suspended && (!s.counted || n == 0):
		return 0, true
	case !s.counted:
		return 0, false
	case s.suspended != nil && *s.suspended:
		d.rule(autoscaleAt+"/suspended", "must not be true with %s: leave one of the two out", english.Count(int(n), "instance"))
	case stored != nil && stored.Autoscale == nil && n > 0:
		return n, true
	case d.scalesOnly(stored):
		if n != 0 && (n < r.Min || n > r.Max) {
			d.rule(pathIn(a, "/instances", "/scaling/instances"), "got %d, but autoscale keeps %d to %d: change its bounds with `dcos autoscale set %s`, "+
				"or end it with `dcos autoscale off %[4]s`", n, r.Min, r.Max, a.ID)
		}
		return n, true
	}
	return 0, n == 0 && r.Min > 0 && (stored == nil || !stored.Asleep())
}

// scalesOnly reports whether a document changes the number of instances and nothing else. A file
// that has both instances and autoscale does not, however often it is sent: only a partial update
// does, or a definition that was read from the cluster and still has its version.
func (d *draft) scalesOnly(stored *dcos.App) bool {
	if version, _ := d.top.values["version"].(string); stored == nil || stored.Autoscale == nil || d.given["autoscale"] && version == "" {
		return false
	}
	if d.app.Instances == stored.Instances { // a client may send back the 0 of a sleeping app
		return !slices.ContainsFunc(d.top.keys, func(key string) bool { return key != "instances" && key != "id" && key != "version" })
	}
	same := *WithPortsOf(stored, &d.app)
	same.Instances = stored.Instances
	return reflect.DeepEqual(UserFields(&same), UserFields(stored))
}

func (d *draft) settleMetricPort() {
	a := &d.app
	if a.Autoscale.Metric == nil {
		return
	}
	m := *a.Autoscale.Metric
	index, asked := int(m.PortIndex), "index "+itoa(int(m.PortIndex))
	if name := d.scale.portName; name != "" {
		index, asked = slices.IndexFunc(a.Ports, func(p dcos.PortDef) bool { return p.Name == name }), fmt.Sprintf("name %q", cut(name))
	} else if !d.given["autoscale"] { // the ports may have moved
		if moved, ok := traffic.PortIn(&dcos.App{Ports: d.net.stored}, index, a); ok {
			index = moved
		}
	}
	switch {
	case index < 0 || index >= len(a.Ports):
		d.rule(autoscaleAt+"/metric/port", "there is no port with %s: %s", asked, portChoices(a))
	case !strings.Contains(a.Ports[index].Protocol, "tcp"):
		d.rule(autoscaleAt+"/metric/port", "must be a port for TCP: the number is read by HTTP")
	default:
		m.PortIndex, a.Autoscale.Metric = uint16(index), &m
	}
}

// checkAutoscale refuses a rule that cannot work for the app.
func (d *draft) checkAutoscale(stored *dcos.App) {
	a, r := &d.app, d.app.Autoscale
	routed := len(traffic.Routes(a)) > 0
	switch {
	case a.EveryNode:
		d.rule(autoscaleAt, "cannot be used with everyNode, which sets the number of instances itself")
	case r.Max > MostInstances(a):
		d.rule(autoscaleAt+"/max", "got %d, expected 1 for an app labelled %s", r.Max, labelSingle)
	case r.Min == 0 && !routed && !slices.ContainsFunc(r.Schedules, func(w dcos.ScaleWindow) bool { return w.Min > 0 }):
		d.rule(autoscaleAt+"/min", "got 0, but nothing could wake the app: give it routes or a schedule with a min, or a min of 1")
	case r.CPU == 0 && r.Memory == 0 && r.Requests == 0 && r.Metric == nil && len(r.Schedules) == 0 && r.Max > max(r.Min, 1):
		d.rule(autoscaleAt, "must say what to scale by: give cpu, memory, requests, metric or schedules")
	case r.Memory > 0 && a.Need.Mem == 0:
		d.rule(autoscaleAt+"/memory", "is a percentage of mem, which is 0")
	case r.Requests > 0 && !routed && (stored == nil || d.given["autoscale"] || len(traffic.Routes(stored)) > 0):
		d.warn(autoscaleAt+"/requests", "counts nothing until the app has routes: only edges see requests")
	}
	if a.Limits != nil || a.Pod != nil && slices.ContainsFunc(a.Pod.Containers, func(c dcos.PodContainer) bool { return c.Limits != nil }) {
		return
	}
	const unreachable = "got %s, expected a percentage below 100: without resourceLimits no instance can use more"
	if r.CPU >= 100 {
		d.rule(autoscaleAt+"/cpu", unreachable, plain(r.CPU))
	}
	if r.Memory >= 100 {
		d.rule(autoscaleAt+"/memory", unreachable, plain(r.Memory))
	}
}

// Rescale returns a stored app or pod with the rule in a document, which is what its field
// autoscale takes, or without a rule if doc is nil. It returns the same errors as Parse.
func (r *Reading) Rescale(stored dcos.App, doc []byte) (dcos.App, error) {
	d := &draft{how: r, app: stored, top: &object{}, given: map[string]bool{"autoscale": true}}
	if d.app.Autoscale = nil; doc != nil {
		o, err := readObject(doc, r.Strict)
		if err != nil {
			return dcos.App{}, err
		}
		d.autoscale(autoscaleAt, o)
	}
	return d.result(&stored)
}

// RenderAutoscale returns a rule with all defaults, or nil if there is none.
func RenderAutoscale(r *dcos.Autoscale) *client.Autoscale {
	if r == nil {
		return nil
	}
	out := &client.Autoscale{
		Min: int(r.Min), Max: int(r.Max), CPU: r.CPU, Memory: r.Memory, Requests: r.Requests, CalmSeconds: seconds(r.CalmMillis), Suspended: r.Suspended,
		WarmUpSeconds: seconds(r.WarmUpMillis),
	}
	if m := r.Metric; m != nil {
		out.Metric = &client.AutoscaleMetric{Path: m.Path, Port: int(m.PortIndex), Name: m.Name, Target: m.Target, Shared: m.Shared}
	}
	for _, w := range r.Schedules {
		out.Schedules = append(out.Schedules, client.AutoscaleSchedule{From: w.From, Until: w.Until, Timezone: w.Zone, Min: int(w.Min), Max: int(w.Max)})
	}
	return out
}
