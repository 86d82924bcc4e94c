// Package installer installs dcos on a machine and uninstalls it.
//
// It works through a plan: preflight, binary, configuration, unit, start,
// healthy. Steps that are already done are skipped, so a second run changes
// nothing. If preflight fails, the machine is not changed. Uninstall removes
// every file, unit and process that install or the running system created. The
// package makes no decisions about the cluster: it starts the binary and asks
// it.
package installer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Roles of a machine.
const (
	RoleMaster = "master"
	RoleAgent  = "agent"
	RoleBoth   = "both"
)

// Options are the operator's choices.
type Options struct {
	Role string
	// Join are the addresses of masters to join. If it is empty, a master
	// creates a new cluster.
	Join  []string
	Token string // stored in a file of mode 0600 until the machine has joined
	// Set are further configuration keys, named as in the file.
	Set map[string]any
	// Exact returns keys to their defaults that an earlier run with Exact has set, and that
	// are not in Set any more.
	Exact bool
	// Binary is the file to install, normally the running executable.
	Binary string
	// Level is the feature level that Binary supports.
	Level uint64
	// Wait bounds how long the machine may take to become healthy.
	Wait time.Duration
	// DryRun only reports what would change.
	DryRun bool
	// NoStart leaves the start to the next boot, as for the image of a machine.
	NoStart bool
	// Expired is set if the machine is a member, but needs Token to get a certificate again.
	Expired bool

	forPackage bool // the unit is not for this machine
}

// Paths are the locations of installed files. Tests use another root.
type Paths struct {
	Binary, ConfigDir, UnitDir, DataDir, RunDir string
}

// DefaultPaths returns the standard locations. The binary of a distribution's package
// stays in its place if this process runs it.
func DefaultPaths() Paths {
	p := Paths{
		Binary: "/usr/local/bin/dcos", ConfigDir: "/etc/dcos", UnitDir: "/etc/systemd/system",
		DataDir: "/var/lib/dcos", RunDir: "/run/dcos",
	}
	if self, err := os.Executable(); err == nil && self == packaged {
		p.Binary = packaged
	}
	return p
}

// Machine is the host as the plan sees it, apart from files: its service
// manager and the facts that preflight checks.
type Machine interface {
	// Root reports whether this process has the rights to install.
	Root() bool
	// Facts returns what preflight checks.
	Facts(ctx context.Context) (Facts, error)
	// TryKernel uses what tasks need, so that the kernel loads its modules. It reports whether
	// there is overlayfs, and what tasks' networks lack. Without root it finds nothing missing.
	TryKernel() (overlayfs bool, lacks []string)
	// Systemctl runs systemctl and returns its output.
	Systemctl(ctx context.Context, args ...string) (string, error)
	// PortFree reports whether a TCP port is free.
	PortFree(port int) bool
}

// Facts describe a host.
type Facts struct {
	OS, Arch      string
	Kernel        [2]int // major and minor version; zero if unknown
	Systemd       bool   // running as PID 1
	CPUs          int
	MemBytes      int64
	DiskFreeBytes int64    // on the file system of the data directory
	Cgroups       []string // available controllers
	ClockSane     bool     // the clock is not before the date of this build
}

// Report shows the operator what was done, with one line per step.
type Report struct {
	Out     io.Writer // for the lines
	Changed int       // steps that changed something, or would do so
	Steps   []Done
	// Settings are the configuration keys that have another value now, or would have.
	Settings []string
	// Advertise is the configured address of the machine, if there is one.
	Advertise string
	// Warnings name what does not stop the installation, but will stop some tasks.
	Warnings []string
}

// Done is a step of a report.
type Done struct {
	Step  string `json:"step"`
	State string `json:"state"` // ok, changed or failed; in a dry run also would
	Text  string `json:"text"`
}

func (r *Report) line(state, step, text string) {
	r.Steps = append(r.Steps, Done{step, state, text})
	fmt.Fprintf(r.Out, "%-8s %-10s %s\n", state, step, text)
}

// ErrPreflight is returned if the machine does not meet the requirements.
// Nothing was changed.
var ErrPreflight = errors.New("preflight failed, nothing was changed")

// step is one step of a plan. done reports whether there is nothing to do. do
// carries out the step and can be repeated after a crash at any point.
type step struct {
	name string
	done func(ctx context.Context) (bool, string, error)
	do   func(ctx context.Context) (string, error)
}

// try reports what the steps would do. changed is what steps note of those before.
func try(ctx context.Context, steps []step, r *Report, changed *bool) error {
	for _, s := range steps {
		done, text, err := s.done(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if done && !(*changed && s.name == "healthy") {
			r.line("ok", s.name, text)
			continue
		}
		*changed = true
		r.Changed++
		r.line("would", s.name, "change")
	}
	return nil
}

func run(ctx context.Context, steps []step, r *Report) error {
	for _, s := range steps {
		done, text, err := s.done(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if done {
			r.line("ok", s.name, text)
			continue
		}
		text, err = s.do(ctx)
		if err != nil {
			r.line("failed", s.name, err.Error())
			return fmt.Errorf("%s: %w", s.name, err)
		}
		r.Changed++
		r.line("changed", s.name, text)
	}
	return nil
}
