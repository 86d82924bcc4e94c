package accept

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/problem"
)

// Refusals answer operations that were not carried out. They have no uuids and are sent once.
type Refusals struct {
	Tasks      []*mesospb.TaskStatus
	Operations []*mesospb.OperationStatus
	// Notes are for the master's log. They are all that is said of an operation without an id.
	Notes []string
}

// Drop answers the operations of an ACCEPT whose offers do not hold.
func Drop(f *dcos.Framework, ops []*mesospb.Offer_Operation, now dcos.Time, reason dcos.Reason, message string) (out Refusals) {
	r := refuser{to: &out, framework: f, now: now}
	for _, op := range ops {
		var tasks []*mesospb.TaskInfo
		switch op.GetType() {
		case mesospb.Offer_Operation_LAUNCH:
			tasks = op.Launch.GetTaskInfos()
		case mesospb.Offer_Operation_LAUNCH_GROUP:
			tasks = op.LaunchGroup.GetTaskGroup().GetTasks()
		default:
			r.node = ""
			r.operation(op.GetType().String(), op.GetId().GetValue(), errors.New(message))
		}
		for _, t := range tasks {
			r.node = dcos.NodeID(t.GetAgentId().GetValue())
			r.update(t.GetTaskId().GetValue(), dcos.MesosDropped, reason, message)
		}
	}
	return out
}

// Failed answers the operations of the plan's command that the state has refused. errs holds
// the outcome of each; if it is empty, all is the outcome of all. winner, unless it is "", names
// who has taken the node's resources first.
func (p *Plan) Failed(now dcos.Time, errs []error, all error, winner string) (out Refusals) {
	r := refuser{&out, p.framework, p.Command.Node, now}
	for i, op := range p.Command.Operations {
		err := all
		if i < len(errs) {
			err = errs[i]
		}
		if err == nil {
			continue
		}
		if winner != "" && !errors.Is(err, dcos.ErrInvalid) {
			err = fmt.Errorf("%w; the offer was not exclusive, and %s was first", err, winner)
		}
		if op.Launch == nil {
			r.operation(mesospb.Offer_Operation_Type(op.Kind).String(), op.ID, err)
			continue
		}
		for j := range op.Launch.Tasks {
			r.task(op.Launch.Tasks[j].ID, op.Launch.Group, err)
		}
	}
	return out
}

// refuser words refusals for a framework.
type refuser struct {
	to        *Refusals
	framework *dcos.Framework
	node      dcos.NodeID
	now       dcos.Time
}

// task answers a task that was not launched. One that is wrong ends in TASK_ERROR, which
// schedulers do not repeat. Any other is answered as if its offer had been rescinded.
func (r refuser) task(id string, inGroup bool, err error) {
	state, reason, ofGroup := dcos.MesosDropped, convert.ReasonInvalidOffers, convert.ReasonInvalidOffers
	switch {
	case errors.Is(err, dcos.ErrDenied):
		state, reason, ofGroup = dcos.MesosError, convert.ReasonUnauthorized, convert.ReasonGroupUnauthorized
	case errors.Is(err, dcos.ErrInvalid):
		state, reason, ofGroup = dcos.MesosError, dcos.ReasonInvalid, convert.ReasonGroupInvalid
	}
	if inGroup {
		reason = ofGroup
	}
	r.update(id, state, reason, words(err))
}

func (r refuser) update(id string, state dcos.MesosState, reason dcos.Reason, message string) {
	r.to.Tasks = append(r.to.Tasks, convert.Notice(r.framework, id, r.node, dcos.TaskUpdate{State: state, Reason: reason, Message: message, At: r.now}))
}

// operation answers an operation that was not carried out. Its id may be "".
func (r refuser) operation(kind, id string, err error) {
	message := kind + ": " + words(err)
	if len(r.to.Notes) < maxWarnings {
		r.to.Notes = append(r.to.Notes, "dropped "+message)
	}
	state := mesospb.OperationState_OPERATION_DROPPED
	if errors.Is(err, dcos.ErrInvalid) {
		state = mesospb.OperationState_OPERATION_ERROR
	}
	if id != "" {
		r.to.Operations = append(r.to.Operations, convert.OperationNotice(id, r.node, state, message))
	}
}

// words returns an error as a message of bounded length. The state of an update says already
// that something is invalid.
func words(err error) string {
	text := problem.Words(err, dcos.ErrInvalid)
	if len(text) > dcos.MaxMessage {
		text = strings.ToValidUTF8(text[:dcos.MaxMessage-3], "") + "..."
	}
	return text
}
