// Package share decides between roles: which goes first when there is not
// enough for all, and how much a role may still take.
//
// The order is weighted dominant resource fairness, applied at each level of the
// tree of roles. A role's share counts as no less than what its runs have had lately.
// The bounds are the limits of a role and of those above it, and
// what is kept free for the guarantees of others. The state checks the same
// bounds when it applies a command. Nothing here takes resources from running
// tasks, or knows on which node resources are.
package share

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Tree holds the roles of a view, and what they have been given since. It reads
// only the roles that it is asked about, so a new one costs next to nothing. It
// must not be used by several goroutines at once.
type Tree struct {
	view  state.View
	idle  bool // see Idle
	keeps bool // guarantees count
	total amounts
	root  Role // stands for the cluster
	roles map[dcos.RoleID]*Role
	spare *amounts // of the view; nil until it is needed
}

// Role is a role in a Tree. Its amounts include those of the roles below it.
type Role struct {
	ID dcos.RoleID

	tree      *Tree
	parent    *Role // nil for the cluster
	depth     int
	weight    float64
	limit     amounts
	guarantee amounts
	consumed  amounts
	below     amounts // kept free for the roles below
	past      amounts // see state.View.PastUse
	rank      rank

	// What the role's own work consumes, without the roles below.
	direct      amounts // since the view, until directKnown
	directKnown bool
}

// rank orders the roles that have the same parent.
type rank struct {
	short    bool    // it has less than its guarantee of every guaranteed kind
	weighted float64 // dominant share or past use, whichever is more, over weight
}

// guaranteeLevel is the feature level from which guarantees count. Earlier
// releases stored them without effect, and Apply ignores them below it too.
const guaranteeLevel = 4

// New returns the tree of a view.
func New(v state.View) *Tree {
	cluster, _ := v.Cluster()
	t := &Tree{view: v, keeps: cluster.Level >= guaranteeLevel, total: amountsOf(v.Capacity()), roles: map[dcos.RoleID]*Role{}}
	t.root = Role{tree: t, below: t.promised("")}
	return t
}

// Idle returns the tree of a view as if nothing were consumed or guaranteed:
// only limits bound its roles.
func Idle(v state.View) *Tree {
	t := New(v)
	t.idle, t.keeps, t.root.below = true, false, amounts{}
	return t
}

// Role returns a role. One without settings has weight 1 and no quota, and ""
// is dcos.DefaultRole.
func (t *Tree) Role(id dcos.RoleID) *Role {
	id = cmp.Or(id, dcos.DefaultRole)
	if r, ok := t.roles[id]; ok {
		return r
	}
	r := &Role{ID: id, tree: t, parent: &t.root, weight: 1, limit: unlimited}
	if above := id.Parent(); above != "" {
		r.parent = t.Role(above)
	}
	r.depth = r.parent.depth + 1
	if info, ok := t.view.Role(id); ok {
		r.weight, r.limit = float64(info.Weight)/1000, limitOf(info.Quota.Limit)
		if t.keeps {
			r.guarantee = amountsOf(info.Quota.Guarantee)
		}
	}
	if !t.idle {
		r.consumed, r.below, r.past = t.consumed(id), t.promised(id), t.past(id)
	}
	r.updateRank()
	t.roles[id] = r
	return r
}

// promised returns what is kept free for the roles below one; "" stands for the
// cluster.
func (t *Tree) promised(id dcos.RoleID) amounts {
	if !t.keeps {
		return amounts{}
	}
	return amountsOf(t.view.Promised(id))
}

func (t *Tree) consumed(id dcos.RoleID) amounts {
	unreserved, reserved := t.view.Consumed(id)
	return amountsOf(unreserved).plus(amountsOf(reserved))
}

func (t *Tree) past(id dcos.RoleID) amounts {
	cpus, mem, gpus := t.view.PastUse(id)
	return amounts{cpus, mem, 0, gpus}
}

// Dominant returns the largest part of any of the cluster's resources that s is.
func (t *Tree) Dominant(s resource.Set) float64 { return t.dominant(amountsOf(s)) }

func (t *Tree) dominant(a amounts) float64 {
	most := 0.0
	for k, all := range t.total {
		if all > 0 {
			most = max(most, float64(a[k])/float64(all))
		}
	}
	return most
}

// Weight returns the role's weight.
func (r *Role) Weight() float64 { return r.weight }

// Share returns the role's dominant share: 0.25 if it consumes a quarter of the
// cluster's memory and less of everything else. Reservations count, used or not.
func (r *Role) Share() float64 { return r.tree.dominant(r.consumed) }

// Take records that the role has been given unreserved resources.
func (r *Role) Take(s resource.Set) { r.add(amountsOf(s)) }

// TakeEach is Take for n tasks, or Return for -n.
func (r *Role) TakeEach(s resource.Set, n int) { r.add(amountsOf(s).times(n)) }

// Return records that unreserved resources of the role have become free.
func (r *Role) Return(s resource.Set) { r.TakeEach(s, -1) }

func (r *Role) add(a amounts) {
	r.direct = r.direct.plus(a)
	var grown amounts // what is kept free for the role just below
	for ; r != nil; r = r.parent {
		was := r.unmet()
		r.consumed, r.below = r.consumed.plus(a), r.below.plus(grown)
		grown = grown.plus(r.unmet()).minus(was)
		if r.parent != nil {
			r.updateRank()
		}
	}
}

// KeptForOthers returns what is kept free for guarantees on which the role cannot draw.
func (r *Role) KeptForOthers() resource.Set {
	kept := r.tree.root.below
	for ; r.parent != nil; r = r.parent {
		kept = kept.minus(r.unmet())
	}
	return kept.set()
}

// unmet returns the part of the guarantee that is neither consumed nor kept for
// roles below.
func (r *Role) unmet() amounts { return r.guarantee.excess(r.consumed.plus(r.below)) }

func (r *Role) updateRank() {
	r.rank = rank{short: r.guarantee != amounts{}, weighted: max(r.Share(), r.tree.dominant(r.past)) / r.weight}
	for k, promised := range r.guarantee {
		if promised > 0 && r.consumed[k] >= promised {
			r.rank.short = false
		}
	}
}

// directRank returns the rank of the role's own work among the roles below it.
// That work has weight 1 there.
func (r *Role) directRank() rank {
	if t := r.tree; !r.directKnown && !t.idle {
		r.direct, r.directKnown = r.direct.plus(t.consumed(r.ID)), true
		for id := range t.view.ConsumingRoles(r.ID) {
			if id.Parent() == r.ID {
				r.direct = r.direct.minus(t.consumed(id))
			}
		}
	}
	return rank{weighted: r.tree.dominant(r.direct)}
}

// Compare returns a negative number if work of role a goes before work of role
// b, a positive one if it goes after it, and 0 if they are the same role. Both
// must be of one tree.
//
// The two roles at which their paths from the top part decide: one that is short
// of its guarantee goes first, then the one with the lower share for its weight,
// then the first by name.
func Compare(a, b *Role) int {
	if a == b {
		return 0
	}
	x, y := Rivals(a, b)
	switch {
	case x == y.parent:
		return cmp.Or(compareRanks(x.directRank(), y.rank), -1)
	case y == x.parent:
		return cmp.Or(compareRanks(x.rank, y.directRank()), 1)
	}
	if c := compareRanks(x.rank, y.rank); c != 0 {
		return c
	}
	return cmp.Compare(x.ID, y.ID)
}

// Rivals returns the roles whose shares decide between two different roles:
// their ancestors that have the same parent. If one is above the other, it is
// returned with its child on the way to the other.
func Rivals(a, b *Role) (x, y *Role) {
	for a.parent != b.parent && a.parent != b && b.parent != a {
		if a.depth > b.depth {
			a = a.parent
		} else {
			b = b.parent
		}
	}
	return a, b
}

func compareRanks(a, b rank) int {
	switch {
	case a.short && !b.short:
		return -1
	case b.short && !a.short:
		return 1
	}
	return cmp.Compare(a.weighted, b.weighted)
}
