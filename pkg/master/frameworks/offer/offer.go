// Package offer decides which framework is offered which free resources, and
// when.
//
// An offer holds nothing: the state checks room and quota when it applies an
// ACCEPT, and the first one wins. To make lost races rare, free resources go
// first to whoever is furthest below a fair share and has shown demand, for a
// short head start. Waiting apps and runs stand in the same line. What is not
// taken in that time is offered to the next as well, so a framework that sits on
// offers blocks nobody.
//
// The cost of a turn depends on what has changed. Memory is bounded by the
// numbers of nodes and of frameworks' roles. Nothing here outlives leadership.
package offer

import (
	"math"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/share"
	"github.com/dcos-go/dcos/pkg/resource"
)

// ID identifies an offer or an inverse offer.
type ID string

// Offer is what one framework may take of one node, in one role. It never
// changes, and neither does anything that it refers to.
type Offer struct {
	ID        ID
	Framework dcos.FrameworkID
	Role      dcos.RoleID
	Node      *dcos.Node     // as it was when the offer was made
	Resources []dcos.Portion // the unreserved one first, then the revocable one
	Made      dcos.Time
}

// Inverse asks a framework to give up a node that is being drained or is
// scheduled for maintenance.
type Inverse struct {
	ID        ID
	Framework dcos.FrameworkID
	Node      *dcos.Node
	Made      dcos.Time
}

// Framework is what a connected framework has said about the offers that it wants.
type Framework struct {
	ID         dcos.FrameworkID
	Roles      []dcos.RoleID // at least one
	Suppressed []dcos.RoleID // those of Roles in which it wants no offers

	Capabilities dcos.Capabilities

	// Minimum is min_allocatable_resources by role: an offer must have at least one
	// of these amounts. An empty list allows any offer. Without an entry it is
	// 0.01 cpus or 32 MiB of memory.
	Minimum map[dcos.RoleID][]resource.Set
	// Constraints restrict the nodes that are offered in a role.
	Constraints map[dcos.RoleID]*Constraints
}

// Options are the settings of a Core.
type Options struct {
	// Prefix begins each id. It must differ from that of every earlier core.
	Prefix string
	// Timeout is when an unanswered offer is rescinded; 0 means DefaultTimeout.
	Timeout time.Duration
	// Region is that of the master, or "".
	Region string
}

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 5 * time.Minute

// News is what a framework must be told, in the order of the fields.
type News struct {
	Framework        dcos.FrameworkID
	Rescinded        []ID
	Offers           []*Offer
	RescindedInverse []ID
	Inverse          []*Inverse
}

// Result is the result of a turn.
type Result struct {
	News []News // at most one for each framework
	// Room must be passed to the built-in scheduler, unless it is nil.
	Room *share.Room
	// Wake is when to call Turn though nothing has happened: 0 means never, and it
	// may have passed already.
	Wake dcos.Time
}

// Refusal is for how long a framework does not want to see again what it has left.
type Refusal time.Duration

// Unspecified is the refusal of a call that names none.
const Unspecified Refusal = -1

// The bounds of refusals, as in Mesos.
const (
	defaultRefusal = 5 * time.Second
	maxRefusal     = 365 * 24 * time.Hour
)

// RefusalOf returns the refusal that Filters.refuse_seconds stands for.
func RefusalOf(seconds *float64) Refusal {
	if seconds == nil || *seconds < 0 || math.IsNaN(*seconds) {
		return Unspecified
	}
	return Refusal(min(*seconds, maxRefusal.Seconds()) * float64(time.Second))
}

func (r Refusal) duration() time.Duration {
	if r < 0 {
		return defaultRefusal
	}
	return time.Duration(r)
}
