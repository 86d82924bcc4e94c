//go:build root

package container

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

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

func TestAnImageDoesNotRunIfItsFilterFails(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.r.filter = filepath.Join(b.conf.Dir, filterFile)
	for name, row := range map[dcos.TaskID]struct {
		program unix.SockFilter
		want    string
	}{
		"refused": {want: "seccomp filter: invalid argument"},
		"fatal":   {unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_KILL_PROCESS}, "without an answer (signal: bad system call"},
	} {
		program, err := binary.Append(nil, binary.NativeEndian, row.program)
		if err = cmp.Or(err, os.WriteFile(b.r.filter, program, 0o600)); err != nil {
			t.Fatal(err)
		}
		s := b.spec(dcos.KindImage, name, "echo ran")
		s.Lower = b.layers()
		if _, err := b.r.Start(t.Context(), s); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: Start: %v, want %q", name, err, row.want)
		}
		if out := b.log(s.Task, "stdout"); out != "" {
			t.Errorf("%s: it printed %q", name, out)
		}
	}
}

// refuseClone3 makes clone3 fail in this goroutine and the processes that it starts, as the
// filters of Docker and systemd do.
func refuseClone3(t *testing.T, answer unix.Errno) {
	t.Helper()
	runtime.LockOSThread() // the thread ends with the goroutine
	code := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_CLONE3, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(answer)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		t.Fatal(errno)
	}
}

func TestATaskAndItsShimAreInTheirGroupsAlsoAfterAKillOfAllShimsAndWithoutClone3(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for i, answer := range []unix.Errno{0, 0, unix.EPERM, unix.ENOSYS} {
		if answer != 0 {
			refuseClone3(t, answer)
		}
		id := dcos.TaskID(fmt.Sprint("task.", i))
		pid := b.start(b.spec(dcos.KindCommand, id, "exec sleep 600"))
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // the groups tell
		_, parent, _ := strings.Cut(string(status), "PPid:")
		for name, process := range map[string]string{string(id): fmt.Sprint(pid), shimsName: strings.Fields(parent)[0]} {
			for _, file := range b.r.shimProcs {
				file = strings.Replace(file, shimsName, name, 1)
				if pids, err := os.ReadFile(file); !slices.Contains(strings.Fields(string(pids)), process) {
					t.Errorf("%s lacks %s: %q, %v", file, process, pids, err)
				}
			}
		}
		if b.r.shimHome != "" {
			_ = os.WriteFile(filepath.Join(b.r.shimHome, "cgroup.kill"), []byte("1"), 0) // since Linux 5.14
		}
	}
}

// A second shim would run the task beside the exit that the first has recorded.
func TestAShimWhoseHelperDiesAtOnceIsNotStartedAgain(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	b.r.exe = filepath.Join(t.TempDir(), "shim")
	// The first shim has too little address space for the Go runtime, which only its helper needs.
	script := fmt.Sprintf("#!/bin/sh\nmkdir \"$0.ran\" && ulimit -v 300000\nexec /proc/%d/exe \"$@\"\n", os.Getpid())
	if err := os.WriteFile(b.r.exe, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := b.r.Start(t.Context(), b.image("once", b.layers(), "exec sleep 600")); err == nil {
		status, _ := b.r.Adopt(t.Context(), "once")
		t.Errorf("it runs, with the status %+v", status)
	} else if !strings.Contains(err.Error(), "the helper ended") {
		t.Error(err)
	}
}
