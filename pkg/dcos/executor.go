package dcos

// MaxExecutorMessage bounds a message between a framework and its executor, in bytes.
const MaxExecutorMessage = 1 << 20

// ExecutorLaunch makes a Launch that of a framework's custom executor. It holds no secrets.
type ExecutorLaunch struct {
	Framework FrameworkID `cbor:"1,keyasint"`
	ID        ExecutorID  `cbor:"2,keyasint"`
	// Info and FrameworkInfo are Mesos' messages in protobuf.
	Info          []byte `cbor:"3,keyasint,omitempty"`
	FrameworkInfo []byte `cbor:"4,keyasint,omitempty"`
	// Checkpoint means that the executor is to outlive a restart of its agent.
	Checkpoint bool `cbor:"5,keyasint,omitempty"`
	// KeepsMemory means that its memory limit is never lowered. It has declared no memory of
	// its own, so it lives on that of its tasks, also after they have ended.
	KeepsMemory bool `cbor:"6,keyasint,omitempty"`
}

// ExecutorUpdate makes a Status one about a task that a custom executor runs. The Status names
// the executor and has no State. Its Reason and Message are those of the update.
type ExecutorUpdate struct {
	Task   string     `cbor:"1,keyasint"` // FrameworkTask.ID
	Serial uint64     `cbor:"2,keyasint"` // FrameworkTask.Serial
	State  MesosState `cbor:"3,keyasint"`
	// UUID and Status, its TaskStatus in protobuf, are set if the executor speaks.
	UUID   []byte `cbor:"4,keyasint,omitempty"`
	Status []byte `cbor:"5,keyasint,omitempty"`
}
