package dcos

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Limits of frameworks.
const (
	// MaxMesosID bounds the ids that frameworks choose: their own, and those of tasks,
	// executors, operations and volumes. It is in bytes, like the next two.
	MaxMesosID = 255
	// MaxFrameworkInfo bounds Framework.Info.
	MaxFrameworkInfo = 64 << 10
	// MaxTaskInfo bounds the opaque fields of a task together, and those of an executor.
	MaxTaskInfo = 1 << 20
	// MaxFrameworkRoles is the number of roles that one framework may have.
	MaxFrameworkRoles = 1000
)

// FrameworkID identifies a framework: a scheduler outside of dcos that speaks Mesos' API.
type FrameworkID string

// ExecutorID is a framework's name for an executor. It is unique on a node.
type ExecutorID string

// CheckMesosID returns ErrInvalid unless Mesos accepts the id. What says whose id it is.
func CheckMesosID(what, id string) error {
	switch {
	case id == "" || len(id) > MaxMesosID:
		return fmt.Errorf("%w: %s id of %d bytes, expected 1 to %d", ErrInvalid, what, len(id), MaxMesosID)
	case id == "." || id == ".." || strings.ContainsFunc(id, func(r rune) bool { return r == '/' || r == '\\' || unicode.IsControl(r) }):
		return fmt.Errorf("%w: %s id %q: expected neither . nor .., and no slashes or control characters", ErrInvalid, what, id)
	}
	return nil
}

// Capabilities is a set of Mesos' capabilities of frameworks. Each has the bit of its number.
type Capabilities uint32

// The capabilities.
const (
	CapRevocableResources Capabilities = 2 << iota
	CapTaskKillingState
	CapGPUResources
	CapSharedResources
	CapPartitionAware
	CapMultiRole
	CapReservationRefinement
	CapRegionAware
)

// Has reports whether the set includes a capability.
func (c Capabilities) Has(one Capabilities) bool { return c&one != 0 }

// Framework is a framework that has subscribed. It owns one app for each container that it
// launches.
type Framework struct {
	ID   FrameworkID `cbor:"1,keyasint"`
	Name string      `cbor:"2,keyasint,omitempty"`
	// Owner is the dcos user as whom it acts. Principal is only what it calls itself.
	Owner     string `cbor:"3,keyasint,omitempty"`
	Principal string `cbor:"4,keyasint,omitempty"`
	// User runs the tasks that name none.
	User         string       `cbor:"5,keyasint,omitempty"`
	Roles        []RoleID     `cbor:"6,keyasint,omitempty"`
	Capabilities Capabilities `cbor:"7,keyasint,omitempty"`
	// FailoverMillis is how long it may stay disconnected before it is torn down.
	FailoverMillis int64  `cbor:"8,keyasint,omitempty"`
	Checkpoint     bool   `cbor:"9,keyasint,omitempty"`
	Hostname       string `cbor:"10,keyasint,omitempty"`
	WebUI          string `cbor:"11,keyasint,omitempty"`
	// Info is its FrameworkInfo in protobuf.
	Info []byte `cbor:"12,keyasint,omitempty"`
	// Path is the group below which its apps lie. It is within FrameworksPath, and never
	// changes. The default is FrameworkPath of its first name.
	Path AppID `cbor:"13,keyasint,omitempty"`
	// Session tells its subscriptions apart. The proposer chooses it; it is not 0.
	Session uint64 `cbor:"14,keyasint,omitempty"`

	// Written by state only:
	CreatedAt    Time `cbor:"20,keyasint,omitempty"`
	SubscribedAt Time `cbor:"21,keyasint,omitempty"` // the last time
	// DisconnectedAt is when its stream broke; 0 if no leader has recorded that.
	DisconnectedAt Time `cbor:"22,keyasint,omitempty"`
	// RemovedAt is when it was torn down, and RemovedWhy the reason, for users.
	RemovedAt  Time   `cbor:"23,keyasint,omitempty"`
	RemovedWhy string `cbor:"24,keyasint,omitempty"`
}

// Removed reports whether the framework was torn down. Its id cannot subscribe again.
func (f *Framework) Removed() bool { return f.RemovedAt != 0 }

// FrameworksPath is the group below which the apps of frameworks lie.
const FrameworksPath AppID = "/frameworks"

// FrameworkPath returns the group for the apps of a framework with this name.
func FrameworkPath(name string) AppID {
	label := MesosLabel(name)
	if label == "" {
		label = "unnamed"
	}
	return FrameworksPath + "/" + AppID(label)
}

// MesosLabel turns the name of a task or framework into a label of DNS, as Mesos-DNS did:
// lower case, dashes for dots and underscores, and nothing else but letters and digits.
// The result may be empty.
func MesosLabel(name string) string {
	const maxLabel = 63
	out := make([]byte, 0, min(len(name), maxLabel))
	for i := 0; i < len(name) && len(out) < maxLabel; i++ {
		switch c := name[i]; {
		case c >= 'a' && c <= 'z' || c >= '0' && c <= '9':
			out = append(out, c)
		case c >= 'A' && c <= 'Z':
			out = append(out, c-'A'+'a')
		case (c == '-' || c == '.' || c == '_') && len(out) > 0:
			out = append(out, '-')
		}
	}
	return strings.TrimRight(string(out), "-")
}

// Check returns ErrInvalid if the state cannot hold the framework.
func (f *Framework) Check() error {
	if err := CheckMesosID("framework", string(f.ID)); err != nil {
		return err
	}
	switch {
	case max(len(f.Name), len(f.Owner), len(f.Principal), len(f.User), len(f.Hostname), len(f.WebUI)) > MaxMessage:
		return fmt.Errorf("%w: framework %s: expected at most %d bytes in each of name, principal, user, hostname and webui_url", ErrInvalid, f.ID, MaxMessage)
	case len(f.Info) > MaxFrameworkInfo:
		return fmt.Errorf("%w: framework %s: a FrameworkInfo of %d bytes, expected at most %d", ErrInvalid, f.ID, len(f.Info), MaxFrameworkInfo)
	case len(f.Roles) > MaxFrameworkRoles:
		return fmt.Errorf("%w: framework %s: %d roles, expected at most %d", ErrInvalid, f.ID, len(f.Roles), MaxFrameworkRoles)
	case f.FailoverMillis < 0:
		return fmt.Errorf("%w: framework %s: a negative failover_timeout", ErrInvalid, f.ID)
	}
	for i, role := range f.Roles {
		if _, err := ParseRoleID(string(role)); err != nil {
			return fmt.Errorf("framework %s: %w", f.ID, err)
		}
		if slices.Contains(f.Roles[:i], role) {
			return fmt.Errorf("%w: framework %s names role %s twice", ErrInvalid, f.ID, role)
		}
	}
	if f.Path == "" {
		return nil
	}
	if app := f.Path + "/" + AppID(strings.Repeat("0", ContainerDigits)); app.Check() != nil || !app.OfFramework() {
		return fmt.Errorf("%w: framework %s: its apps cannot lie below %.80q", ErrInvalid, f.ID, f.Path)
	}
	return nil
}

// ContainerDigits is the length of the last part of the id of a framework's app: a number in
// base 36, which begins with a decimal digit.
const ContainerDigits = 11

// OfFramework reports whether the id has the form of those of frameworks' apps. It is for
// code that cannot look up the app.
func (id AppID) OfFramework() bool {
	last := len(id) - ContainerDigits
	return last > len(FrameworksPath)+1 && id[:len(FrameworksPath)+1] == FrameworksPath+"/" && id[last-1] == '/' &&
		id[last] >= '0' && id[last] <= '9' && !strings.ContainsAny(string(id[last:]), "/-.")
}

// ExecutorKind says what runs the tasks in a container of a framework.
type ExecutorKind uint8

// The kinds of executor.
const (
	// ExecutorCommand is an app that is itself the one task.
	ExecutorCommand ExecutorKind = iota + 1
	// ExecutorDefault is a pod that is one task group: its containers are the tasks, in
	// order. The groups with the same ExecutorID on a node are separate pods, of which one
	// holds the executor's resources.
	ExecutorDefault
	// ExecutorCustom is an app that is the framework's own executor. Its task's Need grows
	// and shrinks with the tasks that the executor runs, while the Version stays.
	ExecutorCustom
)

// FrameworkOf marks the app of a container that a framework has launched.
type FrameworkOf struct {
	Kind ExecutorKind `cbor:"1,keyasint"`
	// Executor is the task's id for ExecutorCommand.
	Executor ExecutorID `cbor:"2,keyasint,omitempty"`
	// Info is the ExecutorInfo in protobuf, without secrets.
	Info []byte `cbor:"3,keyasint,omitempty"`
	// Resources are the executor's own.
	Resources []Portion `cbor:"5,keyasint,omitempty"`

	// Written by state only:
	ID FrameworkID `cbor:"10,keyasint,omitempty"`
	// Tasks are the framework's ids of the tasks, unless the executor is a custom one.
	Tasks []string `cbor:"11,keyasint,omitempty"`
}
