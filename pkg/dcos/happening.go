package dcos

// HappeningKind says what has happened. Programs rely on these words.
type HappeningKind string

// The kinds of happening.
const (
	HappenedCrash       HappeningKind = "crash" // a task ended unasked, could not start, or was killed for its health
	HappenedTaskLost    HappeningKind = "task-lost"
	HappenedUnreachable HappeningKind = "task-unreachable"
	HappenedEviction    HappeningKind = "eviction"
	HappenedDeployment  HappeningKind = "deployment"
	HappenedRollback    HappeningKind = "rollback"
	HappenedScaling     HappeningKind = "scaling"
	HappenedPlan        HappeningKind = "plan"
	HappenedRun         HappeningKind = "run"
	HappenedBackup      HappeningKind = "backup"
	HappenedMove        HappeningKind = "move"
	HappenedNodeJoined  HappeningKind = "node-joined"
	HappenedNodeLost    HappeningKind = "node-lost"
	HappenedNodeBack    HappeningKind = "node-back"
	HappenedNodeRemoved HappeningKind = "node-removed"
	HappenedMaster      HappeningKind = "master"
)

// HappeningKinds returns all kinds.
func HappeningKinds() []HappeningKind {
	return []HappeningKind{
		HappenedCrash, HappenedTaskLost, HappenedUnreachable, HappenedEviction, HappenedDeployment, HappenedRollback, HappenedScaling, HappenedPlan,
		HappenedRun, HappenedBackup, HappenedMove, HappenedNodeJoined, HappenedNodeLost, HappenedNodeBack, HappenedNodeRemoved, HappenedMaster,
	}
}

// Happening is a row of the timeline: something that has happened to one object, once or several
// times in a row. What users have asked for is in the audit instead.
type Happening struct {
	Kind    HappeningKind `cbor:"1,keyasint"`
	Failure bool          `cbor:"2,keyasint,omitempty"`
	// Of is the path of an app, service, job or group. If Host is set, it is the id of the node or
	// master of that name.
	Of   string `cbor:"3,keyasint"`
	Host string `cbor:"4,keyasint,omitempty"`
	// Number grows with each row that has the same Of, Kind and Failure.
	Number uint64 `cbor:"5,keyasint"`
	// Like is what its repetitions have in common; "" if each is a row of its own.
	Like  string `cbor:"6,keyasint,omitempty"`
	Count uint64 `cbor:"7,keyasint"`
	First Time   `cbor:"8,keyasint"`
	// Last, Index and Text are those of the last time. Text is a sentence, unless there are Deaths.
	Last  Time   `cbor:"9,keyasint"`
	Index Index  `cbor:"10,keyasint"`
	Text  string `cbor:"11,keyasint,omitempty"`
	// Deaths are the first of its tasks and the last few, oldest first.
	Deaths []*Death `cbor:"12,keyasint,omitempty"`
}

// Death is what is known about a task that has ended unasked, or has gone silent.
type Death struct {
	Task      TaskID   `cbor:"1,keyasint"`
	Node      NodeID   `cbor:"2,keyasint,omitempty"`
	Host      string   `cbor:"3,keyasint,omitempty"`
	StartedAt Time     `cbor:"4,keyasint,omitempty"` // 0 if it never ran
	At        Time     `cbor:"5,keyasint"`
	Reason    Reason   `cbor:"6,keyasint,omitempty"`
	Message   string   `cbor:"7,keyasint,omitempty"`
	Exit      *Exit    `cbor:"8,keyasint,omitempty"`
	Remains   *Remains `cbor:"9,keyasint,omitempty"` // nil unless its agent has told
}

// Remains is what an agent saves of a process that has ended.
type Remains struct {
	// MemPeak includes cached files. Both are in bytes; 0 means unknown.
	MemPeak  int64 `cbor:"1,keyasint,omitempty" since:"4"`
	MemLimit int64 `cbor:"2,keyasint,omitempty" since:"4"`
	// Stdout and Stderr are the last lines, without the task's secrets.
	Stdout string `cbor:"3,keyasint,omitempty" since:"4"`
	Stderr string `cbor:"4,keyasint,omitempty" since:"4"`
	// Withheld means that the agent could not read the log, or the secrets to take out of it.
	Withheld bool `cbor:"5,keyasint,omitempty" since:"4"`
	// Used has its average CPUs and its peak of memory. An amount of 0 is unknown.
	Used Size `cbor:"820,keyasint,omitempty" json:",omitzero" since:"5"`
}

// MaxLastLines bounds Stdout and Stderr of Remains, each in bytes.
const MaxLastLines = 1536

// Bytes returns roughly what r takes to store. r may be nil.
func (r *Remains) Bytes() int {
	if r == nil {
		return 0
	}
	return 64 + len(r.Stdout) + len(r.Stderr)
}
