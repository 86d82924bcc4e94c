package convert

import (
	"math"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
)

// maxResources bounds a list of resources, which is merged in quadratic time.
const maxResources = 5 * dcos.MaxPortions

// Portions reads resources in either format of reservations. It adds up those of the same
// reservation, keeps volumes and revocable ones apart, and drops amounts that round to 0. Unless allocated is "",
// an allocation_info must name that role. What no node can have is dcos.ErrInvalid.
func Portions(resources []*mesospb.Resource, allocated dcos.RoleID) ([]dcos.Portion, error) {
	if len(resources) > maxResources {
		return nil, invalid("%d resources, expected at most %d", len(resources), maxResources)
	}
	var out []dcos.Portion
	for _, r := range resources {
		p, err := portionOf(r)
		if err != nil {
			return nil, err
		}
		if role := r.GetAllocationInfo().GetRole(); role != "" && allocated != "" && role != string(allocated) {
			return nil, invalid("resource %.64s: allocation_info names role %.256q, but the offer is for %q", r.GetName(), role, allocated)
		}
		i := slices.IndexFunc(out, func(o dcos.Portion) bool {
			return o.Volume == nil && o.Revocable == p.Revocable && o.Stack.Equal(p.Stack)
		})
		switch {
		case p.Volume == nil && p.Resources.IsZero():
		case p.Volume != nil || i < 0:
			out = append(out, p)
		default:
			out[i].Resources = out[i].Resources.Plus(p.Resources)
		}
	}
	return out, dcos.CheckPortions(out)
}

func portionOf(r *mesospb.Resource) (p dcos.Portion, err error) {
	if p.Resources, err = valueOf(r); err != nil {
		return p, err
	}
	switch name := r.GetName(); {
	case r.ProviderId != nil:
		return p, invalid("resource %.64s: provider_id: there are no resource providers", name)
	case r.Disk != nil && name != string(resource.Disk):
		return p, invalid("resource %.64s: only the resource disk has the field disk", name)
	}
	if p.Stack, err = stackOf(r); err != nil {
		return p, err
	}
	p.Revocable = r.Revocable != nil
	p.Volume, err = volumeOf(r)
	return p, err
}

func valueOf(r *mesospb.Resource) (s resource.Set, err error) {
	name, kind := r.GetName(), r.GetType()
	switch {
	case name == "":
		return s, invalid("a resource without a name")
	case kind == mesospb.Value_SCALAR && r.Scalar != nil && r.Ranges == nil && r.Set == nil:
		return amountOf(name, r.Scalar.GetValue())
	case kind == mesospb.Value_SET || kind == mesospb.Value_TEXT:
		return s, unknownResource(name)
	case kind != mesospb.Value_RANGES || r.Ranges == nil || r.Scalar != nil || r.Set != nil:
		return s, invalid("resource %.64s: expected only the value that goes with the type %s", name, kind)
	case name != string(resource.Ports) && len(r.Ranges.Range) > 0:
		return s, unknownResource(name)
	}
	all, size := make([]resource.Range, len(r.Ranges.Range)), 0
	for i, one := range r.Ranges.Range {
		first, last := one.GetBegin(), one.GetEnd()
		if first > last || last > math.MaxUint16 {
			return s, invalid("resource ports: got %d-%d, expected a range within 0-%d", first, last, math.MaxUint16)
		}
		all[i], size = resource.Range{First: uint16(first), Last: uint16(last)}, size+int(last-first)+1
	}
	if s.Ports = resource.NewRanges(all...); s.Ports.Size() != size {
		return s, invalid("resource ports: the ranges overlap")
	}
	return s, nil
}

// stackOf reads a reservation. Both formats may be there if they agree, as they are in the
// answers of the operator's API.
func stackOf(r *mesospb.Resource) (dcos.Stack, error) {
	role, levels := dcos.RoleID(r.GetRole()), r.Reservations
	legacy := role != "" && role != dcos.DefaultRole
	switch {
	case len(levels) > dcos.MaxRoleDepth:
		return nil, invalid("resource %.64s: %d reservations, expected at most %d", r.GetName(), len(levels), dcos.MaxRoleDepth)
	case len(levels) > 0:
		if (legacy || r.Reservation != nil) && (len(levels) > 1 || legacy && string(role) != levels[0].GetRole()) {
			return nil, invalid("resource %.64s: role and reservation contradict reservations: give only one of the two formats", r.GetName())
		}
	case r.Reservation != nil && !legacy:
		return nil, invalid("resource %.64s: has a reservation, but no role", r.GetName())
	case r.Reservation != nil:
		levels = []*mesospb.Resource_ReservationInfo{{Role: r.Role, Principal: r.Reservation.Principal, Labels: r.Reservation.Labels}}
	case legacy:
		levels = []*mesospb.Resource_ReservationInfo{{Role: r.Role, Type: new(mesospb.Resource_ReservationInfo_STATIC)}}
	}
	var out dcos.Stack
	for _, level := range levels {
		one := dcos.Reserver{Role: dcos.RoleID(level.GetRole()), Principal: level.GetPrincipal(), Labels: LabelsOf(level.GetLabels())}
		switch {
		case level.GetType() == mesospb.Resource_ReservationInfo_STATIC:
			return nil, invalid("resource %.64s: nodes have no static reservations, such as for role %.256q: name the resource as it was offered", r.GetName(), one.Role)
		case len(one.Labels) != len(level.GetLabels().GetLabels()):
			return nil, invalid("resource %.64s: two labels of its reservation have the same key", r.GetName())
		}
		out = append(out, one)
	}
	return out, nil
}

func volumeOf(r *mesospb.Resource) (*dcos.PortionVolume, error) {
	id, v := r.Disk.GetPersistence(), r.Disk.GetVolume()
	switch {
	case r.Disk.GetSource() != nil:
		return nil, invalid("resource disk: disk.source: nodes have only their root disk, and none of the type %s", r.Disk.Source.GetType())
	case id == nil && v != nil:
		return nil, invalid("resource disk: disk.volume needs disk.persistence")
	case id == nil && r.Shared != nil:
		return nil, invalid("resource %.64s: only persistent volumes can be shared", r.GetName())
	case id == nil:
		return nil, nil
	case v.GetContainerPath() == "":
		return nil, invalid("volume %.255s: needs disk.volume with a container_path", id.GetId())
	case v.GetHostPath() != "" || v.Source != nil || v.Image != nil:
		return nil, invalid("volume %.255s: a persistent volume has no host_path, source or image", id.GetId())
	}
	return &dcos.PortionVolume{
		Name: id.GetId(), Principal: id.GetPrincipal(), Path: v.GetContainerPath(), ReadOnly: v.GetMode() == mesospb.Volume_RO, Shared: r.Shared != nil,
	}, nil
}
