package replay

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// fewestBundles is how many bundles a row has at least, and how many fit on a machine. It bounds the
// error of rounding a row to whole bundles, and the room that they waste.
const fewestBundles = 8

// batch turns the rows of traces into runs. Playing a step again gives the same runs.
type batch struct {
	p    *play
	how  way
	rows map[dcos.RunID]played
	jobs map[jobKey]int // their numbers
}

// played is a row of a trace as the tasks of a run play it.
type played struct {
	each  int     // instances that one task stands for
	lasts float64 // seconds, in whole steps
	used  dcos.Size
}

// jobKey says which rows count as the runs of one job: those of a file that ask for the same.
type jobKey struct {
	*workload
	need dcos.Size
	gpus int64
}

func (p *play) newBatch(how way) *batch {
	return &batch{p: p, how: how, rows: map[dcos.RunID]played{}, jobs: map[jobKey]int{}}
}

// use returns what a task of a run uses, and whether that is known better than by its request.
func (b *batch) use(k *dcos.Task) (dcos.Size, bool) {
	return dcos.Size{CPUs: k.Need.CPUs, Mem: b.rows[k.ID.Run()].used.Mem}, k.Allocation().Gap() > 0
}

// submit starts the runs that are due. A row lasts as many steps as it spans in its trace, which may
// be none. It reports false if so many wait that the cluster takes no more.
func (b *batch) submit(c *cluster, sources []source, at time.Duration) bool {
	var cmds []state.Command
	step := b.p.Step.Seconds()
	for i := range sources {
		s := &sources[i]
		for k, ends := s.due(at.Seconds()); k != nil; k, ends = s.due(at.Seconds()) {
			if ends > at.Seconds() && k.instances > 0 {
				cmds = b.start(c, cmds, s.workload, k, math.Ceil((ends-at.Seconds())/step)*step, at)
			}
		}
	}
	if c.err != nil || len(cmds) == 0 {
		return true
	}
	before := c.view
	res := c.apply(cmds)
	if errors.Is(res.Err(), dcos.ErrExhausted) {
		for range before.WaitingApps() {
			return false
		}
		c.fail(fmt.Errorf("%w: more than %d rows would run at once: replay a part of the trace, or leave out --wait", dcos.ErrInvalid, state.MaxActiveRuns))
	}
	c.fail(res.Err())
	return true
}

// start appends the commands for a row: arrays that are small enough for all their tasks to wait at once.
func (b *batch) start(c *cluster, cmds []state.Command, w *workload, k *task, lasts float64, at time.Duration) []state.Command {
	each, need := 1, k.need
	for ; 2*each <= b.p.Bundle && 2*each*fewestBundles <= k.instances && times(need, 2*fewestBundles).FitsIn(b.p.Machine.Size); each *= 2 {
		need = times(need, 2)
	}
	key := jobKey{w, dcos.SizeOf(need), need.GPUs}
	if _, ok := b.jobs[key]; !ok {
		b.jobs[key] = len(b.jobs)
	}
	job := dcos.JobID(fmt.Sprint("j", b.jobs[key]))
	start := state.StartRun{Work: &dcos.Work{Task: dcos.App{ID: job.Path(), Cmd: "true", Need: need}}}
	switch b.how {
	case lent:
		start.Work.Task.Priority = dcos.PriorityBestEffort
	case rightSized:
		start.Work.Task.Rightsize = dcos.RightsizeAll
		if _, ok := c.view.Job(job); !ok {
			cmds = append(cmds, state.PutJob{Job: dcos.Job{ID: job, Work: *start.Work}})
		}
		start.Job, start.Work = job, nil
	case byRequest:
	}
	row := played{each, lasts, dcos.Size{CPUs: need.CPUs, Mem: resource.Scalar(math.Ceil(b.p.share(k, at) * float64(need.Mem)))}}
	for left := (k.instances + each/2) / each; left > 0; left -= dcos.MaxArrayWindow {
		start.ID = dcos.RunID(fmt.Sprintf("%09d%010d", int64(at/b.p.Step), len(cmds))) // they sort by arrival
		start.Array = &dcos.Array{Last: uint32(min(left, dcos.MaxArrayWindow)) - 1}
		b.rows[start.ID], cmds = row, append(cmds, start)
	}
	return cmds
}

func times(s resource.Set, n int64) resource.Set {
	return resource.Set{CPUs: s.CPUs * resource.Scalar(n), Mem: s.Mem * resource.Scalar(n), GPUs: s.GPUs * n}
}

// share returns the part of its memory that a row uses if it arrives at a time. No trace of tasks
// has that, so each request borrows a series of memory use: its next sample, in the second half.
func (p *play) share(k *task, at time.Duration) float64 {
	if len(p.memory) == 0 {
		return 1
	}
	c := curveOf(p.memory[trace.Chance(p.Seed, uint64(k.need.Mem)<<20+uint64(k.need.CPUs)).IntN(len(p.memory))].Use, 0)
	for interval := int(at / trace.Interval); ; interval++ { // the series is pairable, so it has one
		if share, ok := c.at(interval); ok {
			return min(share, 1)
		}
	}
}
