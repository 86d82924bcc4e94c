package replay

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/resource"
)

func traceOf(t *testing.T, text string) *trace.Trace {
	t.Helper()
	got, err := trace.Read("file", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func generated(t *testing.T, kind string, rows int) *trace.Trace {
	t.Helper()
	all := trace.Generators()
	return traceOf(t, string(all[slices.IndexFunc(all, func(g trace.Generator) bool { return g.Name == kind })].Make(rows, 7)))
}

func machine(t *testing.T, text string) Machine {
	t.Helper()
	m, err := ParseMachine(text)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func options(t *testing.T, node string) Options {
	return Options{Machine: machine(t, node), Seed: 1, Copies: 1, Step: trace.Interval, Prices: cost.BuiltIn()}
}

func run(t *testing.T, o Options, traces ...*trace.Trace) *Result {
	t.Helper()
	r, err := Run(t.Context(), traces, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func pack(t *testing.T, tasks *trace.Trace, node string, rebalance bool) *Packing {
	t.Helper()
	p, err := Pack(t.Context(), tasks, machine(t, node), rebalance)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// halves returns a series of 12 hours at one value and 12 at another.
func halves(first, second string) string {
	return strings.Repeat(first+",", 144) + strings.Repeat(second+",", 143) + second + "\n"
}

func noted(notes []string, part string) bool {
	return slices.ContainsFunc(notes, func(n string) bool { return strings.Contains(n, part) })
}

func TestPackPlacesInTheOrderOfArrival(t *testing.T) {
	t.Parallel()
	tasks := traceOf(t, "arrive_s,cpu_milli,mem_mib,num_gpu\n4,3000,1,0\n1,6000,1,0\n2,7000,1,0\n3,11000,1,0\n5,4000,1,1\n")
	for node, want := range map[string][]int{
		"cpus:10;mem:100":        {1, 0, 1, Nowhere, 0},
		"cpus:10;mem:100;gpus:1": {2, 0, 1, Nowhere, 0}, // the first leaves the free GPUs their CPUs
		"cpus:10;mem:100;gpus:0": {1, 0, 1, Nowhere, Nowhere},
		"cpus:1;mem:100":         slices.Repeat([]int{Nowhere}, 5),
	} {
		p := pack(t, tasks, node, false)
		if !slices.Equal(p.Nodes, want) || p.Machines != slices.Max(want)+1 || !noted(p.Notes, "larger than a machine") {
			t.Errorf("%s: got %+v, want the nodes %v", node, p, want)
		}
		if noted(p.Notes, "GPUs are not counted") == strings.Contains(node, "gpus") {
			t.Errorf("%s: notes %q", node, p.Notes)
		}
	}
}

func TestEfficiencyRebalancedPlacementsFitAndTakeFewerMachines(t *testing.T) {
	t.Parallel()
	const node = "cpus:16;mem:65536"
	tasks, size := generated(t, "services", 500), machine(t, node).Size
	before, after := pack(t, tasks, node, false), pack(t, tasks, node, true)
	if after.OnArrival != before.Machines || after.Machines >= before.Machines || after.Moves == 0 {
		t.Errorf("%d machines, and after %d moves %d of %d", before.Machines, after.Moves, after.Machines, after.OnArrival)
	}
	for _, p := range []*Packing{before, after} {
		var all resource.Set
		on := make([]resource.Set, p.Machines)
		for i, k := range tasks.Tasks {
			on[p.Nodes[i]], all = on[p.Nodes[i]].Plus(k.Need), all.Plus(k.Need)
		}
		if i := slices.IndexFunc(on, func(s resource.Set) bool { return s.IsZero() || !s.FitsIn(size) }); i >= 0 {
			t.Errorf("machine %d has %q", i, on[i])
		}
		if want := int(math.Ceil(max(all.CPUs.Float()/16, all.Mem.Float()/65536))); p.Bound != want {
			t.Errorf("the bound is %d, want %d", p.Bound, want)
		}
	}
}

func TestWorkloadsThatPeakAtOtherTimesShareMachines(t *testing.T) {
	t.Parallel()
	const head = "arrive_s,dur_s,cpus,instances\n"
	early, late := traceOf(t, head+"0,3600,4,6\n6900,1,4,1\n"), traceOf(t, head+"0,1,4,0\n3600,3600,8,2\n3610,5,8,50\n6900,1,4,0\n")
	r := run(t, options(t, "cpus:8;mem:100"), early, late)
	if r.Hours != 2 || r.Apart.Machines != 3+2 || r.Pool.Machines != 3 || r.Pool.Gain != 5.0/3 || r.Sized != nil || r.Cost != nil {
		t.Errorf("over %v hours: apart %+v, pool %+v", r.Hours, r.Apart, r.Pool)
	}
	o := options(t, "cpus:8;mem:100")
	o.Step, o.For = 10*time.Second, 4*time.Hour
	if r = run(t, o, late); r.Pool.Peak != 52 || r.Pool.Machines != 2 || !noted(r.Notes, "begin again") {
		t.Errorf("with short steps: %+v, %q", r.Pool, r.Notes)
	}
}

func TestAListOfMachinesIsTheWholeCluster(t *testing.T) {
	t.Parallel()
	machines := traceOf(t, "cpu_milli,mem_mib,gpu,model\n8000,100,0,\n8000,100,2,T4\n")
	r := run(t, options(t, "cpus:64;mem:1000"), machines, traceOf(t, "cpus,num_gpu,instances\n1,1,5\n9,0,1\n"))
	if r.Pool.Machines != 1 || r.Pool.Waiting != 3 || !noted(r.Notes, "1 of 2 tasks, the first in line 3") {
		t.Errorf("%+v, %q", r.Pool, r.Notes)
	}
}

func TestSizesKnowNothingOfTheSecondHalf(t *testing.T) {
	t.Parallel()
	o := options(t, "cpus:16;mem:65536")
	calm := run(t, o, traceOf(t, strings.Repeat(halves("10", "10"), 40)))
	wakes := traceOf(t, strings.Repeat(halves("10", "90"), 40))
	frozen := run(t, o, wakes)
	if s := calm.Sized; s.Gain < 3 || s.Overloaded != 0 || s.Samples != 144*s.Machines || math.Abs(s.CPUs.Used/s.CPUs.Asked-0.1) > 1e-9 {
		t.Errorf("calm: %+v, %+v", s, s.CPUs)
	}
	if s := frozen.Sized; s.Machines != calm.Sized.Machines || s.Overloaded != s.Samples || s.CPUs.Above != 40 || frozen.Pool.Overloaded != 0 {
		t.Errorf("with sizes that stay: %+v, %+v", s, s.CPUs)
	}
	o.KeepSizing = true
	if s := run(t, o, wakes).Sized; s.Machines < frozen.Pool.Machines-1 || s.Moves == 0 || s.Overloaded == 0 || s.Overloaded*5 > s.Samples {
		t.Errorf("with sizes that follow: %+v", s)
	}
}

func TestOnlyAppsWithBothHalvesCountForMemory(t *testing.T) {
	t.Parallel()
	pods := traceOf(t, "# memory in permille\n"+halves("500", "500")+halves("100", "900")+halves("", "300"))
	r := run(t, options(t, "cpus:16;mem:65536"), pods)
	if m := r.Sized.Mem; m.Apps != 2 || m.Above != 1 || m.Asked != 2*podMiB || m.Reserved < 0.6*podMiB || m.Reserved > 1.2*podMiB || r.Sized.CPUs != nil || r.Cost != nil {
		t.Errorf("%+v", m)
	}
}

func TestPairedSeriesAreNamedPricedAndRepeatable(t *testing.T) {
	t.Parallel()
	o := options(t, "cpus:16;mem:65536")
	o.Copies, o.Prices = 2, &dcos.PriceList{Currency: "EUR", Types: []dcos.MachineType{{Name: "only", Size: o.Machine.Size, Hourly: 2_000_000}}}
	cpu, memory := generated(t, "cpu", 20), generated(t, "memory", 10)
	r := run(t, o, cpu, memory)
	if c := r.Cost; c.VMs != 2*40 || math.Abs(c.Sized-2.2*float64(r.Sized.Machines)) > 1e-9 || c.Sized >= c.Pool || !noted(r.Notes, "paired at random") {
		t.Errorf("%+v, %q", c, r.Notes)
	}
	if diff := cmp.Diff(r, run(t, o, cpu, memory)); diff != "" {
		t.Errorf("a second replay differs:\n%s", diff)
	}
	if o.Seed = 2; cmp.Equal(r, run(t, o, cpu, memory)) {
		t.Error("another seed changes nothing")
	}
	o.Requests = traceOf(t, "cpu_milli,mem_mib\n500,100\n0,0\n99000,1\n")
	if s := run(t, o, cpu, memory).Sized; s.CPUs.Asked != 40*0.5 || s.Mem.Asked != 40*100 {
		t.Errorf("with requests from a file: %+v, %+v", s.CPUs, s.Mem)
	}
}

func TestReplaysEndWhenTheyAreInterruptedOrTooLarge(t *testing.T) {
	t.Parallel()
	o := options(t, "cpus:16;mem:65536")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Run(ctx, []*trace.Trace{generated(t, "cpu", 2)}, o); !errors.Is(err, context.Canceled) {
		t.Errorf("run: %v", err)
	}
	if _, err := Pack(ctx, generated(t, "vms", 2), o.Machine, true); !errors.Is(err, context.Canceled) {
		t.Errorf("pack: %v", err)
	}
	for _, text := range []string{"cpus,instances\n" + strings.Repeat("1,100000\n", 6), "cpus,arrive_s\n1,0\n1,9e10\n", "cpus\n17\n"} {
		if _, err := Run(t.Context(), []*trace.Trace{traceOf(t, text)}, o); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
