package installer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/sleep"
)

// running is a machine whose unit runs the installed binary as a real process.
type running struct {
	*machine
	t       *testing.T
	process *exec.Cmd
	// After a restart, while the previous process ends, systemd returns its status
	// (old) for a few more calls (answers).
	old     string
	answers int
}

func (r *running) Systemctl(ctx context.Context, args ...string) (string, error) {
	if args[0] == "show" && r.answers > 0 {
		r.answers--
		return r.old, nil
	}
	before, _ := r.machine.Systemctl(ctx, "show") // the fake returns no error
	out, err := r.machine.Systemctl(ctx, args...)
	switch args[0] {
	case "show":
		if r.process != nil {
			out += fmt.Sprintf("MainPID=%d\n", r.process.Process.Pid)
		}
	case "restart":
		if r.process != nil {
			r.old, r.answers = before, 3
			r.end()
		}
		r.process = exec.CommandContext(r.t.Context(), r.paths.Binary, "600")
		err = errors.Join(err, r.process.Start())
	}
	return out, err
}

// grown waits until the process is older than the resolution of its start time.
func (r *running) grown() {
	r.t.Helper()
	for {
		started, err := startOf(r.process.Process.Pid)
		if err != nil {
			r.t.Fatal(err)
		}
		if time.Since(started) > tick {
			return
		}
		if !sleep.For(r.t.Context(), tick) {
			r.t.Fatal(r.t.Context().Err())
		}
	}
}

func (r *running) end() {
	_ = r.process.Process.Kill()
	_ = r.process.Wait() // killed
}

// runningGround installs a copy of sleep as dcos.
func runningGround(t *testing.T) (*running, Options) {
	t.Helper()
	m, p, o := ground(t)
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(sleep)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(o.Binary, b, 0o600); err != nil {
		t.Fatal(err)
	}
	r := &running{machine: m, t: t}
	if err := Install(t.Context(), o, p, r, &Report{Out: &strings.Builder{}}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.end)
	return r, o
}

func TestAProcessThatRunsWithSomethingElseThanIsInstalledIsStartedAgain(t *testing.T) {
	r, o := runningGround(t)
	p := r.paths
	config := filepath.Join(p.ConfigDir, "config.yaml")
	edit := func() error {
		b, err := os.ReadFile(config)
		return errors.Join(err, os.WriteFile(config, append(b, "log_level: warn\n"...), 0o600))
	}
	// A file that is moved there may have an older modification time.
	replace := func(path string) func() error {
		return func() error {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			info, err := os.Stat(path)
			if err != nil {
				return err
			}
			return errors.Join(os.WriteFile(path+".next", b, info.Mode()),
				os.Chtimes(path+".next", info.ModTime(), info.ModTime()), os.Rename(path+".next", path))
		}
	}
	for _, tt := range []struct {
		name   string
		change func() error
		want   string
	}{
		{"nothing is changed", func() error { return nil }, ""},
		{"the configuration is edited", edit, config + " has changed"},
		{"the configuration is replaced", replace(config), config + " has changed"},
		{"the binary is replaced", replace(p.Binary), "another binary than " + p.Binary},
		{"the unit is replaced", replace(filepath.Join(p.UnitDir, Unit)), Unit + " has changed"},
		{"nothing is changed again", func() error { return nil }, ""},
	} {
		r.grown()
		if err := tt.change(); err != nil {
			t.Fatal(err)
		}
		starts := r.starts
		var out strings.Builder
		report := &Report{Out: &out}
		if err := Install(t.Context(), o, p, r, report); err != nil {
			t.Fatalf("%s: %v\n%s", tt.name, err, &out)
		}
		if again := r.starts > starts; again != (tt.want != "") || again != (report.Changed > 0) || !strings.Contains(out.String(), tt.want) {
			t.Errorf("%s: restarted %v, %d changes, want %q in the report:\n%s", tt.name, again, report.Changed, tt.want, &out)
		}
	}
}

func TestTheProcessThatIsEndingDoesNotCountAsHealthy(t *testing.T) {
	r, o := runningGround(t)
	r.refused = true // the new process ends with an error; the old one was healthy
	o.Set = map[string]any{"log_level": "warn"}
	err := Install(t.Context(), o, r.paths, r, &Report{Out: &strings.Builder{}})
	if err == nil || !strings.Contains(err.Error(), "the join token is wrong") {
		t.Errorf("got %v, want the error of the new process", err)
	}
}
