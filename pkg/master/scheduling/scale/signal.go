package scale

import (
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// A mean covers a tenth of the calm period, and at most longestMean.
	meansPerCalm = 10
	longestMean  = 30 * time.Second
	// A need that is burstPercent above the instances does not wait for the mean. For burstFor after
	// an increase, no need does: the first report of a burst covers only a part of it.
	burstPercent = 25
	burstFor     = 15 * time.Second
	// saturatedPercent is the share of their CPU limit from which instances cannot show how much they need.
	saturatedPercent = 90
	// A number that an app reports doubles its ready instances at most, or adds leastStep.
	leastStep = 4
	// peakFor is how long a high report bears out others, so that load in pulses counts in full.
	peakFor = 5 * time.Minute
)

// signal is one target of a rule, with its figures.
type signal struct {
	name    dcos.ScaleCause
	target  float64
	sources []source // by key
	mean    float64  // of the need
	meanAt  dcos.Time
	peak    float64 // the last high report
	peakAt  dcos.Time
	estimate
}

// estimate is what a signal's figures came to at the last look. Needs are in instances.
type estimate struct {
	known bool
	// need is by the last reports. The load needs at least low and at most high.
	need, low, high float64
	covered         int    // instances with a figure
	unhealthy       int    // those of them that fail a health check
	warming         int    // instances that warm up
	lacking         int    // placed instances without one
	missing         string // why figures are missing, if that is known
	atLimit         bool   // the instances use all the CPU that they may
}

// sums adds up the figures that count. Two reports in a row have shown sure.
type sums struct{ now, sure, credible, variance float64 }

// gather drops old figures and adds up the others, in units of the target.
func (g *signal) gather(now dcos.Time, freshFor time.Duration) (total sums) {
	g.estimate = estimate{high: math.Inf(1)}
	g.sources = slices.DeleteFunc(g.sources, func(f source) bool { return !f.counts(now, freshFor) })
	for i := range g.sources {
		f := &g.sources[i]
		sure := min(f.value, f.before) / g.target
		total.now, total.sure, g.covered = total.now+f.value/g.target, total.sure+sure, g.covered+f.instances
		total.credible += f.credible / g.target
		g.unhealthy += f.unhealthy
		if f.by != nil && f.by.span > 0 { // requests come at random, so the variance of a count is the count
			total.variance += sure / g.target / f.by.span.Seconds()
		}
		if g.missing == "" && f.why != "" {
			g.missing = f.key + ": " + f.why
		}
	}
	return total
}

// smooth moves the mean towards a need. The mean begins with what is sure.
func (g *signal) smooth(now dcos.Time, calm time.Duration, need, sure float64) {
	if gap := now.Sub(g.meanAt); gap < 0 || gap > longestGap {
		g.mean = sure
	} else {
		g.mean += (need - g.mean) * float64(gap) / float64(gap+min(calm/meansPerCalm, longestMean))
	}
	if g.meanAt = now; need == 0 && g.mean < 0.01 {
		g.mean = 0
	}
}

// bursts reports whether a need that two reports in a row have shown counts at once. Following every
// one would overshoot by the noise, and come down again.
func (w *watch) bursts(need float64, now dcos.Time) bool {
	n := w.app.Instances
	return need*100 > float64(n)*(100+burstPercent) || exceeds(need, n) && now.Sub(w.raised) < burstFor
}

// weighRequests estimates the need from what edges have counted.
func (g *signal) weighRequests(w *watch, now dcos.Time) {
	blind := w.edges.blind
	total := g.gather(now, edgeFreshFor)
	g.missing = blind
	if g.known = blind == "" || len(g.sources) > 0; !g.known {
		return
	}
	// One report alone never lifts the mean above what there is.
	g.smooth(now, w.calm(), min(total.now, max(total.credible, float64(w.app.Instances), 1)), total.sure)
	certain := total.sure - 2*math.Sqrt(total.variance) // a few requests in a row are no trend
	if g.need, g.low = total.now, g.mean; w.bursts(certain, now) {
		g.low = max(g.mean, total.sure)
	}
	if blind == "" {
		g.high = max(g.low, certain)
	}
}

// weighUse estimates the need from the figures of instances. Those without one may need nothing, or
// all of themselves.
func (g *signal) weighUse(w *watch, now dcos.Time, freshFor time.Duration) {
	total := g.gather(now, freshFor)
	g.lacking = max(0, int(w.app.Instances)-w.waiting-g.covered)
	if g.known = g.covered > 0; !g.known {
		return
	}
	if left := max(w.ready+min(g.unhealthy, w.starting), 1); g.covered > left { // some have stopped, and the others have their load by now
		share := float64(left) / float64(g.covered)
		total.now, total.sure, g.covered = total.now*share, total.sure*share, left
	}
	used, load := total.now, g.loadShare(total.now)
	total.now, total.sure = used*load, total.sure*load
	g.settle(w, now, total)
	g.need, g.high = used, g.high+float64(g.lacking)+(used-total.now)
	full := saturatedPercent * w.size.ceiling / g.target
	if g.atLimit = g.name == dcos.ScaleCPU && full > 1 && total.sure >= full*float64(g.covered); g.atLimit {
		g.low = max(g.low, 2*float64(g.covered))
	}
}

// weighShared estimates the need from a total that every instance reports. The median counts, so
// one instance that is wrong changes nothing.
func (g *signal) weighShared(w *watch, now dcos.Time, room *[]float64) {
	g.gather(now, readingFreshFor)
	g.lacking = max(0, w.ready-g.covered)
	if g.known = g.covered > 0; !g.known {
		return
	}
	median := func(of func(*source) float64) float64 {
		all := (*room)[:0]
		for i := range g.sources {
			if f := &g.sources[i]; f.why == "" {
				all = append(all, of(f))
			}
		}
		slices.Sort(all)
		*room = all
		return all[(len(all)-1)/2] / g.target
	}
	g.settle(w, now, sums{
		now:  median(func(f *source) float64 { return f.value }),
		sure: median(func(f *source) float64 { return min(f.value, f.before) }),
	})
}

func (g *signal) settle(w *watch, now dcos.Time, total sums) {
	// One report alone never lifts the mean above what there is.
	g.smooth(now, w.calm(), min(total.now, max(2*total.sure, float64(w.app.Instances))), total.sure)
	if g.need, g.low, g.high = total.now, g.mean, max(total.sure, g.mean); w.bursts(total.sure, now) {
		g.low = g.high
	}
	if g.name == dcos.ScaleMetric {
		g.low = min(g.low, float64(max(2*w.ready, w.ready+leastStep)))
	}
}
