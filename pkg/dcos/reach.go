package dcos

import "slices"

// Reach says which machines the tasks of an app may use, as far as their constraints allow.
type Reach uint8

// The reaches.
const (
	ReachRented Reach = iota // own machines, and rented ones that are not spot machines
	ReachSpot                // all machines
	ReachOwn                 // own machines only
)

// Reach returns which machines the app may use. Data is lost with a rented machine, so an app
// with volumes needs a constraint on FieldPool, and persistent volumes are never on spot machines.
func (a *App) Reach() Reach {
	switch {
	case a.EveryNode || a.IsCommand() && !a.IsTrial(): // they serve what runs there anyway
		return ReachSpot
	case a.Framework != nil, a.Keeper() != "": // the framework or the keeper has chosen
		return ReachRented
	case a.WritesData() && !slices.ContainsFunc(a.Constraints, func(c Constraint) bool { return c.Field == FieldPool }):
		return ReachOwn
	case (a.Spot || a.BestEffort()) && !a.Resident():
		return ReachSpot
	}
	return ReachRented
}

// WritesData reports whether the app mounts persistent volumes, or may write to a directory of the host.
func (a *App) WritesData() bool {
	return slices.ContainsFunc(a.VolumeMounts(), func(v VolumeMount) bool {
		return v.Persistent != nil || v.From != nil || v.HostPath != "" && !v.ReadOnly
	})
}

// Admits reports whether a node is within the reach.
func (r Reach) Admits(n *Node) bool {
	return n.Rented == nil || r == ReachSpot || r == ReachRented && !n.Rented.Spot
}

// Pool returns the name of the node's pool, or OwnPool.
func (n *Node) Pool() string {
	if n.Rented == nil {
		return OwnPool
	}
	return n.Rented.Pool
}

// Spot reports whether a provider may take the node's machine back at short notice.
func (n *Node) Spot() bool { return n.Rented != nil && n.Rented.Spot }

// Tier ranks nodes for new work: 0 for own machines, which come first, and then by the order of
// their pools. Among equals spot machines come first, which leaves the others to the work that
// needs them. It is less than 1<<34.
func (n *Node) Tier() int64 {
	switch {
	case n.Rented == nil:
		return 0
	case n.Rented.Spot:
		return 2*int64(n.Rented.Order) + 1
	}
	return 2*int64(n.Rented.Order) + 2
}
