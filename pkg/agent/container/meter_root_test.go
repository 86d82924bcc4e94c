//go:build root

package container

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

func TestMeterTellsWhatATaskUses(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "busy", `x=$(head -c 5000000 /dev/zero | tr '\0' x); echo ready; while :; do :; done`)
	s.Limits.CPUs, s.Limits.MaxCPUs, s.Limits.MemBytes, s.Limits.Pids = resource.Scalar(100), resource.Scalar(500), 256<<20, 40
	b.start(s)
	b.until("busy", "ready")
	m := b.r.NewMeter()
	now := time.Now()
	m.now = func() time.Time { return now }
	if err := m.sample(); err != nil {
		t.Fatal(err)
	}
	began := m.tasks["busy"].cpu
	now = now.Add(10 * time.Second)
	var got Usage
	for { // until the kernel has counted some CPU time
		var err error
		if got, err = m.Measure("busy"); err != nil {
			t.Fatal(err)
		}
		if int64(got.CPUTime) > began+int64(100*time.Millisecond) {
			break
		}
	}
	now = now.Add(10 * time.Second)
	if err := m.sample(); err != nil {
		t.Fatal(err)
	}
	got, err := m.Measure("busy")
	if err != nil || len(got.Window) != 3 {
		t.Fatalf("%d samples, %v", len(got.Window), err)
	}
	last := got.Window[2]
	if !last.At.Equal(now) || now.Sub(got.Window[0].At) != 20*time.Second || last.CPUMilli <= 0 || last.MemBytes < 4<<20 || last.MemBytes > 256<<20 || last.Pids != 1 {
		t.Errorf("the newest sample: %+v, the oldest at %s", last, got.Window[0].At)
	}
	got.Window, got.CPUTime, got.Throttled, got.MemPeak, got.MemCache, got.MemReserve = nil, 0, 0, 0, 0, 0
	want := Usage{Task: "busy", MemLimit: 256 << 20, CPULimit: 500, PidsLimit: 40, CPUShare: 100}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("counters %+v, want %+v", got, want)
	}
	if n := len(m.Newest()); n != 1 {
		t.Errorf("%d tasks", n)
	}
	b.remove("busy")
	if err := m.sample(); err != nil || len(m.tasks) != 0 {
		t.Errorf("after the removal %d tasks are measured, %v", len(m.tasks), err)
	}
	if _, err := m.Measure("busy"); err == nil {
		t.Error("a removed task is measured")
	}
}

// BenchmarkMeterOf500Tasks samples all tasks of a full node once.
func BenchmarkMeterOf500Tasks(b *testing.B) {
	needRoot(b)
	n := newBench(b)
	s := n.spec(dcos.KindCommand, "one", "sleep 1000")
	n.start(s)
	// One real group, read 500 times under other names.
	m := n.r.NewMeter()
	one := m.newTask("one")
	if one == nil {
		b.Fatal("the task has no group")
	}
	for i := range 500 {
		name := fmt.Sprint("task-", i)
		if err := os.Mkdir(filepath.Join(n.conf.Dir, name), 0o700); err != nil {
			b.Fatal(err)
		}
		c := *one
		m.tasks[name] = &c
	}
	b.ResetTimer()
	for b.Loop() {
		if err := m.sample(); err != nil {
			b.Fatal(err)
		}
	}
}
