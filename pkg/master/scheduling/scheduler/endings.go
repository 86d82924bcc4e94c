package scheduler

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/launch"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// ending is what a task of a run will free.
type ending struct {
	by     dcos.Time // its timeout and grace period end it by then; 0 if it has no timeout
	placed dcos.Time
	need   resource.Set
	role   dcos.RoleID
}

// nodeEndings are the endings on a node.
type nodeEndings struct {
	all   []ending
	burst resource.Scalar // the room for bursts that is free when all have come
}

// freesBy returns ending.by for the tasks of a run's app.
func freesBy(v state.View, a *dcos.App, now dcos.Time) dcos.Time {
	if r, ok := v.Run(a.Run.Run); ok && r.TimeoutSeconds != 0 {
		return r.EndsBy(now).Add(launch.LongestGrace(a))
	}
	return 0
}

// forever is how long a run without a timeout lasts.
const forever = time.Duration(math.MaxInt64)

// lasts returns for how long the next tasks of a run may hold their room. It is 0 for those that need
// not wait for other runs: best-effort ones give way, and a deployment waits for its steps as for apps.
func lasts(r *dcos.Run, a *dcos.App) time.Duration {
	switch {
	case a.BestEffort() || r.Cause == dcos.RunByDeployment:
		return 0
	case r.TimeoutSeconds == 0:
		return forever
	}
	return time.Duration(r.TimeoutSeconds)*time.Second + launch.LongestGrace(a)
}

// endingsOn returns the endings on a node, as the view has it.
func (b *batch) endingsOn(id dcos.NodeID) nodeEndings {
	f := &b.c.backfill
	on, known := f.endings[id]
	if known {
		return on
	}
	var tasks []*dcos.Task
	for k := range b.view.TasksOn(id) {
		if k.ID.Run() == "" || k.Need.Amounts().IsZero() {
			continue
		}
		if row, ok := b.view.App(k.App); ok && row.App.Run != nil {
			on.all = append(on.all, ending{freesBy(b.view, row.App, b.now), k.PlacedAt, k.Need.Amounts(), row.App.EffectiveRole()})
			tasks = append(tasks, k)
		}
	}
	if burst := b.view.Slack(id).Burst; burst > 0 && len(tasks) > 0 {
		_, later := b.view.Prospect(id, tasks)
		on.burst = max(0, burst-later.Burst)
	}
	if f.endings == nil {
		f.endings = map[dcos.NodeID]nodeEndings{}
	}
	f.endings[id] = on
	return on
}

// firstPeriod is the length of a waiting run's first period; see horizon.
const firstPeriod = dcos.Time(10 * time.Minute / time.Millisecond)

// horizon puts endings in order for one waiting run. That order must hold still, or the room that is
// kept would wander from node to node, and none would ever be empty. So tasks without a timeout are
// taken to end in the order in which they began. But one may never end. The run's wait is therefore cut
// into periods, each as long as all before it, and tasks that are old when one begins are not waited for.
type horizon struct{ now, begin, length dcos.Time }

func horizonOf(since, now dcos.Time) horizon {
	h := horizon{now, min(since, now), firstPeriod}
	for h.begin+h.length <= now {
		h.begin += h.length
		h.length = h.begin - since
	}
	return h
}

// place returns the time by which an ending is sorted. It is after now.
func (h horizon) place(e *ending) dcos.Time {
	if e.by != 0 {
		return max(h.now+1, e.by)
	}
	return e.placed + 2*h.length
}

// expected returns the endings that are waited for, in order.
func (h horizon) expected(all []ending) []ending {
	all = slices.DeleteFunc(all, func(e ending) bool { return e.by == 0 && h.begin-e.placed > h.length/2 })
	slices.SortStableFunc(all, func(a, b ending) int { return cmp.Compare(h.place(&a), h.place(&b)) })
	return all
}

// moment is a point in a horizon's order.
type moment struct {
	order dcos.Time
	// until is when the endings before it are expected to have come. A task without a timeout is taken
	// to be half done, and then guess is set.
	until dcos.Time
	guess bool
}

func (h horizon) present() moment { return moment{order: h.now, until: h.now} }

// after returns the moment at which both m and an ending have come.
func (h horizon) after(m moment, e *ending) moment {
	order := h.place(e)
	return m.and(moment{order, min(order, cmp.Or(e.by, h.now+(h.now-e.placed))), e.by == 0})
}

func (m moment) and(o moment) moment {
	return moment{max(m.order, o.order), max(m.until, o.until), m.guess || o.guess}
}
