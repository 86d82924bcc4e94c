package framework

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// ErrUnknownCall answers a call of the type UNKNOWN.
var ErrUnknownCall = errors.New("this master does not know the type of the call")

// uuidSize is the length of the uuid of an update.
const uuidSize = 16

// Validate returns dcos.ErrInvalid for a call that is wrong whatever the state is.
func Validate(c *schedulerpb.Call) error {
	kind := c.GetType()
	if _, known := schedulerpb.Call_Type_name[int32(kind)]; !known || c.Type == nil {
		return invalid("the call has no type that this master knows")
	}
	if kind != schedulerpb.Call_SUBSCRIBE && c.FrameworkId == nil {
		return invalid("%s needs framework_id", kind)
	}
	switch kind {
	case schedulerpb.Call_UNKNOWN, schedulerpb.Call_TEARDOWN, schedulerpb.Call_REVIVE, schedulerpb.Call_SUPPRESS:
		return nil
	}
	// The body of each other call is the field with the name of its type.
	m, name := c.ProtoReflect(), strings.ToLower(kind.String())
	if !m.Has(m.Descriptor().Fields().ByTextName(name)) {
		return invalid("%s needs the field %s", kind, name)
	}
	return validateBody(c)
}

func validateBody(c *schedulerpb.Call) error {
	id := c.GetFrameworkId().GetValue()
	switch kind := c.GetType(); {
	case kind == schedulerpb.Call_SUBSCRIBE && c.Subscribe.GetFrameworkInfo().GetId().GetValue() != id:
		return invalid("framework_id differs from subscribe.framework_info.id: set both or neither")
	case kind == schedulerpb.Call_UPDATE_FRAMEWORK && c.UpdateFramework.GetFrameworkInfo().GetId().GetValue() != id:
		return invalid("framework_id differs from update_framework.framework_info.id")
	case kind == schedulerpb.Call_ACKNOWLEDGE && len(c.Acknowledge.Uuid) != uuidSize,
		kind == schedulerpb.Call_ACKNOWLEDGE_OPERATION_STATUS && len(c.AcknowledgeOperationStatus.Uuid) != uuidSize:
		return invalid("%s needs the %d bytes of the update's uuid", kind, uuidSize)
	case kind == schedulerpb.Call_ACKNOWLEDGE_OPERATION_STATUS && c.AcknowledgeOperationStatus.AgentId == nil:
		return invalid("%s needs agent_id", kind)
	case kind == schedulerpb.Call_MESSAGE && len(c.Message.Data) > dcos.MaxExecutorMessage:
		return invalid("a message has at most %d bytes, not %d", dcos.MaxExecutorMessage, len(c.Message.Data))
	}
	return nil
}

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", dcos.ErrInvalid, fmt.Sprintf(format, args...))
}
