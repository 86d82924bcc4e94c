package replay

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// workload is what one file makes a cluster run: apps whose use is known, or tasks that come
// and go.
type workload struct {
	apps  []app
	tasks []task // by arrival
	// span is how long the file takes to play. It is 0 if nothing ever changes.
	span time.Duration
}

// task is a row of a trace, with times from the first arrival, in seconds.
type task struct {
	arrives, lasts float64
	need           resource.Set
	instances      int
}

// app is an app of one instance. A resource without a curve is neither asked for nor used.
type app struct {
	asked    resource.Set
	cpu, mem curve
}

// curve is a series in two halves: one to learn from and one to be judged by. Each repeats
// itself, so that nothing of the second is ever seen while learning.
type curve struct {
	learned, judged []float32
	shift           int
}

func curveOf(use []float32, shift int) curve {
	return curve{use[:len(use)/2], use[len(use)/2:], shift}
}

// at returns the share of the request that was used in an interval. Those of learning are negative.
func (c *curve) at(interval int) (share float64, ok bool) {
	half := c.judged
	if interval < 0 {
		half = c.learned
	}
	if len(half) == 0 {
		return 0, false
	}
	share = float64(half[((interval+c.shift)%len(half)+len(half))%len(half)])
	return max(share, 0), share != trace.Missing
}

// whole reports whether both halves have a sample.
func (c *curve) whole() bool {
	measured := func(share float32) bool { return share != trace.Missing }
	return slices.ContainsFunc(c.learned, measured) && slices.ContainsFunc(c.judged, measured)
}

// use returns the CPUs and the memory that the app used in an interval, and whether it ran.
func (a *app) use(interval int) (used dcos.Size, ran bool) {
	cpu, hasCPU := a.cpu.at(interval)
	mem, hasMem := a.mem.at(interval)
	if len(a.cpu.judged) > 0 && !hasCPU {
		return dcos.Size{}, false
	}
	return dcos.Size{
		CPUs: resource.Scalar(math.Round(cpu * float64(a.asked.CPUs))), Mem: resource.Scalar(math.Round(mem * float64(a.asked.Mem))),
	}, hasCPU || hasMem
}

// learning returns the number of intervals that the app learns from.
func (a *app) learning() int {
	if n := len(a.cpu.learned); n > 0 {
		return n
	}
	return len(a.mem.learned)
}

// podMiB is what an app asks for of which only the use of memory is known.
const podMiB = 4096

// builder turns traces into workloads.
type builder struct {
	Options
	fits     func(resource.Set) bool
	memory   []trace.Series // to pair with those of CPU use
	requests []resource.Set // to draw from
	notes    []string
}

func (b *builder) notef(t *trace.Trace, format string, args ...any) {
	b.notes = append(b.notes, t.Name+": "+fmt.Sprintf(format, args...))
}

func (b *builder) tasks(t *trace.Trace) workload {
	var w workload
	order := byArrival(t.Tasks)
	start, firstLine, last := t.Tasks[order[0]].Arrives, math.MaxInt, 0.0
	for _, i := range order {
		k := &t.Tasks[i]
		if need := b.Machine.need(k); b.fits(need) {
			w.tasks = append(w.tasks, task{k.Arrives - start, k.Lasts, need, k.Instances})
			last = k.Arrives - start
		} else {
			firstLine = min(firstLine, k.Line)
		}
	}
	if n := len(t.Tasks) - len(w.tasks); n > 0 {
		b.notes = append(b.notes, tooLarge(t, n, firstLine))
	}
	if last > 0 {
		w.span = time.Duration(min(last, longest.Seconds())*float64(time.Second)).Truncate(b.Step) + b.Step
	}
	return w
}

// apps makes an app of each series, so many times. Each further copy of the file is shifted in time
// as a whole, so that apps that are busy together stay so.
func (b *builder) apps(t *trace.Trace, number int) workload {
	samples := len(t.Series[0].Use)
	w := workload{span: time.Duration(samples-samples/2) * trace.Interval}
	// Requests have numbers of their own, so that their CPUs are the same with and without memory.
	purpose := uint64(number) << 8
	sizes, pairs, shifts := trace.Chance(b.Seed, purpose), trace.Chance(b.Seed, purpose+1), trace.Chance(b.Seed, purpose+2)
	for n, shift := 0, 0; n < b.Copies; n, shift = n+1, shifts.IntN(samples) {
		for _, s := range t.Series {
			a := app{asked: s.Asked}
			if a.asked.IsZero() {
				a.asked = b.request(t.Kind, sizes)
			}
			switch {
			case t.Kind == trace.Memory:
				a.mem, a.asked.CPUs = curveOf(s.Use, shift), 0
			case len(b.memory) > 0:
				a.cpu, a.mem = curveOf(s.Use, shift), curveOf(b.memory[pairs.IntN(len(b.memory))].Use, shift)
				a.asked.Mem = cmp.Or(a.asked.Mem, trace.MemoryFor(pairs, a.asked.CPUs))
			default:
				a.cpu, a.asked.Mem = curveOf(s.Use, shift), 0
			}
			if b.fits(a.asked) {
				w.apps = append(w.apps, a)
			}
		}
	}
	if all := b.Copies * len(t.Series); len(w.apps) < all {
		b.notef(t, "Left out as larger than a machine: %d of %d apps.", all-len(w.apps), all)
	}
	b.describe(t)
	return w
}

// request draws what an app asks for whose trace does not say.
func (b *builder) request(kind trace.Kind, r interface{ IntN(int) int }) resource.Set {
	switch {
	case len(b.requests) > 0:
		return b.requests[r.IntN(len(b.requests))]
	case kind == trace.Memory:
		return resource.Set{Mem: resource.Whole(podMiB)}
	}
	return resource.Set{CPUs: resource.Whole(1 << r.IntN(3))}
}

// readRequests keeps those of Options.Requests that an app can have.
func (b *builder) readRequests() error {
	t := b.Requests
	if t == nil {
		return nil
	}
	for i := range t.Tasks {
		if need := dcos.SizeOf(t.Tasks[i].On(b.Machine.Size)).Set(); need.CPUs > 0 && need.Mem > 0 && b.fits(need) {
			b.requests = append(b.requests, need)
		}
	}
	if len(b.requests) == 0 {
		return fmt.Errorf("%w: --requests %s has no task that asks for CPUs and memory and fits a machine", dcos.ErrInvalid, t.Name)
	}
	return nil
}

// describe notes what apps makes up.
func (b *builder) describe(t *trace.Trace) {
	switch {
	case !t.Series[0].Asked.IsZero():
	case len(b.requests) > 0:
		b.notef(t, "It has no requests. Each app asks for as much as one of %d tasks of %s, drawn at random.", len(b.requests), b.Requests.Name)
	case t.Kind == trace.Memory:
		b.notef(t, "It has no requests. Each app asks for %d MiB.", podMiB)
	case len(b.memory) > 0:
		b.notef(t, "It has no requests. Each app asks for 1, 2 or 4 CPUs and for about 3 GiB a CPU, drawn at random.")
	default:
		b.notef(t, "It has no requests. Each app asks for 1, 2 or 4 CPUs, drawn at random.")
	}
	switch {
	case t.Kind == trace.Memory:
		b.notef(t, "It has no CPU use, so the CPUs of its apps are not counted.")
	case len(b.memory) > 0:
		b.notef(t, "Each series is paired at random with one of %d series of memory use. No real app had both.", len(b.memory))
	default:
		b.notef(t, "It has no memory use, so the memory of its apps is not counted.")
	}
	if b.Copies > 1 {
		b.notef(t, "It is played %d times at once. Each copy is shifted by a random time, within each half.", b.Copies)
	}
}

// pairable returns the series of memory use that have samples in both halves.
func pairable(traces []*trace.Trace) (all []trace.Series) {
	for _, t := range traces {
		for _, s := range t.Series {
			if c := curveOf(s.Use, 0); t.Kind == trace.Memory && c.whole() {
				all = append(all, s)
			}
		}
	}
	return all
}
