package framework

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

const (
	// maxAsked is the size of a framework's unanswered questions, in bytes, from which more are
	// refused. Each counts as questionCost and its ids.
	maxAsked     = 4 << 20
	questionCost = 48
)

// question asks for the state of a subject. It is answered from the state of that later moment.
type question struct {
	subject
	node dcos.NodeID // where the framework believes it to be, or ""
	kind questionKind
}

type questionKind uint8

const (
	explicit questionKind = iota
	implicit              // not answered once the subject is gone
	killing               // a KILL of a task that is not known
)

func (q question) size() int { return questionCost + len(q.id) + len(q.node) }

func (c *Core) ask(s *session, questions []question) error {
	if err := c.mayAsk(s); err != nil {
		return err
	}
	for _, q := range questions {
		s.questions.push(q)
		s.asked += q.size()
	}
	return nil
}

func (c *Core) mayAsk(s *session) error {
	if s.asked < maxAsked {
		return nil
	}
	return fmt.Errorf("%w: framework %s has not read the answers to its last %d questions: read the stream, and try again", dcos.ErrUnavailable, s.framework.id, len(s.questions))
}

func (c *Core) reconcileTasks(s *session, tasks []*schedulerpb.Call_Reconcile_Task) error {
	var all []question
	for _, k := range tasks {
		all = append(all, question{subject: subject{id: k.TaskId.GetValue()}, node: dcos.NodeID(k.GetAgentId().GetValue())})
	}
	if len(tasks) == 0 && c.mayAsk(s) == nil {
		var ids []string
		for k := range c.view.FrameworkTasks(s.framework.id) {
			ids = append(ids, k.ID)
		}
		all = s.framework.aboutAll(ids, false)
	}
	return c.ask(s, all)
}

func (c *Core) reconcileOperations(s *session, operations []*schedulerpb.Call_ReconcileOperations_Operation) error {
	var all []question
	for _, o := range operations {
		all = append(all, question{subject: subject{o.OperationId.GetValue(), true}, node: dcos.NodeID(o.GetAgentId().GetValue())})
	}
	if len(operations) == 0 && c.mayAsk(s) == nil {
		var ids []string
		for o := range c.view.Operations(s.framework.id) {
			ids = append(ids, o.ID)
		}
		all = s.framework.aboutAll(ids, true)
	}
	return c.ask(s, all)
}

// aboutAll returns implicit questions about the tasks or operations that the state has, given
// their ids, and about those on their way there.
func (f *framework) aboutAll(ids []string, operations bool) (all []question) {
	for of := range f.uncommitted {
		if of.operation == operations {
			ids = append(ids, of.id)
		}
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		all = append(all, question{subject: subject{id, operations}, kind: implicit})
	}
	return all
}

// answer answers a question. The state knows every task, so no answer waits for an agent.
func (c *Core) answer(s *session, q question) {
	s.asked -= q.size()
	answer := c.aboutTask
	if q.operation {
		answer = c.aboutOperation
	}
	if e := answer(s.framework, q); e != nil {
		c.send(s, e)
	}
}

func (c *Core) aboutTask(f *framework, q question) *schedulerpb.Event {
	k, known := c.view.FrameworkTask(f.id, q.id)
	l, launching := f.uncommitted[q.subject]
	_, removed := c.view.RemovedNode(q.node)
	u := dcos.TaskUpdate{State: dcos.MesosUnknown, Reason: dcos.ReasonReconciliation, Message: "the task is not known", At: c.now}
	switch n, _ := c.view.Node(q.node); {
	case known && !(launching && k.Ended()):
		n, _ = c.view.Node(k.Node)
		return updateEvent(convert.Reconciled(f.row, k, n, c.now))
	case launching:
		q.node, u.State, u.Message = l.node, dcos.MesosStaging, "the task is being launched"
	case q.kind == implicit:
		return nil
	case removed:
		u.State, u.Message = dcos.MesosGoneByOperator, "the task is not known, and its agent was removed"
	case n == nil:
	case n.State == dcos.NodeLost && q.kind != killing: // a kill gives up an unreachable task
		u.State, u.Message, u.At = dcos.MesosUnreachable, "the task is not known, and its agent is unreachable", n.Since
	default:
		u.State, u.Message = dcos.MesosGone, "the task is not known on its agent"
	}
	return updateEvent(convert.Notice(f.row, q.id, q.node, u))
}

func (c *Core) aboutOperation(f *framework, q question) *schedulerpb.Event {
	o, known := c.view.Operation(f.id, q.id)
	_, removed := c.view.RemovedNode(q.node)
	state := mesospb.OperationState_OPERATION_UNKNOWN
	switch n, _ := c.view.Node(q.node); {
	case known:
		status := convert.OperationStatus(f.row, o)
		status.Uuid = nil
		return operationEvent(status)
	case f.uncommitted[q.subject].commands > 0:
		state = mesospb.OperationState_OPERATION_PENDING
	case q.kind == implicit:
		return nil
	case removed:
		state = mesospb.OperationState_OPERATION_GONE_BY_OPERATOR
	case n != nil && n.State == dcos.NodeLost:
		state = mesospb.OperationState_OPERATION_UNREACHABLE
	}
	return operationEvent(convert.OperationNotice(q.id, q.node, state, ""))
}
