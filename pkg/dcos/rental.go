package dcos

import "github.com/dcos-go/dcos/pkg/resource"

// Rental is one machine of a pool. It is stored before the provider is asked for the machine, and
// ends only when the provider no longer has it.
type Rental struct {
	// ID is never used twice in a cluster. The provider gets it as a tag, and as the token that
	// makes a repeated request harmless.
	ID     string      `cbor:"1,keyasint"`
	Pool   string      `cbor:"2,keyasint"`
	Type   string      `cbor:"3,keyasint"`
	Zone   string      `cbor:"4,keyasint,omitempty"`
	Hourly int64       `cbor:"5,keyasint,omitempty"`
	Phase  RentalPhase `cbor:"6,keyasint"`
	// Why says why it was started, and For names the first few apps that waited for it.
	Why string  `cbor:"7,keyasint,omitempty"`
	For []AppID `cbor:"8,keyasint,omitempty"`
	// Instance, Aliases and Addresses are what the provider calls the machine, once it has told.
	Instance  string   `cbor:"9,keyasint,omitempty"`
	Aliases   []string `cbor:"10,keyasint,omitempty"`
	Addresses []string `cbor:"11,keyasint,omitempty"`
	// Node is set once the machine has used its token.
	Node NodeID `cbor:"12,keyasint,omitempty"`
	// Ending says why it is being returned.
	Ending string `cbor:"13,keyasint,omitempty"`
	// Tries counts the calls that may have started it. Each is counted before it is made.
	Tries uint32 `cbor:"15,keyasint,omitempty"`
	// Load is the work that it was rented for. It is dropped when the machine begins to leave.
	Load []Lot `cbor:"16,keyasint,omitempty"`
	// Progress is how far the machine has come in joining, or why it has failed to, by its own word.
	Progress string `cbor:"323,keyasint,omitempty"`
	// Offered and Isolation are what its node had when it joined. They outlast the node, so that a type
	// that has turned out too small for some work is not rented for it again. A change of the pool clears them.
	Offered   resource.Set `cbor:"315,keyasint,omitzero"`
	Isolation Isolation    `cbor:"316,keyasint,omitempty"`

	AskedAt Time `cbor:"20,keyasint"`
	Since   Time `cbor:"21,keyasint"` // when it entered the phase
	// NoticeAt is when the provider takes a spot machine back; 0 without a notice.
	NoticeAt Time `cbor:"22,keyasint,omitempty"`
	TriedAt  Time `cbor:"23,keyasint,omitempty"` // of the last try
	JoinedAt Time `cbor:"24,keyasint,omitempty"` // when it became a node; 0 if it never has
}

// Lot is a number of an app's tasks.
type Lot struct {
	App   AppID  `cbor:"1,keyasint"`
	Count uint32 `cbor:"2,keyasint"`
}

// MaxLots bounds the load of a rental.
const MaxLots = 256

// Coming reports whether the machine is on its way to becoming a node.
func (r *Rental) Coming() bool { return r.Phase == RentalAsked || r.Phase == RentalStarting }

// Going reports whether the machine is on its way back to the provider.
func (r *Rental) Going() bool { return r.Phase == RentalLeaving || r.Phase == RentalReturning }

// Cost returns what the machine costs between two times, if it is kept that long.
func (r *Rental) Cost(from, until Time) int64 { return CostOf(r.Hourly, until-max(from, r.AskedAt)) }

// EndedRental is a machine that the provider no longer has, or never had.
type EndedRental struct {
	Rental Rental `cbor:"1,keyasint"`
	At     Time   `cbor:"2,keyasint"`
	Cost   int64  `cbor:"3,keyasint,omitempty"`
}

// DrainToReturn is the reason of the drain of a node whose machine goes back to its provider.
const DrainToReturn = "its machine is being returned"

// Trouble is something that keeps a pool from getting or returning machines.
type Trouble struct {
	// Type and Zone are "" if it concerns all of them.
	Type string `cbor:"1,keyasint,omitempty"`
	Zone string `cbor:"2,keyasint,omitempty"`
	Kind string `cbor:"3,keyasint"`
	// Words are for users, with the next step.
	Words string `cbor:"4,keyasint"`
	// Failures counts the failures in a row, and RetryAt is the end of the pause after the last.
	Failures uint32 `cbor:"5,keyasint,omitempty"`
	RetryAt  Time   `cbor:"6,keyasint,omitempty"`
	Since    Time   `cbor:"7,keyasint,omitempty"` // written by state only
}

// Concerns reports whether the trouble applies to machines of a type in a zone.
func (t *Trouble) Concerns(machineType, zone string) bool {
	return (t.Type == "" || t.Type == machineType) && (t.Zone == "" || t.Zone == zone)
}

// RentalPhase is how far a rental has come.
type RentalPhase string

// The phases of a rental.
const (
	RentalAsked     RentalPhase = "asked"     // the provider may have started it, or not
	RentalStarting  RentalPhase = "starting"  // it exists, and has not registered as a node
	RentalRunning   RentalPhase = "running"   // it is a node
	RentalLeaving   RentalPhase = "leaving"   // its work moves away
	RentalReturning RentalPhase = "returning" // it is no node any more; the provider may still have it
)

// Rented says that a node is a machine of a pool.
type Rented struct {
	Pool   string `cbor:"1,keyasint"`
	Rental string `cbor:"2,keyasint,omitempty"` // "" while an installed machine is switched off
	Order  uint32 `cbor:"3,keyasint,omitempty"` // the pool's
	Spot   bool   `cbor:"4,keyasint,omitempty"`
}
