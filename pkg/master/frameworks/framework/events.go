package framework

import (
	"errors"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// Event is an input of Core.
type Event interface{ isEvent() }

// Effect is an output of Core, to be performed by its owner in order.
type Effect interface{ isEffect() }

// StreamID is the value of Mesos-Stream-Id. No two subscriptions have the same.
type StreamID string

// Ticket matches an Answer to its Subscribed or Called, and a Done to its Propose.
type Ticket uint64

// ErrUnsubscribed answers the calls of a framework that has no stream. Schedulers subscribe
// again when they get its status, 403.
var ErrUnsubscribed = errors.New("the framework is not subscribed: send SUBSCRIBE with its id")

// The events.
type (
	// Subscribed is a SUBSCRIBE that has passed Validate. Relayed means that it came through
	// another master.
	Subscribed struct {
		Ticket  Ticket
		Stream  StreamID
		Who     auth.Principal
		Call    *schedulerpb.Call_Subscribe
		Relayed bool
	}
	// Called is any other call that has passed Validate. Stream is what its header says.
	Called struct {
		Ticket Ticket
		Stream StreamID
		Who    auth.Principal
		Call   *schedulerpb.Call
	}
	// Written reports that the events of Sends with this total Size have left the master.
	// A stream gets only so much ahead of these reports.
	Written struct {
		Stream StreamID
		Size   int
	}
	// Closed reports that a stream's connection has ended. It is optional after Close.
	Closed struct{ Stream StreamID }
	// Changed reports a new view and all changes since the last one. With Reset the changes
	// are unknown.
	Changed struct {
		View    state.View
		Changes []state.Change
		Reset   bool
	}
	// Done answers Propose with a known outcome. View includes it, and may be ahead of Changed.
	// After an unknown outcome the owner closes all streams and starts a new Core.
	Done struct {
		Ticket Ticket
		View   state.View
		Result state.Result
		Err    error
	}
	// FromExecutor is a message of the executor that runs in a container.
	FromExecutor struct {
		Container dcos.TaskID
		Data      []byte
	}
	// Wanted reports what the apps and runs of the built-in scheduler wait for.
	Wanted struct{ Demand share.Demand }
)

// The effects.
type (
	// Answer answers a Subscribed or a Called, exactly once. A stream is open unless Err is set.
	Answer struct {
		Ticket Ticket
		Err    error
	}
	// Send sends events on a stream. They must not be modified.
	Send struct {
		Stream StreamID
		Events []*schedulerpb.Event
		Size   int
	}
	// Close ends a stream after what was sent on it, or with Discard at once.
	Close struct {
		Stream  StreamID
		Discard bool
	}
	// Propose proposes commands in the name of a user, or of the system if Principal is "".
	// At most one for each framework is under way.
	Propose struct {
		Ticket    Ticket
		Principal string
		Commands  []state.Command
	}
	// ToExecutor sends a message to the executor in a container, if it can be reached.
	ToExecutor struct {
		Container dcos.TaskID
		Data      []byte
	}
	// Share tells the built-in scheduler what is offered.
	Share struct{ Room *share.Room }
	// Note is a line for the master's log.
	Note struct {
		Framework dcos.FrameworkID
		Text      string
	}
)

func (Subscribed) isEvent()   {}
func (Called) isEvent()       {}
func (Written) isEvent()      {}
func (Closed) isEvent()       {}
func (Changed) isEvent()      {}
func (Done) isEvent()         {}
func (FromExecutor) isEvent() {}
func (Wanted) isEvent()       {}

func (Answer) isEffect()     {}
func (Send) isEffect()       {}
func (Close) isEffect()      {}
func (Propose) isEffect()    {}
func (ToExecutor) isEffect() {}
func (Share) isEffect()      {}
func (Note) isEffect()       {}
