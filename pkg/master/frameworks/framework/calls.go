package framework

import (
	"errors"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
	"github.com/dcos-go/dcos/pkg/state"
)

// errLater means that a call is answered once its command is committed.
var errLater = errors.New("not answered yet")

func (c *Core) call(e Called) {
	s, err := c.caller(e)
	if err == nil {
		c.Totals.Calls[e.Call.GetType()]++
		s.framework.counters.Calls[e.Call.GetType()]++
		c.touch(s.framework)
		err = c.carryOut(s, e)
	}
	if errors.Is(err, errLater) {
		return
	}
	if err != nil {
		c.Totals.Refused++
	}
	c.effect(Answer{e.Ticket, err})
}

// caller returns the session to which a call belongs. It checks in Mesos' order.
func (c *Core) caller(e Called) (*session, error) {
	id := dcos.FrameworkID(e.Call.GetFrameworkId().GetValue())
	f := c.frameworks[id]
	switch {
	case c.view.FrameworkRemoved(id):
		return nil, invalid("framework %s was torn down: subscribe without an id", id)
	case f == nil || f.row == nil:
		return nil, invalid("no framework has the id %.80q", id)
	case f.session == nil:
		return nil, ErrUnsubscribed
	case f.session.user != e.Who.ID:
		return nil, invalid("framework %s was subscribed by another user than %s", id, e.Who.ID)
	case e.Stream == "":
		return nil, invalid("%s needs the header Mesos-Stream-Id from the answer to SUBSCRIBE", e.Call.GetType())
	case e.Stream != f.session.stream:
		return nil, invalid("Mesos-Stream-Id is not that of the newest subscription of framework %s", id)
	}
	return f.session, nil
}

// carryOut returns the answer to a call. As in Mesos, a call that names something unknown is
// dropped without an error.
func (c *Core) carryOut(s *session, e Called) error {
	f, call := s.framework, e.Call
	switch call.GetType() {
	case schedulerpb.Call_DECLINE:
		c.offers.Decline(c.now, f.id, offerIDs(call.Decline.OfferIds), refusalOf(call.Decline.Filters))
	case schedulerpb.Call_ACCEPT_INVERSE_OFFERS:
		c.offers.AnswerInverse(c.now, f.id, offerIDs(call.AcceptInverseOffers.InverseOfferIds), true, refusalOf(call.AcceptInverseOffers.Filters))
	case schedulerpb.Call_DECLINE_INVERSE_OFFERS:
		c.offers.AnswerInverse(c.now, f.id, offerIDs(call.DeclineInverseOffers.InverseOfferIds), false, refusalOf(call.DeclineInverseOffers.Filters))
	case schedulerpb.Call_REVIVE:
		c.dropIf(f, c.offers.Revive(c.now, f.id, roleIDs(call.GetRevive().GetRoles())))
	case schedulerpb.Call_SUPPRESS:
		c.dropIf(f, c.offers.Suppress(f.id, roleIDs(call.GetSuppress().GetRoles())))
	case schedulerpb.Call_ACKNOWLEDGE:
		a := call.Acknowledge
		c.acknowledge(s, subject{id: a.TaskId.GetValue()}, dcos.NodeID(a.AgentId.GetValue()), dcos.UpdateID(a.Uuid))
	case schedulerpb.Call_ACKNOWLEDGE_OPERATION_STATUS:
		a := call.AcknowledgeOperationStatus
		c.acknowledge(s, subject{id: a.OperationId.GetValue(), operation: true}, dcos.NodeID(a.AgentId.GetValue()), dcos.UpdateID(a.Uuid))
	case schedulerpb.Call_RECONCILE:
		return c.reconcileTasks(s, call.Reconcile.Tasks)
	case schedulerpb.Call_RECONCILE_OPERATIONS:
		return c.reconcileOperations(s, call.ReconcileOperations.Operations)
	case schedulerpb.Call_MESSAGE:
		c.toExecutor(f, call.Message)
	case schedulerpb.Call_REQUEST: // Mesos' allocator ignores it too
	case schedulerpb.Call_UNKNOWN:
		return ErrUnknownCall
	default:
		return c.write(s, e)
	}
	return nil
}

// write carries out the calls that become commands.
func (c *Core) write(s *session, e Called) error {
	f := s.framework
	if err := c.room(f); err != nil {
		return err
	}
	switch e.Call.GetType() {
	case schedulerpb.Call_TEARDOWN:
		return c.teardown(f, e)
	case schedulerpb.Call_UPDATE_FRAMEWORK:
		return c.update(s, e)
	case schedulerpb.Call_KILL:
		return c.kill(s, e.Call.Kill)
	case schedulerpb.Call_ACCEPT:
		c.accept(s, e)
	case schedulerpb.Call_SHUTDOWN:
		node, executor := e.Call.Shutdown.AgentId.GetValue(), e.Call.Shutdown.ExecutorId.GetValue()
		if max(len(node), len(executor)) <= dcos.MaxMesosID { // the executor's launch may not be committed yet
			c.enqueue(f, step{command: state.ShutdownExecutor{Framework: f.id, Node: dcos.NodeID(node), Executor: dcos.ExecutorID(executor)}})
		}
	}
	return nil
}

// dropIf remembers why a call was dropped, for `dcos why`.
func (c *Core) dropIf(f *framework, err error) {
	if err != nil {
		c.noteRefusal(f, err.Error())
	}
}

func (c *Core) kill(s *session, call *schedulerpb.Call_Kill) error {
	f, id, named := s.framework, call.TaskId.GetValue(), dcos.NodeID(call.GetAgentId().GetValue())
	l, known := f.uncommitted[subject{id: id}]
	if k, ok := c.view.FrameworkTask(f.id, id); ok && !known {
		l.node, known = k.Node, true
	}
	switch {
	case !known:
		return c.ask(s, []question{{subject: subject{id: id}, node: named, kind: killing}})
	case named != "" && named != l.node:
		c.dropIf(f, invalid("KILL of task %s names another agent than %s, and was dropped", id, l.node))
		return nil
	}
	command := state.KillFrameworkTasks{Framework: f.id, Tasks: []string{id}}
	if grace := call.GetKillPolicy().GetGracePeriod(); grace != nil {
		command.GraceMillis = new(max(0, time.Duration(grace.GetNanoseconds()).Milliseconds()))
	}
	c.enqueue(f, step{command: command})
	return nil
}

func (c *Core) toExecutor(f *framework, m *schedulerpb.Call_Message) {
	k, ok := c.view.Executor(f.id, dcos.NodeID(m.AgentId.GetValue()), dcos.ExecutorID(m.ExecutorId.GetValue()))
	if !ok {
		c.Totals.LostMessages++
		return
	}
	c.effect(ToExecutor{k.ID, m.Data})
}

func (c *Core) fromExecutor(e FromExecutor) {
	if k, ok := c.view.Task(e.Container); ok {
		if of := c.view.FrameworkOf(k); of != nil {
			if s := c.sessionOf(of.ID); s != nil && !c.crowded(s) {
				c.send(s, messageEvent(k.Node, of.Executor, e.Data))
				return
			}
		}
	}
	c.Totals.LostMessages++
}

func offerIDs(ids []*mesospb.OfferID) []offer.ID {
	out := make([]offer.ID, len(ids))
	for i, id := range ids {
		out[i] = offer.ID(id.GetValue())
	}
	return out
}

func roleIDs(roles []string) (out []dcos.RoleID) {
	for _, role := range roles {
		out = append(out, dcos.RoleID(role))
	}
	return out
}

func refusalOf(f *mesospb.Filters) offer.Refusal {
	if f == nil {
		return offer.Unspecified
	}
	return offer.RefusalOf(f.RefuseSeconds)
}
