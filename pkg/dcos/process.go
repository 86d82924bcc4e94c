package dcos

import (
	"fmt"
	"math"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Process holds the settings of a task's process other than its command. Zero
// fields have their default.
type Process struct {
	Caps       *Caps    `cbor:"1,keyasint,omitempty" since:"2"`
	Rlimits    []Rlimit `cbor:"2,keyasint,omitempty" since:"2"`
	TTY        bool     `cbor:"3,keyasint,omitempty" since:"2"` // standard input, output and error are a terminal
	WorkDir    string   `cbor:"4,keyasint,omitempty" since:"2"`
	StopSignal int      `cbor:"5,keyasint,omitempty" since:"2"`
	Pids       int64    `cbor:"6,keyasint,omitempty" since:"2"` // highest number of processes; the agent may allow fewer
	ShmBytes   int64    `cbor:"7,keyasint,omitempty" since:"2"` // size of /dev/shm
	// Entrypoint replaces the entry point and the command of the image;
	// NoEntrypoint removes both.
	Entrypoint   []string `cbor:"8,keyasint,omitempty" since:"2"`
	NoEntrypoint bool     `cbor:"9,keyasint,omitempty" since:"2"`
	Hostname     string   `cbor:"10,keyasint,omitempty" since:"2"`
	ReadOnly     bool     `cbor:"11,keyasint,omitempty" since:"2"` // mount the image's file system read-only
	Session      Session  `cbor:"195,keyasint,omitempty" since:"4"`
	Argv0        string   `cbor:"227,keyasint,omitempty" since:"4"` // as in App; not with an image
	// Isolated keeps the task, and what is fetched for it, from the cluster's machines and from the
	// files that other tasks leave on them.
	Isolated bool `cbor:"520,keyasint,omitempty" json:"Walled,omitempty" since:"4"`
	// Privileged and Devices, which are as ParseDevice takes them, need an image and Privileges.
	Privileged bool     `cbor:"706,keyasint,omitempty" json:",omitempty" since:"5"`
	Devices    []string `cbor:"707,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Session says that a task is started for a client that attaches to it.
type Session uint8

// The kinds of sessions.
const (
	// SessionOutput lets the task wait rather than lose output that the client has not read.
	SessionOutput Session = iota + 1
	// SessionInput also keeps standard input open until the client ends it.
	SessionInput
)

// Caps are the capabilities of a task. The kernel's number of a capability is
// its bit.
type Caps struct {
	// Bounding limits the capabilities of the task and of everything it starts.
	Bounding uint64 `cbor:"1,keyasint" since:"2"`
	// Effective is the set of the task's first process. Without Ambient, only
	// root gets it.
	Effective uint64 `cbor:"2,keyasint" since:"2"`
	Ambient   bool   `cbor:"3,keyasint,omitempty" since:"2"`
}

// Rlimit is a resource limit of a process, see setrlimit(2).
type Rlimit struct {
	Kind uint8  `cbor:"1,keyasint" since:"2"` // the kernel's number
	Soft uint64 `cbor:"2,keyasint" since:"2"`
	Hard uint64 `cbor:"3,keyasint" since:"2"`
}

// Unlimited is the value of an Rlimit that limits nothing.
const Unlimited uint64 = math.MaxUint64

// Parameter is an option of docker run for an app's container.
type Parameter struct {
	Key   string `cbor:"1,keyasint" since:"2"`
	Value string `cbor:"2,keyasint" since:"2"`
}

// LinuxInfo holds the kernel settings of an app's container, as in Mesos'
// linuxInfo.
type LinuxInfo struct {
	// Effective and Bounding are names of capabilities without the prefix CAP_.
	// Nil means the default, an empty list none.
	Effective *[]string `cbor:"1,keyasint,omitempty" since:"2"`
	Bounding  *[]string `cbor:"2,keyasint,omitempty" since:"2"`
	Rlimits   []Rlimit  `cbor:"3,keyasint,omitempty" since:"2"`
	ShmMiB    int64     `cbor:"4,keyasint,omitempty" since:"2"`
	// IPC and Seccomp are kept as given. They can only ask for the defaults:
	// the mode PRIVATE and the filter.
	IPC     string `cbor:"5,keyasint,omitempty" since:"2"`
	Seccomp bool   `cbor:"6,keyasint,omitempty" since:"2"`
}

// ResourceLimits let a task use more than it needs. 0 means not given, NoLimit
// unlimited.
type ResourceLimits struct {
	CPUs resource.Scalar `cbor:"1,keyasint,omitempty" since:"2"`
	Mem  resource.Scalar `cbor:"2,keyasint,omitempty" since:"2"`
}

// NoLimit is the value of a resource limit that limits nothing.
const NoLimit resource.Scalar = -1

// Check returns an error if the soft limit exceeds the hard limit.
func (r Rlimit) Check() error {
	if r.Soft > r.Hard {
		return fmt.Errorf("the soft limit %d is above the hard limit %d", r.Soft, r.Hard)
	}
	return nil
}
