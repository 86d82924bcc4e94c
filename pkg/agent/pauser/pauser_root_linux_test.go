//go:build root

package pauser

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/agent"
	"github.com/dcos-go/dcos/pkg/agent/container"
	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/backup/pause"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// TestMain can play an agent that is killed during a pause.
func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "die" {
		r := must(container.New(container.Config{Dir: os.Args[2], AgentID: os.Args[3]}))
		must(r.Freeze("app", time.Hour, func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) }))
	}
	m.Run()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// rig is an app that keeps writing, and the client of its backup.
type rig struct {
	*Server
	*pause.Conn
	t      *testing.T
	conf   container.Config
	hooks  dcos.BackupHooks
	starts atomic.Int32
	over   func()
	crash  func()
}

func newRig(t *testing.T, kind dcos.Kind, hooks dcos.BackupHooks) *rig {
	dir := t.TempDir()
	x := &rig{t: t, hooks: hooks, conf: container.Config{Dir: dir + "/run", AgentID: fmt.Sprint("pauser-", os.Getpid()), Hide: []string{dir}}}
	x.Server = &Server{
		Runtime: must(container.New(x.conf)), Sandboxes: must(sandbox.New(dir + "/boxes")),
		Volumes: must(sandbox.OpenVolumes(dir + "/volumes")), Log: slog.New(slog.DiscardHandler),
	}
	must(x.Volumes.Attach("v", 1, 1<<20, ""))
	for id, cmd := range map[dcos.TaskID]string{"app": "while echo >>count; do sleep 0.005; done", "backup": "sleep 600"} {
		must(x.Runtime.Start(t.Context(), dcos.Spec{
			Task: id, Kind: kind, Argv: []string{"/bin/sh", "-c", cmd}, Sandbox: must(x.Sandboxes.Create(id, "")),
			Env: []string{"PATH=/usr/bin:/bin"}, SecretEnv: map[string]string{"KEY": "open-sesame"}, Lease: x.Runtime.Now().Add(time.Hour),
		}))
	}
	x.serve()
	t.Setenv("MESOS_SANDBOX", x.Sandboxes.Dir("backup"))
	x.Conn = must(pause.Dial())
	t.Cleanup(func() {
		x.over()
		ctx := context.WithoutCancel(t.Context())
		x.ok(errors.Join(x.Runtime.Remove(ctx, "app"), x.Runtime.Remove(ctx, "backup"), x.Runtime.Close(), x.Close()))
	})
	x.goesOn()
	return x
}

func (x *rig) serve() {
	ctx, cancel := context.WithCancel(x.t.Context())
	l := &dcos.Launch{Task: "backup", Pause: &x.hooks, Mounts: []dcos.Mount{{Target: "volume", Volume: "v", Borrowed: true}}}
	x.over = must(x.Serve(ctx, l, func() agent.Holder { return agent.Holder{Task: "app", Process: "app", Starts: int(x.starts.Load())} }))
	x.crash = func() { cancel(); x.over() }
}

func (x *rig) ok(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *rig) file(name string) string {
	text, _ := os.ReadFile(filepath.Join(x.Sandboxes.Dir("app"), name))
	return string(text)
}

func (x *rig) writesWithin(d time.Duration) bool {
	ctx, cancel := context.WithTimeout(x.t.Context(), d)
	defer cancel()
	for before := x.file("count"); sleep.For(ctx, time.Millisecond); {
		if x.file("count") != before {
			return true
		}
	}
	return false
}

func (x *rig) goesOn() {
	x.t.Helper()
	if !x.writesWithin(30 * time.Second) {
		x.t.Fatal("the app stands still")
	}
}

func (x *rig) thaw(want bool) {
	x.t.Helper()
	if held := must(x.Thaw()); held != want {
		x.t.Fatalf("held is %t", held)
	}
}

func TestPauseHoldsOnlyIfNothingCouldWrite(t *testing.T) {
	x := newRig(t, dcos.KindCommand, dcos.BackupHooks{})
	paused := x.Watch("app")
	x.ok(x.Freeze(time.Minute))
	if x.writesWithin(300 * time.Millisecond) {
		t.Error("the app writes during its pause")
	}
	x.thaw(true)
	x.goesOn()
	if !paused() || x.Watch("app")() {
		t.Error("only a check that overlaps the pause must know of it")
	}
	x.ok(x.Freeze(2 * time.Second))
	x.goesOn()
	x.thaw(false)
	x.ok(x.Freeze(time.Minute))
	x.starts.Add(1)
	x.thaw(false)
	x.ok(x.Freeze(time.Minute))
	x.over()
	x.goesOn()
	x.thaw(false)
}

func TestTaskGoesOnIfTheAgentIsKilledDuringItsPause(t *testing.T) {
	x := newRig(t, dcos.KindCommand, dcos.BackupHooks{})
	if out, err := exec.Command(os.Args[0], "die", x.conf.Dir, x.conf.AgentID).CombinedOutput(); fmt.Sprint(err) != "signal: killed" {
		t.Fatalf("%v: %s", err, out)
	}
	x.goesOn()
	x.ok(x.Freeze(time.Minute))
	x.thaw(true)
}

func TestPausedTaskIsKilledAndFenced(t *testing.T) {
	for _, how := range []string{"kill", "lease"} {
		t.Run(how, func(t *testing.T) {
			x := newRig(t, dcos.KindCommand, dcos.BackupHooks{})
			if how == "lease" {
				x.ok(x.Runtime.Extend("app", x.Runtime.Now().Add(2*time.Second)))
			}
			x.ok(x.Freeze(pause.MaxLimit))
			if how == "kill" {
				x.ok(x.Runtime.Kill("app"))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if exit := must(x.Runtime.Wait(ctx, "app")); exit.Signal != 9 {
				t.Errorf("it ended with %+v", exit)
			}
			x.thaw(false)
		})
	}
}

func TestSecondHookRunsOnceWhoeverDies(t *testing.T) {
	x := newRig(t, dcos.KindCommand, dcos.BackupHooks{Before: "seq 50000; echo wrong key $KEY >&2; exit 3", After: "printf x >>after"})
	if err := fmt.Sprint(x.Before(t.Context())); !strings.Contains(err, "exited with 3: wrong key") || strings.Contains(err, "sesame") {
		t.Errorf("error %s", err)
	}
	x.crash()
	x.serve()
	if x.over(); x.file("after") != "x" {
		t.Errorf("after the client's death: %q", x.file("after"))
	}
	x.serve()
	_ = x.Before(t.Context())
	x.ok(x.After(t.Context()))
	if x.over(); x.file("after") != "xx" {
		t.Errorf("after a whole backup: %q", x.file("after"))
	}
}

func TestPlainProcessGetsScratchFilesButNoPause(t *testing.T) {
	x := newRig(t, dcos.KindProcess, dcos.BackupHooks{})
	if err := x.Freeze(time.Minute); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("error %v", err)
	}
	f := must(x.Scratch(x.Sandboxes.Dir("backup") + "/volume/db"))
	defer f.Close()
	must(f.WriteString("spooled"))
	if at := must(os.Readlink(fmt.Sprint("/proc/self/fd/", f.Fd()))); filepath.Dir(at) != filepath.Dir(must(x.Volumes.Find("v"))) {
		t.Errorf("it lies at %s", at)
	}
	if _, err := x.Scratch("volume/../other"); err == nil {
		t.Error("got a file for a path outside the volumes")
	}
}
