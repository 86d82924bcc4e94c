package dcos

import "strings"

// JobID identifies a job in Metronome's way: the segments of a path with dots between
// them, like "shop.nightly".
type JobID string

// Path returns the job's place among the groups: "/shop/nightly".
func (id JobID) Path() AppID { return AppID("/" + strings.ReplaceAll(string(id), ".", "/")) }

// RunID identifies a run: the time of its creation as yyyyMMddHHmmss, and five small
// letters or digits. It is never reused.
type RunID string

// Job is work that runs to its end, by hand, by a schedule, after other jobs, or as a
// step of a group's deployment.
type Job struct {
	ID          JobID             `cbor:"1,keyasint" since:"4"`
	Version     Version           `cbor:"2,keyasint,omitempty" since:"4"` // set by state
	Description string            `cbor:"3,keyasint,omitempty" since:"4"`
	Labels      map[string]string `cbor:"4,keyasint,omitempty" since:"4"`
	Work        Work              `cbor:"5,keyasint" since:"4"`
	Schedules   []Schedule        `cbor:"6,keyasint,omitempty" since:"4"`
	// Dependencies start the job when each of them has succeeded since it last did.
	Dependencies []JobID `cbor:"7,keyasint,omitempty" since:"4"`
	// Before and After make the job a step of deployments: it runs once the apps or groups
	// in After are up, and those in Before change only when it has succeeded.
	Before []AppID `cbor:"8,keyasint,omitempty" since:"4"`
	After  []AppID `cbor:"9,keyasint,omitempty" since:"4"`
}

// Work is what a run does.
type Work struct {
	// Task is one instance. Its id is the path below which the apps of runs are made, which
	// decides the secrets that they may have.
	Task App `cbor:"1,keyasint" since:"4"`
	// Retry starts a task again if it fails: until DeadlineSeconds have passed, and at most
	// MaxRetries times unless that is 0.
	Retry      bool   `cbor:"2,keyasint,omitempty" since:"4"`
	MaxRetries uint32 `cbor:"3,keyasint,omitempty" since:"4"`
	// DeadlineSeconds counts from the creation of the run; 0 means none.
	DeadlineSeconds int64 `cbor:"4,keyasint,omitempty" since:"4"`
	// Array asks for a task for each of its elements.
	Array *Array `cbor:"5,keyasint,omitempty" since:"4"`
}

// Array holds the numbers from First to Last. At most Parallel of them run at a time,
// unless that is 0.
type Array struct {
	First    uint32 `cbor:"1,keyasint,omitempty" since:"4"`
	Last     uint32 `cbor:"2,keyasint,omitempty" since:"4"`
	Parallel uint32 `cbor:"3,keyasint,omitempty" since:"4"`
}

// Schedule starts runs of a job at the times of a cron expression.
type Schedule struct {
	ID   string `cbor:"1,keyasint" since:"4"`
	Cron string `cbor:"2,keyasint" since:"4"`
	Zone string `cbor:"3,keyasint" since:"4"`
	// StartingDeadlineSeconds is how late a run may start.
	StartingDeadlineSeconds int64 `cbor:"4,keyasint" since:"4"`
	// Forbid skips a time while another run of the job is under way.
	Forbid   bool `cbor:"5,keyasint,omitempty" since:"4"`
	Disabled bool `cbor:"6,keyasint,omitempty" since:"4"`
}

// RunOf marks an app as the work of a run. Only the run changes it.
type RunOf struct {
	Job JobID `cbor:"1,keyasint,omitempty" since:"4"` // "" for a run without a job
	Run RunID `cbor:"2,keyasint" since:"4"`
}
