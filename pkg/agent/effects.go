package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
)

// Effect is something that the shell must do.
type Effect interface{ isEffect() }

// Effects.
type (
	// WriteCheckpoint appends records to the checkpoint and makes them durable, in the
	// order of Seq.
	WriteCheckpoint struct {
		Seq     uint64
		Records [][]byte
	}
	// Compact atomically replaces the whole checkpoint with these records.
	Compact struct {
		Seq     uint64
		Records [][]byte
	}
	// PullImage makes an image available on this node.
	PullImage struct {
		Task  dcos.TaskID
		Ref   string
		Force bool // look for a newer one even if it is available
		// Logins are artifacts with registry credentials as docker login writes them.
		// They are fetched first, as User, and used for this image only.
		App    dcos.AppID
		User   string
		Logins []dcos.Artifact
		// Config is a config.json from a secret, which takes the place of Logins.
		Config   []byte
		Isolated bool // as in dcos.Process
	}
	// CreateSandbox creates the task's directory, unless it exists. Shared names
	// directories that all containers of a pod can write to.
	CreateSandbox struct {
		Task   dcos.TaskID
		User   string
		Shared []string
	}
	// FetchArtifacts downloads files into the task's directory. They replace existing
	// files of the same name.
	FetchArtifacts struct {
		Task     dcos.TaskID
		App      dcos.AppID
		Dir      string
		All      []dcos.Artifact
		Isolated bool // as in dcos.Process
	}
	// AttachVolumes gives persistent volumes to a task, and creates missing ones.
	// Borrowed volumes stay as they are and must exist.
	AttachVolumes struct {
		Task   dcos.TaskID
		Epoch  dcos.Epoch
		Mounts []dcos.Mount
		User   string
	}
	// MeasureVolumes compares a running task's volumes with their sizes.
	MeasureVolumes struct {
		Task   dcos.TaskID
		Mounts []dcos.Mount
	}
	// DestroyVolume deletes a volume and its contents. It is idempotent.
	DestroyVolume struct{ ID dcos.VolumeID }
	// StartProcess starts a task, or a container of a pod. An Executor gets an endpoint.
	StartProcess struct {
		Spec     dcos.Spec
		Executor *dcos.ExecutorLaunch
		Pausing  *dcos.Launch // for Pauses.Serve, or nil
	}
	// FitProcess changes the limits of a running task to those of another version of
	// its app.
	FitProcess struct {
		Task    dcos.TaskID
		Version dcos.Version
		Limits  dcos.Limits
	}
	// UpdateFiles replaces the text of those Files that change in place, if the process
	// was started. It is idempotent.
	UpdateFiles struct {
		Task  dcos.TaskID
		Files []dcos.LaunchFile
	}
	// Adopt finds the process of a task that an earlier run of the agent may have
	// started, and watches it if it is alive. An Executor gets its endpoint back.
	Adopt struct {
		Task     dcos.TaskID
		Executor *dcos.ExecutorLaunch
		Pausing  *dcos.Launch // as in StartProcess
	}
	// Signal asks a running task to end. A Kill follows if it does not.
	Signal struct {
		Task dcos.TaskID
		Sig  int // 0 means SIGTERM
	}
	// Kill ends a task by force.
	Kill struct{ Task dcos.TaskID }
	// ExtendLease extends the lease of fenced tasks. The runtime ends them when the
	// lease runs out.
	ExtendLease struct {
		Tasks []dcos.TaskID
		Until time.Time
	}
	// RunCheck runs a check of a running task, within the check's timeout.
	RunCheck struct {
		Task dcos.TaskID
		App  dcos.AppID
		Run  health.Run
	}
	// Cleanup ends whatever still runs of a task and removes everything that was
	// created for it, except the sandbox. It abandons work under way for the task. It
	// is idempotent, and allowed for tasks that were never started.
	Cleanup struct {
		Task dcos.TaskID
		// Owner is its launch if it has had volumes of its own, until EndedAt.
		Owner   *dcos.Launch
		EndedAt dcos.Time
		// Network are its network volumes. Those that are not shared are unmounted before the answer.
		Network []dcos.Mount
	}
	// List asks for all tasks that the runtime knows, and all that have a sandbox.
	List struct{}
	// RemoveSandbox removes a task's directory. It is idempotent.
	RemoveSandbox struct{ Task dcos.TaskID }
	// MeasureSandbox measures the directory of an ended task.
	MeasureSandbox struct{ Task dcos.TaskID }
	// Connect connects to the session port of the master at Addr, or of any master if
	// Addr is empty. Connected or Disconnected answers it. There may be two connections at a
	// time.
	Connect struct {
		Link uint64
		Addr string
	}
	// Disconnect closes the connection after everything that was sent before. It has no
	// answer.
	Disconnect struct {
		Link uint64
		Why  string
	}
	// Send sends a message to a master.
	Send struct {
		Link uint64
		Msg  wire.Msg
	}
	// ResendNames asks for NamesAsked with all names that tasks ask for: the master of a
	// new session knows none of them.
	ResendNames struct{}
	// AnswerNames passes on what a master says about names.
	AnswerNames struct{ Answers wire.Answers }
	// BeginTables asks for TablesReported with the node's tables, for a new session.
	BeginTables struct{}
	// UpdateTables passes on the master's changes of tables.
	UpdateTables struct{ Tables wire.Tables }
	// DropTables makes the node forget its tables, with the keys in them.
	DropTables struct{}
	// Probe tries to connect to another machine.
	Probe struct {
		Link   uint64
		ID     uint64
		Target string
	}
	// ReadUsage asks for the node's current usage, and with Tasks for that of its tasks.
	ReadUsage struct{ Tasks bool }
	// SetTimer asks for TimerFired at a time, in place of the previous one.
	SetTimer struct{ At time.Time }
	// Note writes a warning to the agent's log.
	Note struct {
		Text string
		Task dcos.TaskID // "" if it is about no task
		Why  string
	}
)

func (WriteCheckpoint) isEffect() {}
func (Compact) isEffect()         {}
func (PullImage) isEffect()       {}
func (CreateSandbox) isEffect()   {}
func (FetchArtifacts) isEffect()  {}
func (StartProcess) isEffect()    {}
func (AttachVolumes) isEffect()   {}
func (MeasureVolumes) isEffect()  {}
func (DestroyVolume) isEffect()   {}
func (FitProcess) isEffect()      {}
func (UpdateFiles) isEffect()     {}
func (Adopt) isEffect()           {}
func (Signal) isEffect()          {}
func (Kill) isEffect()            {}
func (ExtendLease) isEffect()     {}
func (RunCheck) isEffect()        {}
func (Cleanup) isEffect()         {}
func (List) isEffect()            {}
func (RemoveSandbox) isEffect()   {}
func (Connect) isEffect()         {}
func (Disconnect) isEffect()      {}
func (Send) isEffect()            {}
func (ResendNames) isEffect()     {}
func (AnswerNames) isEffect()     {}
func (BeginTables) isEffect()     {}
func (UpdateTables) isEffect()    {}
func (DropTables) isEffect()      {}
func (Probe) isEffect()           {}
func (ReadUsage) isEffect()       {}
func (SetTimer) isEffect()        {}
func (Note) isEffect()            {}
func (MeasureSandbox) isEffect()  {}
func (WeighTasks) isEffect()      {}
