package scheduler

import (
	"cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/scheduling/placement"
	"github.com/dcos-go/dcos/pkg/state"
)

// retirement removes decommissioned nodes from the cluster once they are empty, and
// forgets the strays of nodes that are back. It is the reconciler for nodes.
type retirement struct{ started bool }

// Absorb implements reconciler.
func (r *retirement) Absorb(v state.View, ch *state.Change, due func(id string)) {
	var id dcos.NodeID
	switch ch.Table {
	case state.TableNodes:
		id = dcos.NodeID(ch.Key)
	case state.TableTasks:
		before, _ := ch.Old.(*dcos.Task)
		after, _ := ch.New.(*dcos.Task)
		if before == nil || !before.Live() || after != nil && after.Live() {
			return
		}
		id = before.Node
	case state.TableReservations:
		before, ok := ch.Old.(*dcos.Reservation)
		if !ok {
			return
		}
		id = before.Node
	default:
		return
	}
	if n, ok := v.Node(id); ok && (retiring(n) || len(n.Strays) > 0) {
		due(string(id))
	}
}

func retiring(n *dcos.Node) bool {
	return n.Drain != nil && n.Drain.Remove && n.Drain.Why != dcos.DrainToUninstall
}

// Due implements reconciler.
func (r *retirement) Due(v state.View, due func(id string)) {
	if r.started {
		return
	}
	r.started = true
	for n := range v.Nodes() {
		if retiring(n) || len(n.Strays) > 0 {
			due(string(n.ID))
		}
	}
}

// Reconcile implements reconciler.
func (r *retirement) Reconcile(v state.View, _ *placement.Index, id string, now dcos.Time) (cmds []state.Command, wake dcos.Time, place bool) {
	n, ok := v.Node(dcos.NodeID(id))
	if ok && len(n.Strays) > 0 && n.State == dcos.NodeActive {
		for _, s := range n.Strays {
			wake = max(wake, n.Since.Add(dcos.LeaseFor)+dcos.Time(s.GraceMillis))
		}
		if now < wake {
			return nil, wake, false
		}
		return []state.Command{state.ForgetStrays{Node: n.ID, Since: n.Since}}, 0, false
	}
	if !ok || !retiring(n) {
		return nil, 0, false
	}
	for range v.TasksOn(n.ID) {
		return nil, 0, false
	}
	if v.KeepsData(n.ID) { // an operator gives it up
		return nil, 0, false
	}
	return []state.Command{state.RetireNode{Node: n.ID, Why: cmp.Or(n.Drain.Why, "decommissioned")}}, 0, false
}
