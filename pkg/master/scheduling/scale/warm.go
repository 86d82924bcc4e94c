package scale

import (
	"cmp"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// defaultWarmUp is the time to warm up for a rule that names none.
const defaultWarmUp = time.Minute

// warmsUp reports whether what a running task uses may still be the cost of its start. One that
// fails its health checks has used up their grace period, and may not live to be older.
func (w *watch) warmsUp(k *dcos.Task, now dcos.Time) bool {
	lasts := cmp.Or(time.Duration(w.app.Autoscale.WarmUpMillis)*time.Millisecond, defaultWarmUp)
	return fresh(k.StartedAt, now, lasts) && !k.Health.Unhealthy()
}

// warmth divides the use of some tasks between those that warm up and those that are warm.
type warmth struct {
	warming, warm int
	proven        float64 // the least that the warm ones use together
}

// warmthOf divides the sum that a node has measured for some tasks, none of which used more than
// peak. Without a peak they count as alike.
func warmthOf(measured, warm int, sum, peak float64) warmth {
	out := warmth{warming: max(measured-warm, 0), warm: min(warm, measured)}
	if warm > 0 {
		out.proven = max(sum-float64(out.warming)*max(peak, sum/float64(measured)), 0)
	}
	return out
}

// loadShare returns which part of a need is sure to be load. Instances that warm up count with no more
// than the warm ones use, since they get no more of the load.
func (g *signal) loadShare(need float64) float64 {
	warm, proven := 0, 0.0
	for i := range g.sources {
		f := &g.sources[i]
		g.warming, warm, proven = g.warming+f.warming, warm+f.warm, proven+f.proven
	}
	if g.warming == 0 || need == 0 {
		return 1
	}
	return min(proven/g.target/float64(max(warm, 1))*float64(g.covered)/need, 1)
}
