// Package replay plays traces through the real state, scheduler, right-sizing, guard and planner, in
// virtual time, and counts the machines that they take.
//
// It holds no rule of placement or sizing: it only submits work, reports use, and adds machines
// while work waits, or when the real reconciler of pools asks for them. The same traces and
// options always give the same result. What it makes up because the traces do not say is named in
// the result's notes.
package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	longest  = 10 * 365 * 24 * time.Hour // of a replay
	maxSteps = 2_000_000
	// sparePercent is how many more machines a pool is charged for than it needs.
	sparePercent = 10
)

// Options are the settings of Run.
type Options struct {
	Machine Machine
	Seed    uint64
	// Copies is how many apps each series makes; at least 1.
	Copies int
	// Step is the time between two looks at the cluster; at least a second.
	Step time.Duration
	// For is the time that is judged. If it is 0, it is that of the shortest trace.
	For time.Duration
	// KeepSizing goes on with right-sizing and rebalancing in the time that is judged.
	KeepSizing bool
	// Wait, if set, lets tasks wait for room for so long, as runs. It is at least Step, and needs
	// machines of one size. Up to Bundle instances of a row are then played as one task.
	Wait   time.Duration
	Bundle int
	// Requests, if set, has tasks whose sizes stand in where series have none.
	Requests *trace.Trace
	Prices   *dcos.PriceList
}

// Result is the outcome of Run.
type Result struct {
	Traces []Input `json:"traces"`
	// Hours is the time that was judged.
	Hours float64 `json:"hours"`
	// Apart has each workload on machines of its own. It is nil if there is only one, or if a
	// trace lists the machines.
	Apart *Outcome `json:"apart,omitempty"`
	// Pool has all workloads on the same machines, allocated as they ask.
	Pool *Outcome `json:"pool"`
	// Sized is the pool with right-sizing. It is nil if no trace has use.
	Sized *Outcome `json:"sized,omitempty"`
	// Lent is the pool by request, with its tasks as best-effort work. It takes apps, tasks and Options.Wait.
	Lent *Outcome `json:"lent,omitempty"`
	// WaitSeconds is Options.Wait, or 0 if there are no tasks.
	WaitSeconds float64 `json:"waitSeconds,omitempty"`
	// Cost is nil unless all work is apps with both CPUs and memory, on machines of one size.
	Cost  *Cost    `json:"cost,omitempty"`
	Notes []string `json:"notes"`
}

// Input describes a trace.
type Input struct {
	Name string     `json:"name"`
	Kind trace.Kind `json:"kind"`
	Rows int        `json:"rows"`
}

// Cost compares the prices of an hour. They are estimates.
type Cost struct {
	Currency string `json:"currency"`
	// VMs is the price of the cheapest machine for each app, by what it asks for.
	VMs float64 `json:"vms"`
	// Pool and Sized are the prices of these pools, with SparePercent more machines.
	Pool         float64 `json:"pool"`
	Sized        float64 `json:"sized"`
	SparePercent int     `json:"sparePercent"`
}

// Run plays traces. Each file of tasks or of CPU use is a workload. Series of memory use are paired
// with those of CPU use, and are a workload only without them. A list of machines is the cluster;
// without one, it has as many of Options.Machine as it needs.
func Run(ctx context.Context, traces []*trace.Trace, o Options) (*Result, error) {
	r := &Result{}
	p := play{Options: o}
	for _, t := range traces {
		r.Traces = append(r.Traces, Input{t.Name, t.Kind, t.Rows()})
		p.machines = append(p.machines, t.Machines...)
	}
	if len(p.machines) > 0 {
		p.Machine.IgnoreGPUs = false
	}
	loads, notes, err := p.workloads(ctx, traces)
	if err != nil {
		return nil, err
	}
	if p.For = cmp.Or(o.For, shortest(loads), o.Step); p.For > longest || p.For/o.Step > maxSteps {
		return nil, fmt.Errorf("%w: %s in steps of %s is too long: raise --step, or lower --for", dcos.ErrInvalid, p.For, o.Step)
	}
	r.Hours, r.Notes = p.For.Hours(), append([]string{}, notes...)
	if slices.ContainsFunc(loads, func(w *workload) bool { return w.span > 0 && w.span < p.For }) {
		r.Notes = append(r.Notes, "Traces that are shorter than the replay begin again.")
	}
	if p.Wait > 0 && slices.ContainsFunc(loads, hasTasks) {
		p.memory, r.WaitSeconds = pairable(traces), p.Wait.Seconds()
		r.Notes = append(r.Notes, p.queueNotes()...)
	}
	if err := p.compare(ctx, loads, r); err != nil {
		return nil, err
	}
	r.Cost = p.cost(loads, r)
	return r, nil
}

// play is a replay with all its settings.
type play struct {
	Options
	machines []resource.Set // of a fixed cluster
	memory   []trace.Series // from which tasks that wait borrow their use
}

func hasTasks(w *workload) bool { return len(w.tasks) > 0 }

func (p *play) queueNotes() []string {
	notes := []string{"No trace of tasks has their use. They count as using all that they ask for."}
	if len(p.memory) > 0 {
		notes = []string{fmt.Sprintf("No trace of tasks has their use. Rows that ask for the same count as the runs of one job, and borrow "+
			"one of %d series of memory use, drawn at random. They use all their CPUs.", len(p.memory))}
	}
	if p.Bundle > 1 {
		notes = append(notes, fmt.Sprintf("Up to %d instances of a row are played as one task.", p.Bundle))
	}
	return notes
}

func (p *play) workloads(ctx context.Context, traces []*trace.Trace) (loads []*workload, notes []string, err error) {
	empty := newCluster(ctx, p.Machine.Size, p.machines)
	b := builder{Options: p.Options, fits: empty.fits}
	if err := b.readRequests(); err != nil {
		return nil, nil, err
	}
	withCPU := slices.ContainsFunc(traces, func(t *trace.Trace) bool { return t.Kind == trace.CPU })
	if withCPU {
		b.memory = pairable(traces)
	}
	apps := 0
	for _, t := range traces {
		b.notes = append(b.notes, p.Machine.notes(t)...)
		var w workload
		switch {
		case t.Kind == trace.Tasks:
			w = b.tasks(t)
		case t.Kind == trace.CPU || t.Kind == trace.Memory && !withCPU:
			if apps += p.Copies * len(t.Series); apps > maxTasks {
				return nil, nil, errTasks
			}
			w = b.apps(t, len(loads))
		case t.Kind == trace.Memory && len(b.memory) == 0:
			return nil, nil, fmt.Errorf("%w: no series of %s has samples in both halves: leave the file out", dcos.ErrInvalid, t.Name)
		default:
			continue
		}
		if len(w.apps)+len(w.tasks) == 0 {
			return nil, nil, fmt.Errorf("%w: everything in %s is larger than a machine: choose larger ones", dcos.ErrInvalid, t.Name)
		}
		loads = append(loads, &w)
	}
	if len(loads) == 0 {
		b.notes = append(b.notes, "There are only machines. Name a file of tasks or of use too, and it is played on them.")
	}
	return loads, b.notes, empty.err
}

func shortest(loads []*workload) (span time.Duration) {
	for _, w := range loads {
		if w.span > 0 && (span == 0 || w.span < span) {
			span = w.span
		}
	}
	return span
}

// compare plays the workloads in each way that they allow.
func (p *play) compare(ctx context.Context, loads []*workload, r *Result) (err error) {
	if len(loads) > 1 && len(p.machines) == 0 {
		r.Apart = &Outcome{}
		for i := range loads {
			one, err := p.pass(ctx, loads[i:i+1], byRequest)
			if err != nil {
				return err
			}
			r.Apart.add(one)
		}
	}
	if r.Pool, err = p.pass(ctx, loads, byRequest); err != nil {
		return err
	}
	apps := slices.ContainsFunc(loads, func(w *workload) bool { return len(w.apps) > 0 })
	if apps {
		if r.Sized, err = p.pass(ctx, loads, rightSized); err != nil {
			return err
		}
	}
	if apps && r.WaitSeconds > 0 {
		if r.Lent, err = p.pass(ctx, loads, lent); err != nil {
			return err
		}
	}
	base := cmp.Or(r.Apart, r.Pool)
	for _, o := range []*Outcome{r.Apart, r.Pool, r.Sized, r.Lent} {
		if o != nil && o.Machines > 0 {
			o.Gain = float64(base.Machines) / float64(o.Machines)
		}
	}
	return nil
}

func (p *play) cost(loads []*workload, r *Result) *Cost {
	if r.Sized == nil || len(p.machines) > 0 {
		return nil
	}
	each := cost.Hourly(p.Prices, p.Machine.Size) * (100 + sparePercent) / 100
	c := &Cost{Currency: p.Prices.Currency, Pool: each * float64(r.Pool.Machines), Sized: each * float64(r.Sized.Machines), SparePercent: sparePercent}
	for _, w := range loads {
		if len(w.tasks) > 0 || w.apps[0].asked.CPUs == 0 || w.apps[0].asked.Mem == 0 {
			return nil
		}
		for i := range w.apps {
			c.VMs += cost.Hourly(p.Prices, w.apps[i].asked)
		}
	}
	return c
}
