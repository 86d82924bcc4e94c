//go:build root

package container

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAProgramBeginsWithItsFilterAndItsCPULimit(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for _, kind := range []dcos.Kind{dcos.KindCommand, dcos.KindImage} {
		s := b.spec(kind, dcos.TaskID(fmt.Sprint("first.", int(kind))), `test -e /proc/$$/fd/3 && exit 1
cd /sys/fs/cgroup; cat /proc/$$/status cpu.max cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us; true`)
		s.Lower, s.Limits.CPUs = b.layers(), 250
		exit, out := b.run(s)
		out = strings.Join(strings.Fields(out), " ")
		if exit.Code != 0 || b.r.caps.Seccomp && !strings.Contains(out, "Seccomp: 2") || b.r.caps.CPULimit && !strings.HasSuffix(out, " 25000 100000") {
			t.Errorf("kind %v: exit %+v, output %q", kind, exit, out)
		}
	}
}

func TestAnImageDoesNotRunIfTheKernelRefusesItsFilter(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.r.filter = filepath.Join(b.conf.Dir, filterFile)
	if err := os.WriteFile(b.r.filter, make([]byte, 8), 0o600); err != nil {
		t.Fatal(err)
	}
	s := b.spec(dcos.KindImage, "bare", "echo ran")
	s.Lower = b.layers()
	if _, err := b.r.Start(t.Context(), s); err == nil || !strings.Contains(err.Error(), "seccomp filter: invalid argument") {
		t.Errorf("Start: %v, want the kernel's refusal", err)
	}
	if out := b.log(s.Task, "stdout"); out != "" {
		t.Errorf("it printed %q", out)
	}
}
