// Package convert turns the rows of dcos into Mesos' messages, and Mesos' resources and
// FrameworkInfo into rows.
//
// No message that it makes holds the value of a secret or the password of a login. It reads
// no state and checks no permissions. Messages may share parts with each other and with
// the rows, so callers must not modify what lies below their top level.
package convert

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Format is a way to write resources. With neither Stacks nor Legacy, resources say nothing of
// their reservations.
type Format struct {
	// Stacks writes reservations. Legacy writes role and reservation, where they can say the same.
	Stacks, Legacy bool
	// Allocated is the role in allocation_info; "" leaves that out.
	Allocated dcos.RoleID
}

// FormatFor returns the format in which a framework gets resources that are allocated to a role.
func FormatFor(f *dcos.Framework, role dcos.RoleID) Format {
	refines := f.Capabilities.Has(dcos.CapReservationRefinement)
	if !f.Capabilities.Has(dcos.CapMultiRole) {
		role = ""
	}
	return Format{Stacks: refines, Legacy: !refines, Allocated: role}
}

// Endpoint returns the format of the operator's API. The role may be "".
func Endpoint(role dcos.RoleID) Format { return Format{Stacks: true, Legacy: true, Allocated: role} }

// Set returns unreserved resources. It leaves out amounts that are not above 0.
func Set(s resource.Set, f Format) []*mesospb.Resource {
	return appendPortion(nil, &dcos.Portion{Resources: s}, f)
}

// Resources returns the resources of portions. It leaves out amounts that are not above 0.
func Resources(portions []dcos.Portion, f Format) []*mesospb.Resource {
	out := make([]*mesospb.Resource, 0, 4)
	for i := range portions {
		out = appendPortion(out, &portions[i], f)
	}
	return out
}

func appendPortion(out []*mesospb.Resource, p *dcos.Portion, f Format) []*mesospb.Resource {
	first := len(out)
	for _, a := range amountsOf(p.Resources) {
		if a.amount > 0 {
			out = append(out, &mesospb.Resource{Name: new(string(a.kind)), Type: new(mesospb.Value_SCALAR), Scalar: scalar(a.amount)})
		}
	}
	if ports := p.Resources.Ports; len(ports) > 0 {
		all := make([]*mesospb.Value_Range, len(ports))
		for i, r := range ports {
			all[i] = &mesospb.Value_Range{Begin: new(uint64(r.First)), End: new(uint64(r.Last))}
		}
		out = append(out, &mesospb.Resource{Name: new(string(resource.Ports)), Type: new(mesospb.Value_RANGES), Ranges: &mesospb.Value_Ranges{Range: all}})
	}
	like := ownership(p, f)
	for _, r := range out[first:] {
		r.Role, r.Reservation, r.Reservations = like.Role, like.Reservation, like.Reservations
		r.AllocationInfo, r.Disk, r.Shared, r.Revocable = like.AllocationInfo, like.Disk, like.Shared, like.Revocable
	}
	return out
}

// ownership returns the fields that all resources of a portion have in common.
func ownership(p *dcos.Portion, f Format) *mesospb.Resource {
	r := &mesospb.Resource{AllocationInfo: allocation(f.Allocated)}
	if p.Revocable {
		r.Revocable = &mesospb.Resource_RevocableInfo{}
	}
	if f.Legacy && len(p.Stack) <= 1 {
		if r.Role = new(string(p.Stack.Role())); len(p.Stack) == 1 {
			r.Reservation = &mesospb.Resource_ReservationInfo{Principal: optional(p.Stack[0].Principal), Labels: Labels(p.Stack[0].Labels)}
		}
	}
	if f.Stacks || f.Legacy && len(p.Stack) > 1 {
		for _, level := range p.Stack {
			r.Reservations = append(r.Reservations, &mesospb.Resource_ReservationInfo{
				Type: new(mesospb.Resource_ReservationInfo_DYNAMIC), Role: new(string(level.Role)), Principal: optional(level.Principal), Labels: Labels(level.Labels),
			})
		}
	}
	if v := p.Volume; v != nil {
		mode := mesospb.Volume_RW
		if v.ReadOnly {
			mode = mesospb.Volume_RO
		}
		r.Disk = &mesospb.Resource_DiskInfo{
			Persistence: &mesospb.Resource_DiskInfo_Persistence{Id: new(v.Name), Principal: optional(v.Principal)},
			Volume:      &mesospb.Volume{Mode: &mode, ContainerPath: new(v.Path)},
		}
		if v.Shared {
			r.Shared = &mesospb.Resource_SharedInfo{}
		}
	}
	return r
}

func allocation(role dcos.RoleID) *mesospb.Resource_AllocationInfo {
	if role == "" {
		return nil
	}
	return &mesospb.Resource_AllocationInfo{Role: new(string(role))}
}

type amount struct {
	kind   resource.Kind
	amount resource.Scalar
}

func amountsOf(s resource.Set) [4]amount {
	return [4]amount{{resource.CPUs, s.CPUs}, {resource.Mem, s.Mem}, {resource.Disk, s.Disk}, {resource.GPUs, resource.Whole(s.GPUs)}}
}

func scalar(s resource.Scalar) *mesospb.Value_Scalar {
	return &mesospb.Value_Scalar{Value: new(s.Float())}
}

// Labels returns labels in the order of their keys, or nil if there are none.
func Labels(labels map[string]string) *mesospb.Labels {
	if len(labels) == 0 {
		return nil
	}
	out := &mesospb.Labels{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		out.Labels = append(out.Labels, &mesospb.Label{Key: new(key), Value: optional(labels[key])})
	}
	return out
}

// LabelsOf returns labels by their keys, or nil if there are none. Of equal keys the last counts.
func LabelsOf(labels *mesospb.Labels) map[string]string {
	if len(labels.GetLabels()) == 0 {
		return nil
	}
	out := make(map[string]string, len(labels.Labels))
	for _, l := range labels.Labels {
		out[l.GetKey()] = l.GetValue()
	}
	return out
}

// optional returns nil for "".
func optional[T ~string](s T) *string {
	if s == "" {
		return nil
	}
	return new(string(s))
}

// Quantities returns amounts by their names as a set.
func Quantities(amounts map[string]*mesospb.Value_Scalar) (s resource.Set, err error) {
	for _, name := range slices.Sorted(maps.Keys(amounts)) {
		one, err := amountOf(name, amounts[name].GetValue())
		if err != nil {
			return s, err
		}
		s = s.Plus(one)
	}
	return s, nil
}

// amountOf returns a set with one amount, rounded to three decimals. Any name may have 0.
func amountOf(name string, value float64) (s resource.Set, err error) {
	n, err := resource.FromFloat(value)
	switch kind := resource.Kind(name); {
	case err != nil:
		return s, invalid("resource %.64s: got %v, expected 0 to %s", name, value, resource.MaxScalar)
	case n == 0:
	case kind == resource.CPUs:
		s.CPUs = n
	case kind == resource.Mem:
		s.Mem = n
	case kind == resource.Disk:
		s.Disk = n
	case kind != resource.GPUs:
		return s, unknownResource(name)
	case n.Float() != math.Trunc(n.Float()):
		return s, invalid("resource gpus: got %s, expected a whole number", n)
	default:
		s.GPUs = int64(n.Float())
	}
	return s, nil
}

func unknownResource(name string) error {
	return invalid("resource %.64q: nodes have only the scalars cpus, mem, disk and gpus, and ranges of ports", name)
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", dcos.ErrInvalid, fmt.Sprintf(format, args...))
}
