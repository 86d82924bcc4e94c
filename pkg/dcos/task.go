package dcos

import "github.com/dcos-go/dcos/pkg/resource"

// TaskState is the state of a task. States are ordered, and a task only moves
// forward.
type TaskState uint8

// The states of a task. The scheduler sets the first two; the others come from
// the agent, or from a master that gives the task up. Those from TaskFinished on
// are terminal.
const (
	TaskWaiting  TaskState = iota + 1 // has no node yet
	TaskPlaced                        // has a node, which has not answered yet
	TaskStaging                       // the agent fetches files and pulls the image
	TaskStarting                      // the container is being created
	TaskRunning                       // the process is running
	TaskFinished                      // exited with code 0
	TaskFailed                        // exited otherwise, or could not be started
	TaskKilled                        // stopped on request
	TaskError                         // can never run as defined
	TaskLost                          // its node is gone, or its end is unknown
)

var taskStateNames = [...]string{
	"", "TASK_STAGING", "TASK_STAGING", "TASK_STAGING", "TASK_STARTING", "TASK_RUNNING",
	"TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_ERROR", "TASK_LOST",
}

// String returns Mesos' name of the state. The first three states share
// TASK_STAGING.
func (s TaskState) String() string {
	if int(s) < len(taskStateNames) {
		return taskStateNames[s]
	}
	return "TASK_UNKNOWN"
}

// Terminal reports whether the task has ended.
func (s TaskState) Terminal() bool { return s >= TaskFinished }

// CanBecome reports whether a task may change to the next state: only forward,
// and never from a terminal state.
func (s TaskState) CanBecome(next TaskState) bool {
	return !s.Terminal() && next > s && next <= TaskLost
}

// Goal is what the scheduler wants a task to do. Only commands of the scheduler
// set it, and it changes only once, from GoalRun to GoalStop.
type Goal uint8

// The goals of a task.
const (
	GoalRun  Goal = iota + 1
	GoalStop      // a new attempt follows unless the task is Final
)

// Reason is Mesos' reason for the state of a task, without the prefix REASON_.
type Reason string

// The reasons that dcos uses.
const (
	ReasonCommand        Reason = "COMMAND_EXECUTOR_FAILED" // the process ended by itself
	ReasonLaunch         Reason = "CONTAINER_LAUNCH_FAILED"
	ReasonFetch          Reason = "CONTAINER_LAUNCH_FAILED" // Mesos has no reason of its own for this
	ReasonImage          Reason = "CONTAINER_PREPARATION_FAILED"
	ReasonMemory         Reason = "CONTAINER_LIMITATION_MEMORY"
	ReasonNodeMemory     Reason = "CONTAINER_LIMITATION" // the memory of its node ran out, not its own
	ReasonDisk           Reason = "CONTAINER_LIMITATION_DISK"
	ReasonGPU            Reason = "GPU_FAILED" // Mesos has no such reason
	ReasonKilled         Reason = "TASK_KILLED_DURING_LAUNCH"
	ReasonAgentRemoved   Reason = "AGENT_REMOVED"
	ReasonAgentLost      Reason = "AGENT_DISCONNECTED"
	ReasonReboot         Reason = "AGENT_RESTARTED"
	ReasonExitUnknown    Reason = "EXECUTOR_TERMINATED"
	ReasonReconciliation Reason = "RECONCILIATION"
	ReasonInvalid        Reason = "TASK_INVALID"
	ReasonHealth         Reason = "TASK_HEALTH_CHECK_STATUS_UPDATED" // the result of a health check changed, or killed the task
	ReasonCheck          Reason = "TASK_CHECK_STATUS_UPDATED"        // the result of an informational check changed
	ReasonMaxTime        Reason = "MAX_COMPLETION_TIME_REACHED"      // see App.MaxRunMillis
	ReasonEvicted        Reason = "CONTAINER_PREEMPTED"              // its agent took back what a best-effort task had borrowed
	ReasonDisplaced      Reason = "TASK_DISPLACED"                   // it gave way to a higher priority; Mesos has no such reason
	ReasonReclaimed      Reason = "MACHINE_RECLAIMED"                // a run's task had to leave a rented machine; not of Mesos either
	ReasonSuspended      Reason = "RUN_SUSPENDED"                    // a user has suspended its run; likewise
	ReasonOutgrown       Reason = "GUESS_OUTGROWN"                   // memory ran out while a run's task had only a guess reserved; nor this
)

// Interned returns r, but as one of the constants above if it equals one. Rows in
// the state then share its memory.
func (r Reason) Interned() Reason {
	switch r {
	case ReasonCommand:
		return ReasonCommand
	case ReasonLaunch:
		return ReasonLaunch
	case ReasonImage:
		return ReasonImage
	case ReasonMemory:
		return ReasonMemory
	case ReasonDisk:
		return ReasonDisk
	case ReasonKilled:
		return ReasonKilled
	case ReasonAgentRemoved:
		return ReasonAgentRemoved
	case ReasonAgentLost:
		return ReasonAgentLost
	case ReasonReboot:
		return ReasonReboot
	case ReasonExitUnknown:
		return ReasonExitUnknown
	case ReasonReconciliation:
		return ReasonReconciliation
	case ReasonInvalid:
		return ReasonInvalid
	case ReasonHealth:
		return ReasonHealth
	case ReasonCheck:
		return ReasonCheck
	case ReasonEvicted:
		return ReasonEvicted
	case ReasonDisplaced:
		return ReasonDisplaced
	}
	return r
}

// Task is one attempt at an instance of an app. Once it is placed, it never
// changes its node.
//
// There may be a million tasks. The fields are ordered so that a Task fits into 288
// bytes, a size class of the allocator; the next one costs 32 MB per million
// tasks. Fields that few tasks need belong in TaskHold or behind another pointer.
type Task struct {
	ID      TaskID    `cbor:"1,keyasint"`
	App     AppID     `cbor:"2,keyasint"`
	Version Version   `cbor:"3,keyasint"` // of the app definition that it runs
	Ordinal uint32    `cbor:"4,keyasint"` // number of the instance; not reused until the app is deleted
	Attempt uint32    `cbor:"5,keyasint"` // number of the attempt, from 1
	Goal    Goal      `cbor:"6,keyasint"`
	State   TaskState `cbor:"7,keyasint"`
	// Final means that this task will not be followed by another attempt: the
	// instance was stopped for good, or a later attempt exists already.
	Final bool `cbor:"20,keyasint,omitempty"`
	// Health comes from the last status.
	Health Health `cbor:"23,keyasint,omitempty" since:"2"`

	Node  NodeID       `cbor:"8,keyasint,omitempty"`
	Epoch Epoch        `cbor:"9,keyasint,omitempty"`
	Need  resource.Set `cbor:"10,keyasint"` // what is allocated, with its host ports once it is placed; see Asked
	// Ports are the host ports in the order of the app's port definitions.
	Ports []uint16 `cbor:"11,keyasint,omitempty"`

	Reason  Reason `cbor:"12,keyasint,omitempty"`
	Message string `cbor:"13,keyasint,omitempty"`
	Exit    *Exit  `cbor:"14,keyasint,omitempty"` // set once the process has ended
	// StatusSeq is the Seq of the last status that was applied.
	StatusSeq uint64 `cbor:"15,keyasint,omitempty"`

	CreatedAt Time `cbor:"16,keyasint"`
	PlacedAt  Time `cbor:"17,keyasint,omitempty"`
	StartedAt Time `cbor:"18,keyasint,omitempty"` // when it began to run
	EndedAt   Time `cbor:"19,keyasint,omitempty"`

	// Unreachable is when the node of a live task was lost, 0 if it is not. The
	// app's unreachable strategy or fence decides when the task is given up.
	Unreachable Time      `cbor:"21,keyasint,omitempty" since:"2"`
	Hold        *TaskHold `cbor:"22,keyasint,omitempty"`
}

// Live reports whether the task uses resources of a node: it is placed and has
// not ended.
func (t *Task) Live() bool { return t.State >= TaskPlaced && !t.State.Terminal() }

// EndedItself reports whether the task's process ran and ended on its own, with
// whatever exit code, or exceeded its memory. It returns false if the task was
// stopped, lost or never started, or if nobody knows how it ended.
func (t *Task) EndedItself() bool {
	return t.State == TaskFinished || t.State == TaskFailed && (t.Reason == ReasonCommand || t.Reason == ReasonMemory)
}

// Status is an agent's report about a task.
type Status struct {
	Task    TaskID    `cbor:"1,keyasint"`
	Epoch   Epoch     `cbor:"2,keyasint"`
	Seq     uint64    `cbor:"3,keyasint"` // grows with each status, as long as the agent keeps its checkpoint
	State   TaskState `cbor:"4,keyasint"`
	Reason  Reason    `cbor:"5,keyasint,omitempty"`
	Message string    `cbor:"6,keyasint,omitempty"`
	Exit    *Exit     `cbor:"7,keyasint,omitempty"`
	At      Time      `cbor:"8,keyasint"` // by the agent's clock, for display only
	// Health holds the results of the task's checks. The agent reports again
	// when it changes.
	Health Health `cbor:"9,keyasint,omitempty" since:"2"`
	// Digests are the digests of images that the Launch named by tag only: one
	// for an app, one for each container of a pod.
	Digests []string `cbor:"50,keyasint,omitempty" since:"2"`

	// IP is the task's own address on its node; "" means the node's.
	IP string `cbor:"100,keyasint,omitempty" since:"2"`
	// Containers are the states of all containers of a pod, in the order of its
	// definition.
	Containers []ContainerState `cbor:"61,keyasint,omitempty" since:"2"`
	// Update is set if the status is about a task that this task runs as a custom executor.
	// The leader records such statuses with a command of their own.
	Update *ExecutorUpdate `cbor:"231,keyasint,omitempty" since:"4"`
	// Remains may come with the end of a task, for the timeline.
	Remains *Remains `cbor:"240,keyasint,omitempty" json:",omitempty" since:"4"`
}

// MaxMessage bounds the message of a status, in bytes. The agent cuts longer
// ones, the state refuses them.
const MaxMessage = 1024
