package provision

import (
	"errors"
	"time"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// What the reconciler assumes of providers. If one is slower, a machine may exist for a while
// without a rental. It is stopped as soon as a list shows it.
const (
	// CallTimeout is how long after it was decided a call may have its effect.
	CallTimeout = time.Minute
	// Lag is how long a list may lack a machine that exists.
	Lag = 2 * time.Minute
)

// Op names a method of cloud.Provider.
type Op string

// The calls that a core makes.
const (
	OpList  Op = "list"
	OpStart Op = "start"
	OpGrow  Op = "grow"
	OpTrim  Op = "trim"
	OpStop  Op = "stop"
)

// Call is a request to the provider of a pool. It must get exactly one Answer.
type Call struct {
	ID       uint64
	Op       Op
	Pool     *dcos.Pool
	Rental   *dcos.Rental   // of OpStart and OpStop
	Instance string         // of OpStop
	Wave     []*dcos.Rental // of OpStop: further machines to end
	Size     int            // of OpGrow
	// Deadline is when the call is given up. It must not be begun afterwards.
	Deadline dcos.Time
}

// Answer is the outcome of the Call with the same ID.
type Answer struct {
	ID       uint64
	Err      error
	Instance cloud.Instance // of OpStart
	Listing  cloud.Listing  // of OpList
}

// flight is a call that has no answer yet.
type flight struct {
	Call
	account *account
	began   instant
	tried   []string // the rentals whose try it is
}

// refusalOf returns an error of a provider as a *cloud.Error, and nil for nil.
func refusalOf(err error) *cloud.Error {
	var e *cloud.Error
	if err == nil || errors.As(err, &e) {
		return e
	}
	return &cloud.Error{Kind: cloud.Unsure, Words: err.Error()}
}
