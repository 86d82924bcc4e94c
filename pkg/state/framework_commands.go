package state

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// SubscribeFramework creates a framework, or gives it a new subscription and new settings.
// Its Owner, User, Checkpoint and Path stay as they were. It fails with ErrFrameworkRemoved
// for an id that was torn down, and with dcos.ErrInvalid if the principal has changed. The
// proposer checks that its user may take over the id.
type SubscribeFramework struct {
	Framework dcos.Framework `cbor:"1,keyasint"`
}

// UpdateFramework changes the settings of a framework whose Session is the given one. It
// fails with dcos.ErrInvalid if User, Checkpoint or Principal differ.
type UpdateFramework struct {
	Framework dcos.Framework `cbor:"1,keyasint"`
}

// DisconnectFramework records that the stream of a subscription has broken. It changes nothing
// if the framework has subscribed again, or is disconnected already.
type DisconnectFramework struct {
	ID      dcos.FrameworkID `cbor:"1,keyasint"`
	Session uint64           `cbor:"2,keyasint"`
}

// TeardownFramework removes a framework and stops its containers. Its tasks count as killed
// at once. Reservations and volumes stay. A repeat changes nothing.
type TeardownFramework struct {
	ID dcos.FrameworkID `cbor:"1,keyasint"`
	// Session, if set, must be that of its newest subscription: dcos.ErrConflict otherwise.
	Session uint64 `cbor:"2,keyasint,omitempty"`
	// Why is for users. The default names the user.
	Why string `cbor:"3,keyasint,omitempty"`
}

// Accept carries out the operations of an ACCEPT in order. Item.Errs has an outcome for each,
// and one that fails changes nothing. dcos.ErrInvalid means that the operation is wrong
// (TASK_ERROR, OPERATION_ERROR), any other error that the offer no longer holds (TASK_DROPPED,
// OPERATION_DROPPED). In a repeat, what is no launch is left out with dcos.ErrUnknown. Item.Err is the outcome of all of them. No update is stored for a
// failure: the proposer tells the framework.
type Accept struct {
	Framework dcos.FrameworkID `cbor:"1,keyasint"`
	// Session, if set, must be that of the framework's newest subscription.
	Session uint64 `cbor:"2,keyasint,omitempty"`
	// ID is unique, like the id of one of its offers. It makes a repeat harmless.
	ID         string      `cbor:"3,keyasint,omitempty"`
	Node       dcos.NodeID `cbor:"4,keyasint"`
	Role       dcos.RoleID `cbor:"5,keyasint"`
	Operations []Operation `cbor:"6,keyasint"`
}

// Operation is one step of an Accept: a launch, or a change of resources.
type Operation struct {
	Launch *Launch `cbor:"1,keyasint,omitempty"`

	Kind dcos.OperationKind `cbor:"2,keyasint,omitempty"`
	// Resources are as in Mesos: with their new reservation to reserve, and as they are to
	// unreserve; the volumes to create or destroy; the one volume to grow or shrink.
	Resources []dcos.Portion `cbor:"3,keyasint,omitempty"`
	// By is how much a volume grows or shrinks, in MiB. Its reservation gives or gets that.
	By resource.Scalar `cbor:"4,keyasint,omitempty"`
	// ID, if set, asks for feedback: success writes a dcos.Operation.
	ID string `cbor:"5,keyasint,omitempty"`
}

// Launch starts one task, or all tasks of a group or none.
type Launch struct {
	// App defines the container, and App.Framework the executor. Apply sets ID, Role,
	// Instances, Once, Unreachable and the versions, and Need unless it is a pod. A custom
	// executor that runs on the node already gets the tasks instead; its Info must be the same.
	//
	// Ports name their HostPort. There is one Persistent mount for each volume among the
	// resources, in their order: first the executor's, then those of the tasks.
	App   dcos.App             `cbor:"1,keyasint"`
	Tasks []dcos.FrameworkTask `cbor:"2,keyasint"`
	// Group means that the tasks are a task group. Those of a default executor always are.
	Group bool `cbor:"3,keyasint,omitempty"`
}

// ChangeResources is an operator's operation on the reservations or volumes of a node. It
// fails with dcos.ErrInvalid if it is wrong, and otherwise if the node lacks the resources.
type ChangeResources struct {
	Node      dcos.NodeID `cbor:"1,keyasint"`
	Operation Operation   `cbor:"2,keyasint"`
}

// KillFrameworkTasks asks tasks to end. Item.Errs has dcos.ErrNotFound for unknown ones. A task
// of a group takes the others with it. An unreachable task is given up.
type KillFrameworkTasks struct {
	Framework dcos.FrameworkID `cbor:"1,keyasint"`
	Tasks     []string         `cbor:"2,keyasint"`
	// GraceMillis, if set, replaces the tasks' own grace period.
	GraceMillis *int64 `cbor:"3,keyasint,omitempty"`
	// Reason and Message are for kills that the framework has not asked for.
	Reason  dcos.Reason `cbor:"4,keyasint,omitempty"`
	Message string      `cbor:"5,keyasint,omitempty"`
}

// ShutdownExecutor stops the containers of an executor.
type ShutdownExecutor struct {
	Framework dcos.FrameworkID `cbor:"1,keyasint"`
	Node      dcos.NodeID      `cbor:"2,keyasint"`
	Executor  dcos.ExecutorID  `cbor:"3,keyasint"`
}

// Acknowledge removes updates that a framework has received. What is not the oldest update
// of its task or operation is ignored. The last update of a task moves it to the history.
type Acknowledge struct {
	Framework  dcos.FrameworkID `cbor:"1,keyasint"`
	Tasks      []Ack            `cbor:"2,keyasint,omitempty"`
	Operations []Ack            `cbor:"3,keyasint,omitempty"`
}

// Ack names an update of the task or operation to which its framework has given the ID.
type Ack struct {
	ID     string        `cbor:"1,keyasint"`
	Update dcos.UpdateID `cbor:"2,keyasint"`
}

// ExecutorReports records the updates of custom executors on a node, and those that its agent
// makes for their tasks. Like TaskStatuses, all of them count as delivered: Item.Errs is only
// for information.
type ExecutorReports struct {
	Node    dcos.NodeID      `cbor:"1,keyasint"`
	Reports []ExecutorReport `cbor:"2,keyasint"`
}

// ExecutorReport is one update of a task of a custom executor.
type ExecutorReport struct {
	Container dcos.TaskID `cbor:"1,keyasint"`
	Task      string      `cbor:"2,keyasint"`
	// Epoch, if set, must be that of the dcos.FrameworkTask.
	Epoch dcos.Epoch `cbor:"3,keyasint,omitempty"`
	// Update is ignored if its ID was reported lately. Apply sets At, and an ID that is zero.
	Update dcos.TaskUpdate `cbor:"4,keyasint"`
}

func (ExecutorReports) isCommand()     {}
func (SubscribeFramework) isCommand()  {}
func (UpdateFramework) isCommand()     {}
func (DisconnectFramework) isCommand() {}
func (TeardownFramework) isCommand()   {}
func (Accept) isCommand()              {}
func (ChangeResources) isCommand()     {}
func (KillFrameworkTasks) isCommand()  {}
func (ShutdownExecutor) isCommand()    {}
func (Acknowledge) isCommand()         {}
