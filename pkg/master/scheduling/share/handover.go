package share

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Room tells the built-in scheduler what offers to frameworks leave for apps and
// runs. While nodes are shared, resources that become free are the scheduler's only
// once a Room includes them, so it gains nothing by being faster than a framework.
//
// The zero value means that no framework wants offers, and lifts all bounds.
type Room struct {
	// Round grows with each Room while nodes are shared.
	Round uint64
	// Index is that of the state from which it was derived.
	Index dcos.Index
	// Whole means that Nodes has all nodes. Otherwise it has those that changed.
	Whole bool
	// Nodes holds the most that may be used of each node. One that is gone has nil.
	Nodes map[dcos.NodeID]*resource.Set
}

// Shared reports whether the room bounds the scheduler.
func (r *Room) Shared() bool { return r.Round != 0 }

// Add makes r stand for itself followed by next, of which it keeps no map.
func (r *Room) Add(next *Room) {
	if next.Whole || !next.Shared() {
		*r = Room{Whole: next.Whole}
	}
	if r.Round, r.Index = next.Round, next.Index; r.Nodes == nil && len(next.Nodes) > 0 {
		r.Nodes = make(map[dcos.NodeID]*resource.Set, len(next.Nodes))
	}
	for id, left := range next.Nodes {
		if r.Nodes[id] = left; left == nil && r.Whole {
			delete(r.Nodes, id)
		}
	}
}

// Demand is the built-in scheduler's answer to a Room.
type Demand struct {
	// Round is that of the newest Room of which the scheduler has taken what it could.
	Round uint64
	// Index is that of its last placements. It places no more until it has a Room that
	// allows for them.
	Index dcos.Index
	// Wants are the roles with tasks that found no room, in the order of their names.
	Wants []Want
}

// Want says what the waiting tasks of a role need.
type Want struct {
	Role dcos.RoleID
	// Needs are amounts, of which each task needs at least one.
	Needs []resource.Set
}

// Equal reports whether both want the same.
func (w Want) Equal(o Want) bool {
	return w.Role == o.Role && slices.EqualFunc(w.Needs, o.Needs, resource.Set.Equal)
}
