//go:build root

package container

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// withTracer returns a task with the tracer in its sandbox.
func (b *bench) withTracer(t *testing.T, kind dcos.Kind, id dcos.TaskID, cmd string) dcos.Spec {
	t.Helper()
	s := b.spec(kind, id, cmd)
	exe, err := os.ReadFile("/proc/self/exe")
	if err == nil {
		err = os.WriteFile(filepath.Join(s.Sandbox, tracerName), exe, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The kernel reports the end of a traced process to its tracer before its parent,
// and the tracer may ignore it.
func TestTaskWhoseFirstProcessIsTracedCanBeKilled(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.withTracer(t, kind, "held", "mkfifo pid; ./tracer <pid & exec ./tracer waits >pid")
			b.start(s)
			b.until(s.Task, "traces <nil>\n")
			if err := b.r.Kill(s.Task); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			defer cancel()
			if exit, err := b.r.Wait(ctx, s.Task); err != nil || exit.Signal != 9 {
				t.Errorf("after it was killed: %+v, %v", exit, err)
			}
		})
	}
}

// answer is the result of a program run in a task.
type answer struct {
	code int
	err  error
}

// ask runs a program in a task in the background.
func (b *bench) ask(ctx context.Context, id dcos.TaskID, cmd string) <-chan answer {
	answers := make(chan answer, 1)
	go func() { // ends with the program, at the latest with the task
		code, _, err := b.r.Run(ctx, id, []string{"/bin/sh", "-c", cmd}, 4096)
		answers <- answer{code, err}
	}()
	return answers
}

func (b *bench) answer(t *testing.T, id dcos.TaskID, answers <-chan answer) answer {
	t.Helper()
	select {
	case a := <-answers:
		return a
	case <-time.After(8 * time.Second): // less than the 10 s after which the shim gives up
		t.Error("no answer while the task runs")
		if err := b.r.Kill(id); err != nil {
			t.Error(err)
		}
		return <-answers
	}
}

func TestProgramThatItsTaskTracesEndsAtItsTime(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.withTracer(t, kind, "traces", "mkfifo pid; echo ready; exec ./tracer <pid")
			b.start(s)
			b.until(s.Task, "ready\n")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			answers := b.ask(ctx, s.Task, "exec ./tracer waits >pid")
			b.until(s.Task, "traces <nil>\n")
			cancel()
			if a := b.answer(t, s.Task, answers); !errors.Is(a.err, context.Canceled) {
				t.Errorf("it ended with %+v", a)
			}
		})
	}
}

func TestProgramIntoWhoseOutputItsTaskWritesEnds(t *testing.T) {
	for name, write := range map[string]string{"much": "exec yes", "often": "while echo; do sleep 0.001; done"} {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.spec(dcos.KindCommand, "writes", "mkfifo pid open; echo ready; read pid <pid; exec >/proc/$pid/fd/1; echo >open; "+write)
			b.start(s)
			b.until(s.Task, "ready\n")
			// A subshell writes the pid: the shell's own output must not be the
			// FIFO when the task opens it.
			if a := b.answer(t, s.Task, b.ask(t.Context(), s.Task, "(echo $$ >pid); read x <open; exit 3")); a != (answer{code: 3}) {
				t.Errorf("it ended with %+v, want code 3", a)
			}
		})
	}
}
