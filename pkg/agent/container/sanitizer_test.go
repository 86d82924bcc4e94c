//go:build root

package container

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// sanitized builds the shim on its own, with sanitizers that abort on every
// invalid access.
func sanitized(t *testing.T) (exe string, findings func() string) {
	t.Helper()
	dir := t.TempDir()
	logs := filepath.Join(dir, "finding")
	source := fmt.Sprintf(`
const char *__asan_default_options(void) { return "abort_on_error=1:detect_leaks=0:log_path=%s"; }
const char *__ubsan_default_options(void) { return "abort_on_error=1:print_stacktrace=1:log_path=%s"; }
int main(void) { return 99; }
`, logs, logs)
	if err := os.WriteFile(filepath.Join(dir, "main.c"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	exe = filepath.Join(dir, "shim")
	parts, err := filepath.Glob("*_linux.c")
	if err != nil || len(parts) == 0 {
		t.Fatalf("the shim's source files: %q, %v", parts, err)
	}
	args := append([]string{
		"-std=gnu2x", "-g", "-O1", "-Wall", "-Wextra", "-Werror", "-fno-sanitize-recover=all",
		"-fsanitize=address,undefined", "-o", exe, filepath.Join(dir, "main.c"),
	}, parts...)
	cmd := exec.CommandContext(t.Context(), "gcc", args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return exe, func() string {
		files, _ := filepath.Glob(logs + "*")
		var all strings.Builder
		for _, f := range files {
			text, _ := os.ReadFile(f)
			all.Write(text)
		}
		return all.String()
	}
}

func TestShimIsCleanUnderTheSanitizers(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	exe, findings := sanitized(t)
	b.r.exe = exe
	for i, row := range []struct {
		kind dcos.Kind
		cmd  string
		want dcos.Exit
	}{
		{dcos.KindProcess, "echo out; echo err >&2; exit 7", dcos.Exit{Code: 7}},
		{dcos.KindProcess, "setsid sleep 1000 & setsid sh -c 'sleep 1000 & sleep 1000' & kill -9 $$", dcos.Exit{Code: -1, Signal: 9}},
		{dcos.KindProcess, "i=0; while [ $i -lt 3000 ]; do echo line $i; echo error $i >&2; i=$((i+1)); done", dcos.Exit{}},
		{dcos.KindCommand, "echo out; exit 3", dcos.Exit{Code: 3}},
		{dcos.KindCommand, "sleep 1000 & kill -15 $$", dcos.Exit{Code: -1, Signal: 15}},
	} {
		s := b.spec(row.kind, dcos.TaskID(fmt.Sprint("clean.", i)), row.cmd)
		s.Limits.LogBytes, s.Limits.MemBytes = 10<<10, 256<<20
		if row.kind == dcos.KindCommand {
			s.Binds = []dcos.Bind{{Target: "seen", SandboxPath: "own"}, {Target: "deep/down", SandboxPath: "other", ReadOnly: true}}
		}
		for n := range 300 {
			s.Env = append(s.Env, fmt.Sprintf("VARIABLE_%d=%s", n, strings.Repeat("x", n)))
		}
		if exit, _ := b.run(s); exit != row.want {
			t.Errorf("%q: %+v, want %+v", row.cmd, exit, row.want)
		}
	}
	terminal := b.spec(dcos.KindCommand, "terminal", "i=0; while [ $i -lt 3000 ]; do echo line $i; i=$((i+1)); done; exit 4")
	terminal.Process = dcos.Process{
		TTY: true, Rlimits: []dcos.Rlimit{{Kind: unix.RLIMIT_NOFILE, Soft: 50, Hard: 60}},
		Caps: &dcos.Caps{Bounding: 1 << unix.CAP_KILL, Effective: 1 << unix.CAP_KILL, Ambient: true},
	}
	terminal.User, terminal.Limits.LogBytes = "1234", 10<<10
	if exit, _ := b.run(terminal); exit != (dcos.Exit{Code: 4}) {
		t.Errorf("with a terminal: %+v", exit)
	}
	host := b.spec(dcos.KindProcess, "host", "exec sleep 1000")
	host.Process.Rlimits = []dcos.Rlimit{{Kind: unix.RLIMIT_NOFILE, Soft: 50, Hard: 60}}
	b.start(host)
	for cmd, want := range map[string]int{"ulimit -n; exit 5": 5, "setsid sleep 1000 & kill -9 $$": 128 + 9} {
		if code, out, err := b.r.Run(t.Context(), host.Task, []string{"/bin/sh", "-c", cmd}, 100); code != want || err != nil {
			t.Errorf("in a task, %q: %d, %q, %v, want %d", cmd, code, out, err, want)
		}
	}
	if code, _, err := b.r.Run(t.Context(), host.Task, []string{strings.Repeat("long", 1000)}, 100); err == nil {
		t.Errorf("in a task, a command that does not exist returned %d", code)
	}
	bad := b.spec(dcos.KindCommand, "bad", "")
	bad.Argv = []string{strings.Repeat("long", 1000)}
	if _, err := b.r.Start(t.Context(), bad); err == nil {
		t.Error("a command that does not exist was started")
	}
	for _, broken := range []string{"", "x", "run", "run\x00", "log\x000\x000\x00", "mount\x00a\x00b\x00", "run\x00/\x00arg\x00", strings.Repeat("arg\x00a\x00", 9000)} {
		if text := b.reportOf(exe, broken); !strings.HasPrefix(text, "err ") {
			t.Errorf("plan %.40q: report %q", broken, text)
		}
	}
	if text := findings(); text != "" {
		t.Error(text)
	}
}

// reportOf starts a shim with the given text as its plan and returns its report.
func (b *bench) reportOf(exe, text string) string {
	b.t.Helper()
	p := &plan{}
	p.text.WriteString(text)
	file, err := p.file()
	if err != nil {
		b.t.Fatal(err)
	}
	defer file.Close()
	r, w, err := os.Pipe()
	if err != nil {
		b.t.Fatal(err)
	}
	defer r.Close()
	lock, err := os.CreateTemp(b.t.TempDir(), "lock")
	if err != nil {
		b.t.Fatal(err)
	}
	defer lock.Close()
	cmd := exec.CommandContext(b.t.Context(), exe, shimWord)
	cmd.ExtraFiles = []*os.File{file, w, lock}
	err = cmd.Start()
	w.Close()
	if err != nil {
		b.t.Fatal(err)
	}
	report := make([]byte, 4096)
	n, _ := r.Read(report)
	_ = cmd.Wait()
	return string(report[:n])
}

func TestFullDiskNeverBlocksATaskAndIsNoted(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	s := b.spec(dcos.KindProcess, "flood", `head -c 3000000 /dev/zero; echo before >&2; read x <go; rm filler; echo after; echo after >&2`)
	if err := unix.Mount("tmpfs", s.Sandbox, "tmpfs", 0, "size=1m,mode=700"); err != nil {
		t.Fatal(err)
	}
	defer func() {
		b.remove("flood")
		if err := unix.Unmount(s.Sandbox, 0); err != nil {
			t.Error(err)
		}
	}()
	if err := unix.Mkfifo(filepath.Join(s.Sandbox, "go"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.Sandbox, "filler"), make([]byte, 600<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Limits.LogBytes = 64 << 20
	b.start(s)
	// The task keeps running although its output is lost: it opens the pipe.
	gate, err := os.OpenFile(filepath.Join(s.Sandbox, "go"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := gate.WriteString("x\n"); err != nil {
		t.Fatal(err)
	}
	gate.Close()
	exit := b.wait("flood")
	out := b.log("flood", "stdout")
	// The pipe may still contain some of the flood when there is room again.
	if exit.Code != 0 || !strings.Contains(out, "bytes of output were lost here: No space left on device]\n") || !strings.HasSuffix(out, "after\n") {
		t.Errorf("exit %+v, the output ends in %q", exit, out[max(0, len(out)-200):])
	}
	if err := b.boxes.Remove("flood"); err == nil {
		t.Error("a sandbox with a mount on it was removed")
	}
}

// The run directory's disk has no space and no inodes left. The exit is still
// recorded, and the task can be removed.
func TestFullDiskNeverHidesTheEndOfATask(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	if err := unix.Mount("tmpfs", b.conf.Dir, "tmpfs", 0, "size=1m,nr_inodes=100,mode=700"); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := unix.Unmount(b.conf.Dir, 0); err != nil {
			t.Error(err)
		}
	}()
	b.restart()
	s := b.spec(dcos.KindProcess, "last", "read x <go; exit 5")
	gate := filepath.Join(s.Sandbox, "go")
	if err := unix.Mkfifo(gate, 0o600); err != nil {
		t.Fatal(err)
	}
	b.start(s)
	full := os.WriteFile(filepath.Join(b.conf.Dir, "filler"), make([]byte, 2<<20), 0o600)
	if !errors.Is(full, unix.ENOSPC) {
		t.Fatalf("2 MiB on a disk of 1 MiB: %v", full)
	}
	full = nil
	for i := 0; full == nil; i++ {
		full = os.WriteFile(filepath.Join(b.conf.Dir, fmt.Sprint("file", i)), nil, 0o600)
	}
	if err := os.WriteFile(gate, []byte("x\n"), 0); err != nil {
		t.Fatal(err)
	}
	if exit := b.wait("last"); exit.Code != 5 {
		t.Errorf("exit %+v, want code 5", exit)
	}
	b.remove("last")
}
