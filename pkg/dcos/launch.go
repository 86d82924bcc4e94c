package dcos

import "github.com/dcos-go/dcos/pkg/resource"

// Launch describes a task to the agent that runs it.
type Launch struct {
	Task      TaskID            `cbor:"1,keyasint"`
	App       AppID             `cbor:"2,keyasint"`
	Epoch     Epoch             `cbor:"3,keyasint"`
	Instance  string            `cbor:"4,keyasint"`           // the same for all attempts; a node never runs two of them at once
	Image     string            `cbor:"5,keyasint,omitempty"` // "" runs on the host's file system
	ForcePull bool              `cbor:"6,keyasint,omitempty"`
	Cmd       string            `cbor:"7,keyasint,omitempty"`
	Args      []string          `cbor:"8,keyasint,omitempty"`
	User      string            `cbor:"9,keyasint,omitempty"`
	Env       map[string]string `cbor:"10,keyasint,omitempty"` // complete except for what only the agent knows
	Need      resource.Set      `cbor:"11,keyasint"`
	Ports     []uint16          `cbor:"12,keyasint,omitempty"`
	// KillGraceMillis is the time between SIGTERM and SIGKILL.
	KillGraceMillis int64 `cbor:"13,keyasint"`
	// Fenced tasks may run only while the node holds a lease (see FenceLease).
	Fenced bool `cbor:"14,keyasint,omitempty"`
	// Fetch lists the files to put into the sandbox before the task starts, in
	// order.
	Fetch []Artifact `cbor:"50,keyasint,omitempty"`
	// Checks starts with the health checks.
	Checks []Check `cbor:"40,keyasint,omitempty"`
	Mounts []Mount `cbor:"70,keyasint,omitempty"`

	// Process and Limits are nil if the app leaves everything at its default.
	Process *Process        `cbor:"60,keyasint,omitempty"`
	Limits  *ResourceLimits `cbor:"61,keyasint,omitempty"`
	// Bridge asks for a network of the task's own; nil means the node's.
	Bridge *Bridge `cbor:"100,keyasint,omitempty"`
	// Containers holds a pod's containers in the order of its definition. The
	// other fields then describe what they share.
	Containers []ContainerLaunch `cbor:"62,keyasint,omitempty"`
	// Version is the definition that Need and Limits come from. If an agent
	// gets the launch of a running task with another version, it resizes the
	// task.
	Version Version `cbor:"110,keyasint,omitempty"`
	// Files are written before the task starts.
	Files []LaunchFile `cbor:"120,keyasint,omitempty"`
	// Explains is set for the commands of services: if a container fails, the last line
	// of its standard error belongs in the task's message.
	Explains bool `cbor:"125,keyasint,omitempty"`
	// SecretEnv holds the variables whose values are secrets; they win over Env. Logins is
	// Docker's config.json for the image's registry. An agent keeps both in memory only.
	SecretEnv map[string]string `cbor:"185,keyasint,omitempty"`
	Logins    []byte            `cbor:"186,keyasint,omitempty"`
	// Executor is set if the task is a framework's custom executor.
	Executor *ExecutorLaunch `cbor:"231,keyasint,omitempty"`
	// MaxRunMillis is as in App.
	MaxRunMillis int64 `cbor:"226,keyasint,omitempty"`
	// BestEffort tasks run in what others leave idle. Need is what any task has asked for,
	// whatever is allocated for it.
	BestEffort bool `cbor:"245,keyasint,omitempty"`
	// Guess is the bytes that are reserved for a run's task, if that is less memory than Need.
	Guess int64 `cbor:"821,keyasint,omitempty" json:",omitempty" since:"5"`
	// Pause is as in PodContainer.
	Pause *BackupHooks `cbor:"720,keyasint,omitempty" json:",omitempty" since:"5"`
}

// LaunchFile is a File with its text for one machine.
type LaunchFile struct {
	Path string `cbor:"1,keyasint"` // absolute, or relative to the sandbox
	Mode uint32 `cbor:"2,keyasint"` // permission bits
	Text []byte `cbor:"3,keyasint,omitempty"`
	// Plain means that the text holds no secret. Any other is kept in memory only.
	Plain bool `cbor:"185,keyasint,omitempty"`
	// InPlace means that a later launch of the running task replaces the text.
	InPlace bool `cbor:"186,keyasint,omitempty"`
	// Binary is as in File.
	Binary bool `cbor:"360,keyasint,omitempty"`
	// Secrets are the secrets within the text, each followed by a zero byte. Without them,
	// all of a text that is not plain counts as secret.
	Secrets []byte `cbor:"361,keyasint,omitempty"`
}

// Logins are an app's own credentials for registries, as docker login writes them.
type Logins struct {
	App AppID
	// Config is the text of a config.json. Without it, Dir is a home directory with
	// .docker/config.json or .dockercfg.
	Config []byte
	Dir    string
}

// ContainerLaunch is one container of a pod. Its Task is the container's own
// id.
type ContainerLaunch struct {
	Kind   ContainerKind `cbor:"1,keyasint,omitempty"`
	Launch Launch        `cbor:"2,keyasint"`
}
