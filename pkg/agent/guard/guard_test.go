package guard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const mib = 1 << 20

// bench is a node of 4 CPUs and 1,000 MiB, all of which one guaranteed task has asked for.
type bench struct {
	*Guard
	t     *testing.T
	now   time.Time
	size  Amount
	tasks []Task
	r     Reading
	held  map[dcos.TaskID]Held
}

func newBench(t *testing.T) *bench {
	t.Parallel()
	b := &bench{Guard: New(time.Minute), t: t, now: time.Unix(1e9, 0), size: Amount{4000, 1000 * mib}, held: map[dcos.TaskID]Held{}}
	b.tasks = []Task{{ID: "owner", Asked: b.size, Since: b.now.Add(-time.Hour)}}
	b.r = Reading{Measured: true, Guaranteed: Amount{100, 100 * mib}, Machine: Machine{Total: 8000 * mib, Available: 6000 * mib, Free: 5000 * mib}}
	return b
}

// borrow starts a best-effort task that is younger than all others.
func (b *bench) borrow(id dcos.TaskID, mem int64) {
	b.now = b.now.Add(time.Millisecond)
	b.tasks = append(b.tasks, Task{ID: id, Asked: Amount{1000, mem * mib}, BestEffort: true, Since: b.now})
	b.held[id] = Held{Mem: mem * mib}
	b.r.BestEffort.Mem += mem * mib
}

// look judges once, as the agent does.
func (b *bench) look() Verdict {
	v := b.Judge(b.now, b.size, b.tasks, b.r)
	if v.Weigh {
		r := b.r
		r.Tasks = b.held
		v = b.Judge(b.now, b.size, b.tasks, r)
	}
	return v
}

// pass looks every second. Victims end at once; it returns them, each with its second.
func (b *bench) pass(seconds int) string {
	var out []string
	for second := range seconds {
		for _, e := range b.look().Evict {
			out = append(out, fmt.Sprint(e.Task, "@", second))
			b.r.BestEffort.Mem -= b.held[e.Task].Mem
			for i, t := range b.tasks {
				if t.ID == e.Task {
					b.tasks = append(b.tasks[:i:i], b.tasks[i+1:]...)
				}
			}
		}
		b.now = b.now.Add(time.Second)
	}
	return strings.Join(out, " ")
}

func (b *bench) evicts(seconds int, want string) {
	b.t.Helper()
	if got := b.pass(seconds); got != want {
		b.t.Fatalf("evicted %q, want %q", got, want)
	}
}

func (b *bench) lends(cpu, mem int64) {
	b.t.Helper()
	b.look()
	if got := b.Lendable(b.now); got.CPU != cpu || got.Mem/mib != mem {
		b.t.Fatalf("lends %d thousandths of a core and %d MiB, want %d and %d", got.CPU, got.Mem/mib, cpu, mem)
	}
}

func TestANodeLendsWhatItsPeakAndAMarginLeave(t *testing.T) {
	b := newBench(t)
	b.lends(3500, 800)
	b.r.Guaranteed, b.r.Working = Amount{2000, 300 * mib}, 500*mib
	b.lends(1600, 400)
	b.r.Guaranteed, b.r.Working = Amount{100, 100 * mib}, 0
	b.pass(59)
	b.lends(1600, 400)
	b.pass(13)
	b.lends(3500, 800)
	b.now = b.now.Add(365 * 24 * time.Hour)
	b.lends(3500, 800)
}

func TestStartingTasksCountAsAskedAndUnreservedRoomIsAlwaysLent(t *testing.T) {
	b := newBench(t)
	b.tasks[0].Asked = Amount{2000, 500 * mib}
	b.tasks = append(b.tasks, Task{ID: "new", Asked: Amount{1000, 300 * mib}})
	b.lends(2500, 500)
	b.tasks[1].Since = b.now
	b.pass(9)
	b.lends(2500, 500)
	b.pass(1)
	b.lends(3500, 800)
	b.r.Guaranteed = Amount{3000, 800 * mib}
	b.lends(1000, 200)
	b.tasks = nil
	b.lends(4000, 1000)
}

func TestEfficiencyTheFewestAndYoungestLeaveWhenMemoryIsTakenBack(t *testing.T) {
	for used, want := range map[int64]string{250: "", 260: "tiny@0", 330: "small@0", 400: "young@0", 700: "old@0 young@0", 990: "old@0 young@0 small@0 tiny@0"} {
		t.Run(fmt.Sprint(used), func(t *testing.T) {
			b := newBench(t)
			b.borrow("old", 330)
			b.borrow("young", 250)
			b.borrow("small", 100)
			b.borrow("tiny", 20)
			b.r.Guaranteed.Mem = used * mib
			b.evicts(100, want)
		})
	}
}

func TestATaskThatIsLeavingNeedsNoSecondVictim(t *testing.T) {
	b := newBench(t)
	b.borrow("first", 300)
	b.borrow("second", 300)
	b.r.Guaranteed.Mem = 600 * mib
	v := b.look()
	if len(v.Evict) != 1 || v.Evict[0].Task != "second" || v.Evict[0].Grace != memoryGrace || !v.Reins.Hurry {
		t.Fatalf("%+v", v)
	}
	b.tasks[2].Leaving = true
	b.held["second"] = Held{Mem: 10 * mib} // it has freed the rest since the whole was read
	if v := b.look(); len(v.Evict) != 0 || !v.Reins.Hurry {
		t.Fatalf("%+v", v)
	}
	b.held["second"] = Held{Mem: 300 * mib} // it hangs
	b.now = b.now.Add(hurryFor)
	if v := b.look(); len(v.Evict) != 1 || v.Evict[0].Task != "second" || v.Reins.Hurry {
		t.Fatalf("%+v", v)
	}
}

func TestPausesGrowWhileEvictionsRecur(t *testing.T) {
	b := newBench(t)
	for _, step := range []struct{ calm, pause int }{{0, 1}, {1, 2}, {1, 4}, {4, 5}, {1, 5}, {5, 1}} {
		b.now = b.now.Add(time.Duration(step.calm) * time.Minute)
		b.Evicted(b.now)
		b.Evicted(b.now)
		b.now = b.now.Add(time.Duration(step.pause)*time.Minute - time.Second)
		b.lends(0, 0)
		b.now = b.now.Add(time.Second)
		b.lends(3500, 800)
	}
}

func TestAMachineThatOthersFillEvictsOnceAndLendsAgainLater(t *testing.T) {
	b := newBench(t)
	b.borrow("job", 300)
	b.r.Machine.Available = 450 * mib
	b.lends(3500, 0)
	b.evicts(10, "")
	b.r.Machine.Available = 200 * mib
	if v := b.look(); len(v.Evict) != 1 || v.Evict[0].Grace != 0 || !strings.Contains(v.Evict[0].Why, "only 200 MiB") {
		t.Fatalf("%+v", v)
	}
	b.evicts(600, "job@0")
	b.lends(3500, 0)
	b.r.Machine.Available = 6000 * mib
	b.lends(3500, 800)
}

func TestEfficiencyStallsEvictOneByOneUnlessOthersCauseThem(t *testing.T) {
	b := newBench(t)
	b.borrow("large", 300)
	b.borrow("small", 100)
	b.r.Machine.Stall = 40
	b.evicts(60, "") // memory is free, so somebody waits at their own limit
	b.r.Machine.Free = 50 * mib
	b.evicts(120, "large@0 small@10")
	b.lends(3500, 800)
	b.borrow("next", 300)
	b.evicts(600, "")
	b.r.Machine.Stall = 0
	b.evicts(1, "")
	b.r.Machine.Stall = 11
	b.evicts(1, "next@0")
}

func TestEfficiencyBusyGuaranteedTasksThrottleAndThenEvict(t *testing.T) {
	b := newBench(t)
	b.borrow("old", 100)
	b.borrow("young", 100)
	if got, want := b.look().Reins, (Reins{Amount: Amount{3900, 900 * mib}}); got != want {
		t.Errorf("reins %+v, want %+v", got, want)
	}
	b.r.Guaranteed.CPU = 4000
	if got := b.look().Reins.CPU; got != leastCPU {
		t.Errorf("throttled to %d", got)
	}
	b.evicts(50, "")
	b.r.Sated = true
	b.evicts(600, "")
	b.r.Sated, b.r.Guaranteed.CPU = false, 3600
	b.evicts(600, "young@60") // the rest is enough for one
	b.r.Guaranteed.CPU = 0
	b.r.BestEffort.CPU = 0 // other programs have the CPUs
	b.evicts(600, "")
}

func TestATaskThatTheKernelHasHurtIsEvicted(t *testing.T) {
	b := newBench(t)
	b.borrow("hurt", 100)
	b.borrow("whole", 100)
	b.held["hurt"] = Held{Mem: mib, Crowded: true}
	b.r.Tasks = b.held
	b.evicts(2, "hurt@0")
}

func TestWithoutMeasurementsTasksCountAsAsked(t *testing.T) {
	b := newBench(t)
	b.r, b.tasks[0].Asked = Reading{}, Amount{1000, 400 * mib}
	b.borrow("job", 600)
	b.lends(3000, 600)
	b.evicts(100, "")
	b.tasks = append(b.tasks, Task{ID: "new", Asked: Amount{1000, 100 * mib}})
	b.evicts(1, "job@0")
}

func TestOnlyBestEffortTasksAreEvictedAndThenTheRestFits(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		now, size := time.Unix(1e9, 0), Amount{4000, 1000 * mib}
		r := Reading{Measured: true, Tasks: map[dcos.TaskID]Held{}}
		var tasks []Task
		for i := range rapid.IntRange(0, 12).Draw(t, "tasks") {
			k := Task{ID: dcos.TaskID(fmt.Sprint(i)), BestEffort: rapid.Bool().Draw(t, "best-effort"), Leaving: rapid.Bool().Draw(t, "leaving"), Since: now}
			k.Asked.Mem = rapid.Int64Range(0, 500).Draw(t, "asked") * mib
			used := rapid.Int64Range(0, k.Asked.Mem).Draw(t, "used")
			if tasks = append(tasks, k); k.BestEffort {
				r.Tasks[k.ID], r.BestEffort.Mem = Held{Mem: used}, r.BestEffort.Mem+used
			} else {
				r.Guaranteed.Mem += used
			}
		}
		rest := r.BestEffort.Mem
		for _, e := range New(time.Minute).Judge(now, size, tasks, r).Evict {
			held, ok := r.Tasks[e.Task]
			if !ok {
				t.Fatalf("%s is guaranteed, or is evicted twice", e.Task)
			}
			rest -= held.Mem
			delete(r.Tasks, e.Task)
		}
		if rest > max(0, size.Mem-r.Guaranteed.Mem) {
			t.Fatalf("best-effort tasks keep %d bytes beside %d", rest, r.Guaranteed.Mem)
		}
	})
}
