package dcos

import (
	"cmp"
	"maps"

	"github.com/dcos-go/dcos/pkg/resource"
)

// Pool is a supply of machines that the leader starts when work waits, and returns when it is
// done. Money is in millionths of the price list's currency.
type Pool struct {
	Name string `cbor:"1,keyasint"`
	// Order ranks the pools: a lower one is used first, and among equals the cheaper machines.
	// Own machines come before every pool.
	Order    uint32   `cbor:"2,keyasint,omitempty"`
	Provider Provider `cbor:"3,keyasint"`
	// Types are what may be started. Their Size is what the agent of such a machine offers.
	Types []MachineType `cbor:"4,keyasint"`
	// Region and Zones become the fault domains of the nodes. No zones means one without a name.
	Region string   `cbor:"5,keyasint,omitempty"`
	Zones  []string `cbor:"6,keyasint,omitempty"`
	Spot   bool     `cbor:"7,keyasint,omitempty"`

	Min uint32 `cbor:"8,keyasint,omitempty"`
	Max uint32 `cbor:"9,keyasint,omitempty"`
	// Schedules replace Min, and lower Max, at certain times.
	Schedules []ScaleWindow `cbor:"10,keyasint,omitempty"`
	// Spare is how much CPU and memory should be free, on own machines and this pool's together.
	Spare resource.Set `cbor:"11,keyasint,omitzero"`
	Limit SpendLimit   `cbor:"12,keyasint,omitzero"`

	// JoinMillis is how long a machine has to join, and CalmMillis how long it must have been
	// unneeded before it is returned.
	JoinMillis int64 `cbor:"13,keyasint"`
	CalmMillis int64 `cbor:"14,keyasint"`

	// Attributes are those of the nodes, and Settings further configuration keys of their agents.
	Attributes map[string]string `cbor:"15,keyasint,omitempty"`
	Settings   map[string]string `cbor:"16,keyasint,omitempty"`
	// Masters are the addresses at which the machines reach the masters, if not their own.
	Masters []string `cbor:"17,keyasint,omitempty"`

	// Written by state only:
	CreatedAt Time `cbor:"20,keyasint,omitempty"`
	// Removing means that the pool returns its machines, and is removed with the last of them.
	Removing bool `cbor:"21,keyasint,omitempty"`
}

// SpendLimit bounds what rented machines cost in any hour, and in a calendar month of UTC.
// 0 means no limit.
type SpendLimit struct {
	Hour  int64 `cbor:"1,keyasint,omitempty"`
	Month int64 `cbor:"2,keyasint,omitempty"`
}

// FieldPool is the field that stands for a node's pool in constraints. Its value is OwnPool on
// a machine that is not rented.
const (
	FieldPool = "@pool"
	OwnPool   = "own"
)

// AttributeInstanceType is the attribute of a rented node that names its type of machine.
const AttributeInstanceType = "instance-type"

// Type returns one of the pool's types.
func (p *Pool) Type(name string) (MachineType, bool) {
	for _, t := range p.Types {
		if t.Name == name {
			return t, true
		}
	}
	return MachineType{}, false
}

// Installed reports whether the pool only switches machines on and off, which keep their nodes.
func (p *Pool) Installed() bool { return p.Provider.Command != nil && p.Provider.Command.Installed }

// Describe makes n the node of one of the pool's machines. It modifies nothing that n refers to.
func (p *Pool) Describe(n *Node, r *Rental) {
	n.Rented = &Rented{Pool: p.Name, Rental: r.ID, Order: p.Order, Spot: p.Spot}
	n.Region, n.Zone = cmp.Or(p.Region, n.Region), cmp.Or(r.Zone, n.Zone)
	attributes := make(map[string]string, len(n.Attributes)+len(p.Attributes)+1)
	maps.Copy(attributes, n.Attributes)
	maps.Copy(attributes, p.Attributes)
	if r.Type != "" {
		attributes[AttributeInstanceType] = r.Type
	}
	n.Attributes = attributes
}

// DiskGiB returns the disk that all machines of a pool are started with, or 0 if it names none.
func (p *Provider) DiskGiB() int64 {
	switch {
	case p.AWS != nil && p.AWS.DiskGiB > 0:
		return int64(p.AWS.DiskGiB)
	case p.OpenStack != nil && p.OpenStack.DiskGiB > 0:
		return int64(p.OpenStack.DiskGiB)
	}
	return 0
}
