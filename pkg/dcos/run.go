package dcos

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
)

// RunID identifies a run in the whole cluster: the time of its creation as yyyyMMddHHmmss,
// and five small letters or digits.
type RunID string

const (
	runTimeLayout = "20060102150405"
	runLetters    = "0123456789abcdefghijklmnopqrstuvwxyz"
	runIDLength   = len(runTimeLayout) + 5
)

// NewRunID returns an id for a run that is created at a time. The same arguments give the
// same id. Different seeds give the same id once in 60 million times.
func NewRunID(at Time, seed string) RunID {
	sum := sha256.Sum256([]byte(seed))
	n := binary.BigEndian.Uint64(sum[:])
	id := at.Std().AppendFormat(make([]byte, 0, runIDLength), runTimeLayout)
	for ; len(id) < runIDLength; n /= uint64(len(runLetters)) {
		id = append(id, runLetters[n%uint64(len(runLetters))])
	}
	return RunID(id)
}

// Check returns ErrInvalid unless the id has the form of NewRunID's.
func (id RunID) Check() error {
	if len(id) != runIDLength || strings.Trim(string(id[:len(runTimeLayout)]), runLetters[:10]) != "" || strings.Trim(string(id), runLetters) != "" {
		return fmt.Errorf("%w: run id %.64q, expected one like 20260131120000a1b2c", ErrInvalid, id)
	}
	return nil
}

// Run returns the run that a task belongs to, if it belongs to one. For other tasks it
// returns "" or an id that no run has.
func (id TaskID) Run() RunID {
	end := strings.LastIndex(string(id), ".instance-")
	if end < runIDLength {
		return ""
	}
	return RunID(id[end-runIDLength : end])
}

// RunOf marks an app as the work of a run. Only the run changes it.
type RunOf struct {
	Job JobID `cbor:"1,keyasint,omitempty" since:"4"` // "" for a run without a job
	Run RunID `cbor:"2,keyasint" since:"4"`
	// Array means that the ordinal of each task is the number of an element.
	Array bool `cbor:"3,keyasint,omitempty" since:"4"`
	// Guessed means that the run has begun with less memory reserved than it asks for.
	Guessed bool `cbor:"823,keyasint,omitempty" json:",omitempty" since:"5"`
	// Session and Gang are those of its Work.
	Session Session `cbor:"195,keyasint,omitempty" since:"4"`
	Gang    *Gang   `cbor:"780,keyasint,omitempty" since:"5"`
}

// RunCause says what has started a run.
type RunCause string

// The causes of runs.
const (
	RunByHand         RunCause = "manual"
	RunBySchedule     RunCause = "schedule"
	RunByDependencies RunCause = "dependencies"
	RunByDeployment   RunCause = "deployment"
)

// RunState is how far a run has come.
type RunState string

// The states of a run.
const (
	RunQueued    RunState = "queued" // no task has had a node yet
	RunActive    RunState = "active"
	RunSucceeded RunState = "succeeded"
	RunFailed    RunState = "failed"
)

// Run is one execution of some Work. While it is under way, an app holds its definition
// and the tasks that have not been recorded yet. When it has ended, only this row is left.
type Run struct {
	ID RunID `cbor:"1,keyasint"`
	// Job is "" for a run without a job, and for one that has outlived its job.
	Job      JobID    `cbor:"2,keyasint,omitempty"`
	App      AppID    `cbor:"3,keyasint"` // the id of Work.Task, a slash, and ID
	Revision uint64   `cbor:"4,keyasint"` // grows with every change of the row
	Cause    RunCause `cbor:"5,keyasint"`
	// By is the user, the schedule or the deployment that has started the run.
	By string `cbor:"6,keyasint,omitempty"`
	// Command is the beginning of the command or the image, for lists.
	Command string `cbor:"7,keyasint,omitempty"`

	CreatedAt Time `cbor:"8,keyasint"`
	DueAt     Time `cbor:"9,keyasint,omitempty"`  // the time of its schedule
	StartedAt Time `cbor:"10,keyasint,omitempty"` // when its first task was placed
	EndedAt   Time `cbor:"11,keyasint,omitempty"`

	// The run is stopped if it is still queued at StartBy, or under way at LeaseUntil or
	// EndsBy. 0 means never.
	StartBy        Time  `cbor:"12,keyasint,omitempty"`
	TimeoutSeconds int64 `cbor:"13,keyasint,omitempty"`
	LeaseUntil     Time  `cbor:"14,keyasint,omitempty"`
	LeaseSeconds   int64 `cbor:"15,keyasint,omitempty"`
	// Suspended means that no task of it waits for a node or is meant to run.
	Suspended bool `cbor:"781,keyasint,omitempty" since:"5"`
	// Overdue means that it has been the oldest in the queue for long. Room is then kept for it
	// whatever the shares of roles are, until its next placement.
	Overdue bool `cbor:"784,keyasint,omitempty" since:"5"`
	// Retry and the next three fields are those of its Work.
	Retry                 bool   `cbor:"16,keyasint,omitempty"`
	MaxRetries            uint32 `cbor:"17,keyasint,omitempty"`
	RetryUntil            Time   `cbor:"18,keyasint,omitempty"`
	MaxLaunchDelaySeconds int64  `cbor:"19,keyasint,omitempty"`
	Array                 *Array `cbor:"20,keyasint,omitempty"`

	// Stopped says why the run was told to stop, if it was.
	Stopped string `cbor:"21,keyasint,omitempty"`
	// Succeeded and Failed count the elements whose last attempt has ended. A run
	// without an array has one element.
	Succeeded uint32 `cbor:"22,keyasint,omitempty"`
	Failed    uint32 `cbor:"23,keyasint,omitempty"`
	// Tasks are ended attempts in the order of their ends, at most MaxRunTasks. Those that
	// succeeded or were tried again make room first.
	Tasks []RunTask `cbor:"24,keyasint,omitempty"`
	// Preempted counts, by element, the attempts that were evicted or displaced. They count as
	// no retries. An array forgets the elements that have ended.
	Preempted map[uint32]uint32 `cbor:"255,keyasint,omitempty" since:"4"`

	// Gang is that of its Work.
	Gang *Gang `cbor:"780,keyasint,omitempty" since:"5"`
	// PausedAt is when a run that had started lost all its nodes, by a suspension or before
	// another attempt of its gang. The next placement adds that time to PausedMillis.
	PausedAt     Time  `cbor:"782,keyasint,omitempty" since:"5"`
	PausedMillis int64 `cbor:"783,keyasint,omitempty" since:"5"`
}

// Pause stops the clock of the run's timeout until its next placement.
func (r *Run) Pause(now Time) {
	if r.StartedAt != 0 && r.PausedAt == 0 {
		r.PausedAt = now
	}
}

// Queued reports whether the run has had no node since it was created or paused.
func (r *Run) Queued() bool { return !r.Ended() && (r.StartedAt == 0 || r.PausedAt != 0) }

// EndsBy returns when the run's timeout stops it, or 0 if it has none. One that is Queued is
// taken to get a node now.
func (r *Run) EndsBy(now Time) Time {
	if r.TimeoutSeconds == 0 {
		return 0
	}
	end := cmp.Or(r.StartedAt, now) + Time(r.TimeoutSeconds*1000+r.PausedMillis)
	if r.PausedAt != 0 {
		end += now - r.PausedAt
	}
	return end
}

// MaxRunTasks is how many ended tasks a run remembers.
const MaxRunTasks = 100

// RunTask is what a run remembers of an ended task.
type RunTask struct {
	ID        TaskID    `cbor:"1,keyasint"`
	Element   uint32    `cbor:"2,keyasint,omitempty"` // its number in the array
	Attempt   uint32    `cbor:"3,keyasint"`
	Node      NodeID    `cbor:"4,keyasint,omitempty"` // "" if it never had one
	State     TaskState `cbor:"5,keyasint"`
	Reason    Reason    `cbor:"6,keyasint,omitempty"`
	Message   string    `cbor:"7,keyasint,omitempty"`
	Exit      *Exit     `cbor:"8,keyasint,omitempty"`
	StartedAt Time      `cbor:"9,keyasint,omitempty"`
	EndedAt   Time      `cbor:"10,keyasint"`
	Retried   bool      `cbor:"11,keyasint,omitempty"` // another attempt followed
}

// Elements returns how many tasks must succeed.
func (r *Run) Elements() uint32 { return r.Array.Len() }

// Tries returns how many attempts at an element count, up to the one with that number.
func (r *Run) Tries(element, attempt uint32) uint32 { return attempt - r.Preempted[element] }

// Ended reports whether the run has succeeded or failed.
func (r *Run) Ended() bool { return r.EndedAt != 0 }

// State returns how far the run has come. It has succeeded if every element has.
func (r *Run) State() RunState {
	switch {
	case r.Ended() && r.Succeeded == r.Elements():
		return RunSucceeded
	case r.Ended():
		return RunFailed
	case r.StartedAt == 0:
		return RunQueued
	}
	return RunActive
}

// Failure says in a sentence why the run has failed. It returns "" unless it has.
func (r *Run) Failure() string {
	if r.State() != RunFailed {
		return ""
	}
	if r.Stopped != "" {
		return r.Stopped
	}
	k := r.FailedTask()
	switch {
	case k == nil:
		return "it failed"
	case r.Gang != nil && k.State != TaskKilled:
		return fmt.Sprintf("member %d failed in attempt %d: %s", k.Element-r.Array.Start(), k.Attempt, k.Outcome())
	case r.Array != nil && r.Gang == nil:
		return fmt.Sprintf("%d of %d elements failed; element %d: %s", r.Failed, r.Elements(), k.Element, k.Outcome())
	case r.Tries(k.Element, k.Attempt) > 1:
		return fmt.Sprintf("%d attempts failed; the last: %s", r.Tries(k.Element, k.Attempt), k.Outcome())
	}
	return k.Outcome()
}

// FailedTask returns the last attempt of the element that failed last, or nil.
func (r *Run) FailedTask() *RunTask {
	for i := len(r.Tasks) - 1; i >= 0; i-- {
		if k := &r.Tasks[i]; k.State != TaskFinished && !k.Retried {
			return k
		}
	}
	return nil
}

// Outcome says how the task ended.
func (k *RunTask) Outcome() string {
	switch {
	case k.Message != "":
		return k.Message
	case k.Exit != nil:
		return k.Exit.String()
	}
	return k.State.String()
}

// Task returns one of the run's ended tasks as a row, with the fields that are still known.
func (r *Run) Task(k *RunTask) *Task {
	return &Task{
		ID: k.ID, App: r.App, Version: r.CreatedAt, Ordinal: k.Element, Attempt: k.Attempt, Goal: GoalRun, State: k.State, Final: true,
		Node: k.Node, Reason: k.Reason, Message: k.Message, Exit: k.Exit, CreatedAt: r.CreatedAt, StartedAt: k.StartedAt, EndedAt: k.EndedAt,
	}
}
