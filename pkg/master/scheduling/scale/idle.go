package scale

import (
	"cmp"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxIdle bounds the instances that a scaling names.
const maxIdle = 1000

// withIdle adds to a scaling down the instances that report the least work, and at most half as much
// as the busiest. Smaller differences are chance, and matter less than even zones. An instance without
// a figure may be busy.
func (w *watch) withIdle(v state.View, c state.ScaleApp) state.ScaleApp {
	g := w.signal(dcos.ScaleMetric)
	if g == nil || w.app.Autoscale.Metric.Shared || c.To >= c.From {
		return c
	}
	type worker struct {
		ordinal uint32
		work    float64
	}
	var all []worker
	for i := range g.sources {
		if k, ok := v.Task(dcos.TaskID(g.sources[i].key)); ok && k.Live() && k.Goal == dcos.GoalRun && g.sources[i].why == "" {
			all = append(all, worker{k.Ordinal, g.sources[i].value})
		}
	}
	if len(all) == 0 {
		return c
	}
	slices.SortStableFunc(all, func(a, b worker) int { return cmp.Compare(a.work, b.work) })
	most := min(all[min(int(c.From-c.To), len(all))-1].work, all[len(all)-1].work/2)
	if all = slices.DeleteFunc(all, func(k worker) bool { return k.work > most }); len(all) >= w.ready {
		return c
	}
	for _, k := range all[:min(len(all), maxIdle)] {
		c.Idle = append(c.Idle, k.ordinal)
	}
	if slices.Sort(c.Idle); v.CheckLevel(c) != nil {
		c.Idle = nil
	}
	return c
}
