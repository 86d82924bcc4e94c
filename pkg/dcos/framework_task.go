package dcos

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

// MesosState is the state of a framework's task. It has Mesos' numbers.
type MesosState uint8

// The states of a framework's task.
const (
	MesosStarting MesosState = iota
	MesosRunning
	MesosFinished
	MesosFailed
	MesosKilled
	MesosLost
	MesosStaging
	MesosError
	MesosKilling
	MesosDropped
	MesosUnreachable
	MesosGone
	MesosGoneByOperator
	MesosUnknown
)

var mesosStateNames = [...]string{
	"TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_LOST", "TASK_STAGING", "TASK_ERROR",
	"TASK_KILLING", "TASK_DROPPED", "TASK_UNREACHABLE", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_UNKNOWN",
}

// String returns Mesos' name of the state.
func (s MesosState) String() string { return mesosStateNames[min(s, MesosUnknown)] }

// Terminal reports whether the task has ended. An unreachable or unknown one has not.
func (s MesosState) Terminal() bool {
	return s >= MesosFinished && s <= MesosLost || s == MesosError || s == MesosDropped || s == MesosGone || s == MesosGoneByOperator
}

// For returns the state as a framework with these capabilities knows it: without
// CapPartitionAware, TASK_LOST stands for five others.
func (s MesosState) For(c Capabilities) MesosState {
	if s >= MesosDropped && !c.Has(CapPartitionAware) {
		return MesosLost
	}
	return s
}

// UpdateSource says who has made an update. It has Mesos' numbers.
type UpdateSource uint8

// The sources of updates.
const (
	SourceMaster UpdateSource = iota
	SourceAgent
	SourceExecutor
)

// The reasons that only the tasks of frameworks have.
const (
	ReasonAgentBack        Reason = "AGENT_REREGISTERED"
	ReasonAgentDraining    Reason = "AGENT_DRAINING"
	ReasonAgentGone        Reason = "AGENT_REMOVED_BY_OPERATOR"
	ReasonFrameworkRemoved Reason = "FRAMEWORK_REMOVED"
	ReasonExecutorSilent   Reason = "EXECUTOR_REGISTRATION_TIMEOUT"
	ReasonExecutorAway     Reason = "EXECUTOR_REREGISTRATION_TIMEOUT"
)

// UpdateID is the uuid of an update, which its acknowledgement repeats.
type UpdateID [16]byte

// NewUpdateID returns the id of the update with a serial number.
func NewUpdateID(f FrameworkID, serial uint64) (id UpdateID) {
	var buf [64]byte
	sum := sha256.Sum256(append(binary.BigEndian.AppendUint64(buf[:0], serial), f...))
	copy(id[:], sum[:])
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // Mesos' libraries know versions 1 to 5 only
	return id
}

// MaxUpdateStatus bounds TaskUpdate.Status, in bytes.
const MaxUpdateStatus = 256 << 10

// TaskUpdate is a status update of a framework's task.
type TaskUpdate struct {
	ID      UpdateID     `cbor:"1,keyasint"`
	State   MesosState   `cbor:"2,keyasint"`
	Source  UpdateSource `cbor:"3,keyasint,omitempty"`
	Reason  Reason       `cbor:"4,keyasint,omitempty"`
	Message string       `cbor:"5,keyasint,omitempty"`
	// At is in command time. For MesosUnreachable it is also the unreachable_time.
	At     Time        `cbor:"6,keyasint,omitempty"`
	Checks CheckResult `cbor:"7,keyasint,omitempty"`
	// Status is the TaskStatus of a custom executor in protobuf. The fields above win over it.
	Status []byte `cbor:"8,keyasint,omitempty"`
}

// CheckResult holds the results of the checks of one task of a framework. The zero value
// means that there are none.
type CheckResult uint16

// The flags of a CheckResult.
const (
	CheckHealthy CheckResult = 1 << iota
	CheckUnhealthy
	checkDone
	checkShift = iota
)

// Healthy returns the result of the task's health check, and whether there is one.
func (c CheckResult) Healthy() (healthy, known bool) {
	return c&CheckHealthy != 0, c&(CheckHealthy|CheckUnhealthy) != 0
}

// Info returns the result of the task's informational check as in HealthResults.Result, and
// whether there is one.
func (c CheckResult) Info() (result uint32, known bool) {
	return uint32(c >> checkShift), c&checkDone != 0
}

// WithInfo returns c with a result of the informational check.
func (c CheckResult) WithInfo(result uint32) CheckResult {
	return c&(CheckHealthy|CheckUnhealthy) | checkDone | CheckResult(result&1023)<<checkShift
}

// FrameworkTask is a task as its framework knows it. It runs in a container, which is a Task
// of one of the framework's apps.
type FrameworkTask struct {
	// ID is the framework's. It may be used again once the end of the task is acknowledged.
	ID        string    `cbor:"1,keyasint"`
	Name      string    `cbor:"2,keyasint,omitempty"`
	Resources []Portion `cbor:"3,keyasint,omitempty"`
	// Info is the TaskInfo in protobuf, without secrets and without data. Sealed and Data
	// hold those, until the task ends.
	Info   []byte `cbor:"4,keyasint,omitempty"`
	Sealed []byte `cbor:"5,keyasint,omitempty"`
	Data   []byte `cbor:"6,keyasint,omitempty"`
	// Discovery, if set, replaces Name in DNS.
	Discovery string `cbor:"7,keyasint,omitempty"`

	// Written by state only:
	Framework FrameworkID  `cbor:"10,keyasint,omitempty"`
	Role      RoleID       `cbor:"11,keyasint,omitempty"`
	Node      NodeID       `cbor:"12,keyasint,omitempty"`
	Kind      ExecutorKind `cbor:"13,keyasint,omitempty"`
	Executor  ExecutorID   `cbor:"14,keyasint,omitempty"`
	App       AppID        `cbor:"15,keyasint,omitempty"`
	// Container names its sandbox. Container.Row is the Task, which is removed soon after
	// it has ended.
	Container TaskID `cbor:"16,keyasint,omitempty"`
	// Epoch is the index of its launch.
	Epoch Epoch `cbor:"8,keyasint,omitempty"`
	// Serial grows with each launch in the cluster. Group is that of the first task of its
	// task group, or 0.
	Serial uint64 `cbor:"17,keyasint,omitempty"`
	Group  uint64 `cbor:"9,keyasint,omitempty"`
	// Accept is the id of the command that has launched it.
	Accept string `cbor:"18,keyasint,omitempty"`
	// IP is its own address, if it has one.
	IP string `cbor:"19,keyasint,omitempty"`
	// Latest is the newest update, without its Status; MesosStaging before the first.
	Latest TaskUpdate `cbor:"20,keyasint,omitempty"`
	// Updates are those that are not acknowledged yet, oldest first.
	Updates []TaskUpdate `cbor:"21,keyasint,omitempty"`
	// Reported holds the ids of the newest updates of a custom executor, until the task ends.
	Reported []UpdateID `cbor:"22,keyasint,omitempty"`
	// Kill is set once the task is to end.
	Kill *TaskKill `cbor:"23,keyasint,omitempty"`
	// Reachable is the state to which an unreachable task returns.
	Reachable MesosState `cbor:"24,keyasint,omitempty"`
	Exit      *Exit      `cbor:"25,keyasint,omitempty"`
	CreatedAt Time       `cbor:"26,keyasint,omitempty"`
	StartedAt Time       `cbor:"27,keyasint,omitempty"`
	// Completed orders the tasks in the history; 0 for all others.
	Completed uint64 `cbor:"28,keyasint,omitempty"`
}

// TaskKill is the request that a task of a framework ends.
type TaskKill struct {
	// At is the index of the newest request. A custom executor is told of each.
	At Index `cbor:"1,keyasint"`
	// GraceMillis, if set, replaces the grace period of the task.
	GraceMillis *int64 `cbor:"2,keyasint,omitempty"`
	// Reason and Message are those of the last update, if dcos has asked.
	Reason  Reason `cbor:"3,keyasint,omitempty"`
	Message string `cbor:"4,keyasint,omitempty"`
}

// State returns the newest state of the task, which its framework may not know yet.
func (t *FrameworkTask) State() MesosState { return t.Latest.State }

// Ended reports whether the task has ended. It holds no resources then.
func (t *FrameworkTask) Ended() bool { return t.Latest.State.Terminal() }

// Told returns the update that reconciliation repeats: the one that waits for its
// acknowledgement, or else the newest. Updates thus never seem to go back.
func (t *FrameworkTask) Told() *TaskUpdate {
	if len(t.Updates) > 0 {
		return &t.Updates[0]
	}
	return &t.Latest
}

// AsTask returns the container of an ended task, as far as the task remembers it.
func (t *FrameworkTask) AsTask() *Task {
	k := &Task{
		ID: t.Container.Row(), App: t.App, Version: t.CreatedAt, Attempt: 1, Goal: GoalRun, State: TaskLost, Final: true,
		Node: t.Node, Epoch: t.Epoch, Need: SumPortions(t.Resources), Reason: t.Latest.Reason, Message: t.Latest.Message, Exit: t.Exit,
		CreatedAt: t.CreatedAt, PlacedAt: t.CreatedAt, StartedAt: t.StartedAt, EndedAt: t.Latest.At,
	}
	if state, ok := map[MesosState]TaskState{MesosFinished: TaskFinished, MesosFailed: TaskFailed, MesosKilled: TaskKilled, MesosError: TaskError}[t.State()]; ok {
		k.State = state
	}
	return k
}

// EndedContainer is AsTask for the last to end of the tasks of one container, which are not none.
func EndedContainer(tasks []*FrameworkTask) *Task {
	return slices.MaxFunc(tasks, func(a, b *FrameworkTask) int { return cmp.Compare(a.Latest.At, b.Latest.At) }).AsTask()
}

// Check returns ErrInvalid if the state cannot hold a new task.
func (t *FrameworkTask) Check() error {
	if err := CheckMesosID("task", t.ID); err != nil {
		return err
	}
	switch size := len(t.Info) + len(t.Sealed) + len(t.Data); {
	case max(len(t.Name), len(t.Discovery)) > MaxMessage:
		return fmt.Errorf("%w: task %s: a name of over %d bytes", ErrInvalid, t.ID, MaxMessage)
	case size > MaxTaskInfo:
		return fmt.Errorf("%w: task %s: a TaskInfo of %d bytes, expected at most %d", ErrInvalid, t.ID, size, MaxTaskInfo)
	}
	if err := CheckPortions(t.Resources); err != nil {
		return fmt.Errorf("task %s: %w", t.ID, err)
	}
	return nil
}

// OperationKind is what an operation does to a node's resources. It has Mesos' numbers.
type OperationKind uint8

// The kinds of operation, other than launches.
const (
	OperationReserve   OperationKind = 2
	OperationUnreserve OperationKind = 3
	OperationCreate    OperationKind = 4
	OperationDestroy   OperationKind = 5
	OperationGrow      OperationKind = 11
	OperationShrink    OperationKind = 12
)

// Operation is an operation that has finished, and whose framework has asked for feedback
// and has not acknowledged it yet.
type Operation struct {
	Framework FrameworkID   `cbor:"1,keyasint"`
	ID        string        `cbor:"2,keyasint"` // the framework's
	Update    UpdateID      `cbor:"3,keyasint"`
	Node      NodeID        `cbor:"4,keyasint"`
	Role      RoleID        `cbor:"5,keyasint,omitempty"`
	Kind      OperationKind `cbor:"6,keyasint"`
	// Converted is what the operation has made.
	Converted []Portion `cbor:"7,keyasint,omitempty"`
	At        Time      `cbor:"8,keyasint"`
}
