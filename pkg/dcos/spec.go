package dcos

import (
	"time"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Kind is the way a task runs on its node.
type Kind uint8

// The kinds of task.
const (
	KindImage   Kind = iota + 1 // an OCI image on overlayfs, in namespaces and cgroups
	KindCommand                 // the host's file system in a private mount namespace, in cgroups
	KindProcess                 // a plain process; no limits are enforced
	// KindPod has no process. It holds what the containers of a pod share and
	// limits them together. The containers are tasks of their own; TaskID.Row
	// leads from them to this one.
	KindPod
)

// Spec is what the runtime starts: a Launch with the paths and limits of its
// node.
type Spec struct {
	Task    TaskID   `cbor:"1,keyasint"`
	Kind    Kind     `cbor:"2,keyasint"`
	Argv    []string `cbor:"3,keyasint"`
	Env     []string `cbor:"4,keyasint"` // KEY=value, sorted
	WorkDir string   `cbor:"5,keyasint"` // inside the container
	Sandbox string   `cbor:"6,keyasint"` // the task's directory on the host
	User    string   `cbor:"7,keyasint,omitempty"`
	Lower   []string `cbor:"8,keyasint,omitempty"` // image layers on the host, top first
	Limits  Limits   `cbor:"9,keyasint"`
	// StopSignal is the first signal of a kill; 0 means SIGTERM.
	StopSignal int `cbor:"10,keyasint,omitempty"`
	// Lease is when the runtime ends the task unless the lease is extended, by
	// the runtime's clock (see FenceLease). The zero time means no lease.
	Lease time.Time `cbor:"11,keyasint,omitempty"`
	// Binds are mounted in this order.
	Binds []Bind `cbor:"70,keyasint,omitempty"`

	Process Process `cbor:"60,keyasint"`
	// Devices are added to /dev; the task may open them.
	Devices []Device `cbor:"61,keyasint,omitempty"`
	// Driver has the mounts and hooks that an image needs for them, or is nil.
	Driver *Driver `cbor:"804,keyasint,omitempty"`
	// Bridge asks for a network of the task's own; nil means the node's.
	Bridge *Bridge `cbor:"100,keyasint,omitempty"`
	// Files are shown to the task read-only. They belong to its user.
	Files []LaunchFile `cbor:"120,keyasint,omitempty"`
	// SecretEnv holds variables that must not be written to a disk. They win over Env.
	SecretEnv map[string]string `cbor:"185,keyasint,omitempty"`
	// BestEffort lets the task have only the CPU time and memory that others leave.
	BestEffort bool `cbor:"260,keyasint,omitempty"`
	// Guessed makes the task the kernel's next victim after best-effort ones; see Launch.Guess.
	Guessed bool `cbor:"822,keyasint,omitempty" json:",omitempty" since:"5"`
	// Score is the oom_score_adj with which a guaranteed task starts, unless it is Guessed.
	Score int64 `cbor:"825,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Limits bounds a task on its node; 0 means unlimited.
type Limits struct {
	CPUs      resource.Scalar `cbor:"1,keyasint"` // share in cores; also the hard limit if MaxCPUs is 0
	MemBytes  int64           `cbor:"2,keyasint"`
	DiskBytes int64           `cbor:"3,keyasint"`
	Pids      int64           `cbor:"4,keyasint"`
	LogBytes  int64           `cbor:"5,keyasint"` // per stream, kept in the sandbox

	// MaxCPUs is the hard limit if it differs from CPUs; NoLimit means none.
	MaxCPUs resource.Scalar `cbor:"60,keyasint,omitempty"`
	// SoftMemBytes is the memory that the kernel leaves to the task when the
	// machine runs short, if the task may use more than it needs.
	SoftMemBytes int64 `cbor:"61,keyasint,omitempty"`
}
