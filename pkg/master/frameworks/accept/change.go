package accept

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Change reads an operator's operation on reservations or volumes. It returns dcos.ErrInvalid
// if the operation is wrong on any node.
func Change(op *mesospb.Offer_Operation) (state.Operation, error) { return readChange(op, "") }

// readChange is Change for resources that are allocated to a role, or to none.
func readChange(op *mesospb.Offer_Operation, role dcos.RoleID) (state.Operation, error) {
	var resources []*mesospb.Resource
	switch kind := op.GetType(); kind {
	case mesospb.Offer_Operation_RESERVE:
		if resources = op.Reserve.GetResources(); len(op.Reserve.GetSource()) > 0 {
			return state.Operation{}, invalid("source is not supported: unreserve the resources, then reserve them anew")
		}
	case mesospb.Offer_Operation_UNRESERVE:
		resources = op.Unreserve.GetResources()
	case mesospb.Offer_Operation_CREATE:
		resources = op.Create.GetVolumes()
	case mesospb.Offer_Operation_DESTROY:
		resources = op.Destroy.GetVolumes()
	case mesospb.Offer_Operation_GROW_VOLUME, mesospb.Offer_Operation_SHRINK_VOLUME:
		if v := cmp.Or(op.GrowVolume.GetVolume(), op.ShrinkVolume.GetVolume()); v != nil {
			resources = append(resources, v)
		}
	case mesospb.Offer_Operation_CREATE_DISK, mesospb.Offer_Operation_DESTROY_DISK:
		return state.Operation{}, invalid("nodes have no disks of resource providers: use CREATE and DESTROY on reserved disk")
	default:
		return state.Operation{}, invalid("%s is no operation on reservations or volumes", kind)
	}
	portions, err := convert.Portions(resources, role)
	out := state.Operation{Kind: dcos.OperationKind(op.GetType()), Resources: portions}
	if err = cmp.Or(err, checkPortions(&out)); err == nil && (out.Kind == dcos.OperationGrow || out.Kind == dcos.OperationShrink) {
		out.By, err = resize(op, &portions[0], role)
	}
	return out, err
}

// checkPortions checks that the resources of an operation are of the right kind.
func checkPortions(op *state.Operation) error {
	if len(op.Resources) == 0 {
		return invalid("names no resources")
	}
	ofVolumes := op.Kind != dcos.OperationReserve && op.Kind != dcos.OperationUnreserve
	for i := range op.Resources {
		switch p := &op.Resources[i]; {
		case ofVolumes && p.Volume == nil:
			return invalid("%s is not a persistent volume: it needs disk.persistence", describe(p))
		case len(p.Stack) == 0:
			return invalid("%s has no reservation", p.Resources)
		case !ofVolumes && p.Volume != nil:
			return invalid("the reservation of volume %s cannot change: destroy the volume first", p.Volume.Name)
		}
	}
	return nil
}

// resize returns by how much a volume grows or shrinks.
func resize(op *mesospb.Offer_Operation, volume *dcos.Portion, role dcos.RoleID) (resource.Scalar, error) {
	name, size := volume.Volume.Name, volume.Resources.Disk
	if volume.Volume.Shared {
		return 0, invalid("volume %s is shared, so its size cannot change", name)
	}
	if op.GetType() == mesospb.Offer_Operation_SHRINK_VOLUME {
		by, err := resource.FromFloat(op.ShrinkVolume.GetSubtract().GetValue())
		if err != nil || by == 0 || by >= size {
			return 0, invalid("subtract: expected more than 0 and less than the %s MiB of volume %s", size, name)
		}
		return by, nil
	}
	more, err := convert.Portions([]*mesospb.Resource{cmp.Or(op.GrowVolume.GetAddition(), &mesospb.Resource{})}, role)
	if err != nil {
		return 0, err
	}
	if len(more) != 1 || more[0].Volume != nil || more[0].Resources.Disk == 0 || !more[0].Stack.Equal(volume.Stack) {
		return 0, invalid("addition: expected some disk of the reservation that has volume %s", name)
	}
	return more[0].Resources.Disk, nil
}

// change adds an operation on reservations or volumes to the command.
func (p *planner) change(given *mesospb.Offer_Operation) error {
	op, err := readChange(given, p.Role)
	if op.ID = given.GetId().GetValue(); err == nil && given.Id != nil {
		if err = dcos.CheckMesosID("operation", op.ID); p.operations[op.ID] {
			err = invalid("the call has another operation with the id %s", op.ID)
		}
	}
	for i := 0; err == nil && i < len(op.Resources); i++ {
		err = p.mayMake(op.Kind, &op.Resources[i])
	}
	if err != nil {
		return err
	}
	takes, gives := exchange(&op)
	left, err := p.free.take(takes, false)
	if err != nil {
		return err
	}
	p.free, p.operations[op.ID] = left.give(gives, p.Role), op.ID != ""
	p.plan.Command.Operations = append(p.plan.Command.Operations, op)
	return nil
}

// mayMake returns an error if the framework may not make a reservation or a volume.
func (p *planner) mayMake(kind dcos.OperationKind, made *dcos.Portion) error {
	top, can := made.Stack[len(made.Stack)-1], p.Framework.Capabilities
	principal := top.Principal
	switch kind {
	case dcos.OperationReserve:
		if !p.Role.Covers(top.Role) {
			return invalid("an offer for role %s cannot be reserved for role %s", p.Role, top.Role)
		}
		if (top.Role != p.Role || len(made.Stack) > 1) && !can.Has(dcos.CapReservationRefinement) {
			return invalid("refining a reservation, or making one for a role below %s, needs the capability RESERVATION_REFINEMENT", p.Role)
		}
	case dcos.OperationCreate:
		if principal = made.Volume.Principal; made.Volume.Shared && !can.Has(dcos.CapSharedResources) {
			return invalid("volume %s is shared, which needs the capability SHARED_RESOURCES", made.Volume.Name)
		}
	default:
		return nil
	}
	if own := p.Framework.Principal; own != "" && principal != "" && principal != own {
		return invalid("names the principal %.64q, but the framework's is %q", principal, own)
	}
	return nil
}

// exchange returns what an operation takes, and what later ones may use in its place. As in
// Mesos, a volume that changes its size comes back only with the next offer.
func exchange(op *state.Operation) (takes, gives []dcos.Portion) {
	for _, p := range op.Resources {
		below := dcos.Portion{Stack: p.Stack[:len(p.Stack)-1], Resources: p.Resources}
		switch op.Kind {
		case dcos.OperationReserve:
			takes, gives = append(takes, below), append(gives, p)
		case dcos.OperationUnreserve:
			takes, gives = append(takes, p), append(gives, below)
		case dcos.OperationCreate:
			takes, gives = append(takes, disk(&p, p.Resources.Disk)), append(gives, p)
		case dcos.OperationDestroy:
			takes, gives = append(takes, p), append(gives, disk(&p, p.Resources.Disk))
		case dcos.OperationGrow:
			takes = append(takes, p, disk(&p, op.By))
		case dcos.OperationShrink:
			takes = append(takes, p)
		}
	}
	return takes, gives
}
