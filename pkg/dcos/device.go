package dcos

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Device is a device node for a task.
type Device struct {
	Path  string `cbor:"1,keyasint"` // the task's path, in /dev
	Major uint32 `cbor:"2,keyasint"`
	Minor uint32 `cbor:"3,keyasint"`
}

// Driver is what an image needs of its node to use a device, as a CDI file names it.
type Driver struct {
	Env    []string      `cbor:"1,keyasint,omitempty" yaml:"env"`
	Mounts []DriverMount `cbor:"2,keyasint,omitempty" yaml:"mounts"`
	Hooks  []DriverHook  `cbor:"3,keyasint,omitempty" yaml:"hooks"`
}

// DriverMount is a mount of a Driver, usually of one library.
type DriverMount struct {
	Source  string   `cbor:"1,keyasint" yaml:"hostPath"`
	Target  string   `cbor:"2,keyasint" yaml:"containerPath"`
	Type    string   `cbor:"3,keyasint,omitempty" yaml:"type"`
	Options []string `cbor:"4,keyasint,omitempty" yaml:"options"`
}

// DriverHook is a program that runs while a container is created, as OCI defines it.
type DriverHook struct {
	When    string   `cbor:"1,keyasint" yaml:"hookName"`
	Path    string   `cbor:"2,keyasint" yaml:"path"`
	Args    []string `cbor:"3,keyasint,omitempty" yaml:"args"`
	Env     []string `cbor:"4,keyasint,omitempty" yaml:"env"`
	Seconds *int     `cbor:"5,keyasint,omitempty" yaml:"timeout"`
}

// Plus returns what both drivers need, that of d first.
func (d Driver) Plus(o Driver) Driver {
	return Driver{slices.Concat(d.Env, o.Env), slices.Concat(d.Mounts, o.Mounts), slices.Concat(d.Hooks, o.Hooks)}
}

// GPU is one GPU of a node.
type GPU struct {
	Index   int    // the number of its device node
	Name    string // by which NVIDIA's tools know it: its UUID or their number; "" if not known
	Devices []Device
	Driver  Driver
	Model   string // "" if not known
	MemMiB  int64  // 0 if not known
	// Busy is the part of the last moment in which it computed, if Measured.
	Busy     resource.Scalar
	Measured bool
	// Fault says why it is out of service, or is "".
	Fault string
}

// GPUs are the GPUs of a node. All tasks with a GPU get Shared and Driver.
type GPUs struct {
	All    []GPU // by index
	Shared []Device
	Driver Driver
	// Troubles are problems that take no GPU out of service.
	Troubles []string
}

// Faults returns sentences about the failed GPUs and the troubles.
func (all GPUs) Faults() (out []string) {
	for _, g := range all.All {
		if g.Fault != "" {
			out = append(out, g.Failure())
		}
	}
	return append(out, all.Troubles...)
}

// Failure returns Fault as a sentence.
func (g GPU) Failure() string { return fmt.Sprintf("GPU %d has failed: %s", g.Index, g.Fault) }

// The attributes that describe the GPUs of a node: their models, separated by ModelSeparator,
// and the MiB of memory of the smallest.
const (
	AttributeGPUModel = "gpuModel"
	AttributeGPUMem   = "gpuMem"
	ModelSeparator    = ","
)

// The operators of the constraints that stand for App.GPUModel and App.GPUMem. Users cannot write
// them, since their operators are read in upper case.
const (
	Matches Operator = "matches"
	AtLeast Operator = "at least"
)

// ForGPUs reports whether the constraint stands for App.GPUModel or App.GPUMem.
func (c Constraint) ForGPUs() bool { return c.Operator == Matches || c.Operator == AtLeast }

// MaxGPUFaults bounds Node.GPUFaults.
const MaxGPUFaults = 32

// checkNeed is CheckSet for what the app asks for, which alone may have a share of a GPU.
func (a *App) checkNeed() error {
	need := a.Need
	if len(need.Shares) > 0 {
		if h := need.Shares[0]; len(need.Shares) > 1 || h.GPU != 0 || h.Part <= 0 || h.Part >= resource.Whole(1) || need.GPUs != 0 {
			return fmt.Errorf("%w: expected whole GPUs, or a share of one", ErrInvalid)
		}
		if a.Pod != nil || a.Framework != nil || a.Resident() {
			return fmt.Errorf("%w: pods, frameworks and apps with persistent volumes get only whole GPUs", ErrInvalid)
		}
		need.Shares = nil
	}
	return CheckSet(need)
}
