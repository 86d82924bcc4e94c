// Package cloud has what the leader and the providers of machines say to each other. The packages
// below it implement Provider.
package cloud

import (
	"context"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The tags of the machines that dcos starts.
const (
	TagCluster = "dcos-cluster"
	TagPool    = "dcos-pool"
	TagRental  = "dcos-rental"
)

// Config is all that a provider is opened with.
type Config struct {
	Cluster string // its id
	Pool    *dcos.Pool
	Secret  []byte // the value of Pool.Provider.Secret, or nil
}

// Provider starts and ends the machines of one pool. Its methods may be called concurrently, and
// return when their context ends. Any error that is not an *Error counts as Unsure.
type Provider interface {
	// Check changes nothing. It tries the login and as many permissions as it can, and looks up the
	// pool's types, of which only the names need be set.
	Check(ctx context.Context) (Offer, error)
	// List returns all machines of the pool, or an error: never a part. It may lag behind Start.
	List(ctx context.Context) (Listing, error)
	// Start asks for one machine, and does not wait for it to boot. Groups refuse it.
	Start(ctx context.Context, l Launch) (Instance, error)
	// Grow raises the size of a group to so many machines. It never lowers it, since the provider
	// would choose which machines end. Other providers refuse it.
	Grow(ctx context.Context, size int) error
	// Trim lowers the size of a group to the machines that it has, to withdraw what it could not
	// deliver. Other providers refuse it.
	Trim(ctx context.Context) error
	// Stop ends a machine, and makes its group smaller by one. It refuses one that is not the
	// pool's. One that has ended already, or is ending, is no error and changes no size.
	Stop(ctx context.Context, instance string) error
}

// WaveStopper is a Provider that can do what Stop does for many machines in one request.
type WaveStopper interface {
	StopAll(ctx context.Context, instances []string) error
}

// LongestRetryAfter bounds Error.RetryAfter.
const LongestRetryAfter = time.Hour

// Offer is what Check has found.
type Offer struct {
	// Types have the full sizes of the machines, and Hourly only if the provider tells prices.
	Types []dcos.MachineType
	Zones []string // of a group
	Max   int      // of a group; 0 if it has none
	Spot  bool     // a group has spot machines
	// Present counts the machines that the pool would have from the start.
	Present  int
	Warnings []string
}

// Launch asks for one machine.
type Launch struct {
	Rental, Type, Zone string
	UserData           string // holds a secret
}

// Listing is what a provider has of a pool.
type Listing struct {
	Instances []Instance
	// Size is how many machines a group is meant to have, and Trouble why it gets no more.
	Size    int
	Trouble *Error
}

// Instance is a machine at a provider.
type Instance struct {
	ID     string
	Rental string // from its tag; "" in a group
	// Aliases are further names by which the machine knows itself.
	Aliases    []string
	Addresses  []string
	Type, Zone string
	State      State
	Cause      string // why it has failed or ended, if the provider says
	// NoticeAt is when the provider takes it back; 0 without a notice.
	NoticeAt dcos.Time
	// StartedAt is 0 if the provider does not say. In a group it tells which machines are older than a restore.
	StartedAt dcos.Time
}

// State is what a provider says of a machine.
type State uint8

// The states of a machine.
const (
	Alive  State = iota // starting or running
	Failed              // broken or stopped; it exists until Stop
	Ending              // it will be gone without another call
	Gone                // listed, but ended for good
)

// Error is a provider's refusal. Words are for users, with the next step, and hold no secret.
type Error struct {
	Kind  Kind
	Words string
	// RetryAfter is how long the provider wants no such call, if it says so.
	RetryAfter time.Duration
}

func (e *Error) Error() string { return e.Words }

// Kind says what a refusal applies to. All but Unsure mean that this call has changed nothing.
type Kind uint8

// The kinds of refusal.
const (
	Unsure      Kind = iota // no answer, or none that could be read: the call may have had its effect
	Throttled               // too many calls
	Login                   // wrong or missing keys
	Permission              // the login may not do that
	Invalid                 // an unknown type, image, network or group
	Quota                   // the account may have no more
	Capacity                // the zone has no machine of the type at present
	Unreachable             // the request was not sent
)

// Errorf returns an Error of a kind, with formatted words.
func Errorf(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Words: fmt.Sprintf(format, args...)}
}
