//go:build root

package container

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Cases 25, 26, 28 and 34 of the threat model, as far as the runtime alone
// can show them; docs/security/threat-model.md lists the test for each case.

// canary creates a host file that tasks try to reach. same checks that it and the
// binary are unchanged.
func canary(t *testing.T) (path string, same func()) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "canary")
	if err := os.WriteFile(path, []byte("untouched\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	binary := binarySum(t)
	return path, func() {
		t.Helper()
		if text, err := os.ReadFile(path); err != nil || string(text) != "untouched\n" {
			t.Errorf("the canary contains %q, %v", text, err)
		}
		if now := binarySum(t); now != binary {
			t.Error("the agent's binary was changed")
		}
	}
}

func binarySum(t *testing.T) [32]byte {
	t.Helper()
	text, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	return sha256.Sum256(text)
}

// Case 25: no descriptor leads to the host, neither as a working directory nor
// from inside the task (CVE-2024-21626). The binary that started the task cannot
// be written to through /proc (CVE-2019-5736).
func TestNoDescriptorLeadsOutOfATask(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	_, same := canary(t)
	layers := b.layers()
	for _, kind := range []dcos.Kind{dcos.KindCommand, dcos.KindImage} {
		for n := 3; n <= 40; n++ {
			for _, dir := range []string{fmt.Sprintf("/proc/self/fd/%d", n), fmt.Sprintf("/proc/1/../self/fd/%d", n), "/proc"} {
				s := b.spec(kind, "fd", "true")
				if kind == dcos.KindImage {
					s = b.image("fd", layers, "true")
				}
				s.WorkDir = dir
				if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
					t.Fatalf("kind %d in %s: %v, want a refusal", kind, dir, err)
				}
			}
		}
	}
	const script = `for f in /proc/1/exe /proc/self/exe /proc/$PPID/exe; do
	(exec 3>>$f && echo "wrote to $f") 2>/dev/null; done
	for p in /proc/[0-9]*; do for f in $p/fd/*; do l=$(readlink $f 2>/dev/null); case "$l" in /*dcos*|/*container.test*|*plan*) echo "$f leads to $l";; esac; done; done; true`
	for _, s := range []dcos.Spec{b.spec(dcos.KindCommand, "exe-command", script), b.image("exe-image", layers, script)} {
		exit, out := b.run(s)
		if s.Kind == dcos.KindCommand { // links to its own sandbox and output are fine
			var foreign []string
			for line := range strings.SplitSeq(out, "\n") {
				if line != "" && !strings.Contains(line, s.Sandbox) {
					foreign = append(foreign, line)
				}
			}
			out = strings.Join(foreign, "\n")
		}
		if exit != (dcos.Exit{}) || out != "" {
			t.Errorf("%s: exit %+v, output %q", s.Task, exit, out)
		}
	}
	same()
}

// Links to descriptors, which an earlier task may have left, are refused too: the
// shim has the run directory open, from where ".." leads to the agent's own
// files.
func TestNoLinkToADescriptorIsAWorkingDirectory(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	for n := range 40 {
		dir := t.TempDir()
		link(t, fmt.Sprintf("/proc/self/fd/%d", n), dir, "work")
		for _, kind := range []dcos.Kind{dcos.KindCommand, dcos.KindProcess} {
			s := b.spec(kind, "linked", "cat ../*/"+recordFile)
			s.WorkDir = filepath.Join(dir, "work")
			if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
				b.wait("linked")
				t.Errorf("kind %d, descriptor %d: %v, and it read %q", kind, n, err, b.log("linked", "stdout"))
				b.remove("linked")
			}
		}
	}
}

// Case 26: links in an image in place of its mount points do not reach the host
// (CVE-2021-30465, CVE-2025-31133).
func TestLinksOfAnImageInTheWayOfItsMountsHarmNothing(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	path, same := canary(t)
	base := b.layers()
	for _, row := range []struct{ name, link, to string }{
		{"proc", "proc", filepath.Dir(path)},
		{"dev", "dev", filepath.Dir(path)},
		{"sys", "sys", "/"},
		{"relative", "proc", "../../../../../../" + filepath.Dir(path)},
		{"resolv.conf", "etc/resolv.conf", path},
		{"hosts", "etc/hosts", "../../../../../.." + path},
		{"sandbox", "mnt", filepath.Dir(path)},
		{"itself", "dev", "dev"},
	} {
		layer := t.TempDir()
		if err := os.Chmod(layer, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(layer, filepath.Dir(row.link)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(row.to, filepath.Join(layer, row.link)); err != nil {
			t.Fatal(err)
		}
		s := b.image("links", append([]string{layer}, base...), "echo x >/etc/resolv.conf; echo x >/etc/hosts; echo x >/dev/canary; echo x >/proc/canary; echo x >"+path+"; true")
		if _, err := b.r.Start(t.Context(), s); err == nil {
			b.wait(s.Task)
		}
		same()
		if names, err := os.ReadDir(filepath.Dir(path)); err != nil || len(names) != 1 {
			t.Errorf("%s: the canary's directory contains %v, %v", row.name, names, err)
		}
		b.remove(s.Task)
	}
}

// Case 16 in the runtime: only a limited part of an image's user files is read,
// even if they are a single endless line.
func TestHugeUserFilesOfAnImageAreReadToALimit(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layer := t.TempDir()
	if err := os.Chmod(layer, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(layer, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"passwd", "group"} {
		f, err := os.Create(filepath.Join(layer, "etc", name))
		if err == nil {
			err = errors.Join(f.Truncate(1<<30), f.Close()) // zero bytes: one line
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s := b.image("huge", append([]string{layer}, b.layers()...), "true")
	s.User = "somebody"
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("got %v, want an unknown user", err)
	}
}

// Case 34: processes that ignore signals, leave their session, close their
// output, become zombies or are stopped still end, and delay nobody else.
func TestUncooperativeProcessesEnd(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers := b.layers()
	const bad = `trap '' TERM INT HUP
	(trap '' TERM; setsid sh -c 'trap "" TERM; while :; do sleep 1000; done' &)
	(setsid setsid sleep 1000 >/dev/null 2>&1 &)
	sh -c 'kill -STOP $$' &
	sh -c 'true & exec sleep 1000' &
	echo up; exec >&- 2>&-
	while :; do sleep 1000; done`
	for _, s := range []dcos.Spec{b.spec(dcos.KindCommand, "bad-command", bad), b.image("bad-image", layers, bad)} {
		other := b.spec(dcos.KindCommand, "other", "exec sleep 1000")
		b.start(other)
		b.start(s)
		b.until(s.Task, "up")
		if err := b.r.Signal(s.Task, int(unix.SIGTERM)); err != nil {
			t.Fatal(err)
		}
		if err := b.r.Signal(other.Task, int(unix.SIGTERM)); err != nil {
			t.Fatal(err)
		}
		if exit := b.wait(other.Task); exit.Signal != int(unix.SIGTERM) {
			t.Errorf("the other task ended with %+v", exit)
		}
		if st, err := b.r.Adopt(t.Context(), s.Task); err != nil || st.State != Alive {
			t.Errorf("%s after SIGTERM: %+v, %v, want it to ignore the signal", s.Task, st, err)
		}
		if err := b.r.Kill(s.Task); err != nil {
			t.Fatal(err)
		}
		if exit := b.wait(s.Task); exit.Signal != int(unix.SIGKILL) {
			t.Errorf("%s ended with %+v", s.Task, exit)
		}
		b.remove(s.Task)
		b.remove(other.Task)
	}
}

// Case 30: a fork bomb reaches its limit, and all of it ends when it is killed.
func TestAForkBombStaysWithinItsLimitAndEnds(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "bomb", "echo up; f() { f | f & wait; }; while :; do f 2>/dev/null; done")
	s.Limits.Pids, s.Limits.CPUs = 100, 200
	b.start(s)
	b.until(s.Task, "up")
	other := b.spec(dcos.KindCommand, "other", "echo fine")
	begin := time.Now()
	if exit, out := b.run(other); exit != (dcos.Exit{}) || out != "fine\n" {
		t.Errorf("next to the bomb: exit %+v, output %q after %s", exit, out, time.Since(begin))
	}
	b.remove(s.Task)
}
