package replay

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func waiting(t *testing.T, node string, wait time.Duration) Options {
	o := options(t, node)
	o.Wait, o.Step, o.For = wait, time.Minute, 2*time.Hour
	return o
}

const rowsHead = "arrive_s,dur_s,cpu_milli,mem_mib,instances\n"

func TestQueueARushTakesAsFewMachinesAsItsWaitAllows(t *testing.T) {
	t.Parallel()
	rush := traceOf(t, rowsHead+"0,60,1000,1,0\n600,60,1000,1,240\n7100,60,1000,1,1\n")
	for wait, want := range map[time.Duration]int{time.Minute: 15, 4 * time.Minute: 6, 9 * time.Minute: 3} { // 30 machine-minutes
		r := run(t, waiting(t, "cpus:8;mem:100", wait), rush)
		if p := r.Pool; p.Machines != want || p.LongestWait != wait.Seconds() || p.Started != 241 {
			t.Errorf("within %s: got %+v, want %d machines", wait, p, want)
		}
	}
	o := waiting(t, "cpus:64;mem:100", time.Minute)
	single := run(t, o, rush)
	o.Bundle = 8
	if r := run(t, o, rush); r.Pool.Machines != single.Pool.Machines || r.Pool.Started != 241 || !noted(r.Notes, "as one task") {
		t.Errorf("bundled %+v, single %+v", r.Pool, single.Pool)
	}
}

func TestQueueBothSidesWaitAlike(t *testing.T) {
	t.Parallel()
	rush := func(at int) string { return fmt.Sprintf("%s0,1,1,1,0\n%d,60,1000,1,240\n7100,1,1,1,0\n", rowsHead, at) }
	o := waiting(t, "cpus:8;mem:100", 4*time.Minute)
	if r := run(t, o, traceOf(t, rush(600)), traceOf(t, rush(3600))); r.Apart.Machines != 12 || r.Pool.Machines != 6 || r.Apart.MeanWait != r.Pool.MeanWait {
		t.Errorf("rushes at other times: apart %+v, pool %+v", r.Apart, r.Pool)
	}
	if r := run(t, o, traceOf(t, rush(600)), traceOf(t, rush(600))); r.Pool.Gain != 1 {
		t.Errorf("waiting alone is a gain: apart %+v, pool %+v", r.Apart, r.Pool)
	}
}

func TestQueueRightSizingAndLendingEachSaveMachines(t *testing.T) {
	t.Parallel()
	rows := rowsHead
	for at := 0; at < 7200; at += 60 {
		rows += fmt.Sprintf("%d,60,100,1000,%d\n", at, min(1+at/60, 40))
	}
	memory := traceOf(t, "# memory in percent\n"+strings.Repeat(halves("20", "20"), 8))
	o := waiting(t, "cpus:64;mem:8192", 2*time.Minute)
	r := run(t, o, traceOf(t, rows), memory)
	if r.Pool.Machines != 9 || r.Sized.Machines > 5 || r.Lent.Machines > 7 || r.Sized.Overloaded+r.Lent.Overloaded+r.Lent.Evicted > 0 || !noted(r.Notes, "borrow") {
		t.Errorf("pool %+v, sized %+v, lent %+v, %q", r.Pool, r.Sized, r.Lent, r.Notes)
	}
	if diff := cmp.Diff(r, run(t, o, traceOf(t, rows), memory)); diff != "" {
		t.Errorf("a second replay differs:\n%s", diff)
	}
}

func TestQueueBorrowersAreEvictedWhenAppsGrow(t *testing.T) {
	t.Parallel()
	memory := traceOf(t, "# memory in percent\n"+strings.Repeat(strings.Repeat("10,", 150)+strings.Repeat("99,", 137)+"99\n", 2))
	r := run(t, waiting(t, "cpus:64;mem:8192", 5*time.Minute), traceOf(t, rowsHead+"0,3000,100,1000,6\n7200,1,1,1,0\n"), memory)
	if l := r.Lent; l.Evicted == 0 || l.Started != 6+l.Evicted || l.Machines != 2 || l.Overloaded > 0 {
		t.Errorf("lent %+v", l)
	}
}
