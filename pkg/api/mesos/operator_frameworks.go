package mesos

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/accept"
	"github.com/dcos-go/dcos/pkg/mesos/masterpb"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/state"
)

func (*server) teardown(q *request) (state.Command, error) {
	id := q.call.Teardown.FrameworkId.GetValue()
	f, ok := q.view.Framework(dcos.FrameworkID(id))
	switch {
	case id == q.scene.cluster.ID:
		return nil, fmt.Errorf("%w: the framework marathon is the built-in scheduler, which cannot be torn down: remove its apps instead", dcos.ErrInvalid)
	case !ok || f.Removed():
		return nil, fmt.Errorf("%w: no framework has the id %.80q, or it was torn down already: `dcos framework list` shows the ids", dcos.ErrInvalid, id)
	}
	if err := auth.AllowFramework(api.PrincipalOf(q.Context()), f.Owner, f.Roles...); err != nil {
		return nil, err
	}
	q.would = fmt.Sprintf("tear down framework %s (%q) and kill its tasks (%d); its reservations and volumes stay", f.ID, f.Name, q.view.FrameworkUse(f.ID).Tasks)
	return state.TeardownFramework{ID: f.ID}, nil
}

// changeResources does for an operator what a framework does by accepting an offer.
func (*server) changeResources(q *request) (state.Command, error) {
	agent, in := operationOf(q.call)
	n, err := q.node(agent)
	if err != nil {
		return nil, err
	}
	op, err := accept.Change(in)
	if err != nil {
		return nil, err
	}
	q.would = fmt.Sprintf("carry out %s of %s on node %s (%s)", in.GetType(), sumOf(op.Resources), n.ID, n.Hostname)
	for _, p := range op.Resources {
		if p.Volume != nil && op.Kind == dcos.OperationDestroy {
			q.would += fmt.Sprintf("; the data of volume %q is lost", p.Volume.Name)
		}
	}
	return state.ChangeResources{Node: n.ID, Operation: op}, nil
}

// operationOf returns the agent and the operation of a call that changes resources.
func operationOf(c *masterpb.Call) (*mesospb.AgentID, *mesospb.Offer_Operation) {
	op := &mesospb.Offer_Operation{}
	switch c.GetType() {
	case masterpb.Call_RESERVE_RESOURCES:
		op.Type, op.Reserve = new(mesospb.Offer_Operation_RESERVE), &mesospb.Offer_Operation_Reserve{Source: c.ReserveResources.Source, Resources: c.ReserveResources.Resources}
		return c.ReserveResources.AgentId, op
	case masterpb.Call_UNRESERVE_RESOURCES:
		op.Type, op.Unreserve = new(mesospb.Offer_Operation_UNRESERVE), &mesospb.Offer_Operation_Unreserve{Resources: c.UnreserveResources.Resources}
		return c.UnreserveResources.AgentId, op
	case masterpb.Call_CREATE_VOLUMES:
		op.Type, op.Create = new(mesospb.Offer_Operation_CREATE), &mesospb.Offer_Operation_Create{Volumes: c.CreateVolumes.Volumes}
		return c.CreateVolumes.AgentId, op
	case masterpb.Call_DESTROY_VOLUMES:
		op.Type, op.Destroy = new(mesospb.Offer_Operation_DESTROY), &mesospb.Offer_Operation_Destroy{Volumes: c.DestroyVolumes.Volumes}
		return c.DestroyVolumes.AgentId, op
	case masterpb.Call_GROW_VOLUME:
		op.Type, op.GrowVolume = new(mesospb.Offer_Operation_GROW_VOLUME), &mesospb.Offer_Operation_GrowVolume{Volume: c.GrowVolume.Volume, Addition: c.GrowVolume.Addition}
		return c.GrowVolume.AgentId, op
	}
	op.Type, op.ShrinkVolume = new(mesospb.Offer_Operation_SHRINK_VOLUME), &mesospb.Offer_Operation_ShrinkVolume{Volume: c.ShrinkVolume.Volume, Subtract: c.ShrinkVolume.Subtract}
	return c.ShrinkVolume.AgentId, op
}
