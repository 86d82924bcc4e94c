package share

import (
	"fmt"
	"math"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Bound is a reason why a role may take only so much of one kind of resource.
type Bound struct {
	// Role is the role whose limit it is; "" if it is what the cluster has free.
	Role dcos.RoleID
	Kind resource.Kind // "" in the zero value, which bounds nothing
	// Guarantee means that there is more, but it is kept for other roles.
	Guarantee bool

	of   *Role // the role that asks
	at   *Role // Role, or the cluster
	k    int   // Kind, in amounts
	left resource.Scalar
	need resource.Scalar // of one task
}

// bounds yields all that bounds the role. Limits come before guarantees at each
// level.
func (r *Role) bounds(yield func(Bound) bool) {
	var own amounts // what the guarantees on the way so far have for this role
	at := r
	for ; at.parent != nil; at = at.parent {
		for k, most := range at.limit {
			if most == noLimit {
				continue
			}
			b := Bound{Role: at.ID, Kind: kinds[k], of: r, at: at, k: k, left: most - at.consumed[k]}
			if !yield(b) {
				return
			}
			if b.Guarantee, b.left = true, own[k]+max(0, b.left-at.below[k]); at.below[k] > 0 && !yield(b) {
				return
			}
		}
		own = own.plus(at.unmet())
	}
	for k, kept := range at.below {
		if kept > own[k] && !yield(Bound{Kind: kinds[k], Guarantee: true, of: r, at: at, k: k, left: own[k] + max(0, r.tree.free()[k]-kept)}) {
			return
		}
	}
}

// free returns what is neither used nor reserved on the nodes that take tasks.
func (t *Tree) free() amounts {
	if t.spare == nil {
		spare := amountsOf(t.view.Spare())
		t.spare = &spare
	}
	return t.spare.minus(t.root.consumed)
}

// Fit returns how many more tasks with that need the role may have outside of
// reservations, and the bound that decides it. It is math.MaxInt if nothing
// bounds them. A role that is over a limit may have no task that needs anything.
func (r *Role) Fit(need resource.Set) (n int, why Bound) { return r.fit(need, false) }

// FitLimits is Fit in a cluster that grows as needed, where only the limits of roles are bounds.
func (r *Role) FitLimits(need resource.Set) int {
	n, _ := r.fit(need, true)
	return n
}

// Shortfall returns by how much the cluster must grow before the role may have a task with that need,
// of the kinds of which less is free than is kept for others. New machines serve those guarantees first.
func (r *Role) Shortfall(need resource.Set) resource.Set {
	var lack amounts
	each := amountsOf(need)
	for b := range r.bounds {
		if b.Role != "" || b.left >= each[b.k] {
			continue
		}
		if unmet := b.at.below[b.k] - r.tree.free()[b.k]; unmet > 0 {
			lack[b.k] = unmet + each[b.k] - b.left
		}
	}
	return lack.set()
}

func (r *Role) fit(need resource.Set, growing bool) (n int, why Bound) {
	each := amountsOf(need)
	n = math.MaxInt
	for b := range r.bounds {
		more := math.MaxInt
		switch b.need = each[b.k]; {
		case growing && b.Role == "":
		case b.left < 0 && !need.IsZero():
			more = 0
		case b.need > 0:
			more = int(b.left / b.need)
		}
		if more < n {
			n, why = more, b
		}
	}
	return n, why
}

// Chop returns the part of unreserved resources that the role may take. Ports
// stay, unless the role is over a limit and may take nothing.
func (r *Role) Chop(free resource.Set) resource.Set {
	a := amountsOf(free)
	for b := range r.bounds {
		if b.left < 0 {
			return resource.Set{}
		}
		a[b.k] = min(a[b.k], b.left)
	}
	out := a.set()
	out.Ports = free.Ports
	return out
}

// Words says what the bound is, as the tree is now.
func (b Bound) Words() string {
	switch {
	case b.Kind == "":
		return ""
	case !b.Guarantee:
		return fmt.Sprintf("role %s uses %s %s and its limit is %s", b.Role, b.at.consumed[b.k], b.Kind, b.at.limit[b.k])
	}
	free, where := b.of.tree.free()[b.k], "the cluster has free"
	if b.Role != "" {
		free, where = b.at.limit[b.k]-b.at.consumed[b.k], fmt.Sprintf("role %s has left within its limit", b.Role)
	}
	whom, kept := b.keptFor()
	return fmt.Sprintf("%s %s are kept for the guarantee of %s, and %s is all that %s", kept, b.Kind, whom, max(0, free), where)
}

// Help says what would let the role have one more task.
func (b Bound) Help() string {
	switch {
	case b.Kind == "":
		return ""
	case !b.Guarantee:
		return fmt.Sprintf("raise the limit of role %s to %s %s", b.Role, b.at.consumed[b.k]+b.need, b.Kind)
	}
	more := "add machines"
	if b.Role != "" {
		more = "raise the limit of role " + string(b.Role)
	}
	whom, _ := b.keptFor()
	return fmt.Sprintf("lower the guarantee of %s, or %s", whom, more)
}

// maxNamed is how many roles a sentence names.
const maxNamed = 3

// keptFor names the roles for which the bound keeps resources from the role that
// asks, and returns how much that is.
func (b Bound) keptFor() (whom string, kept resource.Scalar) {
	t := b.of.tree
	var names []string
	for info := range t.view.Roles() {
		if info.Quota.Guarantee.IsZero() || info.ID.Covers(b.of.ID) || b.Role != "" && !b.Role.Covers(info.ID) {
			continue
		}
		if unmet := t.Role(info.ID).unmet()[b.k]; unmet > 0 {
			name := string(info.ID)
			if t.Hides(info.ID) {
				name = state.Unnamed
			}
			names, kept = append(names, name), kept+unmet
		}
	}
	switch n := len(names); {
	case n <= 1:
		return "role " + strings.Join(names, ""), kept
	case n > maxNamed:
		return fmt.Sprintf("roles %s and %d more", strings.Join(names[:maxNamed], ", "), n-maxNamed), kept
	default:
		return fmt.Sprintf("roles %s and %s", strings.Join(names[:n-1], ", "), names[n-1]), kept
	}
}

// Hides reports whether a role is that of a team which the view's user may not see.
func (t *Tree) Hides(id dcos.RoleID) bool {
	top, _, _ := strings.Cut(string(id), "/")
	team, ok := t.view.Team(top)
	return ok && !t.view.Sees(team.Group())
}
