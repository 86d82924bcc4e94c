package framework

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

func subscribedEvent(id dcos.FrameworkID, master *mesospb.MasterInfo) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_SUBSCRIBED), Subscribed: &schedulerpb.Event_Subscribed{
		FrameworkId: convert.FrameworkID(id), HeartbeatIntervalSeconds: new(HeartbeatEvery.Seconds()), MasterInfo: master,
	}}
}

func errorEvent(text string) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_ERROR), Error: &schedulerpb.Event_Error{Message: &text}}
}

func (c *Core) offersEvent(f *dcos.Framework, offers []*offer.Offer) *schedulerpb.Event {
	body := &schedulerpb.Event_Offers{Offers: make([]*mesospb.Offer, len(offers))}
	for i, o := range offers {
		body.Offers[i] = convert.Offer(string(o.ID), f, o.Role, o.Node, o.Resources, c.view.ExecutorsOn(f.ID, o.Node.ID))
	}
	return &schedulerpb.Event{Type: new(schedulerpb.Event_OFFERS), Offers: body}
}

func rescindEvent(id offer.ID) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_RESCIND), Rescind: &schedulerpb.Event_Rescind{OfferId: &mesospb.OfferID{Value: new(string(id))}}}
}

func inverseEvent(o *offer.Inverse) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_INVERSE_OFFERS), InverseOffers: &schedulerpb.Event_InverseOffers{
		InverseOffers: []*mesospb.InverseOffer{convert.InverseOffer(string(o.ID), o.Framework, o.Node)},
	}}
}

func rescindInverseEvent(id offer.ID) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_RESCIND_INVERSE_OFFER), RescindInverseOffer: &schedulerpb.Event_RescindInverseOffer{
		InverseOfferId: &mesospb.OfferID{Value: new(string(id))},
	}}
}

func updateEvent(s *mesospb.TaskStatus) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_UPDATE), Update: &schedulerpb.Event_Update{Status: s}}
}

func operationEvent(s *mesospb.OperationStatus) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_UPDATE_OPERATION_STATUS), UpdateOperationStatus: &schedulerpb.Event_UpdateOperationStatus{Status: s}}
}

// oldestEvent returns the update that oldest has found.
func (c *Core) oldestEvent(f *dcos.Framework, of subject) *schedulerpb.Event {
	if of.operation {
		o, _ := c.view.Operation(f.ID, of.id)
		return operationEvent(convert.OperationStatus(f, o))
	}
	k, _ := c.view.FrameworkTask(f.ID, of.id)
	n, _ := c.view.Node(k.Node)
	return updateEvent(convert.Status(f, k, &k.Updates[0], n))
}

func messageEvent(node dcos.NodeID, executor dcos.ExecutorID, data []byte) *schedulerpb.Event {
	if data == nil {
		data = []byte{} // the field is required
	}
	return &schedulerpb.Event{Type: new(schedulerpb.Event_MESSAGE), Message: &schedulerpb.Event_Message{
		AgentId: convert.AgentID(node), ExecutorId: convert.ExecutorID(executor), Data: data,
	}}
}

func agentFailureEvent(node dcos.NodeID) *schedulerpb.Event {
	return &schedulerpb.Event{Type: new(schedulerpb.Event_FAILURE), Failure: &schedulerpb.Event_Failure{AgentId: convert.AgentID(node)}}
}

// executorFailureEvent has the status as wait(2) gives it, or like Mesos -1 if that is not known.
func executorFailureEvent(k *dcos.Task, executor dcos.ExecutorID) *schedulerpb.Event {
	status := -1
	switch exit := k.Exit; {
	case exit == nil || exit.Unknown:
	case exit.Signal != 0:
		status = exit.Signal
	case exit.Code >= 0:
		status = exit.Code << 8
	}
	e := agentFailureEvent(k.Node)
	e.Failure.ExecutorId, e.Failure.Status = convert.ExecutorID(executor), new(int32(status))
	return e
}
