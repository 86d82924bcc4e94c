package agent

import (
	"time"

	"github.com/dcos-go/dcos/pkg/agent/health"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Event is something that happened.
type Event interface{ isEvent() }

// Events.
type (
	// Dialing tells which master a Connect without an address tries.
	Dialing struct {
		Link uint64
		Addr string
	}
	// Connected reports that the connection requested by Connect is open.
	Connected struct{ Link uint64 }
	// Disconnected reports that a connection ended or could not be opened.
	Disconnected struct {
		Link uint64
		Why  string
	}
	// Received is a message from a master.
	Received struct {
		Link uint64
		Msg  wire.Msg
	}
	// Checkpointed reports that every WriteCheckpoint and Compact up to Seq is durable.
	Checkpointed struct{ Seq uint64 }
	// ImageReady answers PullImage.
	ImageReady struct {
		Task  dcos.TaskID
		Image dcos.Unpacked
		Err   error
	}
	// SandboxReady answers CreateSandbox.
	SandboxReady struct {
		Task   dcos.TaskID
		Dir    string
		Shared map[string]string // shared directories, by name
		Err    error
	}
	// Fetched answers FetchArtifacts.
	Fetched struct {
		Task dcos.TaskID
		Err  error
	}
	// VolumesAttached answers AttachVolumes.
	VolumesAttached struct {
		Task dcos.TaskID
		Dirs map[dcos.VolumeID]string
		Err  error
	}
	// VolumesMeasured answers MeasureVolumes, unless measuring failed. Over describes
	// what exceeds its size; "" means that nothing does.
	VolumesMeasured struct {
		Task dcos.TaskID
		Over string
	}
	// VolumeDestroyed answers DestroyVolume.
	VolumeDestroyed struct {
		ID  dcos.VolumeID
		Err error
	}
	// Started answers StartProcess.
	Started struct {
		Task dcos.TaskID
		Pid  int
		IP   string // in its own network; "" if it uses the machine's
		Err  error
	}
	// Adopted answers Adopt. If Err is nil, the process is alive, has an Exit, or
	// (neither) was never started.
	Adopted struct {
		Task    dcos.TaskID
		Alive   bool
		Exit    *dcos.Exit
		Detail  string // as in Exited
		Said    string // as in Exited
		IP      string // as in Started
		Err     error
		Crowded bool      // as in Exited
		Found   *Findings // as in Exited
	}
	// Exited reports that a started or adopted process has ended.
	Exited struct {
		Task   dcos.TaskID
		Exit   dcos.Exit
		Detail string // text that explains the exit further; may be empty
		Said   string // the last line of standard error if a pod's container has failed
		// Crowded means that the task has lost a process to the OOM
		// killer, although it was within its own limit.
		Crowded bool
		Found   *Findings // nil if the runtime cannot tell
	}
	// Fitted answers FitProcess.
	Fitted struct {
		Task    dcos.TaskID
		Version dcos.Version
		Err     error
	}
	// FilesNotUpdated answers an UpdateFiles that has failed.
	FilesNotUpdated struct {
		Task dcos.TaskID
		Err  error
	}
	// Checked answers RunCheck.
	Checked struct {
		Task    dcos.TaskID
		Index   int
		N       uint32
		Outcome health.Outcome
	}
	// Cleaned answers Cleanup.
	Cleaned struct {
		Task dcos.TaskID
		Err  error
	}
	// Listed answers List.
	Listed struct {
		Tasks     []dcos.TaskID
		Sandboxes []dcos.TaskID
		Err       error
	}
	// SandboxRemoved answers RemoveSandbox.
	SandboxRemoved struct {
		Task dcos.TaskID
		Err  error
	}
	// SandboxMeasured answers MeasureSandbox, unless measuring failed.
	SandboxMeasured struct {
		Task  dcos.TaskID
		Bytes int64
	}
	// Probed answers Probe, unless the probe failed for a reason of this node.
	Probed struct {
		Link  uint64
		ID    uint64
		Alive bool
	}
	// UsageRead answers ReadUsage. Tasks is nil unless it was asked for and is known.
	UsageRead struct {
		Usage wire.Usage
		Tasks map[dcos.TaskID]TaskUse
	}
	// LeaderHint reports which master is said to lead in a term. It is a hint: only a
	// session proves it.
	LeaderHint struct {
		Term dcos.Term
		Addr string
	}
	// CapacityChanged reports the machine's new total resources.
	CapacityChanged struct{ Total resource.Set }
	// GPUsSeen reports the present state of the node's GPUs.
	GPUsSeen struct{ GPUs dcos.GPUs }
	// FirewallChanged reports the new value of dcos.Node.Firewall.
	FirewallChanged struct{ Drops dcos.Firewall }
	// OverlayChanged reports the new values of dcos.Node.NoOverlay and NoOverlayIn.
	OverlayChanged struct{ Why, In string }
	// NamesAsked carries DNS names that tasks ask for, or no longer ask for.
	NamesAsked struct{ Watch wire.Watch }
	// TablesReported carries what the node says about its tables.
	TablesReported struct{ Report wire.TableReport }
	// Quit reports that this process is about to end. Tasks go on.
	Quit struct{}
	// TimerFired answers SetTimer.
	TimerFired struct {
		// Sooner shortens the time to the next beat, if one is sent now.
		Sooner time.Duration
	}
)

func (Dialing) isEvent()         {}
func (Connected) isEvent()       {}
func (Disconnected) isEvent()    {}
func (Received) isEvent()        {}
func (Checkpointed) isEvent()    {}
func (ImageReady) isEvent()      {}
func (SandboxReady) isEvent()    {}
func (Fetched) isEvent()         {}
func (Started) isEvent()         {}
func (Adopted) isEvent()         {}
func (Exited) isEvent()          {}
func (FilesNotUpdated) isEvent() {}
func (Fitted) isEvent()          {}
func (Checked) isEvent()         {}
func (Cleaned) isEvent()         {}
func (Listed) isEvent()          {}
func (SandboxRemoved) isEvent()  {}
func (Probed) isEvent()          {}
func (UsageRead) isEvent()       {}
func (LeaderHint) isEvent()      {}
func (NamesAsked) isEvent()      {}
func (TablesReported) isEvent()  {}
func (Quit) isEvent()            {}
func (TimerFired) isEvent()      {}
func (CapacityChanged) isEvent() {}
func (GPUsSeen) isEvent()        {}
func (FirewallChanged) isEvent() {}
func (OverlayChanged) isEvent()  {}
func (VolumesAttached) isEvent() {}
func (VolumesMeasured) isEvent() {}
func (VolumeDestroyed) isEvent() {}
func (SandboxMeasured) isEvent() {}
func (Weighed) isEvent()         {}
