package offer

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// bundle holds resources of one node. It never changes, so offers, filters and
// nodes share it.
type bundle struct {
	open     resource.Set // unreserved
	reserved []part       // in the order of their keys
}

// part is a volume, some of a reservation outside its volumes, or what the node lends.
type part struct {
	key string // the same for the parts of one reservation, or of one volume; "" if it is revocable
	dcos.Portion
}

// bundleOf returns unreserved resources and portions as one bundle.
func bundleOf(open resource.Set, portions []dcos.Portion) *bundle {
	b := &bundle{open: without(open, resource.Set{})}
	for _, p := range portions {
		switch {
		case len(p.Stack) == 0 && !p.Revocable:
			b.open = b.open.Plus(p.Resources)
		case !p.Resources.IsZero():
			b.reserved = append(b.reserved, part{keyOf(&p), p})
		}
	}
	b.reserved = merged(b.reserved)
	return b
}

func keyOf(p *dcos.Portion) string {
	var key []byte
	for _, level := range p.Stack {
		key = strconv.AppendQuote(strconv.AppendQuote(key, string(level.Role)), level.Principal)
		for _, name := range slices.Sorted(maps.Keys(level.Labels)) {
			key = strconv.AppendQuote(strconv.AppendQuote(key, name), level.Labels[name])
		}
		key = append(key, '/')
	}
	if p.Volume != nil {
		key = append(append(key, ':'), p.Volume.Name...)
	}
	return string(key)
}

// merged sorts parts and adds up those of one reservation. A volume counts once.
func merged(parts []part) []part {
	slices.SortStableFunc(parts, func(a, b part) int { return cmp.Compare(a.key, b.key) })
	out := parts[:0]
	for _, p := range parts {
		switch last := len(out) - 1; {
		case last < 0 || out[last].key != p.key:
			out = append(out, p)
		case p.Volume == nil:
			out[last].Resources = out[last].Resources.Plus(p.Resources)
		}
	}
	return out
}

// portions returns the bundle as frameworks name it.
func (b *bundle) portions() []dcos.Portion {
	out := make([]dcos.Portion, 0, 1+len(b.reserved))
	if !b.open.IsZero() {
		out = append(out, dcos.Portion{Resources: b.open})
	}
	for i := range b.reserved {
		out = append(out, b.reserved[i].Portion)
	}
	return out
}

func (b *bundle) isZero() bool { return b.open.IsZero() && len(b.reserved) == 0 }

// amounts returns how much the bundle has, whatever it is reserved for.
func (b *bundle) amounts() resource.Set {
	sum := b.open.Amounts()
	for i := range b.reserved {
		sum = added(sum, b.reserved[i].Resources, 1)
	}
	return sum
}

func (b *bundle) find(key string) *part {
	i, ok := slices.BinarySearchFunc(b.reserved, key, func(p part, key string) int { return cmp.Compare(p.key, key) })
	if !ok {
		return nil
	}
	return &b.reserved[i]
}

// within reports whether all of b is also in o.
func (b *bundle) within(o *bundle) bool {
	if b == o {
		return true
	}
	if !b.open.FitsIn(o.open) {
		return false
	}
	for i := range b.reserved {
		p := &b.reserved[i]
		q := o.find(p.key)
		if q == nil || !p.Resources.FitsIn(q.Resources) || p.Volume != nil && p.Resources.Disk != q.Resources.Disk {
			return false
		}
	}
	return true
}

// nothing is the empty bundle.
var nothing = &bundle{}

// minus returns what is in b and not in o.
func (b *bundle) minus(o *bundle) *bundle {
	switch {
	case b == o || b == nothing:
		return nothing
	case o.isZero():
		return b
	}
	out := &bundle{open: without(b.open, o.open)}
	for _, p := range b.reserved {
		if q := o.find(p.key); q != nil {
			if p.Resources = without(p.Resources, q.Resources); p.Volume != nil || p.Resources.IsZero() {
				continue
			}
		}
		out.reserved = append(out.reserved, p)
	}
	return out
}

// plus returns b and o together.
func (b *bundle) plus(o *bundle) *bundle {
	if b == nothing {
		return o
	}
	return &bundle{b.open.Plus(o.open), merged(slices.Concat(b.reserved, o.reserved))}
}

// withOpen returns the bundle with other unreserved resources.
func (b *bundle) withOpen(open resource.Set) *bundle {
	if open.Equal(b.open) {
		return b
	}
	return &bundle{open, b.reserved}
}

// guaranteed returns the bundle without what is revocable.
func (b *bundle) guaranteed() *bundle {
	if len(b.reserved) == 0 || !b.reserved[0].Revocable {
		return b
	}
	return &bundle{b.open, b.reserved[1:]}
}

// usableBy returns the bundle without what a framework cannot use in a role.
func (b *bundle) usableBy(role dcos.RoleID, can dcos.Capabilities) *bundle {
	foreign := func(p part) bool {
		if p.Revocable {
			return !can.Has(dcos.CapRevocableResources)
		}
		return !p.Stack.Role().Covers(role) ||
			len(p.Stack) > 1 && !can.Has(dcos.CapReservationRefinement) ||
			p.Volume != nil && p.Volume.Shared && !can.Has(dcos.CapSharedResources)
	}
	if !slices.ContainsFunc(b.reserved, foreign) {
		return b
	}
	out := &bundle{open: b.open}
	for _, p := range b.reserved {
		if !foreign(p) {
			out.reserved = append(out.reserved, p)
		}
	}
	return out
}

// without returns what is in a and not in b. No amount of it is negative.
func without(a, b resource.Set) resource.Set {
	out := a.Excess(b)
	if out.Ports = a.Ports; len(a.Ports) > 0 && len(b.Ports) > 0 {
		out.Ports = a.Ports.Minus(b.Ports)
	}
	return out
}

// added returns the amounts of a plus n times those of b.
func added(a, b resource.Set, n int64) resource.Set {
	k := resource.Scalar(n)
	return resource.Set{CPUs: a.CPUs + k*b.CPUs, Mem: a.Mem + k*b.Mem, Disk: a.Disk + k*b.Disk, GPUs: a.GPUs + n*b.GPUs}
}
