package console

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dcos-go/dcos/pkg/agent/sandbox"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// echo is a runtime whose programs copy their input to their output until they are ended.
type echo struct{}

func (echo) Exec(ctx context.Context, _ dcos.TaskID, p dcos.Program) (int, error) {
	defer context.AfterFunc(ctx, func() { p.Input.Close() })()
	_, err := io.Copy(p.Output, p.Input)
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	return 7, err
}

func (echo) CanExec(dcos.TaskID) error { return nil }

// Attach behaves like a task that reads a file name, writes it to that file and ends.
func (echo) Attach(_ context.Context, _ dcos.TaskID, s dcos.Streams) (int, error) {
	text, err := io.ReadAll(s.Input)
	if err == nil {
		err = os.WriteFile(string(bytes.TrimSpace(text)), text, 0o600)
	}
	return 5, err
}

func TestATaskIsSeenToItsEnd(t *testing.T) {
	boxes, err := sandbox.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := boxes.Create("a", "")
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{Runtime: echo{}, Logs: boxes, Log: slog.New(slog.DiscardHandler)})
	var out, errs bytes.Buffer
	name := filepath.Join(dir, sandbox.Stdout)
	code, err := s.Attach(t.Context(), "ann", "a", dcos.Streams{Input: io.NopCloser(strings.NewReader(name)), Output: &out, Errors: &errs})
	if code != 5 || err != nil || out.String() != name || errs.Len() != 0 {
		t.Errorf("exit code %d, %v, output %q, errors %q", code, err, out.String(), errs.String())
	}
}

func program(in io.ReadCloser, out io.Writer) dcos.Program {
	return dcos.Program{Argv: []string{"cat"}, Streams: dcos.Streams{Input: in, Output: out}}
}

func TestSessionsAreLimitedPerTaskAndNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{Runtime: echo{}, Limits: Limits{PerTask: 2, PerNode: 3}, Log: slog.New(slog.DiscardHandler)})
		done := make(chan int, 3)
		var ends []io.Closer
		begin := func(task dcos.TaskID) {
			in, w := io.Pipe()
			ends = append(ends, w)
			go func() {
				code, err := s.Exec(t.Context(), "ann", task, program(in, io.Discard))
				if err != nil {
					t.Error(err)
				}
				done <- code
			}()
			synctest.Wait()
		}
		refused := func(task dcos.TaskID) {
			t.Helper()
			if _, err := s.Exec(t.Context(), "ann", task, program(io.NopCloser(strings.NewReader("")), io.Discard)); !errors.Is(err, dcos.ErrExhausted) {
				t.Errorf("one more session in %s: %v, want ErrExhausted", task, err)
			}
		}
		begin("a")
		begin("a")
		refused("a")
		begin("b")
		refused("c")
		for _, e := range ends {
			e.Close()
			if code := <-done; code != 7 {
				t.Errorf("exit code %d", code)
			}
		}
		if s.total != 0 || len(s.byTask) != 0 {
			t.Errorf("sessions still counted after their end: %d, %v", s.total, s.byTask)
		}
	})
}

func TestASilentSessionEndsAndABusyOneGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{Runtime: echo{}, Limits: Limits{Idle: time.Hour}, Log: slog.New(slog.DiscardHandler)})
		in, w := io.Pipe()
		var out bytes.Buffer
		began := time.Now()
		go func() {
			for range 5 {
				<-time.After(59 * time.Minute)
				_, _ = w.Write([]byte("x"))
			}
		}()
		_, err := s.Exec(t.Context(), "ann", "a", program(in, &out))
		if !errors.Is(err, dcos.ErrExhausted) || out.String() != "xxxxx" || time.Since(began) != 5*59*time.Minute+time.Hour {
			t.Errorf("after %s: %v, output %q", time.Since(began), err, out.String())
		}
	})
}

func TestTheRecordSaysWhoRanWhatWhereAndNeitherArgumentsNorInput(t *testing.T) {
	var log bytes.Buffer
	s := New(Config{Runtime: echo{}, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if _, err := s.Exec(t.Context(), "ann", "web.1", program(io.NopCloser(strings.NewReader("secret")), io.Discard)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"user=ann", "task=web.1", "cat"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, &log)
		}
	}
	if strings.Contains(log.String(), "secret") {
		t.Errorf("the log contains the input: %s", &log)
	}
	for _, tt := range []struct {
		argv []string
		want string
	}{
		{[]string{"mysql", "-psecret"}, "mysql"},
		{[]string{"mysql -psecret"}, "mysql"},
		{[]string{" "}, ""},
		{nil, ""},
		{[]string{strings.Repeat("x", 5000)}, strings.Repeat("x", maxShown)},
	} {
		if got := programName(tt.argv); got != tt.want {
			t.Errorf("%.40q is logged as %q, want %q", tt.argv, got, tt.want)
		}
	}
}

func TestTeamLeavesOthersSessions(t *testing.T) {
	t.Parallel()
	s, got := New(Config{}), 0
	for i := range uint32(128) {
		if s.enter(dcos.NewTaskID("/shop/web", 1, i, 1)) == nil {
			got++
		}
	}
	if err := s.enter(dcos.NewTaskID("/blog/web", 1, 1, 1)); err != nil || got != 96 {
		t.Errorf("after %d sessions of another team: %v", got, err)
	}
}
