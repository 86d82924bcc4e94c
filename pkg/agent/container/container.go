// Package container runs tasks on a Linux node: OCI images, commands on the
// host's file system, and plain processes.
//
// It owns the run directory, the control groups below /dcos/<agent> and the
// shims: one small process per task that outlives the agent, records the exit
// status and writes the output to the log segments in the sandbox. A new Runtime
// on the same directory finds every running task again, no matter when the
// previous one was killed. Remove leaves nothing behind. Probe reports which
// limits the node cannot enforce. What runs and when it ends is the agent's
// decision.
//
// A task's run directory, <dir>/<task>/ (mode 0700), fills up in this order:
//
//	best-effort an empty file, if the task's control groups lie in the common one
//	task.json   the task, its kind and the boot id; locked
//	            (flock) by the starter, then by the shim until it exits
//	endpoint    executors only: where the agent listens for the task
//	pids        written by the shim before the task's program may run
//	memory      a link to the directory in memory that holds its secrets
//	files       the files without secrets that the task gets (dcos.Spec.Files)
//	ov, lc      image tasks only: the overlay and libcontainer's state
//	exit.json   written by the shim once all processes have ended
//
// None of it is synced: after a reboot, the agent goes by its checkpoint alone.
//
// If the starter is killed, either a shim carries on (the lock is held and Adopt
// finds the task) or there is none (the lock is free and Adopt reports Gone).
// Remove kills the processes, deletes the control groups, then renames the
// directory and deletes it; New finishes interrupted deletions.
package container

import (
	"log/slog"
	"net/netip"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Config configures a Runtime.
type Config struct {
	// Dir is the run directory, which holds the state of the tasks.
	Dir string
	// AgentID names the subtree of control groups, /dcos/<AgentID>.
	AgentID string
	// Hide lists host directories that command tasks must not see, such as the
	// data directory with its keys. A sandbox below one of them stays visible.
	Hide []string
	// HostPaths lists the host paths that tasks may mount, including everything
	// below them.
	HostPaths []string
	// Closed is as in network.Config.
	Closed []netip.Prefix
	// RefuseRoot rejects tasks without an image that would run as root on the
	// host.
	RefuseRoot bool
	// Rootless makes a process without root try to run images in user namespaces.
	Rootless bool
	// Subnet is the address range for tasks with their own network; the zero
	// value disables such networks. Open lists the ports of this machine that
	// these tasks can reach.
	Subnet netip.Prefix
	Open   resource.Ranges
	// NoOffload and PathMTU are as in network.Config.
	NoOffload bool
	PathMTU   int
	// Machine is how these tasks reach the name in their HOST.
	Machine Machine
	// Log receives errors that no call can return.
	Log *slog.Logger
}

// Machine is the name and the address of a node.
type Machine struct {
	Name string
	Addr netip.Addr
}

// Names is a DNS server on this machine.
type Names interface {
	// Host returns its address for tasks that use the machine's network.
	Host() netip.Addr
	// Serve makes it answer at another address of this machine, too.
	Serve(at netip.Addr) error
}

// State is the state of a task's processes.
type State uint8

// The states that Adopt reports.
const (
	Gone  State = iota // never started, or ended without a recorded exit
	Alive              // running; Wait returns its exit
	Ended              // ended with a recorded exit
)

// String returns the state's name.
func (s State) String() string { return [...]string{"gone", "alive", "ended"}[s] }

// Status is the result of Adopt.
type Status struct {
	State State
	Pid   int       // of the task's first process, if Alive
	Exit  dcos.Exit // if Ended or Gone
}

// Capabilities lists what this node can enforce.
type Capabilities struct {
	Root          bool
	CgroupVersion int  // 0 if there are none to use; 1 includes the hybrid layout
	CPU           bool // shares of the CPU
	CPULimit      bool // an upper limit as well
	IdleCPU       bool // a class of groups that yields to all others at once
	Pressure      bool // the kernel tells how long work waits for memory
	Memory        bool
	SoftMemory    bool // memory below SoftMemBytes is reclaimed last
	Swap          bool // counted together with memory
	Pids          bool
	Devices       bool
	Seccomp       bool
	// NotEnforced describes what is missing, for logs and the node's page.
	NotEnforced []string
	// Rootless is set if images run in user namespaces. If the trial has failed,
	// NoImages is the reason.
	Rootless bool
	NoImages string
}

// Kinds returns the kinds of task that this node can run.
func (c Capabilities) Kinds() []dcos.Kind {
	if c.Rootless {
		return []dcos.Kind{dcos.KindImage, dcos.KindProcess}
	}
	if !c.Root || c.CgroupVersion == 0 {
		return []dcos.Kind{dcos.KindProcess}
	}
	return []dcos.Kind{dcos.KindImage, dcos.KindCommand, dcos.KindProcess}
}
