package dcos

import "fmt"

// Canary asks that a few instances of a new version prove themselves beside the old ones
// before these are replaced.
type Canary struct {
	Instances uint32 `cbor:"1,keyasint"`
	// Share is the canaries' share of the requests through edges, in percent.
	Share uint8 `cbor:"2,keyasint"`
	// PromoteMillis is how long they must do well; 0 leaves the promotion to a person.
	PromoteMillis int64 `cbor:"3,keyasint,omitempty"`
	// MinRequests is how many requests they must have answered by then, if the app has routes.
	MinRequests uint32 `cbor:"4,keyasint,omitempty"`
}

// Rollback asks that a deployment that fails is taken back.
type Rollback struct {
	// DeadlineMillis is how long the new instances may take until they all run.
	DeadlineMillis int64 `cbor:"1,keyasint"`
	// StableMillis is how long one of them must have run before it counts.
	StableMillis int64 `cbor:"2,keyasint,omitempty"`
	// Failures is how many of their tasks must end by themselves for the deployment to fail.
	Failures uint32 `cbor:"3,keyasint"`
}

// RunsBesideItself reports whether more instances than the app wants may run for a while.
func (a *App) RunsBesideItself() bool { return !a.StopFirst() && !a.EveryNode }

// checkCare returns ErrInvalid if a deployment could not follow Canary and Rollback.
func (a *App) checkCare() error {
	c, r := a.Canary, a.Rollback
	switch {
	case r != nil && (r.Failures == 0 || r.StableMillis < 0 || r.StableMillis >= r.DeadlineMillis || r.DeadlineMillis > MaxDelayMillis):
		return fmt.Errorf("%w: app %s: the limits of its rollback are out of range", ErrInvalid, a.ID)
	case c != nil && (r == nil || !a.RunsBesideItself()):
		return fmt.Errorf("%w: app %s cannot have a canary", ErrInvalid, a.ID)
	case c != nil && (c.Instances == 0 || c.Share == 0 || c.Share > 99 || c.PromoteMillis < 0 || c.PromoteMillis > MaxDelayMillis):
		return fmt.Errorf("%w: app %s: the settings of its canary are out of range", ErrInvalid, a.ID)
	}
	return nil
}

// Care is the part of a deployment that watches a version which has not proved good yet,
// of an app with a Rollback.
type Care struct {
	// Returns is set if the deployment can be taken back to Deployment.Good. Instances is
	// the number of instances of that version, during a trial and after a return.
	Returns   bool   `cbor:"1,keyasint,omitempty"`
	Instances uint32 `cbor:"2,keyasint,omitempty"`
	// Since is when the wait for new instances began, from which the deadline counts.
	Since Time `cbor:"3,keyasint"`
	// Failures counts the tasks of the new version that have ended by themselves, if the
	// deployment returns. Failed is the last of them.
	Failures uint32 `cbor:"4,keyasint,omitempty"`
	Failed   TaskID `cbor:"5,keyasint,omitempty"`
}

// Trial is the part of a deployment in which canaries of the new version run beside the
// old one.
type Trial struct {
	// Share is the canaries' share of the requests through edges, in percent.
	Share uint8 `cbor:"1,keyasint"`
	// Since is when the observation began: all canaries have run since. It is 0 while they
	// do not.
	Since Time `cbor:"2,keyasint,omitempty"`
	// Canary and Old are what the leader had counted a moment ago. They are for people;
	// no decision rests on them.
	Canary Answers `cbor:"3,keyasint"`
	Old    Answers `cbor:"4,keyasint"`
}

// Answers counts requests, and the errors among their answers.
type Answers struct {
	Requests uint64 `cbor:"1,keyasint,omitempty"`
	Errors   uint64 `cbor:"2,keyasint,omitempty"`
}

// Return records that a deployment was taken back.
type Return struct {
	Deployment DeploymentID `cbor:"1,keyasint"`
	From       Version      `cbor:"2,keyasint"`
	To         Version      `cbor:"3,keyasint"`
	At         Time         `cbor:"4,keyasint"`
	Cause      ReturnCause  `cbor:"5,keyasint"`
	Why        string       `cbor:"6,keyasint"`           // continues "because"
	Task       TaskID       `cbor:"7,keyasint,omitempty"` // its log may tell more
}

// ReturnCause is the kind of reason for a return.
type ReturnCause string

// The causes of a return.
const (
	ReturnErrors    ReturnCause = "errors"    // canaries answered with more errors than the old version
	ReturnFailures  ReturnCause = "failures"  // tasks ended, or were killed for their health
	ReturnDeadline  ReturnCause = "deadline"  // instances did not run in time
	ReturnCancelled ReturnCause = "cancelled" // by a user
)
