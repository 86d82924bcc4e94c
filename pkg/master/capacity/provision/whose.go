package provision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// An address does not prove that a listed machine is a node: clouds use addresses again, and two
// sites may have the same ones. Taking the wrong node would drain and remove it, and missing the
// right one would end its machine with its volumes. What cannot be told is left to the operator.

// restoredIndex is an index that a cluster reaches only by being restored or recovered.
const restoredIndex = dcos.RestoreStep * dcos.RestoreStep

// nodeOn returns the node that may run on a machine without a rental, or nil.
func (c *comparison) nodeOn(in cloud.Instance) *dcos.Node {
	n := c.nodeAt(in)
	if c.a.pool.Installed() {
		return n
	}
	for _, e := range c.v.EndedRentals(c.a.pool.Name) {
		switch left, ok := c.v.Node(e.Rental.Node); {
		case !ok || e.Rental.Instance == "" || left.Rented != nil && left.Rented.Rental != "" || !c.v.KeepsData(left.ID):
		case e.Rental.Instance == in.ID:
			return left
		case n != nil && n.ID == left.ID:
			n = nil
		}
	}
	if n != nil && c.elsewhere(n, in) {
		return nil
	}
	return n
}

// elsewhere reports whether a node that has the address of a machine is taken to be another machine.
func (c *comparison) elsewhere(n *dcos.Node, in cloud.Instance) bool {
	if r, ok := c.v.RentalOfNode(n.ID); ok && r.ID != in.Rental && r.Instance != in.ID && slices.Contains(r.Addresses, n.IP) {
		return true
	}
	return n.State != dcos.NodeActive && !c.v.KeepsData(n.ID)
}

// olderThan reports whether a node was there before a machine was started for a rental.
func olderThan(n *dcos.Node, r *dcos.Rental) bool { return r.Tries > 0 && n.CreatedAt < r.AskedAt }

// doubt says why a machine without a rental is left alone, or returns "". n is from nodeOn.
func (c *comparison) doubt(in cloud.Instance, n *dcos.Node) string {
	switch {
	case n == nil && c.forgotten(in):
		return unknownWords(in)
	case n == nil || c.a.pool.Installed():
	case n.Rented != nil && n.Rented.Pool != c.a.pool.Name, n.Rented == nil && c.askedSince(n):
		return fmt.Sprintf("%s has the address %s of node %s, which the pool was not given, so both are left alone: "+
			"if it is another machine, end it at the provider, and give the pool a network whose addresses no other machine has; otherwise take it out of the provider's list",
			in.ID, n.IP, n.Hostname)
	}
	return ""
}

// askedSince reports whether the pool has asked for a machine since a node joined. Nodes that it was
// given when it was added are adopted before its first request.
func (c *comparison) askedSince(n *dcos.Node) bool {
	p := c.a.pool
	for r := range c.v.RentalsOf(p.Name) {
		if olderThan(n, r) {
			return true
		}
	}
	return slices.ContainsFunc(c.v.EndedRentals(p.Name), func(e dcos.EndedRental) bool { return e.At > p.CreatedAt && olderThan(n, &e.Rental) })
}

// forgotten reports whether a group's machine without a rental may have worked for the masters before a restore.
func (c *comparison) forgotten(in cloud.Instance) bool {
	if in.StartedAt == 0 {
		return c.a.forgotten[in.ID]
	}
	return c.restoredGroup() && in.StartedAt < c.v.Index().RestoredAt() && c.mayHoldData(in)
}

// restoredGroup reports whether the pool is a group of restored masters. A new pool is given its machines.
func (c *comparison) restoredGroup() bool {
	p := c.a.pool
	return p.Provider.Grouped() && c.v.Index() >= restoredIndex && c.now.Sub(p.CreatedAt) >= Lag
}

// noteForgotten takes the machines without a rental in a leader's first list. Those of a group have no
// tags. Where their age is unknown too, only their number shows that they are not just the ones that were asked for.
func (c *comparison) noteForgotten(unknown []cloud.Instance) {
	p := c.a.pool
	if !c.restoredGroup() {
		return
	}
	found, asked := map[string]bool{}, 0
	for _, in := range unknown {
		if (in.State == cloud.Alive || in.State == cloud.Failed) && !c.isMaster(in) && c.nodeOn(in) == nil && c.mayHoldData(in) {
			found[in.ID] = true
		}
	}
	for r := range c.v.RentalsOf(p.Name) {
		if r.Instance == "" {
			asked++
		}
	}
	if len(found) > asked {
		c.a.forgotten = found
	}
}

func unknownWords(in cloud.Instance) string {
	return in.ID + " is a machine of the pool but is unknown here, as after a restore, and may hold volumes; it counts for the pool's limits: copy what you need from it, and end it at the provider"
}

// addStray counts a machine, at the highest price if the pool lacks its type.
func (a *account) addStray(in cloud.Instance) {
	kind, known := a.pool.Type(in.Type)
	if !known {
		kind = slices.MaxFunc(a.pool.Types, func(a, b dcos.MachineType) int { return cmp.Compare(a.Hourly, b.Hourly) })
	}
	a.strays, a.strayHourly = a.strays+1, a.strayHourly+kind.Hourly
}

// uncounted reports whether a pool may have strays that no list has shown yet.
func (t *turn) uncounted(a *account) bool { return a.listed == 0 && t.v.Index() >= restoredIndex }
