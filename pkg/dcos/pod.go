package dcos

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Pod turns an app into a pod. Each instance consists of several containers on
// one node that share network, IPC and volumes and end together. Settings for
// all containers are in the fields of the App: User, Env, Network and the
// checks (see Check.Container). The App's Need and Ports are what the methods
// of Pod return.
type Pod struct {
	Containers []PodContainer `cbor:"1,keyasint"`
	// Volumes can be mounted by the containers. ContainerPath is the volume's
	// name. A volume without a source is an empty directory that lasts as long
	// as the instance.
	Volumes []VolumeMount `cbor:"2,keyasint,omitempty"`
	// Executor is needed by each instance in addition to its containers.
	Executor resource.Set `cbor:"3,keyasint"`
}

// Limits of pods.
const (
	MaxContainers    = 32
	MaxContainerName = 63
)

// ContainerKind decides when a container of a pod runs.
type ContainerKind uint8

// The kinds of container.
const (
	// ContainerMain containers decide the result: the instance has finished
	// when all of them have exited with 0.
	ContainerMain ContainerKind = iota
	// ContainerInit containers run one after the other before all others.
	ContainerInit
	// ContainerSidecar containers start before the main ones and are stopped
	// after them.
	ContainerSidecar
)

var containerKinds = [...]string{"main", "init", "sidecar"}

// String returns the kind's name in definitions.
func (k ContainerKind) String() string {
	if int(k) < len(containerKinds) {
		return containerKinds[k]
	}
	return fmt.Sprintf("ContainerKind(%d)", uint8(k))
}

// PodContainer is one container of a pod. Fields that App has too mean the
// same.
type PodContainer struct {
	Name string        `cbor:"1,keyasint"`
	Kind ContainerKind `cbor:"2,keyasint,omitempty"`
	Cmd  string        `cbor:"3,keyasint,omitempty"`
	Args []string      `cbor:"4,keyasint,omitempty"`
	// NoEntrypoint ignores the image's entry point: Args are the whole command.
	NoEntrypoint    bool              `cbor:"5,keyasint,omitempty"`
	User            string            `cbor:"6,keyasint,omitempty"` // "" means the pod's
	Env             map[string]string `cbor:"7,keyasint,omitempty"` // overrides the pod's
	Labels          map[string]string `cbor:"8,keyasint,omitempty"`
	Need            resource.Set      `cbor:"9,keyasint"` // without ports
	Limits          *ResourceLimits   `cbor:"10,keyasint,omitempty"`
	Image           string            `cbor:"11,keyasint,omitempty"` // "" means the host's file system
	ForcePull       bool              `cbor:"12,keyasint,omitempty"`
	Linux           *LinuxInfo        `cbor:"13,keyasint,omitempty"`
	TTY             bool              `cbor:"14,keyasint,omitempty"`
	Fetch           []Artifact        `cbor:"15,keyasint,omitempty"`
	Mounts          []PodMount        `cbor:"16,keyasint,omitempty"`
	Endpoints       []Endpoint        `cbor:"17,keyasint,omitempty"`
	KillGraceMillis *int64            `cbor:"18,keyasint,omitempty"`
	// Files are written before the container starts.
	Files []File `cbor:"120,keyasint,omitempty" since:"3"`

	SecretEnv  map[string]string `cbor:"170,keyasint,omitempty" since:"4"`
	PullSecret string            `cbor:"171,keyasint,omitempty" since:"4"`

	MaxRunMillis int64  `cbor:"226,keyasint,omitempty" since:"4"`
	Argv0        string `cbor:"227,keyasint,omitempty" since:"4"`
	// Pause lets the container pause the task whose volumes it borrows. Only masters set it.
	Pause *BackupHooks `cbor:"703,keyasint,omitempty" json:",omitempty" since:"5"`
}

// PodMount mounts a volume of the pod into a container.
type PodMount struct {
	Volume   string `cbor:"1,keyasint"` // the volume's name
	Path     string `cbor:"2,keyasint"` // absolute, or relative to the container's sandbox
	ReadOnly bool   `cbor:"3,keyasint,omitempty"`
}

// Endpoint is a port that a container listens on.
type Endpoint struct {
	Name     string            `cbor:"1,keyasint"`           // unique in the pod
	Protocol string            `cbor:"2,keyasint,omitempty"` // see PortDef
	Labels   map[string]string `cbor:"3,keyasint,omitempty"`
	// ContainerPort is the port in the pod's network. It is 0 with NetworkHost,
	// where containers listen on the host port.
	ContainerPort uint16 `cbor:"4,keyasint,omitempty"`
	// Mapped endpoints have a host port: HostPort, or any if that is 0.
	Mapped   bool   `cbor:"5,keyasint,omitempty"`
	HostPort uint16 `cbor:"6,keyasint,omitempty"`
	// Private is as in PortDef. Such an endpoint is not Mapped.
	Private bool `cbor:"160,keyasint,omitempty" since:"4"`
}

// ContainerState is the state of one container of a pod's task. A task has one
// for each container, in the order of the definition, or none at all.
type ContainerState struct {
	// State is TaskStaging until the container starts, then TaskRunning, then a
	// terminal state. 0 means TaskStaging.
	State TaskState `cbor:"1,keyasint,omitempty"`
	// These are as in Exit.
	OOM    bool  `cbor:"2,keyasint,omitempty"`
	Signal uint8 `cbor:"3,keyasint,omitempty"`
	Code   int32 `cbor:"4,keyasint,omitempty"`
	Since  Time  `cbor:"5,keyasint,omitempty"` // by the agent's clock
}

// Ended reports whether the container has run and ended. It returns false for a
// container that never started, even if its instance has ended.
func (s ContainerState) Ended() bool { return s.State.Terminal() && s.Since != 0 }

// Exit returns how the container ended.
func (s ContainerState) Exit() Exit {
	return Exit{Code: int(s.Code), Signal: int(s.Signal), OOM: s.OOM, Unknown: s.Code == -1 && s.Signal == 0 && !s.OOM, At: s.Since}
}

// Ports returns the ports that an instance asks for, one for each mapped or private
// endpoint, in the order of the containers.
func (p *Pod) Ports() []PortDef {
	var out []PortDef
	for i := range p.Containers {
		for _, e := range p.Containers[i].Endpoints {
			if e.Mapped || e.Private {
				out = append(out, PortDef{Protocol: e.Protocol, Name: e.Name, Labels: e.Labels, HostPort: e.HostPort, ContainerPort: e.ContainerPort, Private: e.Private})
			}
		}
	}
	return out
}

// Need returns the resources of an instance: the sum over the containers that
// run together, or the need of the largest init container if that is more,
// since those run alone; plus the executor's. Disk is the sum over all
// containers, because the files of init containers stay.
func (p *Pod) Need() resource.Set {
	sum, largestInit := p.Executor, resource.Set{}
	disk := sum.Disk
	for i := range p.Containers {
		n := p.Containers[i].Need
		disk += n.Disk
		if p.Containers[i].Kind == ContainerInit {
			largestInit = resource.Set{CPUs: max(largestInit.CPUs, n.CPUs), Mem: max(largestInit.Mem, n.Mem), GPUs: max(largestInit.GPUs, n.GPUs)}
		} else {
			sum = sum.Plus(n)
		}
	}
	return resource.Set{
		CPUs: max(sum.CPUs, p.Executor.CPUs+largestInit.CPUs), Mem: max(sum.Mem, p.Executor.Mem+largestInit.Mem),
		Disk: disk, GPUs: max(sum.GPUs, p.Executor.GPUs+largestInit.GPUs),
	}
}

// check returns an error if the state could not do its arithmetic with the pod,
// or if its containers could not have ids.
func (p *Pod) check(a *App) error {
	if n := len(p.Containers); n == 0 || n > MaxContainers {
		return fmt.Errorf("%w: pod %s: %d containers, expected 1 to %d", ErrInvalid, a.ID, n, MaxContainers)
	}
	names, main := map[string]bool{}, false
	for i := range p.Containers {
		c := &p.Containers[i]
		main = main || c.Kind == ContainerMain
		if c.Name == "" || len(c.Name) > MaxContainerName || strings.Contains(c.Name, ".") || c.Name == appContainer || names[c.Name] {
			return fmt.Errorf("%w: pod %s: container name %.64q: expected a unique name of 1 to %d bytes without dots, other than %s", ErrInvalid, a.ID, c.Name, MaxContainerName, appContainer)
		}
		names[c.Name] = true
		if c.Pause != nil && !a.Managed() {
			return fmt.Errorf("%w: pod %s: container %s: only backups pause other tasks", ErrInvalid, a.ID, c.Name)
		}
		if err := CheckSet(c.Need); err != nil {
			return fmt.Errorf("pod %s: container %s: %w", a.ID, c.Name, err)
		}
	}
	if err := p.checkFiles(); err != nil {
		return fmt.Errorf("pod %s: %w", a.ID, err)
	}
	for i := range p.Volumes {
		if v := &p.Volumes[i]; v.Borrow != "" && (!a.Managed() || v.Persistent != nil || v.HostPath != "" || v.SandboxPath != "") {
			return fmt.Errorf("%w: pod %s: volume %.64q: only commands of services borrow volumes, and a borrowed one has no other source", ErrInvalid, a.ID, v.ContainerPath)
		}
	}
	if !main {
		return fmt.Errorf("%w: pod %s: expected at least one container that is neither init nor sidecar", ErrInvalid, a.ID)
	}
	if err := CheckSet(p.Executor); err != nil {
		return fmt.Errorf("pod %s: executor: %w", a.ID, err)
	}
	if !a.Need.Equal(p.Need()) || len(a.Ports) != len(p.Ports()) {
		return fmt.Errorf("%w: pod %s: resources and ports are not the sums over its containers", ErrInvalid, a.ID)
	}
	return nil
}

// Container returns the state of container i of a pod's task. Until the agent
// reports one, it is the state of the task. So it is if the task has ended without a
// last report, as on a lost node: no container outlives its task.
func (t *Task) Container(i int) ContainerState {
	if t.Hold != nil && i < len(t.Hold.Containers) {
		if c := t.Hold.Containers[i]; c.State.Terminal() || c.State != 0 && !t.State.Terminal() {
			return c
		}
	}
	return ContainerState{State: t.State}
}
