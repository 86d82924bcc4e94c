package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// checkReach returns an error unless a task may run on a node. from is its reservation, or nil. An
// instance follows the data that it has, whatever its definition says now.
func (x *txn) checkReach(n *dcos.Node, def *dcos.App, from *dcos.Reservation) error {
	if n.Rented == nil || def.Reach().Admits(n) || from != nil && from.App == def.ID && from.CreatedAt < x.t.time {
		return nil
	}
	return fmt.Errorf("%w: app %s must not run on node %s of pool %s", dcos.ErrConflict, def.ID, n.ID, n.Rented.Pool)
}

// checkRentedOperation refuses to keep anything for a framework on a rented machine, which could
// then never be returned.
func checkRentedOperation(n *dcos.Node, op *Operation) error {
	if n.Rented == nil || op.Kind != dcos.OperationReserve && op.Kind != dcos.OperationCreate {
		return nil
	}
	return fmt.Errorf("%w: node %s is rented from pool %s and will be returned: make reservations and volumes on own machines", dcos.ErrConflict, n.ID, n.Rented.Pool)
}

// noteReclaimed gives ReasonReclaimed to a run's task that has ended because its rented machine
// goes. Any failure during the last moments counts, since the machine may be shutting down. Outside
// spot machines, which a run has to ask for, one that must not be repeated still fails.
func (x *txn) noteReclaimed(before, after *dcos.Task) {
	n, ok := x.t.nodes.Get(string(after.Node))
	if !ok || n.Rented == nil || after.State == dcos.TaskFinished || after.Preempted() {
		return
	}
	forced := n.Drain != nil && n.Drain.Deadline != 0
	r, ok := View{x.t}.Run(after.ID.Run())
	withGang := ok && r.Gang != nil && after.State != dcos.TaskKilled // the others may have missed it first
	if before.Goal == dcos.GoalStop && !withGang && (!forced || x.t.time < n.Drain.Deadline) {
		return // somebody has stopped it for another reason
	}
	if ok && r.Stopped == "" && (forced || n.Spot() && (after.Reason == dcos.ReasonAgentRemoved || n.ShutsDown())) && (n.Spot() || r.Retry || after.BestEffort()) {
		after.Reason, after.Message = dcos.ReasonReclaimed, fmt.Sprintf("its machine %s had to go back to pool %s", n.Hostname, n.Rented.Pool)
	}
}
