package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state/cow"
)

// pool holds sums over all nodes and roles, so that keeping guarantees costs a
// placement the same in a cluster of any size. It is derived from rows.
type pool struct {
	total  amounts         // of the nodes that are neither lost nor removed
	open   amounts         // of the nodes that take tasks
	use    roleUse         // of all roles, on any node
	burst  resource.Scalar // the memory kept for bursts, on any node
	closed cow.Map[dcos.NodeID, struct{}]
	// promises has the roles with a guarantee and those above them. The key ""
	// stands for the cluster.
	promises cow.Map[dcos.RoleID, promise]
}

// promise is what is kept free for a role and the roles below it.
type promise struct {
	guarantee amounts
	own       amounts // of the guarantee: neither consumed nor part of below
	below     amounts // for the roles below
}

func (p *pool) copy() pool {
	c := *p
	c.closed, c.promises = p.closed.Copy(), p.promises.Copy()
	return c
}

// Capacity returns the resources of all nodes that are not lost, without ports.
func (v View) Capacity() resource.Set { return v.t.pool.total.set() }

// Spare returns what is Free on the nodes that take tasks, without ports.
func (v View) Spare() resource.Set { return v.t.spare().set() }

// Promised returns what is kept free for the guarantees of the roles below a
// role; "" stands for the cluster.
func (v View) Promised(below dcos.RoleID) resource.Set {
	p, _ := v.t.pool.promises.Get(below)
	return p.below.set()
}

// ConsumingRoles yields the roles at any depth below a role that consume
// anything, in the order of their names; "" stands for the cluster. They need
// not have settings.
func (v View) ConsumingRoles(below dcos.RoleID) iter.Seq[dcos.RoleID] {
	first := below
	if below != "" {
		first += "/"
	}
	return func(yield func(dcos.RoleID) bool) {
		v.t.roleUse.Ascend(first, func(id dcos.RoleID, _ roleUse) bool {
			return (below == "" || below.Covers(id)) && yield(id)
		})
	}
}

// countNode adds a node to the sums if sign is 1, and takes it out if sign is -1.
func (p *pool) countNode(n *dcos.Node, sign int) {
	if n == nil {
		return
	}
	has := amountsOf(n.Total)
	if sign < 0 {
		has = amounts{}.minus(has)
	}
	if n.State != dcos.NodeLost && n.State != dcos.NodeRemoved {
		p.total = p.total.plus(has)
	}
	switch {
	case n.Schedulable():
		p.open = p.open.plus(has)
	case sign > 0:
		p.closed.Set(n.ID, struct{}{})
	default:
		p.closed.Delete(n.ID)
	}
}

// leastSpare returns what is spare if nothing is on the nodes that take no tasks.
func (p *pool) leastSpare() amounts {
	return p.open.minus(p.use.consumed()).minus(amounts{mem: p.burst})
}

func (t *tables) spare() amounts {
	spare := t.pool.leastSpare()
	t.pool.closed.Scan(func(id dcos.NodeID, _ struct{}) bool {
		spare = spare.plus(amountsOf(t.load(id)))
		return true
	})
	return spare
}

// setGuarantee records the guarantee of a role.
func (t *tables) setGuarantee(role dcos.RoleID, guarantee resource.Set) {
	p, _ := t.pool.promises.Get(role)
	if p.guarantee != amountsOf(guarantee) {
		p.guarantee = amountsOf(guarantee)
		t.pool.promises.Set(role, p)
		t.updatePromises(role)
	}
}

// updatePromises brings the promises of a role and of all above it up to date,
// after its guarantee or its consumption has changed.
func (t *tables) updatePromises(role dcos.RoleID) {
	if t.pool.promises.Len() == 0 {
		return
	}
	var grown amounts // what is promised to the role just below
	for r := role; ; r = r.Parent() {
		old, known := t.pool.promises.Get(r)
		u, _ := t.roleUse.Get(r)
		p := promise{guarantee: old.guarantee, below: old.below.plus(grown)}
		p.own = p.guarantee.excess(u.consumed().plus(p.below))
		grown = grown.plus(p.own).minus(old.own)
		switch {
		case p == promise{}:
			if known {
				t.pool.promises.Delete(r)
			}
		case p != old:
			t.pool.promises.Set(r, p)
		}
		if r == "" {
			return
		}
	}
}

// excess returns by how much a exceeds b.
func (a amounts) excess(b amounts) amounts {
	return amounts{max(a.cpus-b.cpus, 0), max(a.mem-b.mem, 0), max(a.disk-b.disk, 0), max(a.gpus-b.gpus, 0)}
}

// where returns a without the kinds of which b has nothing.
func (a amounts) where(b amounts) amounts {
	return amounts{a.cpus * min(b.cpus, 1), a.mem * min(b.mem, 1), a.disk * min(b.disk, 1), a.gpus * min(b.gpus, 1)}
}

// checkPromises returns an error if a role would take what is kept free for
// others: in the cluster, or within the limit of a role above it. What its own
// guarantee covers, or that of a role above it, it may always take.
func (t *tables) checkPromises(role dcos.RoleID, more resource.Set) error {
	if t.pool.promises.Len() == 0 || t.level() < 4 {
		return nil
	}
	rest, own := amountsOf(more).excess(amounts{}), amounts{}
	for r := range withAncestors(role) {
		p, _ := t.pool.promises.Get(r)
		if info, ok := roleRows.in(t).Get(string(r)); ok && p.below != (amounts{}) {
			u, _ := t.roleUse.Get(r)
			if kind, over := info.Quota.Limit.Exceeded(u.consumed().plus(p.below).plus(rest).where(rest).set()); over {
				return fmt.Errorf("%w: the %s that role %s has left within its limit are kept for the guarantees of roles below it", dcos.ErrExhausted, kind, r)
			}
		}
		rest, own = rest.excess(p.own), own.plus(p.own)
	}
	all, _ := t.pool.promises.Get("")
	wanted := rest.plus(all.below).where(rest).where(all.below.minus(own)).set()
	if wanted.FitsIn(t.pool.leastSpare().excess(amounts{}).set()) {
		return nil
	}
	if kind, lacks := wanted.Lacking(t.spare().excess(amounts{}).set()); lacks {
		return fmt.Errorf("%w: role %s cannot have more %s: what is free is kept for the guarantees of other roles", dcos.ErrExhausted, role, kind)
	}
	return nil
}
