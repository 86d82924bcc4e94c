package state

import (
	"bytes"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// TablePools holds the pools of machines.
const TablePools Table = 51

// maxPoolBytes bounds an encoded pool, and thereby the texts of its provider.
const maxPoolBytes = 128 << 10

var poolRows = plain[dcos.Pool]{table: TablePools, name: "pools", key: func(p *dcos.Pool) string { return p.Name }}

var poolObject = object{
	rows: poolRows.kind(),
	commands: []*command{
		define(330, "put-pool", (*txn).putPool, func(c PutPool) string { return c.Pool.Name }).since(4),
		define(331, "remove-pool", (*txn).removePool, func(c RemovePool) string { return c.Name }).since(4),
		define(332, "drop-pool", (*txn).dropPool, nil).since(4),
	},
}

// PutPool adds a pool or replaces it, which also calls its removal off. A change ends the pool's
// troubles, so that the provider is tried again at once. While the pool has machines, neither
// dcos.Pool.Source nor Spot can change. Machines keep the price at which they were rented.
type PutPool struct {
	Pool dcos.Pool `cbor:"1,keyasint"`
}

// RemovePool makes a pool return its machines; the leader then drops it. It is refused while one
// of them holds data.
type RemovePool struct {
	Name string `cbor:"1,keyasint"`
	// Forget removes the pool at once, without a call to the provider. Its machines stay as they
	// are, and their nodes count as own ones from then on.
	Forget bool `cbor:"2,keyasint,omitempty"`
}

// DropPool ends the removal of a pool that has no rentals left. What it has spent is kept.
type DropPool struct {
	Name string `cbor:"1,keyasint"`
}

func (PutPool) isCommand()    {}
func (RemovePool) isCommand() {}
func (DropPool) isCommand()   {}

// Pool returns a pool.
func (v View) Pool(name string) (*dcos.Pool, bool) { return poolRows.in(v.t).Get(name) }

// Pools yields the pools in the order of their names.
func (v View) Pools() iter.Seq[*dcos.Pool] { return poolRows.in(v.t).All() }

// HasPools reports whether there is a pool.
func (v View) HasPools() bool { return poolRows.in(v.t).Len() > 0 }

func (x *txn) namedPool(name string) (*dcos.Pool, error) {
	p, ok := View{x.t}.Pool(name)
	if !ok {
		return nil, fmt.Errorf("%w: pool %.40s", dcos.ErrNotFound, name)
	}
	return p, nil
}

func (x *txn) putPool(c PutPool) error {
	p, v := c.Pool, View{x.t}
	p.CreatedAt, p.Removing = x.t.time, false
	if err := v.checkPool(&p); err != nil {
		return err
	}
	old, had := v.Pool(p.Name)
	if had {
		p.CreatedAt = old.CreatedAt
		if bytes.Equal(encodeRow(old), encodeRow(&p)) {
			return nil
		}
	}
	poolRows.put(x, &p)
	x.changeBook(p.Name, func(b *PoolBook) {
		b.Troubles, b.RemovedAt, b.Ended = nil, 0, slices.Clone(b.Ended)
		for i := range b.Ended { // the next machines may be different
			b.Ended[i].Rental.Offered, b.Ended[i].Rental.Isolation = resource.Set{}, 0
		}
	})
	for _, r := range slices.Collect(v.RentalsOf(p.Name)) {
		if !r.Offered.IsZero() && x.t.level() >= 5 {
			r = new(*r)
			r.Offered, r.Isolation = resource.Set{}, 0
			rentalRows.put(x, r)
		}
	}
	if had {
		x.followPool(old, &p)
	}
	return nil
}

// checkPool returns an error if a pool cannot be stored beside the others.
func (v View) checkPool(p *dcos.Pool) error {
	if err := p.Check(); err != nil {
		return err
	}
	old, had := v.Pool(p.Name)
	switch machines := v.Machines(p.Name); {
	case len(encodeRow(p)) > maxPoolBytes:
		return fmt.Errorf("%w: pool %s has over %d KiB", dcos.ErrInvalid, p.Name, maxPoolBytes>>10)
	case !had && poolRows.in(v.t).Len() >= dcos.MaxPools:
		return fmt.Errorf("%w: there are %d pools, which is the most: remove one first", dcos.ErrExhausted, dcos.MaxPools)
	case machines > 0 && old.Source() != p.Source():
		return fmt.Errorf("%w: pool %s has machines from %s, and could not return them to %s: add a pool with another name, and remove this one",
			dcos.ErrConflict, p.Name, old.Source(), p.Source())
	case machines > 0 && old.Spot != p.Spot:
		return fmt.Errorf("%w: pool %s has machines, so spot cannot change: add a pool with another name, and remove this one", dcos.ErrConflict, p.Name)
	}
	for other := range v.Pools() {
		if other.Name != p.Name && p.Provider.Grouped() && other.Source() == p.Source() {
			return fmt.Errorf("%w: pool %s: %s belongs to pool %s already", dcos.ErrConflict, p.Name, p.Source(), other.Name)
		}
	}
	return nil
}

// nodesOf returns the nodes of a pool, also those that have no rental at present.
func (v View) nodesOf(pool string) []*dcos.Node {
	return slices.DeleteFunc(slices.Collect(v.Nodes()), func(n *dcos.Node) bool { return n.Rented == nil || n.Rented.Pool != pool })
}

// followPool brings a change of a pool to its nodes.
func (x *txn) followPool(before, after *dcos.Pool) {
	if before.Order == after.Order && before.Region == after.Region && maps.Equal(before.Attributes, after.Attributes) {
		return
	}
	for _, old := range (View{x.t}).nodesOf(after.Name) {
		n := *old
		n.Attributes = maps.Clone(old.Attributes)
		for name := range before.Attributes {
			delete(n.Attributes, name)
		}
		View{x.t}.describeRented(&n)
		put(x, TableNodes, &x.t.nodes, string(n.ID), &n)
	}
}

func (x *txn) removePool(c RemovePool) error {
	old, err := x.namedPool(c.Name)
	if err != nil {
		return err
	}
	v := View{x.t}
	if c.Forget {
		for _, r := range slices.Collect(v.RentalsOf(c.Name)) {
			x.closeRental(r, "its pool was removed without returning it", false)
		}
		x.deletePool(c.Name)
		return nil
	}
	for r := range v.RentalsOf(c.Name) {
		if err := v.checkReturn(r); err != nil {
			return fmt.Errorf("pool %s: %w", c.Name, err)
		}
	}
	if !old.Removing {
		p := *old
		p.Removing = true
		poolRows.put(x, &p)
	}
	return nil
}

func (x *txn) dropPool(c DropPool) error {
	p, err := x.namedPool(c.Name)
	if err != nil {
		return err
	}
	if !p.Removing || (View{x.t}).Machines(c.Name) > 0 {
		return fmt.Errorf("%w: pool %s is not being removed, or still has machines", dcos.ErrConflict, c.Name)
	}
	x.deletePool(c.Name)
	return nil
}

// deletePool removes a pool without rentals. The nodes that are left of it become own ones.
func (x *txn) deletePool(name string) {
	for _, old := range (View{x.t}).nodesOf(name) {
		n := reopened(old)
		n.Rented = nil
		put(x, TableNodes, &x.t.nodes, string(n.ID), n)
	}
	poolRows.remove(x, name)
	x.changeBook(name, func(b *PoolBook) { b.Troubles, b.RemovedAt = nil, x.t.time })
	x.forgetBooks()
}
