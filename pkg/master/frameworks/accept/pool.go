package accept

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// pool is resources of one node. Its methods do not change it.
type pool []dcos.Portion

// find returns the index of the portion that p is a part of, or -1. As in Mesos, a task may
// mount a volume at another path, and in another mode, than it was created with.
func (all pool) find(p *dcos.Portion) int {
	return slices.IndexFunc(all, func(o dcos.Portion) bool {
		if o.Volume == nil || p.Volume == nil {
			return o.Volume == p.Volume && o.Revocable == p.Revocable && o.Stack.Equal(p.Stack)
		}
		return o.Volume.Name == p.Volume.Name && o.Volume.Shared == p.Volume.Shared && o.Resources.Disk == p.Resources.Disk && o.Stack.Equal(p.Stack)
	})
}

// take returns what is left after taking portions. With share, shared volumes stay.
func (all pool) take(portions []dcos.Portion, share bool) (pool, error) {
	left := slices.Clone(all)
	for i := range portions {
		p := &portions[i]
		switch at := left.find(p); {
		case p.Volume != nil && at < 0:
			return nil, invalid("needs %s, which the offer does not have, or no longer has after the operations before", describe(p))
		case p.Volume != nil:
			if !share || !p.Volume.Shared {
				left = slices.Delete(left, at, at+1)
			}
		case at < 0 || !p.Resources.FitsIn(left[at].Resources):
			has := "nothing"
			if at >= 0 && !left[at].Resources.IsZero() {
				has = left[at].Resources.String()
			}
			return nil, invalid("needs more resources than were offered: %s, of which the offer has %s left", describe(p), has)
		default:
			left[at].Resources = left[at].Resources.Minus(p.Resources)
		}
	}
	return left, nil
}

// give returns the pool with those portions added that a role may use.
func (all pool) give(portions []dcos.Portion, role dcos.RoleID) pool {
	more := slices.Clone(all)
	for _, p := range portions {
		switch at := more.find(&p); {
		case len(p.Stack) > 0 && !p.Stack.Role().Covers(role):
		case at < 0:
			more = append(more, p)
		case p.Volume == nil:
			more[at].Resources = more[at].Resources.Plus(p.Resources)
		}
	}
	return more
}

// without returns what the pool has and other has not.
func (all pool) without(other pool) []dcos.Portion {
	var out []dcos.Portion
	for _, p := range all {
		if at := other.find(&p); at >= 0 {
			has := other[at].Resources
			ports := p.Resources.Ports.Minus(has.Ports)
			p.Resources = p.Resources.Excess(has)
			p.Resources.Ports = ports
		}
		if !p.Resources.IsZero() {
			out = append(out, p)
		}
	}
	return out
}

// describe names a portion in a message.
func describe(p *dcos.Portion) string {
	what := p.Resources.String()
	if v := p.Volume; v != nil {
		if what = fmt.Sprintf("volume %s of %s MiB", v.Name, p.Resources.Disk); v.Shared {
			what = "shared " + what
		}
	}
	if p.Revocable {
		return what + " (revocable)"
	}
	if len(p.Stack) == 0 {
		return what + " (unreserved)"
	}
	top := p.Stack[len(p.Stack)-1]
	return fmt.Sprintf("%s (reserved for role %s by principal %.64q with %d labels)", what, top.Role, top.Principal, len(top.Labels))
}

// disk returns an amount of disk in the reservation of a portion.
func disk(of *dcos.Portion, amount resource.Scalar) dcos.Portion {
	return dcos.Portion{Stack: of.Stack, Resources: resource.Set{Disk: amount}}
}
