//go:build root

package container

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// runBoth runs a test as a command and as an image.
func runBoth(t *testing.T, b *bench, id string, cmd string, check func(s *dcos.Spec), want string) {
	t.Helper()
	for _, s := range []dcos.Spec{b.spec(dcos.KindCommand, dcos.TaskID(id+".command"), cmd), b.image(dcos.TaskID(id+".image"), b.layers(), cmd)} {
		check(&s)
		exit, out := b.run(s)
		if out = strings.ReplaceAll(out, "\r", ""); exit != (dcos.Exit{}) || out != want {
			t.Errorf("%s: exit %+v, stderr %q, output %q, want %q", s.Task, exit, b.log(s.Task, sandbox.Stderr), out, want)
		}
	}
}

func capsBits(t *testing.T, names ...string) uint64 {
	t.Helper()
	all, err := dcos.ParseCaps(names)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

const capsScript = `grep -E '^Cap(Prm|Eff|Bnd|Amb)' /proc/self/status | tr -d '\n\t'`

func capsText(prm, eff, bnd, amb uint64) string {
	return fmt.Sprintf("CapPrm:%016xCapEff:%016xCapBnd:%016xCapAmb:%016x", prm, eff, bnd, amb)
}

// Case 28 of the threat model, for the capabilities that a task asks for.
func TestTaskHasTheCapabilitiesItAsksForAndNoOthers(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	admin, kill := dcos.DefaultCaps|capsBits(t, "NET_ADMIN"), capsBits(t, "KILL")
	for _, row := range []struct {
		name, user string
		caps       dcos.Caps
		want       string
	}{
		{"more", "", dcos.Caps{Bounding: admin, Effective: admin}, capsText(admin, admin, admin, 0)},
		{"few", "", dcos.Caps{Bounding: kill, Effective: kill}, capsText(kill, kill, kill, 0)},
		{"none", "", dcos.Caps{}, capsText(0, 0, 0, 0)},
		{"user", "1234", dcos.Caps{Bounding: admin, Effective: admin}, capsText(0, 0, admin, 0)},
		{"ambient", "1234", dcos.Caps{Bounding: kill, Effective: kill, Ambient: true}, capsText(kill, kill, kill, kill)},
		{"below", "", dcos.Caps{Bounding: admin, Effective: kill, Ambient: true}, capsText(kill, kill, admin, kill)},
	} {
		runBoth(t, b, row.name, capsScript, func(s *dcos.Spec) {
			s.User, s.Process.Caps = row.user, &row.caps
		}, row.want)
	}
}

func TestTaskHasTheLimitsItAsksFor(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for _, user := range []string{"", "1234"} {
		runBoth(t, b, "limits"+user, `ulimit -n; ulimit -Hn; ulimit -c`, func(s *dcos.Spec) {
			s.User = user
			s.Process.Rlimits = []dcos.Rlimit{{Kind: unix.RLIMIT_NOFILE, Soft: 100, Hard: 200}, {Kind: unix.RLIMIT_CORE}}
		}, "100\n200\n0\n")
	}
}

func TestTaskHasATerminalOfItsOwn(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for _, user := range []string{"", "1234"} {
		runBoth(t, b, "tty"+user, `test -t 0 && test -t 1 && test -t 2 && echo yes; echo error >&2; echo again >/dev/tty; echo lost >/dev/null; [ -O /dev/pts/0 ] && echo own`, func(s *dcos.Spec) {
			s.User, s.Process.TTY = user, true
		}, "yes\nerror\nagain\nown\n")
	}
	s := b.spec(dcos.KindProcess, "plain", `test -t 1 && echo yes`)
	s.Process.TTY = true
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "yes\r\n" {
		t.Errorf("exit %+v, output %q", exit, out)
	}
}

func TestLogOfATerminalRotatesAndLosesNothing(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "long", `i=0; while [ $i -lt 3000 ]; do echo line $i; i=$((i+1)); done`)
	s.Process.TTY, s.Limits.LogBytes = true, 1<<20
	_, out := b.run(s)
	lines := strings.Split(strings.TrimSuffix(out, "\r\n"), "\r\n")
	if len(lines) != 3000 || lines[0] != "line 0" || lines[2999] != "line 2999" {
		t.Errorf("%d lines, the first %q, the last %q", len(lines), lines[0], lines[len(lines)-1])
	}
}

func TestSharedMemoryHasTheSizeAskedFor(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	runBoth(t, b, "shm", `grep ' /dev/shm ' /proc/self/mounts | tr ', ' '\n\n' | grep size | tail -n 1`, func(s *dcos.Spec) {
		s.Process.ShmBytes = 16 << 20
	}, "size=16384k\n")
}

func TestImageHasTheHostnameAndTheReadOnlyFilesAskedFor(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.image("named", b.layers(), `hostname; echo $HOSTNAME; touch /x 2>/dev/null || echo read-only; touch mine && echo sandbox`)
	s.Process.Hostname, s.Process.ReadOnly = "cache-1", true
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "cache-1\ncache-1\nread-only\nsandbox\n" {
		t.Errorf("exit %+v, output %q, errors %q", exit, out, b.log("named", sandbox.Stderr))
	}
}

func TestLimitsAboveTheNeedAreGivenToTheKernel(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for i, row := range []struct {
		limits   dcos.Limits
		one, two map[string]string
	}{
		{
			dcos.Limits{CPUs: resource.Scalar(250), MaxCPUs: resource.Scalar(1500), MemBytes: 128 << 20, SoftMemBytes: 32 << 20},
			map[string]string{"cpu/cpu.cfs_quota_us": "150000", "cpu/cpu.shares": "256", "memory/memory.limit_in_bytes": "134217728"},
			map[string]string{"cpu.max": "150000 100000", "cpu.weight": "25", "memory.max": "134217728"},
		},
		{
			dcos.Limits{CPUs: resource.Scalar(250), MaxCPUs: dcos.NoLimit, SoftMemBytes: 32 << 20},
			map[string]string{"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.shares": "256", "memory/memory.limit_in_bytes": "9223372036854771712"},
			map[string]string{"cpu.max": "max 100000", "cpu.weight": "25", "memory.max": "max"},
		},
	} {
		id := dcos.TaskID(fmt.Sprint("limits.", i))
		s := b.spec(dcos.KindCommand, id, "sleep 1000")
		row.limits.LogBytes = 1 << 20
		s.Limits = row.limits
		if i%2 == 1 { // changing the limits of a running task has the same effect
			s.Limits.CPUs, s.Limits.MemBytes, s.Limits.SoftMemBytes = resource.Scalar(100), 16<<20, 8<<20
		}
		b.start(s)
		if err := b.r.Resize(id, row.limits); err != nil {
			t.Error(err)
		}
		if b.r.caps.SoftMemory {
			row.one["memory/memory.soft_limit_in_bytes"], row.two["memory.low"] = "33554432", "33554432"
		} else {
			notEnforced(t, b, "mem below resourceLimits:")
		}
		if !b.r.caps.CPULimit {
			notEnforced(t, b, "upper limit of cpus:")
			delete(row.one, "cpu/cpu.cfs_quota_us")
			delete(row.two, "cpu.max")
		}
		b.inKernel(id, row.one, row.two)
	}
}

func TestSoftLimitCountsOnlyIfTheKernelKeepsIt(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "soft", "sleep 1000")
	b.start(s)
	file := filepath.Join("/sys/fs/cgroup/memory/dcos", b.conf.AgentID, sandbox.DirName(s.Task), "memory.soft_limit_in_bytes")
	if b.r.caps.CgroupVersion == 2 {
		file = filepath.Join("/sys/fs/cgroup/dcos", b.conf.AgentID, sandbox.DirName(s.Task), "memory.low")
	}
	err := os.WriteFile(file, []byte("8388608"), 0o644)
	if kept, _ := readNumber(file); (kept == 8<<20) != b.r.caps.SoftMemory {
		t.Errorf("SoftMemory is %v, but the kernel has %d after a write of 8 MiB (%v)", b.r.caps.SoftMemory, kept, err)
	}
}

func TestTaskHasNoSwapBeyondItsMemory(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	withSwap := "memory/memory.memsw.limit_in_bytes"
	if !b.r.caps.Swap {
		withSwap = "memory/memory.limit_in_bytes" // this kernel does not count swap
	}
	s := b.spec(dcos.KindCommand, "swap", "sleep 1000")
	s.Limits.MemBytes = 64 << 20
	b.start(s)
	none := map[string]string{"memory.swap.max": "0"}
	b.inKernel("swap", map[string]string{withSwap: "67108864"}, none)
	for limit, want := range map[int64]string{128 << 20: "134217728", 32 << 20: "33554432"} {
		if err := b.r.Resize("swap", dcos.Limits{MemBytes: limit}); err != nil {
			t.Error(err)
		}
		b.inKernel("swap", map[string]string{withSwap: want}, none)
	}
}

func TestMemoryThatATaskHoldsIsNotTakenFromIt(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if !b.r.caps.Memory {
		notEnforced(t, b, "mem:")
		return
	}
	s := b.spec(dcos.KindCommand, "holds", `x=$(head -c 20000000 /dev/zero | tr '\0' x); echo ready; sleep 1000; echo ${#x}`)
	s.Limits.MemBytes = 128 << 20
	b.start(s)
	b.until("holds", "ready")
	if err := b.r.Resize("holds", dcos.Limits{MemBytes: 4 << 20}); !errors.Is(err, dcos.ErrUnavailable) || !strings.Contains(err.Error(), "4.0 MiB") {
		t.Errorf("a limit below its usage: %v", err)
	}
	if st, err := b.r.Adopt(t.Context(), "holds"); err != nil || st.State == Ended && st.Exit.OOM {
		t.Errorf("it is %+v, %v", st, err)
	}
	if err := b.r.Resize("holds", dcos.Limits{MemBytes: 64 << 20}); err != nil {
		t.Error(err)
	}
	if err := b.r.Resize("nobody", dcos.Limits{}); !errors.Is(err, dcos.ErrNotFound) {
		t.Errorf("an unknown task: %v", err)
	}
}

func TestKernelTellsWhichProcessExceededTheMemory(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if !b.r.caps.Memory {
		notEnforced(t, b, "mem:")
		return
	}
	s := b.spec(dcos.KindCommand, "hog", `x=0123456789abcdef; while :; do x=$x$x; done`)
	s.Limits.MemBytes = 32 << 20
	exit, _ := b.run(s)
	details := b.r.OOMDetails("hog")
	if !exit.OOM || !strings.Contains(details, "the limit is 32.0 MiB") || !strings.Contains(details, "the task held at most 32.0 MiB") {
		t.Errorf("exit %+v, details %q", exit, details)
	}
	if len(kernelLog()) > 0 && !strings.Contains(details, "process sh (pid ") {
		t.Errorf("the kernel's log can be read here, but the details are %q", details)
	}
}
