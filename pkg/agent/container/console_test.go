//go:build root

package container

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// transcript collects a program's output.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
	grew chan struct{}
}

func newTranscript() *transcript { return &transcript{grew: make(chan struct{}, 1)} }

func (s *transcript) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case s.grew <- struct{}{}:
	default:
	}
	return s.text.Write(p)
}

func (s *transcript) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *transcript) until(t *testing.T, want string) {
	t.Helper()
	for !strings.Contains(s.String(), want) {
		select {
		case <-s.grew:
		case <-time.After(time.Minute):
			t.Fatalf("output %q, want %q", s, want)
		}
	}
}

func TestProgramBesideATaskHasStreamsOfItsOwn(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "streams", "exec sleep 1000"))
			data := bytes.Repeat([]byte("all\x00 \xff\r\nbytes\x04\x03"), 200_000)
			var out, errs bytes.Buffer
			p := sh("cat; echo trouble >&2; exit 9")
			p.Streams = dcos.Streams{Input: io.NopCloser(bytes.NewReader(data)), Output: &out, Errors: &errs}
			code, err := b.r.Exec(t.Context(), "streams", p)
			if code != 9 || err != nil || errs.String() != "trouble\n" {
				t.Errorf("exit code %d, %v, errors %q", code, err, errs.String())
			}
			if sha256.Sum256(out.Bytes()) != sha256.Sum256(data) {
				t.Errorf("%d bytes came back for %d, or they differ", out.Len(), len(data))
			}
		})
	}
}

func TestProgramBesideATaskHasATerminal(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			s := b.spec(kind, "terminal", "exec sleep 1000")
			if kind == dcos.KindCommand {
				s.User = "nobody"
			}
			b.start(s)
			in, keys := io.Pipe()
			controls := make(chan dcos.Control)
			out := newTranscript()
			// It reads only after the size has changed, because the signal would
			// interrupt the read.
			p := sh(`stty size; trap 'stty size; echo changed; seen=1' WINCH; echo "$TERM" >/dev/tty
				until [ "$seen" ]; do sleep 0.05; done; while read -r line; do echo "got $line"; done; exit 5`)
			p.Env = map[string]string{"TERM": "xterm-mine"}
			p.Terminal = &dcos.TerminalSize{Rows: 33, Cols: 121}
			p.Streams = dcos.Streams{Input: in, Output: out, Controls: controls}
			code := make(chan int, 1)
			go func() {
				n, err := b.r.Exec(t.Context(), "terminal", p)
				if err != nil {
					t.Error(err)
				}
				code <- n
			}()
			out.until(t, "33 121\r\nxterm-mine\r\n")
			controls <- dcos.Control{Size: &dcos.TerminalSize{Rows: 44, Cols: 99}}
			fmt.Fprint(keys, "one\n")
			out.until(t, "44 99\r\nchanged\r\n")
			out.until(t, "got one\r\n")
			keys.Close() // like Ctrl-D
			if n := <-code; n != 5 {
				t.Errorf("exit code %d, want 5; output %q", n, out)
			}
		})
	}
}

func TestProgramBesideATaskTakesSignals(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindCommand, "signals", "exec sleep 1000"))
	controls, out := make(chan dcos.Control), newTranscript()
	go func() {
		out.until(t, "ready")
		controls <- dcos.Control{Signal: 15}
	}()
	p := sh("echo ready; exec sleep 1000")
	p.Streams = dcos.Streams{Output: out, Controls: controls}
	if code, err := b.r.Exec(t.Context(), "signals", p); code != 128+15 || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
}

// A slow reader gets all output and delays only the program.
func TestProgramBesideATaskWaitsForItsReader(t *testing.T) {
	b := newExecBench(t)
	b.start(b.spec(dcos.KindCommand, "slow", "exec sleep 1000"))
	read, write := io.Pipe()
	total := make(chan int64, 1)
	go func() {
		n, _ := io.Copy(io.Discard, io.MultiReader(io.LimitReader(read, 10), &late{read, 3 * outputGrace}))
		total <- n
	}()
	p := sh("head -c 100000 /dev/zero")
	p.Output = write
	if code, err := b.r.Exec(t.Context(), "slow", p); code != 0 || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
	write.Close()
	if n := <-total; n != 100_000 {
		t.Errorf("%d bytes were read", n)
	}
}

// late waits before its first read.
type late struct {
	io.Reader
	after time.Duration
}

func (l *late) Read(p []byte) (int, error) {
	sleep.For(context.Background(), l.after)
	l.after = 0
	return l.Reader.Read(p)
}

func TestProgramBesideATaskEndsWithTheTaskAndWithItsReader(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "ends", "exec sleep 1000"))
			gone := errors.New("gone")
			p := sh("setsid sleep 7654 & echo x; sleep 7654")
			p.Output = writerFunc(func([]byte) (int, error) { return 0, gone })
			if _, err := b.r.Exec(t.Context(), "ends", p); !errors.Is(err, gone) {
				t.Errorf("with a reader that fails: %v", err)
			}
			p.Output = writerFunc(func(p []byte) (int, error) { return len(p), b.r.Kill("ends") })
			if code, err := b.r.Exec(t.Context(), "ends", p); code != 128+9 || err != nil {
				t.Errorf("with a task that ends: exit code %d, %v", code, err)
			}
			if left := processes(t, "7654"); left > 0 {
				t.Errorf("%d processes still run", left)
			}
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// A program that sees the node's files must not get more rights than its task.
func TestProgramBesideATaskBecomesNobodyMorePowerful(t *testing.T) {
	b := newExecBench(t)
	s := b.spec(dcos.KindCommand, "low", "exec sleep 1000")
	s.User = "nobody"
	b.start(s)
	b.start(b.spec(dcos.KindCommand, "high", "exec sleep 1000"))
	p := sh("id -u")
	var out bytes.Buffer
	p.Output, p.User = &out, "root"
	if _, err := b.r.Exec(t.Context(), "low", p); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("root in a task of nobody: %v", err)
	}
	p.User = "nobody"
	if _, err := b.r.Exec(t.Context(), "high", p); err != nil || out.String() != "65534\n" {
		t.Errorf("nobody in a task of root: %q, %v", out.String(), err)
	}
}

// The task's user was looked up before the task ran.
func TestProgramBesideAnImageDoesNotBelieveWhatTheTaskSaysOfItsUsers(t *testing.T) {
	b := newExecBench(t)
	layers := b.layers()
	if err := os.Chmod(filepath.Join(layers[1], "etc/passwd"), 0o666); err != nil {
		t.Fatal(err)
	}
	s := b.image("liar", layers, "echo web:x:0:0:web:/:/bin/sh >/etc/passwd; echo ready; exec sleep 1000")
	s.User = "web"
	b.start(s)
	b.until(s.Task, "ready\n")
	var out bytes.Buffer
	p := sh("id -u; cat /etc/passwd")
	p.Output = &out
	if _, err := b.r.Exec(t.Context(), s.Task, p); err != nil || out.String() != "1234\nweb:x:0:0:web:/:/bin/sh\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}

func TestProgramBesideAnImageIsNotRootWhereFilesOfTheNodeAreMounted(t *testing.T) {
	b := newExecBench(t)
	layers, host := b.layers(), b.allow()
	for name, binds := range map[string][]dcos.Bind{"alone": nil, "mounts": {{Target: "host", HostPath: host, ReadOnly: true}}} {
		s := b.image(dcos.TaskID(name), layers, "exec sleep 1000")
		s.User, s.Binds = "web", binds
		b.start(s)
		p := sh("cat /layer")
		p.Output, p.User = io.Discard, "root"
		if _, err := b.r.Exec(t.Context(), s.Task, p); errors.Is(err, dcos.ErrDenied) != (binds != nil) || binds == nil && err != nil {
			t.Errorf("root in a task of web, %s: %v", name, err)
		}
	}
}

// Nothing remains although nobody cleans up: the killed agent never comes back.
func TestProgramBesideATaskEndsWhenItsStarterIsKilled(t *testing.T) {
	for name, kind := range execKinds {
		t.Run(name, func(t *testing.T) {
			b := newExecBench(t)
			b.start(b.spec(kind, "starter", "exec sleep 1000"))
			text, err := json.Marshal(starterPlan{Config: b.conf, Boxes: t.TempDir(), Exec: "starter"})
			if err != nil {
				t.Fatal(err)
			}
			out := newTranscript()
			cmd := exec.CommandContext(t.Context(), "/proc/self/exe")
			cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), starterEnv+"="+string(text)), out, os.Stderr
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			out.until(t, "ready")
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			for processes(t, "8765") < 2 { // it prints "ready" before both have started
				if !sleep.For(ctx, time.Millisecond) {
					t.Fatalf("%d of its 2 processes run", processes(t, "8765"))
				}
			}
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = cmd.Wait() // it was killed
			for processes(t, "8765") > 0 {
				if !sleep.For(ctx, time.Millisecond) {
					t.Fatalf("%d processes still run", processes(t, "8765"))
				}
			}
		})
	}
}
