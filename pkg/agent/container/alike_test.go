//go:build root

package container

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// bothKinds runs a test for a task without an image and for one with an image.
func bothKinds(t *testing.T, test func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec)) {
	t.Run("command", func(t *testing.T) {
		b := newExecBench(t)
		test(t, b, func(id, cmd string) dcos.Spec { return b.spec(dcos.KindCommand, dcos.TaskID(id), cmd) })
	})
	t.Run("image", func(t *testing.T) {
		b := newExecBench(t)
		layers := b.layers()
		test(t, b, func(id, cmd string) dcos.Spec { return b.image(dcos.TaskID(id), layers, cmd) })
	})
}

// stopped sends SIGTERM to a task that has written "up", and returns how it ended and
// what it wrote since.
func (b *bench) stopped(t *testing.T, s dcos.Spec) (dcos.Exit, string) {
	t.Helper()
	pid := b.start(s)
	b.until(s.Task, "up\n")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for !strings.HasPrefix(procStatus(pid)["State"], "S") && sleep.For(ctx, time.Millisecond) { // see drops
	}
	if err := b.r.Signal(s.Task, int(unix.SIGTERM)); err != nil {
		t.Fatal(err)
	}
	exit, err := b.r.Wait(ctx, s.Task)
	if err != nil {
		t.Errorf("%s: %v", s.Task, err)
	}
	exit.At = 0
	return exit, strings.TrimPrefix(b.log(s.Task, sandbox.Stdout), "up\n")
}

// slowServer needs a moment to finish after SIGTERM.
const slowServer = `trap "sleep 0.2; echo flushed; exit" TERM; echo up; while :; do sleep 0.05; done`

func TestBothKindsOfTaskStopAlike(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	terminated := dcos.Exit{Code: -1, Signal: int(unix.SIGTERM)}
	bothKinds(t, func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec) {
		for _, row := range []struct {
			name, cmd, out string
			exit           dcos.Exit
		}{
			{"behind-a-shell", `sh -c "$SERVER"; echo ended`, "flushed\n", terminated},
			{"in-a-loop", `while :; do sh -c "$SERVER"; done`, "flushed\n", terminated},
			{"in-the-background", `sh -c "$SERVER" & exec sleep 1000`, "flushed\n", terminated},
			{"behind-a-trap", `trap "exit 4" TERM; sh -c "$SERVER"`, "flushed\n", dcos.Exit{Code: 4}},
			{"no-handler", `echo up; exec sleep 1000`, "", terminated},
		} {
			s := task(row.name, row.cmd)
			s.Env = append(s.Env, "SERVER="+slowServer)
			if exit, out := b.stopped(t, s); exit != row.exit || out != row.out {
				t.Errorf("%s: %+v, %q; want %+v, %q", row.name, exit, out, row.exit, row.out)
			}
		}
	})
}

// waiter handles SIGTERM as tini does, without a handler.
const waiter = `#include <signal.h>
#include <unistd.h>
int main(void) {
	sigset_t all;
	sigfillset(&all), sigprocmask(SIG_BLOCK, &all, 0);
	if (write(1, "up\n", 3) < 0) return 1;
	int signal = sigwaitinfo(&all, 0);
	usleep(200000);
	return signal;
}`

func TestImageProgramThatHandlesItsStopSignalGetsItAlone(t *testing.T) {
	b := newExecBench(t)
	layers := b.layers()
	gcc := exec.CommandContext(t.Context(), "gcc", "-static", "-x", "c", "-o", filepath.Join(layers[0], "waiter"), "-")
	gcc.Stdin = strings.NewReader(waiter)
	if out, err := gcc.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if exit, _ := b.stopped(t, b.image("waits", layers, "exec /waiter")); exit != (dcos.Exit{Code: int(unix.SIGTERM)}) {
		t.Errorf("a program that waits for signals: %+v", exit)
	}
	s := b.image("traps", layers, "")
	s.Argv = []string{"sh", "-c", `trap "sleep 0.5; exit 5" TERM; sh -c '` + slowServer + `' & wait`}
	if exit, out := b.stopped(t, s); exit != (dcos.Exit{Code: 5}) || out != "" {
		t.Errorf("an entry point with a trap: %+v, its child wrote %q", exit, out)
	}
}

func TestProgramsLeaveNoZombiesInEitherKindOfTask(t *testing.T) {
	bothKinds(t, func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec) {
		s := task("reaps", "exec sleep 1000")
		s.User = "65534"
		b.start(s)
		for cmd, want := range map[string]int{"(sleep 100 &); exit 3": 3, "(true &); sleep 0.05": 0, "setsid sleep 100 & kill -9 0": 137} {
			if code, out := b.exec(t, s.Task, cmd); code != want {
				t.Errorf("%s: exit code %d, want %d: %s", cmd, code, want, out)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if _, _, err := b.r.Run(ctx, s.Task, []string{"/bin/sh", "-c", "sleep 100 | cat; true"}, 100); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a check that hangs: %v", err)
		}
		if _, out := b.exec(t, s.Task, "cat /proc/[0-9]*/stat"); strings.Contains(out, ") Z ") || strings.Count(out, "(sleep)") != 1 {
			t.Errorf("its processes:\n%s", out)
		}
	})
}

func TestProgramGetsSignalsInEitherKindOfTask(t *testing.T) {
	bothKinds(t, func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec) {
		b.start(task("hears", "exec sleep 1000"))
		controls := make(chan dcos.Control, 1)
		for _, terminal := range []*dcos.TerminalSize{nil, {Rows: 24, Cols: 80}} {
			p := sh(`trap "exit 6" USR1; printf x; sleep 20 & wait`)
			p.Terminal, p.Controls, p.Output = terminal, controls, signalOnOutput(controls)
			if code, err := b.r.Exec(t.Context(), "hears", p); code != 6 || err != nil {
				t.Errorf("terminal %v: exit code %d, %v", terminal, code, err)
			}
		}
	})
}

// signalOnOutput asks for SIGUSR1 when a program writes "x".
type signalOnOutput chan dcos.Control

func (c signalOnOutput) Write(p []byte) (int, error) {
	if string(p) == "x" {
		c <- dcos.Control{Signal: int(unix.SIGUSR1)}
	}
	return len(p), nil
}

func TestBothKindsOfTaskSeeTheSame(t *testing.T) {
	needRoot(t)
	if !inOwnNetwork(t) {
		return
	}
	bothKinds(t, func(t *testing.T, b *bench, task func(id, cmd string) dcos.Spec) {
		b.conf.Subnet, b.conf.Machine = netip.MustParsePrefix("172.31.251.0/24"), Machine{"node-7", netip.MustParseAddr("127.0.0.1")}
		b.restart()
		t.Cleanup(func() { os.RemoveAll(filepath.Join(b.conf.Dir, networkDir)) })
		for _, row := range []struct {
			name, cmd, want string
			change          func(*dcos.Spec)
		}{
			{"streams without root", "busybox nsenter -S 65534 -G 65534 sh -c 'id -u >/dev/stdout && : >/dev/stderr'", "65534\n", func(*dcos.Spec) {}},
			{"streams", "echo out >/dev/stdout && : >/dev/stderr && cat /dev/stdin && echo ok", "out\nok\n", func(s *dcos.Spec) { s.User = "65534" }},
			{"start", "umask; grep SigBlk /proc/self/status; cat /proc/self/oom_score_adj", "0022\nSigBlk:\t0000000000000000\n0\n", func(*dcos.Spec) {}},
			{"machine", "grep node-7 /etc/hosts", "172.31.251.1\tnode-7\n", func(s *dcos.Spec) { s.Bridge = &dcos.Bridge{} }},
			{"nested", "cat data/etc/conf; touch data/logs/x; ls inner", "text\nx\n", func(s *dcos.Spec) {
				s.Binds = []dcos.Bind{{Target: "data", SandboxPath: "outer"}, {Target: "data/logs", SandboxPath: "inner"}}
				s.Files = []dcos.LaunchFile{{Path: "data/etc/conf", Text: []byte("text\n"), Mode: 0o644}}
			}},
		} {
			s := task(row.name, row.cmd+"; echo end; exec sleep 1000")
			row.change(&s)
			b.start(s)
			if out := b.until(s.Task, "end\n"); out != row.want+"end\n" {
				t.Errorf("%s: %q, want %q; errors %q", row.name, out, row.want, b.log(s.Task, sandbox.Stderr))
			}
			if _, out := b.exec(t, s.Task, row.cmd); out != row.want {
				t.Errorf("%s, as a check: %q, want %q", row.name, out, row.want)
			}
		}
	})
}

// leader runs a program in a process group of its own, as timeout does.
const leader = `#include <unistd.h>
int main(int n, char **args) { return setpgid(0, 0) || execvp(args[1], args + 1); }`

func TestTheStopSignalReachesAProgramInAnotherGroupOrOnATerminal(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	b := newExecBench(t)
	layers := b.layers()
	gcc := exec.CommandContext(t.Context(), "gcc", "-static", "-x", "c", "-o", filepath.Join(layers[0], "leader"), "-")
	gcc.Stdin = strings.NewReader(leader)
	if out, err := gcc.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const serve = `sh -c "$SERVER"; echo ended`
	terminal := b.spec(dcos.KindCommand, "terminal", "stty -onlcr; "+serve)
	terminal.Process.TTY = true
	// timeout repeats the signal.
	const server = `SERVER=trap "trap '' TERM; sleep 0.2; echo flushed; exit" TERM; echo up; while :; do sleep 0.05; done`
	for _, s := range []dcos.Spec{
		b.spec(dcos.KindCommand, "command", "timeout 60 "+serve), b.spec(dcos.KindProcess, "process", "timeout 60 "+serve),
		b.image("image", layers, "/leader "+serve), terminal,
	} {
		s.Env = append(s.Env, server)
		if exit, out := b.stopped(t, s); exit.Signal != int(unix.SIGTERM) || !strings.HasSuffix(out, "flushed\n") {
			t.Errorf("%s: %+v, %q", s.Task, exit, out)
		}
	}
}

func TestATaskOnATerminalStopsAlthoughItsShimIsSlow(t *testing.T) {
	b := newBench(t)
	s := b.spec(dcos.KindCommand, "terminal", `stty -onlcr; sh -c 'echo up; exec sleep 1000'; echo ended`)
	s.Process.TTY = true
	pid := b.start(s)
	b.until(s.Task, "up\n")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	p, err := readPids(b.r.taskDir(s.Task))
	if err != nil {
		t.Fatal(err)
	}
	err = unix.Kill(p.shim, unix.SIGSTOP)
	for !drops(pid, unix.SIGTERM) && sleep.For(ctx, time.Millisecond) {
	}
	if err := errors.Join(err, b.r.Signal(s.Task, int(unix.SIGTERM)), unix.Kill(p.shim, unix.SIGCONT)); err != nil {
		t.Fatal(err)
	}
	if exit, err := b.r.Wait(ctx, s.Task); err != nil || exit.Signal != int(unix.SIGTERM) {
		t.Errorf("%+v, %v", exit, err)
	}
}
