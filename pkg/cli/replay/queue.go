package replay

import (
	"context"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/scheduler"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// way is how a pass books its work.
type way int

const (
	byRequest way = iota
	rightSized
	lent // apps as they ask, and tasks as best-effort work
)

// queue is a pass in which tasks wait for room, on a cluster that never shrinks.
type queue struct {
	pass
	*batch
	progress
	Options
	start   dcos.Time
	lending *lending // nil unless the way is lent
	calm    moment   // the last one at which no task waited
}

// progress is what a queue has played so far.
type progress struct {
	step    int // the next one
	size    int // of the cluster
	sources []source
	ending  []dcos.Status // of the tasks that end at the next step

	busy, peak      int // machines with tasks: summed over the steps, and the most
	started         int
	waited, longest time.Duration
	evicted         int
}

// moment is all that it takes to go back to a step. Views never change, so that is cheap.
type moment struct {
	progress
	view  state.View
	judge judge
}

// queue finds how many machines it takes so that no task waits longer than Wait. When one has,
// it goes back to before the queue formed, and searches for the fewest that get through that rush.
func (p *play) queue(ctx context.Context, loads []*workload, how way) (*Outcome, error) {
	q := &queue{pass: p.prepare(ctx, loads, how == rightSized), batch: p.newBatch(how), Options: p.Options}
	q.fixed, q.start, q.progress = true, q.now, progress{size: q.machines(), sources: newTraffic(loads).sources}
	q.judge.use = q.use
	if q.judge.look(q.view); how == lent {
		q.lending = &lending{hosts: slices.Clone(q.judge.hosts)}
	}
	steps := int((p.For + p.Step - 1) / p.Step)
	for q.restore(q.save(), max(q.progress.size, 1)); !q.play(steps, steps) && q.err == nil; {
		q.search(steps)
	}
	if q.err != nil {
		return nil, q.err
	}
	o := &Outcome{
		Machines: q.progress.size, Mean: float64(q.busy) / float64(steps), Peak: q.peak, Evicted: q.evicted,
		Started: q.started, MeanWait: q.waited.Seconds() / float64(max(q.started, 1)), LongestWait: q.longest.Seconds(),
	}
	q.judge.verdict(o)
	return o, nil
}

// search leaves the queue beyond the rush in which it has failed, with machines that are enough
// for it, and at most 1 % more than some that are not.
func (q *queue) search(steps int) {
	from, failed := q.calm, q.step
	var best *moment
	for few := from.size; q.err == nil; {
		try := few + max(1, few/4)
		if best != nil {
			if best.size-few <= max(1, few/100) {
				q.restore(*best, best.size)
				return
			}
			try = (few + best.size) / 2
		}
		if q.restore(from, try); q.play(failed, steps) {
			best = new(q.save())
		} else {
			few = try
		}
	}
}

func (q *queue) save() moment {
	m := moment{q.progress, q.view, *q.judge}
	m.sources = slices.Clone(m.sources)
	return m
}

// restore goes back to a moment, as a new leader would find it, and adds machines up to a number.
func (q *queue) restore(m moment, machines int) {
	q.progress, q.view, *q.judge = m.progress, m.view, m.judge
	q.sources, q.now = slices.Clone(m.sources), m.view.Time()
	q.core, q.changes, q.told = scheduler.New(), nil, nil
	if q.lending != nil {
		q.lending.forget()
	}
	q.addMachines(slices.Repeat([]resource.Set{q.Machine.Size}, machines-m.size)...)
	q.progress.size = machines
	q.calm = q.save()
}

// play goes on until no task waits at a step from least on, or up to most. It reports false as
// soon as a task is bound to wait too long.
func (q *queue) play(least, most int) bool {
	for q.step < most && q.err == nil {
		at := time.Duration(q.step) * q.Step
		q.now = max(q.now, q.start.Add(at))
		q.step++
		q.tell(q.ending)
		q.settle()
		taken := q.submit(q.cluster, q.sources, at)
		if q.lending != nil {
			q.evicted += q.lending.step(q, int(at/trace.Interval))
		}
		q.settle()
		waiting, late := q.survey()
		if late || !taken {
			return false
		}
		q.measure(at)
		if waiting {
			continue
		}
		if q.calm = q.save(); q.step >= least {
			break
		}
	}
	return q.err == nil
}

// survey counts the tasks that have just started, and notes those that end at the next step. It
// reports whether any waits, and whether one would have waited too long by then.
func (q *queue) survey() (waiting, late bool) {
	q.ending = nil
	next := q.now.Add(q.Step)
	for r := range q.view.ActiveRuns() {
		row := q.rows[r.ID]
		for k := range q.view.TasksOf(r.App) {
			if !k.Live() { // one that was evicted waits for its next attempt, whose time counts anew
				waiting, late = true, late || k.State == dcos.TaskWaiting && next.Sub(k.CreatedAt) > q.Wait
				continue
			}
			if wait := k.PlacedAt.Sub(k.CreatedAt); k.PlacedAt == q.now {
				q.started, q.waited, q.longest = q.started+row.each, q.waited+wait*time.Duration(row.each), max(q.longest, wait)
			}
			if next.Sub(k.PlacedAt).Seconds() >= row.lasts {
				end := endOf(k, dcos.TaskFinished, "")
				end.Remains = &dcos.Remains{Used: row.used}
				q.ending = append(q.ending, end)
			}
		}
	}
	return waiting, late
}

// measure counts the machines in use at a step, and judges the samples that begin in it.
func (q *queue) measure(at time.Duration) {
	used := q.used()
	q.busy, q.peak = q.busy+used, max(q.peak, used)
	for time.Duration(q.judge.intervals)*trace.Interval < min(at+q.Step, q.For) {
		q.judge.look(q.view)
		q.judge.sample(q.judge.intervals)
	}
}

func endOf(k *dcos.Task, in dcos.TaskState, why dcos.Reason) dcos.Status {
	return dcos.Status{Task: k.ID, Epoch: k.Epoch, Seq: k.StatusSeq + 1, State: in, Reason: why}
}
