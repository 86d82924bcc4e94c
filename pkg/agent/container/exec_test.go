//go:build root

package container

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// execKinds are the kinds of task that need no image.
var execKinds = map[string]dcos.Kind{"command": dcos.KindCommand, "process": dcos.KindProcess}

func newExecBench(t *testing.T) *bench {
	t.Helper()
	needRoot(t)
	if _, err := readOnlySelf.open(); err != nil { // stays open, so that the final check does not count it
		t.Fatal(err)
	}
	return newBench(t)
}

// exec runs a shell command in a task and returns its exit code and output.
func (b *bench) exec(t *testing.T, id dcos.TaskID, cmd string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	code, out, err := b.r.Run(ctx, id, []string{"/bin/sh", "-c", cmd}, 4096)
	if err != nil {
		t.Fatal(err)
	}
	return code, string(out)
}

func TestProgramBesideATaskSharesItsWorld(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.spec(kind, "shares", "echo here >file; exec sleep 1000")
			s.Env = append(s.Env, "GIVEN=by the app")
			who := "0"
			if kind == dcos.KindCommand {
				s.User, who = "nobody", "65534"
			}
			if err := os.Chown(s.Sandbox, 65534, 65534); err != nil {
				t.Fatal(err)
			}
			b.start(s)
			code, out := b.exec(t, "shares", `until [ -s file ]; do sleep 0.01; done; cat file; echo "$GIVEN"; id -u; grep NoNewPrivs /proc/self/status; exit 7`)
			want := "here\nby the app\n" + who + "\nNoNewPrivs:\t"
			if code != 7 || !strings.HasPrefix(out, want) || kind == dcos.KindCommand && !strings.HasSuffix(out, "1\n") {
				t.Errorf("exit code %d, output %q, want 7 and %q", code, out, want)
			}
		})
	}
}

func TestProgramBesideATaskIsNotSparedWhenMemoryRunsOut(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "greedy", "exec sleep 1000"))
			const own = "/proc/self/oom_score_adj"
			before, err := os.ReadFile(own)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(own, []byte("300"), 0o600); err != nil { // the agent's is lower, but that needs a capability
				t.Fatal(err)
			}
			defer os.WriteFile(own, before, 0o600) //nolint:errcheck // it could be written before
			if code, out := b.exec(t, "greedy", "cat "+own); code != 0 || out != "0\n" {
				t.Errorf("exit code %d, oom_score_adj %q, want 0 like the task's", code, out)
			}
		})
	}
}

func TestProgramBesideATaskSeesItsProcessesAndNoOthers(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindCommand, "sees", "exec sleep 1234"))
	code, out := b.exec(t, "sees", `until grep -qsx sleep /proc/[0-9]*/comm; do :; done; cat /proc/[0-9]*/comm`)
	if code != 0 || !strings.Contains(out, "sleep") || strings.Count(out, "\n") > 5 {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// The agent reads the image's user database while an untrusted program runs in
// the image.
func TestWhatATaskMakesOfItsUsersFileHoldsUpNobody(t *testing.T) {
	b := newExecBench(t)
	layers := b.layers()
	for name, row := range map[string]struct{ make, want string }{
		"pipe":   {"mknod /etc/passwd p && exec 5<>/etc/passwd", "not a regular file"},
		"device": {"mknod /etc/passwd c 1 5", "not a regular file"},
		"kernel": {"ln -s /proc/kmsg /etc/passwd", ""}, // whose reads block until the next message
	} {
		id := dcos.TaskID(name)
		b.start(b.image(id, layers, "busybox rm /etc/passwd && busybox "+row.make+" && echo ready && exec sleep 1000"))
		b.until(id, "ready")
		if _, _, err := b.r.Run(t.Context(), id, []string{"pwd"}, 100); err != nil {
			t.Errorf("%s, as the task's own user: %v", name, err)
		}
		p := sh("pwd")
		p.Output, p.User = io.Discard, "1234"
		_, err := b.r.Exec(t.Context(), id, p)
		if row.want == "" && err != nil || row.want != "" && (!errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: %v, want %q", name, err, row.want)
		}
	}
}

func TestProgramBesideATaskIsEndedWholeAtItsTime(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "hangs", "exec sleep 1000"))
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			_, _, err := b.r.Run(ctx, "hangs", []string{"/bin/sh", "-c", "sleep 4321 & sleep 4321; true"}, 100)
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("it ended with %v", err)
			}
			if left := processes(t, "4321"); kind == dcos.KindCommand && left > 0 {
				t.Errorf("%d of its processes still run", left)
			}
		})
	}
}

// processes counts the processes on this machine that run "sleep word".
func processes(t *testing.T, word string) int {
	t.Helper()
	n := 0
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, f := range files {
		text, _ := os.ReadFile(f)
		if strings.Contains(string(text), "sleep\x00"+word) {
			n++
		}
	}
	return n
}

// A program that floods its output costs no memory, and one that leaves a process
// running delays nobody.
func TestProgramBesideATaskIsBounded(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "floods", "exec sleep 1000"))
			code, out := b.exec(t, "floods", "head -c 20000000 /dev/zero; exit 3")
			if code != 3 || len(out) != 4096 {
				t.Errorf("exit code %d, %d bytes of output kept", code, len(out))
			}
			if code, out = b.exec(t, "floods", "sleep 5432 & echo done"); code != 0 || out != "done\n" {
				t.Errorf("exit code %d, output %q", code, out)
			}
			if left := processes(t, "5432"); kind == dcos.KindCommand && left > 0 {
				t.Errorf("%d processes still run", left)
			}
		})
	}
}

func TestProgramBesideATaskThatCannotRunIsNamed(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindCommand, "names", "exec sleep 1000"))
	_, _, err := b.r.Run(t.Context(), "names", []string{"/no/such/program"}, 100)
	if !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "/no/such/program") {
		t.Errorf("error %v", err)
	}
	if _, _, err = b.r.Run(t.Context(), "not-here", []string{"true"}, 100); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("in an unknown task: %v", err)
	}
	if err := b.r.Kill("names"); err != nil {
		t.Fatal(err)
	}
	b.wait("names")
	if _, _, err = b.r.Run(t.Context(), "names", []string{"true"}, 100); !errors.Is(err, dcos.ErrUnavailable) {
		t.Errorf("in a task that has ended: %v", err)
	}
}

// CVE-2019-5736: a process in the container cannot write to the binary that
// entered it, because that binary was started from a read-only mount.
func TestProgramBesideATaskComesThroughAReadOnlyMount(t *testing.T) {
	needRoot(t)
	fd, err := readOnlySelf.open()
	if err != nil {
		t.Fatal(err)
	}
	var mount unix.Statfs_t
	if err := unix.Fstatfs(fd, &mount); err != nil || mount.Flags&unix.ST_RDONLY == 0 {
		t.Errorf("flags of the mount %x, %v; want it read-only", mount.Flags, err)
	}
}

func TestProgramBesideAnImagesTaskIsInsideTheImage(t *testing.T) {
	b := newExecBench(t)
	s := b.image("inside", b.layers(), "exec sleep 1000")
	s.User, s.Limits.MemBytes = "web", 64<<20
	b.start(s)
	code, out := b.exec(t, "inside", `cat /layer; echo; pwd; id -u; id -G; grep -c . /proc/1/comm; `+
		`grep -E '^(CapEff|NoNewPrivs|Seccomp):' /proc/self/status; echo x >/proc/1/oom_score_adj || echo refused; ls /sys/fs/cgroup >/dev/null && echo seen`)
	want := "top\n/mnt/mesos/sandbox\n1234\n1235 77\n1\nCapEff:\t0000000000000000\nNoNewPrivs:\t1\nSeccomp:\t"
	if code != 0 || !strings.HasPrefix(out, want) {
		t.Errorf("exit code %d, output\n%q, want\n%q", code, out, want)
	}
}

// If the agent is killed while a program hangs, nothing is left behind forever:
// the program is killed, and its control group is removed with the task.
func TestRemovalEndsProgramsWhoseStarterIsGone(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindCommand, "orphan", "exec sleep 1000"))
	done := make(chan error, 1)
	go func() {
		_, _, err := b.r.Run(context.Background(), "orphan", []string{"/bin/sh", "-c", "sleep 6543"}, 100)
		done <- err
	}()
	for processes(t, "6543") == 0 {
		if !sleep.For(t.Context(), time.Millisecond) {
			t.Fatal("the program has not started")
		}
	}
	if err := b.r.Remove(t.Context(), "orphan"); err != nil {
		t.Error(err)
	}
	<-done //nolint:errcheck // it was killed, whatever Run returns then
	if left := processes(t, "6543"); left > 0 {
		t.Errorf("%d processes still run", left)
	}
}
