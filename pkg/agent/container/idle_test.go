//go:build root

package container

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/guard"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// hold is a command that takes some MiB of memory, says so, and keeps them.
func hold(mib int) string {
	return fmt.Sprintf("dd if=/dev/zero bs=%dM count=1 2>/dev/null | { head -c 1 >/dev/null; echo held; sleep 1000; }", mib)
}

func (b *bench) bestEffort(kind dcos.Kind, id dcos.TaskID, cmd string) dcos.Spec {
	b.t.Helper()
	s := b.spec(kind, id, cmd)
	s.BestEffort, s.Limits.CPUs, s.Limits.MemBytes = true, 1000, 128<<20
	return s
}

// common returns a file of the best-effort tasks' common group, by its names in both versions.
func (b *bench) common(v1, v2 string) string {
	b.t.Helper()
	m, err := b.r.idleManager()
	if err != nil {
		b.t.Fatal(err)
	}
	controller, _, _ := strings.Cut(v1, ".")
	text, err := os.ReadFile(filepath.Join(b.r.dirOf(m, controller), map[int]string{1: v1, 2: v2}[b.r.caps.CgroupVersion]))
	if err != nil {
		b.t.Fatal(err)
	}
	return strings.Fields(string(text))[0]
}

func (b *bench) rein(to guard.Reins) {
	b.t.Helper()
	if err := b.r.Rein(to); err != nil {
		b.t.Fatal(err)
	}
}

// class returns the CPU class and limit of the common group.
func (b *bench) class() string {
	b.t.Helper()
	idle := b.r.caps.IdleCPU && b.common("cpu.idle", "cpu.idle") == "1" || !b.r.caps.IdleCPU && len(b.common("cpu.shares", "cpu.weight")) == 1
	return fmt.Sprintf("idle %t, quota %s", idle, strings.Replace(b.common("cpu.cfs_quota_us", "cpu.max"), "-1", "max", 1))
}

// lookUntil takes readings until one is as wanted.
func (b *bench) lookUntil(w *Watch, what string, ok func(guard.Reading) bool) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	for {
		r, err := w.Look(guard.Reins{}, true)
		if err == nil && ok(r) {
			return
		}
		if err != nil || !sleep.For(ctx, 50*time.Millisecond) {
			b.t.Fatalf("want %s: %+v, %v", what, r, err)
		}
	}
}

func TestEfficiencyBestEffortProcessesAreTheFirstForTheOOMKiller(t *testing.T) {
	needRoot(t)
	b := newExecBench(t)
	const script = `cat /proc/self/oom_score_adj; read -r stat </proc/self/stat; set -- $stat; echo ${19}; echo ready; sleep 1000`
	image := b.image("image", b.layers(), script)
	image.BestEffort = true
	for want, specs := range map[string][]dcos.Spec{
		"1000 idle":    {b.bestEffort(dcos.KindCommand, "command", script), image},
		"1000 nice":    {b.bestEffort(dcos.KindProcess, "process", script)},
		"0 guaranteed": {b.spec(dcos.KindCommand, "other", script)},
	} {
		for _, s := range specs {
			groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", b.start(s)))
			if err != nil {
				t.Fatal(err)
			}
			said, class := strings.Fields(b.until(s.Task, "ready")), "guaranteed"
			if strings.Contains(string(groups), "/"+idleName+"/") {
				class = "idle"
			} else if s.Kind == dcos.KindProcess && said[1] == "19" {
				class = "nice"
			}
			if got := said[0] + " " + class; got != want {
				t.Errorf("%s: %s, want %s", s.Task, got, want)
			}
			if code, out, err := b.r.Run(t.Context(), s.Task, []string{"cat", "/proc/self/oom_score_adj"}, 100); err != nil || code != 0 || strings.TrimSpace(string(out)) != said[0] {
				t.Errorf("a program in %s has the score %q: %d, %v", s.Task, out, code, err)
			}
		}
	}
	if got := b.class(); got != "idle true, quota max" {
		t.Errorf("the common group: %s", got)
	}
}

func TestEfficiencyATaskStartsWithTheScoreOfItsSpec(t *testing.T) {
	needRoot(t)
	b := newExecBench(t)
	const script = "cat /proc/self/oom_score_adj"
	for _, s := range []dcos.Spec{b.spec(dcos.KindCommand, "command", script), b.image("image", b.layers(), script)} {
		s.Score = 214
		if _, out := b.run(s); out != "214\n" {
			t.Errorf("%s has the score %q", s.Task, out)
		}
	}
}

func TestEfficiencyThrottlingEndsWithTheAgentAndHindersNoStart(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.rein(guard.Reins{Amount: guard.Amount{CPU: 100, Mem: 1 << 30}}) // there is no group yet
	for _, idle := range []bool{b.r.caps.IdleCPU, false} {
		b.r.caps.IdleCPU = idle
		small := b.bestEffort(dcos.KindCommand, "small", "sleep 1000")
		small.Limits.CPUs = 200
		b.start(small)
		want := func(class string) {
			t.Helper()
			if got := b.class(); got != class {
				t.Fatalf("%s, want %s", got, class)
			}
		}
		b.rein(guard.Reins{Amount: guard.Amount{CPU: 300, Mem: 64 << 20}})
		want("idle true, quota 30000")
		b.start(b.bestEffort(dcos.KindCommand, "large", "sleep 1000"))
		b.rein(guard.Reins{Amount: guard.Amount{CPU: 300}})
		want(map[int]string{1: "idle true, quota 100000", 2: "idle true, quota 30000"}[b.r.caps.CgroupVersion])
		if err := b.r.Resize("large", dcos.Limits{CPUs: 1500, MemBytes: 32 << 20}); err != nil {
			t.Fatal(err)
		}
		b.rein(guard.Reins{Amount: guard.Amount{CPU: 300}, Hurry: true})
		want("idle false, quota max")
		b.rein(guard.Reins{Amount: guard.Amount{CPU: 1600}})
		want("idle true, quota 160000")
		b.restart()
		b.r.caps.IdleCPU = Probe(b.conf.AgentID).IdleCPU
		want("idle true, quota max")
		if got := b.common("memory.limit_in_bytes", "memory.max"); got != fmt.Sprint(64<<20) {
			t.Errorf("after a restart the bound is %s", got)
		}
		b.remove("small")
		b.remove("large")
	}
}

func TestEfficiencyTheCommonBoundCrowdsOutOnlyBestEffortTasks(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	w := b.r.NewWatch(b.r.NewMeter())
	defer w.files.Close()
	b.start(b.spec(dcos.KindCommand, "guaranteed", hold(40)))
	b.start(b.bestEffort(dcos.KindCommand, "quiet", hold(10)))
	b.until("guaranteed", "held")
	b.until("quiet", "held")
	b.lookUntil(w, "40 MiB guaranteed and 10 MiB best-effort", func(r guard.Reading) bool {
		near := func(got, mib int64) bool { return got > (mib-2)<<20 && got < (mib+8)<<20 }
		return r.Measured && near(r.Guaranteed.Mem, 40) && near(r.BestEffort.Mem, 10) && near(r.Tasks["quiet"].Mem, 10) && len(r.Tasks) == 1 &&
			r.Machine.Available > 0 && r.Machine.Available < r.Machine.Total
	})
	greedy := b.bestEffort(dcos.KindCommand, "greedy", "exec dd if=/dev/zero of=/dev/null bs=64M count=1")
	greedy.Limits.MemBytes = 16 << 20
	if exit, _ := b.run(greedy); !exit.OOM || b.r.Crowded("greedy") {
		t.Errorf("a task over its own limit: %v, crowded %t", exit, b.r.Crowded("greedy"))
	}
	b.rein(guard.Reins{Amount: guard.Amount{Mem: 48 << 20}})
	b.rein(guard.Reins{Amount: guard.Amount{Mem: 1 << 20}}) // below what is held
	if got := b.common("memory.limit_in_bytes", "memory.max"); got != fmt.Sprint(48<<20) {
		t.Fatalf("the bound is %s", got)
	}
	b.start(b.bestEffort(dcos.KindCommand, "late", "dd if=/dev/zero of=/dev/null bs=64M count=1; echo survived; sleep 1000"))
	b.until("late", "survived")
	b.lookUntil(w, "only late crowded", func(r guard.Reading) bool { return r.Tasks["late"].Crowded && !r.Tasks["quiet"].Crowded })
	if !b.r.Crowded("late") || b.r.Crowded("guaranteed") {
		t.Error("Crowded disagrees with the reading")
	}
	for _, id := range []dcos.TaskID{"guaranteed", "quiet"} {
		if st, err := b.r.Adopt(t.Context(), id); err != nil || st.State != Alive {
			t.Errorf("%s is %v, %v", id, st.State, err)
		}
	}
}

func TestEfficiencyAPodsContainersAreBestEffortWithIt(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	pod := b.bestEffort(dcos.KindPod, podID, "")
	pod.Argv = nil
	b.start(pod)
	b.rein(guard.Reins{Amount: guard.Amount{Mem: 32 << 20}})
	id := dcos.ContainerTaskID(podID, "hog")
	if exit, _ := b.run(b.spec(dcos.KindCommand, id, "exec dd if=/dev/zero of=/dev/null bs=64M count=1")); !exit.OOM || !b.r.Crowded(id) {
		t.Errorf("a container over the common bound: %v, crowded %t", exit, b.r.Crowded(id))
	}
}

// smallMachine lets the agent's own group stand in for a machine of 128 MiB.
func smallMachine(t *testing.T) (*bench, *Watch) {
	t.Helper()
	needRoot(t)
	b := newBench(t)
	w := b.r.NewWatch(b.r.NewMeter())
	t.Cleanup(func() { w.files.Close() })
	w.root = w.all.memory
	limits := []string{b.r.memoryNames().limit}
	if b.r.caps.CgroupVersion == 1 && b.r.caps.Swap {
		limits = append(limits, "memory.memsw.limit_in_bytes")
	}
	for _, file := range limits {
		if err := os.WriteFile(filepath.Join(w.root, file), []byte("128M"), 0); err != nil {
			t.Fatal(err)
		}
	}
	_ = os.WriteFile(filepath.Join(w.root, "memory.swap.max"), []byte("0"), 0) // only version 2 has it
	return b, w
}

func TestEfficiencyAFullMachineTakesTheSmallerTaskThatHasOutgrownItsReservation(t *testing.T) {
	b, w := smallMachine(t)
	b.start(b.spec(dcos.KindCommand, "sized", hold(40)))
	b.until("sized", "held")
	w.Rank(guard.Ranks([]guard.Reservation{{Task: "sized", Mem: 10 << 20, Elastic: true}, {Task: "bystander", Mem: 110 << 20}}))
	if exit, _ := b.run(b.spec(dcos.KindCommand, "bystander", "exec dd if=/dev/zero of=/dev/null bs=100M count=1")); exit != (dcos.Exit{}) {
		t.Errorf("the bystander: %v", exit)
	}
	if !b.r.Starved("sized") || b.r.Crowded("sized") {
		t.Error("the machine is not blamed, or the task counts as best-effort")
	}
	greedy := b.spec(dcos.KindCommand, "greedy", "exec dd if=/dev/zero of=/dev/null bs=64M count=1")
	greedy.Limits.MemBytes = 16 << 20
	if exit, _ := b.run(greedy); !exit.OOM || b.r.Starved("greedy") {
		t.Errorf("the machine is blamed for a task over its own limit: %v", exit)
	}
}

func TestEfficiencyAFullMachineTakesTheSmallerBestEffortTask(t *testing.T) {
	b, w := smallMachine(t)
	b.start(b.bestEffort(dcos.KindCommand, "borrower", hold(40)))
	b.until("borrower", "held")
	b.lookUntil(w, "a machine of 128 MiB with less than 90 available", func(r guard.Reading) bool {
		return r.Machine.Total == 128<<20 && r.Machine.Available < 90<<20 && r.Machine.Available > 60<<20
	})
	if exit, _ := b.run(b.spec(dcos.KindCommand, "owner", "exec dd if=/dev/zero of=/dev/null bs=100M count=1")); exit != (dcos.Exit{}) {
		t.Errorf("the guaranteed task: %v", exit)
	}
	if !b.r.Crowded("borrower") {
		t.Error("the best-effort task is not crowded out")
	}
}

func TestEfficiencyABusyOwnerThrottlesAndThenEvictsWhatWantsItsCPU(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	needRoot(t)
	b := newBench(t)
	w := b.r.NewWatch(b.r.NewMeter())
	defer w.files.Close()
	const spin = "while :; do :; done"
	borrower := b.bestEffort(dcos.KindCommand, "borrower", "until [ -e spin ]; do sleep 1; done; "+spin)
	borrower.Limits.MaxCPUs = 100
	b.start(borrower)
	b.lookUntil(w, "a best-effort task that sleeps", func(r guard.Reading) bool { return r.Sated })
	if err := os.WriteFile(filepath.Join(borrower.Sandbox, "spin"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b.lookUntil(w, "a best-effort task that waits for CPUs", func(r guard.Reading) bool {
		return r.BestEffort.CPU > 10 && r.Guaranteed.CPU < 10 && !r.Sated
	})
	owner := b.spec(dcos.KindCommand, "owner", spin)
	owner.Limits.CPUs, owner.Limits.MaxCPUs = 1000, 100
	b.start(owner)
	size, began := guard.Amount{CPU: 20, Mem: 1 << 30}, time.Now() // so small that a busy machine has that much
	tasks := []guard.Task{{ID: "owner", Asked: size, Since: began}, {ID: "borrower", Asked: guard.Amount{CPU: 10}, BestEffort: true, Since: began}}
	g := guard.New(time.Second)
	var v guard.Verdict
	b.lookUntil(w, "an eviction", func(r guard.Reading) bool {
		r.Machine = guard.Machine{} // other tests may have filled it
		v = g.Judge(time.Now(), size, tasks, r)
		return len(v.Evict) > 0
	})
	if e := v.Evict[0]; e.Task != "borrower" || !strings.Contains(e.Why, "too little CPU time") {
		t.Errorf("evicted: %+v", v.Evict)
	}
	b.rein(v.Reins)
	if got, want := b.class(), map[int]string{1: "idle true, quota 10000", 2: "idle true, quota 5000"}[b.r.caps.CgroupVersion]; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
