package dcos

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// JobID identifies a job in Metronome's way: the segments of a path with dots between
// them, like "shop.nightly".
type JobID string

// maxWorkID bounds the path below which the app of a run is made.
const maxWorkID = maxAppID - runIDLength - 1

// ParseJobID reads "shop.nightly", "shop/nightly" or "/shop/nightly".
func ParseJobID(text string) (JobID, error) {
	id := JobID(strings.ReplaceAll(strings.TrimPrefix(text, "/"), "/", "."))
	return id, id.Check()
}

// Check returns ErrInvalid unless ParseJobID returns the id unchanged.
func (id JobID) Check() error {
	if len(id) >= maxWorkID {
		return fmt.Errorf("%w: job id of %d bytes, expected at most %d", ErrInvalid, len(id), maxWorkID-1)
	}
	if !validSegment(string(id)) {
		return fmt.Errorf("%w: job id %q must consist of names with dots between them, like shop.nightly; a name has lower-case letters, digits and inner dashes", ErrInvalid, id)
	}
	return nil
}

// Path returns the job's place among the groups: "/shop/nightly".
func (id JobID) Path() AppID { return AppID("/" + strings.ReplaceAll(string(id), ".", "/")) }

// Job is work that runs to its end, by hand, by a schedule, after other jobs, or as a
// step of a group's deployment.
type Job struct {
	ID          JobID             `cbor:"1,keyasint" since:"4"`
	Version     Version           `cbor:"2,keyasint,omitempty" since:"4"` // set by state
	Description string            `cbor:"3,keyasint,omitempty" since:"4"`
	Labels      map[string]string `cbor:"4,keyasint,omitempty" since:"4"`
	Work        Work              `cbor:"5,keyasint" since:"4"`
	// Schedules holds at most one, and none if there are Dependencies.
	Schedules []Schedule `cbor:"6,keyasint,omitempty" since:"4"`
	// Dependencies start the job when each of them has succeeded since they last started it.
	Dependencies []JobID `cbor:"7,keyasint,omitempty" since:"4"`
	// Before and After make the job a step of deployments: it runs once the apps or groups
	// in After are up, and those in Before change only when it has succeeded.
	Before []AppID `cbor:"8,keyasint,omitempty" since:"4"`
	After  []AppID `cbor:"9,keyasint,omitempty" since:"4"`
}

// MaxJobDependencies is how many jobs one job can depend on.
const MaxJobDependencies = 100

// Check returns ErrInvalid if the job can never be valid, whatever the state. Package cron
// checks the expression and the zone of its schedule.
func (j *Job) Check() error {
	if err := j.ID.Check(); err != nil {
		return err
	}
	switch {
	case j.Work.Task.ID != j.ID.Path():
		return fmt.Errorf("%w: job %s: its task has the id %.64q, expected %s", ErrInvalid, j.ID, j.Work.Task.ID, j.ID.Path())
	case len(j.Schedules) > 1:
		return fmt.Errorf("%w: job %s has %d schedules, but a job has at most one", ErrInvalid, j.ID, len(j.Schedules))
	case len(j.Schedules) > 0 && len(j.Dependencies) > 0:
		return fmt.Errorf("%w: job %s has a schedule and dependencies: keep one of the two", ErrInvalid, j.ID)
	case len(j.Dependencies) > MaxJobDependencies:
		return fmt.Errorf("%w: job %s has %d dependencies, expected at most %d", ErrInvalid, j.ID, len(j.Dependencies), MaxJobDependencies)
	}
	for i, id := range j.Dependencies {
		if slices.Contains(j.Dependencies[:i], id) {
			return fmt.Errorf("%w: job %s names the dependency %.64s twice", ErrInvalid, j.ID, id)
		}
	}
	for _, s := range j.Schedules {
		if s.ID == "" || max(len(s.ID), len(s.Cron), len(s.Zone)) > MaxName || s.StartingDeadlineSeconds < 1 || s.StartingDeadlineSeconds > MaxWorkSeconds {
			return fmt.Errorf("%w: job %s: a schedule needs an id, texts of at most %d bytes, and a starting deadline of 1 to %d seconds", ErrInvalid, j.ID, MaxName, MaxWorkSeconds)
		}
	}
	return j.Work.Check()
}

// Schedule returns the job's schedule if it has one that is enabled, otherwise nil.
func (j *Job) Schedule() *Schedule {
	if len(j.Schedules) == 0 || j.Schedules[0].Disabled {
		return nil
	}
	return &j.Schedules[0]
}

// Work is what a run does.
type Work struct {
	// Task is one instance. Its id is the path below which the apps of runs are made, which
	// decides the secrets that they may have. Fields about instances and deployments have
	// no effect.
	Task App `cbor:"1,keyasint" since:"4"`
	// Retry starts a task again if it fails before DeadlineSeconds have passed, at most
	// MaxRetries times unless that is 0.
	Retry      bool   `cbor:"2,keyasint,omitempty" since:"4"`
	MaxRetries uint32 `cbor:"3,keyasint,omitempty" since:"4"`
	// DeadlineSeconds counts from the creation of the run; 0 means none. It stops no task.
	DeadlineSeconds int64 `cbor:"4,keyasint,omitempty" since:"4"`
	// Array asks for a task for each of its elements.
	Array *Array `cbor:"5,keyasint,omitempty" since:"4"`
	// MaxLaunchDelaySeconds is the longest pause before a retry; 0 means
	// DefaultMaxLaunchDelaySeconds.
	MaxLaunchDelaySeconds int64 `cbor:"6,keyasint,omitempty" since:"4"`
	// TimeoutSeconds stops the run that long after its first task got a node; 0 means never.
	TimeoutSeconds int64 `cbor:"7,keyasint,omitempty" since:"4"`
	// Session says what the client of a run without a job does with its task.
	Session Session `cbor:"195,keyasint,omitempty" since:"4"`
	// Gang, if set, has the elements of Array run together.
	Gang *Gang `cbor:"780,keyasint,omitempty" since:"5"`
	// StartSeconds fails a run that has had no node that long after its creation; 0 means never.
	StartSeconds int64 `cbor:"781,keyasint,omitempty" since:"5"`
}

const (
	// DefaultMaxLaunchDelaySeconds is Metronome's default.
	DefaultMaxLaunchDelaySeconds = 3600
	// MaxWorkSeconds bounds the durations of jobs. It is the largest that Metronome takes.
	MaxWorkSeconds = 1<<31 - 1
	// RunUnreachableSeconds is how long a run waits for a lost node to report on its task.
	RunUnreachableSeconds = 300
)

// Check returns ErrInvalid if no run could do the work.
func (w *Work) Check() error {
	a := &w.Task
	switch {
	case len(a.ID) > maxWorkID:
		return fmt.Errorf("%w: the id of a run's task has %d bytes, expected at most %d", ErrInvalid, len(a.ID), maxWorkID)
	case a.Pod != nil || a.Managed():
		return fmt.Errorf("%w: %s: a run cannot be like a pod, a part of a service or another run", ErrInvalid, a.ID)
	case len(a.Ports) > 0 || len(a.Routes) > 0 || len(a.Persistent()) > 0:
		return fmt.Errorf("%w: %s: a run has no ports, routes or persistent volumes", ErrInvalid, a.ID)
	}
	for _, s := range []int64{w.DeadlineSeconds, w.MaxLaunchDelaySeconds, w.TimeoutSeconds, w.StartSeconds} {
		if s < 0 || s > MaxWorkSeconds {
			return fmt.Errorf("%w: %s: %d seconds, expected 0 to %d", ErrInvalid, a.ID, s, MaxWorkSeconds)
		}
	}
	if err := cmp.Or(w.Array.Check(), w.checkGang()); err != nil {
		return err
	}
	return w.App("", "run").Check()
}

// App returns the app that does the work in a run.
func (w *Work) App(job JobID, run RunID) *App {
	a := w.Task
	a.ID += "/" + AppID(run)
	a.Run, a.Once, a.Instances = &RunOf{Job: job, Run: run, Array: w.Array != nil, Session: w.Session, Gang: w.Gang}, true, w.Array.Window()
	a.Unreachable = Unreachable{InactiveSeconds: RunUnreachableSeconds, ExpungeSeconds: RunUnreachableSeconds}
	a.EveryNode, a.Autoscale, a.Residency, a.Canary, a.Rollback, a.Dependencies, a.Aliases = false, nil, nil, nil, nil, nil, nil
	if w.Gang != nil {
		w.Gang.bind(&a, w.Retry)
	}
	return &a
}

// Array holds the numbers from First to Last. At most Parallel of them are under way at a
// time; 0 means MaxArrayWindow. The methods take nil for the one element of a plain run.
type Array struct {
	First    uint32 `cbor:"1,keyasint,omitempty" since:"4"`
	Last     uint32 `cbor:"2,keyasint,omitempty" since:"4"`
	Parallel uint32 `cbor:"3,keyasint,omitempty" since:"4"`
}

// The limits of an array.
const (
	MaxArrayElements = 100_000
	MaxArrayWindow   = 1000
	maxArrayNumber   = 1<<31 - 1
)

// ParseArray reads FIRST-LAST or a single number, with an optional %PARALLEL.
func ParseArray(text string) (*Array, error) {
	numbers, window, limited := strings.Cut(text, "%")
	from, to, ranged := strings.Cut(numbers, "-")
	if !ranged {
		to = from
	}
	if !limited {
		window = "0"
	}
	var a Array
	for i, into := range []*uint32{&a.First, &a.Last, &a.Parallel} {
		n, err := strconv.ParseUint([]string{from, to, window}[i], 10, 31)
		if err != nil || limited && into == &a.Parallel && n == 0 {
			return nil, fmt.Errorf("%w: array %.64q: expected FIRST-LAST or FIRST-LAST%%PARALLEL, like 1-1000%%50, with numbers up to %d", ErrInvalid, text, maxArrayNumber)
		}
		*into = uint32(n)
	}
	if err := a.Check(); err != nil {
		return nil, err
	}
	return &a, nil
}

// String returns what ParseArray reads, and "" for nil.
func (a *Array) String() string {
	switch {
	case a == nil:
		return ""
	case a.Parallel == 0:
		return fmt.Sprintf("%d-%d", a.First, a.Last)
	}
	return fmt.Sprintf("%d-%d%%%d", a.First, a.Last, a.Parallel)
}

// Check returns ErrInvalid if the array is empty or past a limit.
func (a *Array) Check() error {
	switch {
	case a == nil:
	case a.Last < a.First || a.Last > maxArrayNumber:
		return fmt.Errorf("%w: array %s: the last number must be between the first and %d", ErrInvalid, a, maxArrayNumber)
	case a.Len() > MaxArrayElements:
		return fmt.Errorf("%w: array %s has %d elements, expected at most %d: let each element do more, or start several runs", ErrInvalid, a, a.Len(), MaxArrayElements)
	case a.Parallel > MaxArrayWindow:
		return fmt.Errorf("%w: array %s: at most %d elements run at a time", ErrInvalid, a, MaxArrayWindow)
	}
	return nil
}

// Len returns the number of elements.
func (a *Array) Len() uint32 {
	if a == nil {
		return 1
	}
	return a.Last - a.First + 1
}

// Start returns the number of the first element.
func (a *Array) Start() uint32 {
	if a == nil {
		return 0
	}
	return a.First
}

// Window returns how many elements are under way at a time.
func (a *Array) Window() uint32 {
	if a == nil {
		return 1
	}
	return min(a.Len(), cmp.Or(a.Parallel, MaxArrayWindow))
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

// JobStatus is what has become of a job since it was created.
type JobStatus struct {
	Job           JobID  `cbor:"1,keyasint"`
	Successes     uint64 `cbor:"2,keyasint,omitempty"`
	Failures      uint64 `cbor:"3,keyasint,omitempty"`
	LastSuccessAt Time   `cbor:"4,keyasint,omitempty"`
	LastFailureAt Time   `cbor:"5,keyasint,omitempty"`
	LastRun       RunID  `cbor:"6,keyasint,omitempty"` // the run that ended last
	// Success is the index at which LastRun succeeded, and 0 if it failed.
	Success Index `cbor:"7,keyasint,omitempty"`
	// Followed is the index up to which successes of its dependencies do not start the job.
	Followed Index `cbor:"8,keyasint,omitempty"`
	// Since is the time up to which the times of its schedule are dealt with.
	Since Time `cbor:"9,keyasint,omitempty"`
	// Skipped counts the times of its schedule at which other runs were in the way, Missed
	// those that the cluster came too late for. Gaps are the newest of both, oldest first.
	Skipped uint64 `cbor:"10,keyasint,omitempty"`
	Missed  uint64 `cbor:"11,keyasint,omitempty"`
	Gaps    []Gap  `cbor:"12,keyasint,omitempty"`
	// Uses are those of the last runs of what the job runs now, oldest first.
	Uses []RunUse `cbor:"824,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Gap holds successive times of a schedule that started no run, for one reason.
type Gap struct {
	First  Time   `cbor:"1,keyasint"`
	Last   Time   `cbor:"2,keyasint"`
	Times  uint64 `cbor:"3,keyasint"`
	Missed bool   `cbor:"4,keyasint,omitempty"` // otherwise skipped
	Why    string `cbor:"5,keyasint"`
}

// String tells users about the gap.
func (g Gap) String() string {
	what := "skipped"
	if g.Missed {
		what = "missed"
	}
	if g.Times == 1 {
		return fmt.Sprintf("%s the time %s: %s", what, g.First, g.Why)
	}
	return fmt.Sprintf("%s %d times from %s to %s: %s", what, g.Times, g.First, g.Last, g.Why)
}
