package convert

import (
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// OperationStatus returns the feedback for an operation that has finished, with its uuid.
func OperationStatus(f *dcos.Framework, op *dcos.Operation) *mesospb.OperationStatus {
	s := OperationNotice(op.ID, op.Node, mesospb.OperationState_OPERATION_FINISHED, "")
	s.ConvertedResources, s.Uuid = Resources(op.Converted, FormatFor(f, op.Role)), &mesospb.UUID{Value: op.Update[:]}
	return s
}

// OperationNotice returns feedback that is not stored and not acknowledged. The node may be "".
func OperationNotice(id string, node dcos.NodeID, state mesospb.OperationState, message string) *mesospb.OperationStatus {
	return &mesospb.OperationStatus{OperationId: &mesospb.OperationID{Value: &id}, AgentId: AgentID(node), State: &state, Message: optional(message)}
}

// Operation describes an operation to operators. Of the operation itself only its id and type
// are kept.
func Operation(f *dcos.Framework, op *dcos.Operation) *mesospb.Operation {
	s := OperationStatus(f, op)
	s.ConvertedResources = Resources(op.Converted, Endpoint(op.Role))
	return &mesospb.Operation{
		FrameworkId: FrameworkID(op.Framework), AgentId: s.AgentId, Uuid: s.Uuid, LatestStatus: s, Statuses: []*mesospb.OperationStatus{s},
		Info: &mesospb.Offer_Operation{Type: new(mesospb.Offer_Operation_Type(op.Kind)), Id: s.OperationId},
	}
}
