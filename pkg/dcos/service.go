package dcos

import "math"

// Service is an installed service: software in several pods that the service
// engine (package service) deploys, repairs and changes. Each instance is a pod
// of its own below the service's id, such as /cassandra/node-1, with a Member.
//
// The engine and the API write the row as a whole, see state.PutService.
type Service struct {
	ID AppID `cbor:"1,keyasint" since:"3"`
	// Revision counts the changes of the row; set by state.
	Revision uint64 `cbor:"2,keyasint" since:"3"`
	// Target is the number of the wanted configuration.
	Target uint64 `cbor:"3,keyasint" since:"3"`
	// Deployed is the number of the configuration that the last complete
	// deployment has reached; 0 until the first one is complete.
	Deployed uint64 `cbor:"4,keyasint,omitempty" since:"3"`
	// Ports are the numbers of its ports, the same on all machines, by pod and
	// port: "node.cql".
	Ports map[string]uint16 `cbor:"5,keyasint,omitempty" since:"3"`
	// Values were made at random when the service was installed, such as the id of
	// a cluster. Only a rotation of the keys changes them: it reseals passwords, and
	// replaces the masters' CA.
	Values map[string]string `cbor:"6,keyasint,omitempty" since:"3"`
	// Plans are those under way, in the order of their start, and the last one that
	// has ended of each name.
	Plans []Plan `cbor:"7,keyasint,omitempty" since:"3"`
	// Runs is the number of the newest plan.
	Runs uint64 `cbor:"8,keyasint,omitempty" since:"3"`
	// Scheduled is when a plan with a schedule was last due, by its name.
	Scheduled map[string]Time `cbor:"9,keyasint,omitempty" since:"3"`
	CreatedAt Time            `cbor:"10,keyasint" since:"3"`
	// KeepVolumes keeps the volumes when the service is uninstalled.
	KeepVolumes bool `cbor:"11,keyasint,omitempty" since:"3"`
	// Addresses are those at which its instances last worked, by their names.
	Addresses map[string]string `cbor:"12,keyasint,omitempty" since:"3"`
	// Racks are the zones of its instances, by their names. If the package asks for it,
	// an instance keeps its first one wherever it is replaced.
	Racks map[string]string `cbor:"13,keyasint,omitempty" since:"4"`
	// Certificates is nil unless its tasks have certificates.
	Certificates *ServiceCertificates `cbor:"460,keyasint,omitempty" since:"4"`
	// Role and Isolated are those of its instances. They are set if it was installed in a team.
	Role     RoleID `cbor:"520,keyasint,omitempty" json:",omitempty" since:"4"`
	Isolated bool   `cbor:"521,keyasint,omitempty" json:"Walled,omitempty" since:"4"`
}

// ServiceConfig is one configuration of a service. It never changes. It is kept
// while an instance runs it.
type ServiceConfig struct {
	Service AppID  `cbor:"1,keyasint" since:"3"`
	Number  uint64 `cbor:"2,keyasint" since:"3"`
	Package string `cbor:"3,keyasint" since:"3"`
	Version string `cbor:"4,keyasint" since:"3"` // of the package
	// Spec is the package's service.yaml.
	Spec string `cbor:"5,keyasint" since:"3"`
	// Scripts are the files in the package's folder scripts, by name.
	Scripts map[string]string `cbor:"360,keyasint,omitempty" json:",omitempty" since:"4"`
	// Options are the user's options merged into the package's defaults, as JSON,
	// without secrets.
	Options []byte `cbor:"6,keyasint,omitempty" since:"3"`
	// Secrets are the sealed values of secret options, by their path:
	// "cassandra.password". See also Secret.AsOption.
	Secrets   map[string][]byte `cbor:"7,keyasint,omitempty" since:"3"`
	CreatedAt Time              `cbor:"8,keyasint" since:"3"`
	// Backup is the folder of its backups, or nil. Restore is set until a service that begins with
	// a backup has been deployed.
	Backup  *BackupPlace  `cbor:"400,keyasint,omitempty" json:",omitempty" since:"4"`
	Restore *BackupSource `cbor:"401,keyasint,omitempty" json:",omitempty" since:"4"`
	// Grows names the types of pod that the options allow to grow by themselves.
	Grows []string `cbor:"281,keyasint,omitempty" since:"4"`
	// Grown holds the counts to which types of pod have grown by themselves, by their names.
	// They take the place of the counts that the options give.
	Grown map[string]Growth `cbor:"280,keyasint,omitempty" since:"4"`
}

// Growth is the last time that a type of pod got another instance by itself.
type Growth struct {
	Count uint32 `cbor:"1,keyasint" since:"4"`
	At    Time   `cbor:"2,keyasint" since:"4"`
	Why   string `cbor:"3,keyasint" since:"4"`
}

// Plan is a procedure that changes a service step by step.
type Plan struct {
	Name string `cbor:"1,keyasint" since:"3"`
	// Run is the number of this run. No other plan of the service has it.
	Run    uint64            `cbor:"2,keyasint" since:"3"`
	Params map[string]string `cbor:"3,keyasint,omitempty" since:"3"`
	// Config is the configuration that the plan brings to the instances.
	Config uint64  `cbor:"4,keyasint,omitempty" since:"3"`
	Phases []Phase `cbor:"5,keyasint" since:"3"`
	// Paused plans start no step; a step under way goes on.
	Paused    bool   `cbor:"6,keyasint,omitempty" since:"3"`
	StartedAt Time   `cbor:"7,keyasint" since:"3"`
	EndedAt   Time   `cbor:"8,keyasint,omitempty" since:"3"` // 0 while it is under way
	Stopped   bool   `cbor:"9,keyasint,omitempty" since:"3"` // ended by an operator before it was complete
	Why       string `cbor:"10,keyasint,omitempty" since:"3"`
	// Forced plans stop instances without asking the service whether it can bear that.
	Forced bool `cbor:"11,keyasint,omitempty" since:"4"`
}

// Phase is a part of a plan. Phases are carried out one after the other.
type Phase struct {
	Name string `cbor:"1,keyasint" since:"3"`
	// Parallel phases carry out their steps side by side.
	Parallel bool   `cbor:"2,keyasint,omitempty" since:"3"`
	Paused   bool   `cbor:"3,keyasint,omitempty" since:"3"`
	Steps    []Step `cbor:"4,keyasint" since:"3"`
	// Canary is the number of changed instances after which the phase pauses itself
	// once.
	Canary uint32 `cbor:"5,keyasint,omitempty" since:"3"`
}

// StepKind is what a step does to an instance.
type StepKind uint8

// The kinds of step.
const (
	// StepRun brings the instance to the plan's configuration and waits until it
	// is ready.
	StepRun StepKind = iota + 1
	// StepCommand runs a command of the package beside the instance and waits until
	// it has ended with 0.
	StepCommand
	// StepRestart ends the instance's process and waits until a new one is ready.
	StepRestart
	// StepReplace gives up the instance's machine and its volumes there, and waits
	// until the instance is ready on another machine, with empty volumes.
	StepReplace
	// StepRemove ends the instance for good and frees its volumes.
	StepRemove
)

// Step is the work on one instance.
type Step struct {
	Kind    StepKind `cbor:"1,keyasint" since:"3"`
	Pod     string   `cbor:"2,keyasint" since:"3"` // "node"
	Index   uint32   `cbor:"3,keyasint" since:"3"` // 1 in "node-1"
	Command string   `cbor:"4,keyasint,omitempty" since:"3"`

	State StepState `cbor:"5,keyasint,omitempty" since:"3"`
	Since Time      `cbor:"6,keyasint,omitempty" since:"3"` // when it got the state
	// Attempt counts the attempts, from 1 when the first one begins.
	Attempt uint32 `cbor:"7,keyasint,omitempty" since:"3"`
	// Message is the reason of a failure.
	Message string `cbor:"8,keyasint,omitempty" since:"3"`
	// Before is the task that a StepRestart ends, or the one that a StepReplace gives
	// up.
	Before TaskID `cbor:"9,keyasint,omitempty" since:"3"`
}

// StepState is the state of a step.
type StepState uint8

// The states of a step.
const (
	StepPending  StepState = iota
	StepStarted            // under way
	StepComplete           // done
	StepFailed             // waits until an operator has it retried or skipped
	StepSkipped            // an operator said that it need not be done
)

// Over reports whether the plan may go on past the step.
func (s StepState) Over() bool { return s == StepComplete || s == StepSkipped }

// Member marks a pod as an instance of a service, or as a command that runs beside
// one. Only the service engine changes such pods.
type Member struct {
	Service AppID  `cbor:"1,keyasint" since:"3"`
	Pod     string `cbor:"2,keyasint" since:"3"`
	Index   uint32 `cbor:"3,keyasint" since:"3"`
	// Config is the configuration from which the pod was rendered. A new number
	// alone does not restart the pod.
	Config uint64 `cbor:"4,keyasint" since:"3"`
	// Fresh is the log index up to which the volumes of the instance were given up:
	// a task gets no volume with an earlier owner.
	Fresh Epoch `cbor:"5,keyasint,omitempty" since:"3"`
	// PreviousIP is the address at which the instance last worked before it was
	// replaced.
	PreviousIP string `cbor:"6,keyasint,omitempty" since:"3"`
	// Run is the number of the plan that runs the command, 0 for an instance.
	Run uint64 `cbor:"7,keyasint,omitempty" since:"3"`
	// Zone is the zone in which a replacement has to run; "" means any.
	Zone string `cbor:"8,keyasint,omitempty" since:"4"`
	// KeepFormer keeps the volumes that the instance had before it was replaced, because
	// its peers may have lacked some of the data.
	KeepFormer bool `cbor:"9,keyasint,omitempty" since:"4"`
}

// ServiceNow stands for the time of the entry that contains it, in the plans and steps
// of a service.
const ServiceNow Time = -1

// FreshNow stands for the log index of the command that contains it, see Member.Fresh.
const FreshNow Epoch = math.MaxUint64

// File is a file that the agent writes before a container starts. Its text consists of
// the parts in their order.
type File struct {
	// Path is absolute in the container, or relative to its sandbox. Without an
	// image it must be relative: the container sees the machine's own files.
	Path string `cbor:"1,keyasint" since:"3"`
	// Mode holds the permission bits; 0 means DefaultFileMode. The file belongs to
	// the container's user, who cannot change it.
	Mode  uint32     `cbor:"2,keyasint,omitempty" since:"3"`
	Parts []FilePart `cbor:"3,keyasint,omitempty" since:"3"`
	// Binary means that the file is the agent's own program, which anybody may run. It has
	// neither Mode nor Parts.
	Binary bool `cbor:"360,keyasint,omitempty" json:",omitempty" since:"4"`
}

// Where the containers of services find the agent's program and their package's scripts.
const (
	BinaryPath = "/opt/dcos/bin/dcos"
	ScriptsDir = "/opt/dcos/scripts"
)

// FilePart is a part of a file's text. One of Text, Fact and Secret is set.
type FilePart struct {
	Text string `cbor:"1,keyasint,omitempty" since:"3"`
	// Fact names a property of the machine, whose value takes its place.
	Fact string `cbor:"2,keyasint,omitempty" since:"3"`
	// Secret is a text that masters have sealed. It is opened for the machine that
	// runs the container.
	Secret []byte `cbor:"3,keyasint,omitempty" since:"3"`
	// Escapes name the formats for which the fact or secret is escaped, in this order.
	Escapes []string `cbor:"4,keyasint,omitempty" since:"4"`
}

// The facts that files can contain.
const (
	FactIP       = "ip" // of the machine, for other machines
	FactHostname = "hostname"
	FactNode     = "node" // id of the node
	FactZone     = "zone" // "default" if the node has none
	FactRegion   = "region"
	FactRack     = "rack"  // of the instance, see Service.Racks
	FactRacks    = "racks" // how many different ones the instances of its type have
)

// MaxFiles bounds the text of all files of a pod together, in bytes.
const MaxFiles = 256 << 10

// DefaultFileMode is the mode of files that do not set one.
const DefaultFileMode = 0o444
