package replay

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/replay/trace"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/resource"
)

const threeFamilies = `{name: burst, max: 100, command: {program: any},
  types: [c5.large, c5.xlarge, c5.2xlarge, c5.4xlarge, m5.large, m5.xlarge, m5.2xlarge, m5.4xlarge, m5.8xlarge, r5.large, r5.xlarge, r5.2xlarge, r5.4xlarge]}`

func rent(t *testing.T, tasks *trace.Trace, pools string, own ...resource.Set) *Bill {
	t.Helper()
	file, err := poolfile.Read("pools", []byte(pools))
	if err != nil {
		t.Fatal(err)
	}
	b, err := Rent(t.Context(), tasks, RentOptions{Pools: file, Own: own, Prices: cost.BuiltIn(), Boot: time.Minute, Step: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%+v: %.4f of the bound, %.3f of the peak", *b, b.OverBound(), b.OfPeak())
	return b
}

func TestCloudMachinesForMixedTasksAreCheapAndStayForAnHour(t *testing.T) {
	t.Parallel()
	b := rent(t, generated(t, "services", 340), threeFamilies)
	if b.Hours != 1 || b.Purchases != 1 || b.Waiting+b.Returned+b.Moves > 0 || b.OverBound() < 1 || b.OverBound() > 1.02 {
		t.Errorf("want one purchase within 1.02 of the bound that holds all tasks, and no change for an hour")
	}
}

func TestCloudDayOfWavesCostsHalfOfItsPeak(t *testing.T) {
	t.Parallel()
	b := rent(t, generated(t, "waves", 300), threeFamilies)
	if b.Hours < 20 || b.Cost < b.BoundCost || b.OfPeak() > 0.5 {
		t.Errorf("want a day for at most half of the peak's cost")
	}
}

func TestCloudSteadyLoadOfTasksThatComeAndGoReplacesNoMachine(t *testing.T) {
	t.Parallel()
	var rows strings.Builder
	rows.WriteString("arrive_s,dur_s,cpu_milli,mem_mib\n")
	for i, k := range generated(t, "services", 60).Tasks {
		for from, lasts := 0, 60*(5+i%20); from < 3600; from += lasts { // each is followed by its like
			fmt.Fprintf(&rows, "%d,%d,%d,%s\n", from, lasts, int64(k.Need.CPUs), k.Need.Mem)
		}
	}
	if b := rent(t, traceOf(t, rows.String()), threeFamilies); b.Returned+b.Moves > 0 {
		t.Errorf("want no machine returned, and no task moved")
	}
}

func TestCloudWorkWithoutGPUsKeepsNoGPUMachine(t *testing.T) {
	t.Parallel()
	tasks := traceOf(t, "arrive_s,dur_s,cpu_milli,mem_mib,gpus\n0,3600,8000,1000,4\n1800,84600,100,100,0\n86000,60,100,100,0\n")
	if b := rent(t, tasks, `{name: p, max: 5, command: {program: any}, types: [m5.large, g4dn.12xlarge]}`); b.Hours < 23 || b.Cost > 7.5 || b.Rented != 2 {
		t.Errorf("want the small task on a small machine for most of the day")
	}
}

func TestOwnMachinesAndLimitsCountInAReplay(t *testing.T) {
	t.Parallel()
	tasks := traceOf(t, "cpu_milli,mem_mib,instances\n1000,100,10\n")
	b := rent(t, tasks, `{name: p, max: 9, limit: {hour: 2}, command: {program: any}, settings: {resources: "cpus:2"},
  types: [{name: two, cpus: 2, memGiB: 8, pricePerHour: 1}]}`, machine(t, "cpus:4;mem:8192").Size)
	if b.Rented != 2 || b.Waiting != 2 || math.Abs(b.Cost-2) > 0.01 || math.Abs(b.BoundHourly-3) > 1e-9 {
		t.Errorf("want 2 machines for 2 an hour, 2 tasks waiting, and a bound of 3")
	}
}

func TestTheBoundIsTheCheapestMixOfCutMachines(t *testing.T) {
	t.Parallel()
	size := func(cpus, mem, gpus int64) resource.Set {
		return resource.Set{CPUs: resource.Whole(cpus), Mem: resource.Whole(mem), GPUs: gpus}
	}
	b := newBound([]dcos.MachineType{
		{Size: size(4, 1, 0), Hourly: 1e6}, {Size: size(1, 4, 0), Hourly: 1e6}, {Size: size(4, 4, 0), Hourly: 9e6}, {Size: size(1, 1, 1), Hourly: 5e6},
	}, nil)
	for want, need := range map[float64]resource.Set{0.5: size(2, 0, 0), 2: size(5, 5, 0), 7: size(6, 6, 1)} {
		var work volume
		if work.add(need, 1); math.Abs(b.hourly(work)-want) > 1e-9 {
			t.Errorf("%v: %g, want %g", need, b.hourly(work), want)
		}
	}
}
