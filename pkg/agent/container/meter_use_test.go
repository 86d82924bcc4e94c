//go:build root

package container

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestUseIsTheAverageAndThePeakSinceTheLastCall(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.start(b.spec(dcos.KindCommand, "busy", "echo ready; sleep 1000"))
	b.until("busy", "ready")
	m := b.r.NewMeter()
	now := time.Now()
	m.now = func() time.Time { return now }
	task := m.newTask("busy")
	// What the kernel counts depends on the machine's load.
	task.files[fileCPU], m.tasks["busy"] = filepath.Join(t.TempDir(), "cpu"), task
	sample := func(after, cpu time.Duration) {
		t.Helper()
		text := strconv.FormatInt(int64(cpu), 10)
		if b.r.caps.CgroupVersion == 2 {
			text = "usage_usec " + strconv.FormatInt(cpu.Microseconds(), 10)
		}
		now = now.Add(after)
		if err := os.WriteFile(task.files[fileCPU], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := m.sample(); err != nil {
			t.Fatal(err)
		}
	}
	sample(0, time.Second)
	if got := m.Use(); got != nil {
		t.Errorf("one sample gives no rate, but the tasks use %+v", got)
	}
	sample(5*time.Second, 3*time.Second)
	sample(5*time.Second, 3*time.Second)
	if got := m.Use()["busy"]; got.CPUMilli != 200 || got.PeakCPUMilli != 400 || got.MemBytes <= 0 || got.PeakMemBytes < got.MemBytes || got.NetKnown {
		t.Errorf("2 seconds of CPU time in the first half of 10 seconds are %+v", got)
	}
	sample(5*time.Second, 3500*time.Millisecond)
	if got := m.Use()["busy"]; got.CPUMilli != 100 || got.PeakCPUMilli != 100 {
		t.Errorf("half a second of CPU time in the next 5 seconds is %+v", got)
	}
}
